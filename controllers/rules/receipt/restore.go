// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"encoding/base64"
	"encoding/json"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/secure-systems-lab/go-securesystemslib/dsse"
)

// RestoreSlot is the only slot of kind Restore.
const RestoreSlot = "restore"

// Restore is the confirmation that a revision comes from a backup.
var Restore = Kind{
	Noun: "confirmation", Prefix: "countersign.dev/", ReceiptPrefix: "receipts.countersign.dev/",
	PayloadType: "application/vnd.countersign.restore.v1+json",
	complete:    func(s Statement) bool { return s.Digest != "" },
}

// Confirmation returns the confirmation of a restore. It is the zero value without a valid receipt.
//
//guard:i1
func Confirmation(rel *v1alpha1.Release, cluster string, v *Verifier) Statement {
	s, err := prove(rel, Restore, cluster, Statement{Slot: RestoreSlot, Digest: rel.Annotations[v1alpha1.RestoreAnnotation]}, v)
	if err != nil {
		return Statement{}
	}
	return s
}

// AuthorsInBackup returns the authors that the webhook of another cluster recorded for this spec, or nil. It has no
// key of that cluster, so the result is only as reliable as the user who restores the Release.
//
//guard:i6
func AuthorsInBackup(rel *v1alpha1.Release, specHash string) []string {
	var envelope dsse.Envelope
	var recorded Authors
	text, _ := ParseAuthorsReceipt(rel.Annotations[v1alpha1.AuthorsReceiptAnnotation])
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(text) > maxEnvelope || json.Unmarshal(raw, &envelope) != nil {
		return nil
	}
	payload, err := envelope.DecodeB64Payload()
	if err != nil || json.Unmarshal(payload, &recorded) != nil {
		return nil
	}
	names, err := ParseAuthors(rel.Annotations[v1alpha1.AuthorsAnnotation])
	if err != nil || recorded.Revision != specHash || !slices.Equal(recorded.Authors, names) {
		return nil
	}
	return names
}
