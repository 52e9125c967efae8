// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package keys manages the Ed25519 keys that sign receipts. A receipt proves who voted, so an
// attacker with a trusted key could forge votes.
//
// The operator creates the keys with a Ring. It writes the private key to a Secret for the webhook.
// It writes the public keys to a ConfigMap, which the webhook cannot change:
//
//	Secret countersign-signing-key-a     private key, for the webhook
//	ConfigMap countersign-trusted-keys   public keys, for everybody
//
// An attacker who controls the webhook can sign receipts during the attack. They cannot make the
// operator trust a key of their own.
//
// The webhook loads the current key with a Holder, without a restart.
//
// There are two slots for private keys, a and b. A rotation writes to the unused slot. The names
// are fixed, because RBAC needs the full name of each Secret.
package keys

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

	"github.com/countersign/countersign/controllers/receipt"
)

const (
	// ConfigMapName is the name of the ConfigMap with the trusted keys.
	ConfigMapName = "countersign-trusted-keys"
	// SecretPrefix is the start of the names of the Secrets with private keys. The slot follows it.
	SecretPrefix = "countersign-signing-key-"
	// RotateAnnotation on the ConfigMap requests a new key. With the value Compromised, approvals
	// with earlier keys become invalid at once. With another value, they stay valid during the
	// overlap.
	RotateAnnotation = "countersign.dev/rotate"
	Compromised      = "compromised"

	// entry is the name of the list of keys in the ConfigMap's data.
	entry = "keys.json"
	// limit is how many keys the list has. If a key is no longer in the list, its rejections
	// are invalid, too.
	limit = 16
)

// slots are the names of the two places for private keys.
var slots = []string{"a", "b"}

// Key is a public key.
type Key struct {
	// ID identifies the key in receipts.
	ID string `json:"id"`
	// Public is the key in base64.
	Public string `json:"public"`
	// Slot is the slot of the private key.
	Slot string `json:"slot"`
	// CreatedAt is when the key was created.
	CreatedAt time.Time `json:"createdAt"`
	// TrustedUntil is when approvals with this key become invalid. The current key does not have
	// it.
	TrustedUntil *time.Time `json:"trustedUntil,omitempty"`
}

// Set is the list of all keys, the current one first.
type Set struct {
	Keys []Key `json:"keys"`
}

// Current returns the key that signs receipts.
func (s Set) Current() Key { return s.Keys[0] }

// Receipts returns the keys that verify receipts at this time.
//
//guard:i6
func (s Set) Receipts(now time.Time) receipt.Keys {
	var keys receipt.Keys
	for i, k := range s.Keys {
		public, err := k.public()
		switch {
		case err != nil:
		case i == 0 || now.Before(*k.TrustedUntil):
			keys.Trusted = append(keys.Trusted, public)
		default:
			keys.Retired = append(keys.Retired, public)
		}
	}
	return keys
}

func (k Key) public() (ed25519.PublicKey, error) {
	raw, err := base64.StdEncoding.Strict().DecodeString(k.Public)
	if err != nil || len(raw) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("key %s is not an Ed25519 key", k.ID)
	}
	return raw, nil
}

func keyOf(public ed25519.PublicKey, slot string, now time.Time) Key {
	return Key{
		ID: receipt.KeyID(public), Public: base64.StdEncoding.EncodeToString(public),
		Slot: slot, CreatedAt: now.UTC().Truncate(time.Second),
	}
}

// followed returns the set after a rotation. Earlier keys stay trusted until the given time, or
// until their own limit if that is earlier.
//
//guard:i6
func (s Set) followed(by Key, until time.Time) Set {
	next := Set{Keys: []Key{by}}
	for _, k := range s.Keys {
		if k.TrustedUntil == nil || k.TrustedUntil.After(until) {
			k.TrustedUntil = &until
		}
		next.Keys = append(next.Keys, k)
	}
	next.Keys = next.Keys[:min(len(next.Keys), limit)]
	return next
}

// parse reads the output of format and refuses all other formats.
//
//guard:i6
func parse(text string) (Set, error) {
	var s Set
	decoder := json.NewDecoder(bytes.NewReader([]byte(text)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&s); err != nil {
		return Set{}, fmt.Errorf("decode %s: %w", entry, err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return Set{}, fmt.Errorf("%s has extra data at its end", entry)
	}
	return s, s.check()
}

//guard:i6
func (s Set) check() error {
	if len(s.Keys) == 0 || len(s.Keys) > limit {
		return fmt.Errorf("there are %d keys, but there must be 1 to %d", len(s.Keys), limit)
	}
	for i, k := range s.Keys {
		public, err := k.public()
		if err != nil {
			return err
		}
		if k.ID != receipt.KeyID(public) {
			return fmt.Errorf("key %s has the ID of another key", k.ID)
		}
		if (i == 0) != (k.TrustedUntil == nil) {
			return errors.New("every key except the first needs trustedUntil")
		}
		if !slices.Contains(slots, k.Slot) {
			return fmt.Errorf("key %s is in slot %q, which does not exist", k.ID, k.Slot)
		}
	}
	return nil
}

func (s Set) format() (string, error) {
	raw, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return "", fmt.Errorf("encode the keys: %w", err)
	}
	return string(raw), nil
}
