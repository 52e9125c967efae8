// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/secure-systems-lab/go-securesystemslib/dsse"
)

// KeyID returns the ID of a public key in envelopes. It is the first 16 hex digits of the key's
// SHA-256.
func KeyID(key ed25519.PublicKey) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:8])
}

// Signer signs receipts. Its key can be replaced at any time. Without a key, it returns errors.
type Signer struct {
	key atomic.Pointer[ed25519.PrivateKey]
}

// NewSigner returns a Signer with this key.
func NewSigner(key ed25519.PrivateKey) *Signer {
	s := &Signer{}
	s.Use(key)
	return s
}

// Use replaces the key.
func (s *Signer) Use(key ed25519.PrivateKey) { s.key.Store(&key) }

// Public returns the public key, or nil if there is none.
func (s *Signer) Public() ed25519.PublicKey {
	key, ok := s.privateKey()
	if !ok {
		return nil
	}
	return publicKeyOf(key)
}

func (s *Signer) privateKey() (ed25519.PrivateKey, bool) {
	if s == nil {
		return nil, false
	}
	key := s.key.Load()
	if key == nil || len(*key) != ed25519.PrivateKeySize {
		return nil, false
	}
	return *key, true
}

func publicKeyOf(key ed25519.PrivateKey) ed25519.PublicKey {
	return ed25519.PublicKey(key[ed25519.PrivateKeySize-ed25519.PublicKeySize:])
}

// Sign returns a signed envelope with a statement.
func (s *Signer) Sign(ctx context.Context, kind Kind, statement Statement) (string, error) {
	if err := kind.checkFields(statement); err != nil {
		return "", fmt.Errorf("sign %s: %w", kind.Noun, err)
	}
	return s.signPayload(ctx, kind.PayloadType, statement.canonicalForm())
}

// SignAuthors returns a signed envelope with a.
func (s *Signer) SignAuthors(ctx context.Context, a Authors) (string, error) {
	a = a.canonicalForm()
	if err := a.checkFields(); err != nil {
		return "", fmt.Errorf("sign authors: %w", err)
	}
	return s.signPayload(ctx, AuthorsPayloadType, a)
}

func (s *Signer) signPayload(ctx context.Context, payloadType string, statement any) (string, error) {
	key, ok := s.privateKey()
	if !ok {
		return "", errors.New("no signing key")
	}
	payload, err := json.Marshal(statement)
	if err != nil {
		return "", fmt.Errorf("encode payload: %w", err)
	}
	envelopeSigner, err := dsse.NewEnvelopeSigner(signingKey(key))
	if err != nil {
		return "", err
	}
	envelope, err := envelopeSigner.SignPayload(ctx, payloadType, payload)
	if err != nil {
		return "", fmt.Errorf("sign payload: %w", err)
	}
	return encodeEnvelope(envelope)
}

func encodeEnvelope(envelope *dsse.Envelope) (string, error) {
	raw, err := json.Marshal(envelope)
	if err != nil {
		return "", fmt.Errorf("encode envelope: %w", err)
	}
	text := base64.RawURLEncoding.EncodeToString(raw)
	if len(text) > maxEnvelopeBytes {
		return "", fmt.Errorf("the receipt would be longer than %d bytes", maxEnvelopeBytes)
	}
	return text, nil
}

// signingKey and verifyingKey implement the interfaces of the DSSE library.
type signingKey ed25519.PrivateKey

func (k signingKey) Sign(_ context.Context, data []byte) ([]byte, error) {
	return ed25519.Sign(ed25519.PrivateKey(k), data), nil
}

func (k signingKey) KeyID() (string, error) {
	return KeyID(publicKeyOf(ed25519.PrivateKey(k))), nil
}

type verifyingKey ed25519.PublicKey

func (k verifyingKey) Verify(_ context.Context, data, sig []byte) error {
	if len(k) != ed25519.PublicKeySize || !ed25519.Verify(ed25519.PublicKey(k), data, sig) {
		return errors.New("wrong signature")
	}
	return nil
}

func (k verifyingKey) KeyID() (string, error)   { return KeyID(ed25519.PublicKey(k)), nil }
func (k verifyingKey) Public() crypto.PublicKey { return ed25519.PublicKey(k) }
