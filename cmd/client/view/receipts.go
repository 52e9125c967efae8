// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"encoding/base64"
	"encoding/json"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/secure-systems-lab/go-securesystemslib/dsse"
)

// verifiedVotes returns the votes that the operator verified, with the groups from their
// receipts. The plugin has no keys to verify a receipt, so it relies on the status, which
// only the operator writes.
func verifiedVotes(rel *v1alpha1.Release) (votes []approval.Vote) {
	for _, v := range rel.Status.Votes {
		vote := approval.Vote{Slot: v.Slot, User: v.User}
		if v.Time != nil {
			vote.At = v.Time.Time
		}
		decision, digest, err := approval.ParseVote(rel.Annotations[v1alpha1.VotePrefix+v.Slot])
		vote.Decision, vote.Digest = decision, digest
		if err != nil || !v.Counted {
			vote.Invalid = v.Why
		}
		if annotation, err := receipt.Parse(rel.Annotations[v1alpha1.ReceiptPrefix+v.Slot]); err == nil {
			var signed receipt.Statement
			if decodeUnverified(annotation.Envelope, &signed) == nil && signed.User == v.User {
				vote.Groups, vote.Permitted = signed.Groups, signed.Permitted
			}
		}
		votes = append(votes, vote)
	}
	return votes
}

// decodeUnverified decodes an envelope without verifying its signature.
func decodeUnverified(envelope string, into any) error {
	raw, err := base64.RawURLEncoding.DecodeString(envelope)
	if err != nil {
		return err
	}
	var e dsse.Envelope
	if err := json.Unmarshal(raw, &e); err != nil {
		return err
	}
	payload, err := e.DecodeB64Payload()
	if err != nil {
		return err
	}
	return json.Unmarshal(payload, into)
}
