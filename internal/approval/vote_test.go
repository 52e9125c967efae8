// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/approval"
)

func TestParseVote(t *testing.T) {
	hex := strings.Repeat("0123456789abcdef", 4)
	for name, tc := range map[string]struct {
		reason, value string
		decision      approval.Decision
		digest, err   string
	}{
		"Approval":          {"a digest is an approval", "sha256:" + hex, approval.Approve, "sha256:" + hex, ""},
		"Rejection":         {"reject: and a digest is a rejection", "reject:sha256:" + hex, approval.Reject, "sha256:" + hex, ""},
		"Empty":             {"an empty value is invalid", "", "", "", "minus sign"},
		"OnlyReject":        {"a rejection needs a digest", "reject:", "", "", "sha256:"},
		"Word":              {"a word identifies no candidate", "approved", "", "", "whole digest"},
		"OtherAlgorithm":    {"the only algorithm is sha256", "sha512:" + hex, "", "", "sha256:"},
		"NoAlgorithm":       {"the algorithm is required", hex, "", "", "sha256:"},
		"Short":             {"a prefix could match several digests", "sha256:" + hex[:63], "", "", "64 hex digits"},
		"Long":              {"no text can follow the digest", "sha256:" + hex + "0", "", "", "64 hex digits"},
		"UpperCase":         {"only one spelling is valid, so that digests can be compared as text", "sha256:" + strings.ToUpper(hex), "", "", "lower case"},
		"UpperCasePrefix":   {"the digest has to be in lower case", "SHA256:" + hex, "", "", "sha256:"},
		"NotHexInside":      {"every character is checked", "sha256:" + hex[:30] + "g" + hex[31:], "", "", "0-9 and a-f"},
		"LeadingSpace":      {"spaces are not removed", " sha256:" + hex, "", "", "sha256:"},
		"TrailingNewline":   {"spaces are not removed", "sha256:" + hex + "\n", "", "", "64 hex digits"},
		"RejectTwice":       {"reject: can occur only once", "reject:reject:sha256:" + hex, "", "", "sha256:"},
		"RejectUpperCase":   {"a misspelled rejection is not an approval", "Reject:sha256:" + hex, "", "", "reject:"},
		"NonASCIIInTheHex":  {"other characters than hex digits are invalid", "sha256:" + hex[:62] + "é", "", "", "0-9 and a-f"},
		"ApprovePrefix":     {"approvals have no prefix", "approve:sha256:" + hex, "", "", "sha256:"},
		"RejectAfterDigest": {"no text can follow the digest", "sha256:" + hex + ":reject", "", "", "64 hex digits"},
	} {
		t.Run(name, func(t *testing.T) {
			decision, digest, err := approval.ParseVote(tc.value)
			if decision != tc.decision || digest != tc.digest {
				t.Errorf("%s: got %q of %q", tc.reason, decision, digest)
			}
			if (err == nil) != (tc.err == "") || err != nil && !strings.Contains(err.Error(), tc.err) {
				t.Errorf("%s: got error %v, want one that says %q", tc.reason, err, tc.err)
			}
		})
	}
}

func FuzzParseVote(f *testing.F) {
	hex := strings.Repeat("0123456789abcdef", 4)
	for _, seed := range []string{"", "sha256:" + hex, "reject:sha256:" + hex, "reject:", "sha256:", "sha256:" + hex[:62] + "\x80\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		decision, digest, err := approval.ParseVote(value)
		if err != nil {
			if decision != "" || digest != "" || err.Error() == "" || strings.ContainsAny(err.Error(), "\n\r\x1b") {
				t.Fatalf("an error gives %q of %q: %v", decision, digest, err)
			}
			return
		}
		written := map[approval.Decision]string{approval.Approve: digest, approval.Reject: "reject:" + digest}[decision]
		if written != value || len(digest) != len("sha256:")+64 {
			t.Fatalf("%q is read as %q of %q", value, decision, digest)
		}
	})
}
