// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/secure-systems-lab/go-securesystemslib/dsse"
)

// RestoreSuffix is the only suffix of kind Restore.
const RestoreSuffix = "restore"

// Restore is the confirmation that a revision comes from a backup.
var Restore = Kind{
	Noun:              "confirmation",
	Prefix:            "countersign.dev/",
	ReceiptPrefix:     "receipts.countersign.dev/",
	PayloadType:       "application/vnd.countersign.restore.v1+json",
	hasRequiredFields: func(s Statement) bool { return s.Digest != "" },
}

// Confirmation returns the confirmation of a restore. It is the zero value without a valid receipt.
func Confirmation(rel *v1alpha2.Release, cluster string, v *Verifier) Statement {
	claimed := Statement{Suffix: RestoreSuffix, Digest: rel.Annotations[v1alpha2.RestoreAnnotation]}
	signed, err := verifyStatement(rel, Restore, cluster, claimed, v)
	if err != nil {
		return Statement{}
	}
	return signed
}

// AuthorsInBackup returns the authors that the webhook of another cluster signed for this spec, or nil. This cluster
// has no key to verify that signature, so the result is only as reliable as the user who restores the Release.
func AuthorsInBackup(rel *v1alpha2.Release, specHash string) []string {
	text, _ := ParseAuthorsReceipt(rel.Annotations[v1alpha2.AuthorsReceiptAnnotation])
	var unverified Authors
	if err := decodeUnverified(text, &unverified); err != nil {
		return nil
	}

	names, err := ParseAuthors(rel.Annotations[v1alpha2.AuthorsAnnotation])
	if err != nil || unverified.Revision != specHash || !slices.Equal(unverified.Authors, names) {
		return nil
	}
	return names
}

// decodeUnverified decodes the payload of an envelope, and ignores its signature.
func decodeUnverified(text string, into any) error {
	if len(text) > maxEnvelopeBytes {
		return fmt.Errorf("the envelope is longer than %d bytes", maxEnvelopeBytes)
	}
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return err
	}
	var envelope dsse.Envelope
	if err := json.Unmarshal(raw, &envelope); err != nil {
		return err
	}
	payload, err := envelope.DecodeB64Payload()
	if err != nil {
		return err
	}
	return json.Unmarshal(payload, into)
}
