// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"crypto/ed25519"
	"testing"
)

// An envelope that was valid once is valid for no other key set and no other type.
func TestRememberedEnvelopes(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	other, _, _ := ed25519.GenerateKey(nil)
	envelope, err := NewSigner(private).SignDeletions(t.Context(), Deletions{})
	if err != nil {
		t.Fatal(err)
	}
	open := func(key ed25519.PublicKey, payloadType, envelope string) error {
		_, err := openEnvelope([]ed25519.PublicKey{key}, payloadType, envelope)
		return err
	}
	for range 2 {
		if err := open(public, DeletionsPayloadType, envelope); err != nil {
			t.Fatal(err)
		}
		for name, err := range map[string]error{
			"key":  open(other, DeletionsPayloadType, envelope),
			"type": open(public, AuthorsPayloadType, envelope),
			"text": open(public, DeletionsPayloadType, envelope[:len(envelope)-4]),
		} {
			if err == nil {
				t.Errorf("the envelope is valid with another %s", name)
			}
		}
	}
}
