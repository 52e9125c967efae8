// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"crypto/ed25519"
	"testing"
)

// A signature that was valid once is valid for no other key and no other data.
func TestRememberedSignatures(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	other, _, _ := ed25519.GenerateKey(nil)
	data := []byte("approve")
	signature := ed25519.Sign(private, data)
	for range 2 {
		if err := verifyingKey(public).Verify(t.Context(), data, signature); err != nil {
			t.Fatal(err)
		}
		for name, err := range map[string]error{
			"key":       verifyingKey(other).Verify(t.Context(), data, signature),
			"data":      verifyingKey(public).Verify(t.Context(), []byte("reject"), signature),
			"signature": verifyingKey(public).Verify(t.Context(), data, make([]byte, len(signature))),
		} {
			if err == nil {
				t.Errorf("the signature is valid with another %s", name)
			}
		}
	}
}
