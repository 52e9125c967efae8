// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy_test

import (
	"bytes"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
)

func TestEqualSecretsHaveDifferentHashesInRevisions(t *testing.T) {
	const dataHash = "hmac-sha256:1"
	hasher := configcopy.NewHasher(bytes.Repeat([]byte{1}, configcopy.KeySize))
	db := v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: "db"}
	guess := v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: "guess"}
	ofEarlierVersion := []v1alpha2.ConfigSnapshot{{Kind: db.Kind, Name: db.Name, Hash: dataHash}}

	for _, known := range [][]v1alpha2.ConfigSnapshot{nil, ofEarlierVersion} {
		hash := hasher.ForRevision(db, dataHash, known)
		if hash == hasher.ForRevision(guess, dataHash, known) {
			t.Errorf("the right guess has the hash %s too", hash)
		}
		if (hash == dataHash) != (known != nil) {
			t.Errorf("with the snapshots %v, the hash is %s", known, hash)
		}
		if !hasher.Matches(db, hash, dataHash) || !hasher.MatchesReceipt(db, hash, hasher.ForReceipt(dataHash)) {
			t.Errorf("%s does not stand for its data, or loses its signed authors", hash)
		}
		if hasher.Matches(db, hash, "hmac-sha256:2") || hasher.MatchesReceipt(db, hash, hasher.ForReceipt("hmac-sha256:2")) {
			t.Errorf("%s stands for other data", hash)
		}
	}
}
