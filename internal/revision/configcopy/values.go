// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
)

// Values describes each key of a Secret, without its data. It is nil if the keys are unknown.
type Values map[string]Value

// Value describes the value of one key.
type Value struct {
	// Hash is its keyed hash.
	Hash [16]byte
	// Writer is the user who last changed it, or empty if that is unknown.
	Writer string
}

// The operator remembers the Values of a Secret, so it limits their memory. That is enough for about 200 keys.
const (
	valueBytes     = 64
	maxValuesBytes = 16 << 10
)

// Values returns the Values of a Secret, or nil if it has too many keys. changes tells who last wrote each key.
func (h Hasher) Values(s *corev1.Secret, changes []Change) Values {
	size := 0
	for key := range s.Data {
		size += len(key) + valueBytes
	}
	if size > maxValuesBytes {
		return nil
	}

	writers := map[string]string{}
	for _, c := range changes {
		if len(c.Keys) == 0 { // it may have changed any key
			clear(writers)
		}
		for _, key := range c.Keys {
			writers[key] = c.sentBy()
		}
	}

	values := make(Values, len(s.Data))
	for key, data := range s.Data {
		values[key] = Value{Hash: [16]byte(h.keyedHash(kindValue, s.Namespace, key, string(data))), Writer: writers[key]}
	}
	return values
}

func (h Hasher) keyedHash(parts ...string) []byte {
	sum := hmac.New(sha256.New, h.key)
	for _, part := range parts {
		writeText(sum, part)
	}
	return sum.Sum(nil)
}

// Fingerprints returns a short hash of each value that is safe to display. It includes the name of the Secret, so an attacker
// cannot test a guess with a Secret of their own.
func (v Values) Fingerprints(secret string) map[string]string {
	hashes := make(map[string]string, len(v))
	for key, value := range v {
		sum := sha256.Sum256(append(value.Hash[:], secret...))
		hashes[key] = "hash " + hex.EncodeToString(sum[:6])
	}
	return hashes
}

// Difference names the keys in which a Secret differs from a snapshot, sorted.
type Difference struct {
	// Rotated are the keys whose values the snapshot can take without an approval.
	Rotated []string
	// Changed, Added and Removed need an approval.
	Changed, Added, Removed []string
}

// NeedsApproval reports whether anything but a rotation has changed the Secret.
func (d Difference) NeedsApproval() bool { return len(d.Changed)+len(d.Added)+len(d.Removed) > 0 }

// Compare compares a Secret with a snapshot. It judges each key by its own last writer.
//
// For example, a user changes the key password, and then a trusted controller changes the key token. Although the controller
// was the last to write the Secret, only token is Rotated. password is Changed, and needs an approval.
func Compare(copied, original Values, rotators []string) (d Difference) {
	for _, key := range slices.Sorted(maps.Keys(original)) {
		value := original[key]
		copiedValue, isCopied := copied[key]
		switch {
		case !isCopied:
			d.Added = append(d.Added, key)
		case copiedValue.Hash == value.Hash: // unchanged
		case slices.Contains(rotators, value.Writer):
			d.Rotated = append(d.Rotated, key)
		default:
			d.Changed = append(d.Changed, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(copied)) {
		if _, has := original[key]; !has {
			d.Removed = append(d.Removed, key)
		}
	}

	// A person may have replaced the private key, and cert-manager may have renewed the certificate for the new key.
	// That certificate is useless with the old key in the copy, so it has to wait for the same approval.
	if i := slices.Index(d.Rotated, corev1.TLSCertKey); i >= 0 && slices.Contains(d.Changed, corev1.TLSPrivateKeyKey) {
		d.Rotated = slices.Delete(d.Rotated, i, i+1)
		d.Changed = append(d.Changed, corev1.TLSCertKey)
		slices.Sort(d.Changed)
	}
	return d
}

// Seal says where the data of a rotating snapshot comes from. Both fields are hashes of the original's data.
type Seal struct {
	// Approved is the data that the snapshot was created with.
	Approved string
	// Synced is the last data that the snapshot has taken completely.
	Synced string
}

// Sign returns the value of RotationAnnotation for a snapshot with its current data.
func (h Hasher) Sign(copied *corev1.Secret, seal Seal) (string, error) {
	dataHash, err := h.Secret(copied)
	signature := h.keyedHash(kindSeal, copied.Name, seal.Approved, seal.Synced, dataHash)
	return seal.Approved + " " + seal.Synced + " " + hex.EncodeToString(signature), err
}

// SealOf reads the Seal in the annotation of a snapshot. The signature is valid only if the operator wrote exactly this data
// with this key. Otherwise, both fields of the result are the hash of the current data. So a snapshot from a backup still
// rotates, and a modified snapshot matches no revision.
func (h Hasher) SealOf(copied *corev1.Secret) Seal {
	text := copied.Annotations[v1alpha2.RotationAnnotation]
	words := strings.SplitN(text, " ", 3)
	if len(words) < 3 {
		return Seal{}
	}
	seal := Seal{Approved: words[0], Synced: words[1]}
	if want, err := h.Sign(copied, seal); err != nil || !hmac.Equal([]byte(want), []byte(text)) {
		dataHash, _ := h.Secret(copied)
		return Seal{Approved: dataHash, Synced: dataHash}
	}
	return seal
}
