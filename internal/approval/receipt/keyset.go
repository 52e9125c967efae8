// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

const (
	// KeysConfigMap is the name of the ConfigMap with the KeySet, in the operator's namespace.
	KeysConfigMap = "countersign-trusted-keys"
	// KeysEntry is the name of the KeySet in the ConfigMap's data.
	KeysEntry = "keys.json"
	// MaxKeys is how many keys a KeySet can have. After a rotation has removed a key from the KeySet, even the
	// rejections with this key are invalid.
	MaxKeys = 16
)

// SecretSuffixes end the names of the two Secrets for private keys.
var SecretSuffixes = []string{"a", "b"}

// Key is a public key.
type Key struct {
	// ID identifies the key in receipts.
	ID string `json:"id"`
	// Public is the key in base64.
	Public string `json:"public"`
	// Suffix ends the name of the Secret with the private key.
	Suffix string `json:"slot,omitempty"`
	// CreatedAt is when the key was created.
	CreatedAt time.Time `json:"createdAt,omitzero"`
	// TrustedUntil is when approvals with this key become invalid. The current key does not have
	// it.
	TrustedUntil *time.Time `json:"trustedUntil,omitempty"`
}

// KeySet is the list of all keys, the current one first.
type KeySet struct {
	Keys []Key `json:"keys"`
}

// Current returns the key that signs receipts.
func (s KeySet) Current() Key { return s.Keys[0] }

// At returns the keys that verify receipts at this time.
func (s KeySet) At(now time.Time) Keys {
	var keys Keys
	for i, k := range s.Keys {
		public, err := k.decodePublicKey()
		switch {
		case err != nil: // a damaged key verifies nothing
		case i == 0 || now.Before(*k.TrustedUntil):
			keys.Trusted = append(keys.Trusted, public)
		default:
			keys.Retired = append(keys.Retired, public)
		}
	}
	return keys
}

func (k Key) decodePublicKey() (ed25519.PublicKey, error) {
	raw, err := base64.StdEncoding.Strict().DecodeString(k.Public)
	if err != nil || len(raw) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("key %s is not an Ed25519 key", k.ID)
	}
	return raw, nil
}

// NewKey describes a public key that was created at this time.
func NewKey(public ed25519.PublicKey, suffix string, now time.Time) Key {
	return Key{
		ID:        KeyID(public),
		Public:    base64.StdEncoding.EncodeToString(public),
		Suffix:    suffix,
		CreatedAt: wholeSecondsUTC(now),
	}
}

// Trusted returns the ID and the public part of each key that verifies approvals.
func (v *Verifier) Trusted() (keys []Key) {
	for _, public := range v.loadKeys().Trusted {
		keys = append(keys, NewKey(public, "", time.Time{}))
	}
	return keys
}

// Rotated returns the set after a rotation. Earlier keys stay trusted until the given time, or
// until their own limit if that is earlier.
func (s KeySet) Rotated(newKey Key, until time.Time) KeySet {
	next := KeySet{Keys: []Key{newKey}}
	for _, k := range s.Keys {
		if k.TrustedUntil == nil || k.TrustedUntil.After(until) {
			k.TrustedUntil = &until
		}
		next.Keys = append(next.Keys, k)
	}
	next.Keys = next.Keys[:min(len(next.Keys), MaxKeys)]
	return next
}

// ParseKeySet reads the output of Format and rejects all other formats.
func ParseKeySet(text string) (KeySet, error) {
	var s KeySet
	decoder := json.NewDecoder(bytes.NewReader([]byte(text)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&s); err != nil {
		return KeySet{}, fmt.Errorf("decode %s: %w", KeysEntry, err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return KeySet{}, fmt.Errorf("%s has extra data at its end", KeysEntry)
	}
	return s, s.checkKeys()
}

func (s KeySet) checkKeys() error {
	if len(s.Keys) == 0 || len(s.Keys) > MaxKeys {
		return fmt.Errorf("there are %d keys, but there must be 1 to %d", len(s.Keys), MaxKeys)
	}
	for i, k := range s.Keys {
		public, err := k.decodePublicKey()
		if err != nil {
			return err
		}
		if k.ID != KeyID(public) {
			return fmt.Errorf("key %s has the ID of another key", k.ID)
		}
		isCurrent := i == 0
		if isCurrent != (k.TrustedUntil == nil) {
			return errors.New("every key except the first needs trustedUntil")
		}
		if !slices.Contains(SecretSuffixes, k.Suffix) {
			return fmt.Errorf("key %s is in slot %q, which does not exist", k.ID, k.Suffix)
		}
	}
	return nil
}

// Format returns the text for the ConfigMap.
func (s KeySet) Format() (string, error) {
	raw, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return "", fmt.Errorf("encode the keys: %w", err)
	}
	return string(raw), nil
}
