// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// Decision says whether a vote is an approval or a rejection. The zero value never counts.
type Decision string

const (
	// Approve agrees to the promotion of the candidate.
	Approve Decision = "approve"
	// Reject blocks the candidate if the approver has a veto. It also cancels all approvals by the same person.
	Reject Decision = "reject"
)

const (
	digestPrefix = "sha256:"
	digestHex    = 64
)

// Vote is a vote, read from its annotation and from its verified receipt.
type Vote struct {
	// Suffix is the last part of the annotation's key. The user chooses it, so it never proves who voted.
	Suffix string
	// Decision and Digest come from the annotation. They are empty if it cannot be parsed.
	Decision Decision
	Digest   string
	// User, Groups and At come from the verified receipt. User is the account that the API server
	// authenticated. Groups has only the groups that a policy names.
	User   string
	Groups []string
	At     time.Time
	// Permitted are the IDs of the rules that RBAC allows the user to approve under. The receipt
	// proves the permission at the time of the vote, and it still exists.
	Permitted []string
	// Comment is the user's comment. It has no effect.
	Comment string
	// Invalid says why the vote proves nothing. A vote with this text never counts.
	Invalid string
}

// ParseVote parses the value of a vote annotation. An approval is "sha256:" and 64 lower-case hex
// digits. A rejection has "reject:" before that. No other form is accepted. The error is an
// Explanation.
func ParseVote(value string) (Decision, string, error) {
	if value == "" {
		return "", "", Explanation{
			Reason: "the vote is empty",
			Advice: "write the digest of the candidate, or end the name of the annotation with a minus sign to withdraw the vote",
		}
	}
	decision := Approve
	digest, rejects := strings.CutPrefix(value, v1alpha2.RejectPrefix)
	if rejects {
		decision = Reject
	}
	hex, ok := strings.CutPrefix(digest, digestPrefix)
	switch {
	case !ok:
		return "", "", Explanation{
			Reason: "the vote does not begin with sha256: or reject:sha256:",
			Advice: "write the whole digest of the candidate, with reject: before it to reject",
		}
	case len(hex) != digestHex:
		return "", "", Explanation{
			Reason: "the digest in the vote does not have 64 hex digits after sha256:",
			Advice: "write the whole digest of the candidate and nothing after it",
		}
	case strings.Trim(hex, "0123456789abcdef") != "":
		return "", "", Explanation{
			Reason: "the digest in the vote has characters other than 0-9 and a-f",
			Advice: "write the digest of the candidate just as it is shown, in lower case",
		}
	}
	return decision, digest, nil
}
