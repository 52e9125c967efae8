// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/secure-systems-lab/go-securesystemslib/dsse"
	"k8s.io/utils/lru"
)

// maxEnvelopeBytes limits the size of an envelope. An annotation can have up to 256 KiB.
const maxEnvelopeBytes = 64 << 10

// Keys are the public keys that verify receipts.
type Keys struct {
	// Trusted keys are valid for all receipts.
	Trusted []ed25519.PublicKey
	// Retired keys are valid only for rejections. So after a key is replaced, old approvals do not
	// count, but an old rejection still blocks the candidate.
	Retired []ed25519.PublicKey
}

// Verifier verifies receipts. Its keys can be replaced at any time.
type Verifier struct{ keys atomic.Pointer[Keys] }

// NewVerifier returns a Verifier that trusts these keys. Without keys, it rejects all receipts.
func NewVerifier(keys ...ed25519.PublicKey) *Verifier {
	v := &Verifier{}
	v.Use(Keys{Trusted: keys})
	return v
}

// Use replaces the keys.
func (v *Verifier) Use(keys Keys) { v.keys.Store(&keys) }

// Verify verifies the envelope of a statement and returns its content.
func (v *Verifier) Verify(kind Kind, envelope string) (Statement, error) {
	keys := v.loadKeys()
	s, err := openCanonical[Statement](keys.Trusted, kind.PayloadType, envelope)
	if err != nil {
		// A rejection stays valid after its key is retired.
		var retiredErr error
		s, retiredErr = openCanonical[Statement](keys.Retired, kind.PayloadType, envelope)
		if retiredErr != nil {
			return Statement{}, err
		}
		if s.Decision != Reject {
			return Statement{}, errors.New("its key is no longer trusted")
		}
	}
	return s, kind.checkFields(s)
}

// HasRetiredKey reports whether a retired key has signed the receipt of a statement.
func (v *Verifier) HasRetiredKey(kind Kind, receipt string) bool {
	annotation, _ := Parse(receipt) // no key has signed an empty envelope
	_, err := openEnvelope(v.loadKeys().Retired, kind.PayloadType, annotation.Envelope)
	return err == nil
}

// Fingerprint returns an opaque value that changes whenever the trusted keys do.
func (v *Verifier) Fingerprint() string { return string(slices.Concat(v.loadKeys().Trusted...)) }

func (v *Verifier) loadKeys() Keys {
	if v == nil {
		return Keys{}
	}
	if keys := v.keys.Load(); keys != nil {
		return *keys
	}
	return Keys{}
}

// Authors verifies the envelope of a list of authors and returns its content.
func (v *Verifier) Authors(envelope string) (Authors, error) {
	authors, err := openCanonical[Authors](v.loadKeys().Trusted, AuthorsPayloadType, envelope)
	if err != nil {
		return Authors{}, err
	}
	return authors, authors.checkFields()
}

// canonicalPayload is the content of a receipt that has only one valid encoding.
type canonicalPayload[T any] interface{ canonicalForm() T }

// openCanonical verifies and decodes an envelope. It rejects a payload that the signer would encode in
// another way, for example because of duplicate fields or another time zone.
func openCanonical[T canonicalPayload[T]](keys []ed25519.PublicKey, payloadType, envelope string) (content T, err error) {
	payload, err := openEnvelope(keys, payloadType, envelope)
	if err != nil {
		return content, err
	}
	if err := decodeStrictly(payload, &content); err != nil {
		return content, err
	}
	expected, _ := json.Marshal(content.canonicalForm()) // after an error, expected differs from the payload
	if !bytes.Equal(expected, payload) {
		return content, errors.New("the receipt is not encoded like those of the webhook")
	}
	return content, nil
}

// Each decision reads the same receipts, so openedEnvelopes has the payloads of those that were valid recently. The key of an entry
// covers the whole key set, so the entry has no effect once that set has changed.
var openedEnvelopes = lru.New(2048)

// maxRememberedBytes is the largest payload in openedEnvelopes.
const maxRememberedBytes = 4 << 10

// openEnvelope verifies the type and the signature of an envelope and returns its payload, which callers must not change.
func openEnvelope(keys []ed25519.PublicKey, payloadType, envelope string) ([]byte, error) {
	inputs := sha256.Sum256(fmt.Appendf(nil, "%x %q %s", keys, payloadType, envelope))
	if payload, isKnown := openedEnvelopes.Get(inputs); isKnown {
		return payload.([]byte), nil
	}
	payload, err := verifyEnvelope(keys, payloadType, envelope)
	if err == nil && len(payload) <= maxRememberedBytes {
		openedEnvelopes.Add(inputs, payload)
	}
	return payload, err
}

func verifyEnvelope(keys []ed25519.PublicKey, payloadType, envelope string) ([]byte, error) {
	if len(envelope) > maxEnvelopeBytes {
		return nil, fmt.Errorf("the envelope is longer than %d bytes", maxEnvelopeBytes)
	}
	raw, err := base64.RawURLEncoding.Strict().DecodeString(envelope)
	if err != nil {
		return nil, errors.New("the envelope is not base64")
	}
	var e dsse.Envelope
	if err := decodeStrictly(raw, &e); err != nil {
		return nil, err
	}
	if e.PayloadType != payloadType {
		return nil, errors.New("the envelope has another type")
	}
	if len(e.Signatures) != 1 {
		return nil, errors.New("the envelope needs exactly one signature")
	}

	if len(keys) == 0 {
		return nil, errors.New("no verification key is configured")
	}
	verifiers := make([]dsse.Verifier, 0, len(keys))
	for _, key := range keys {
		verifiers = append(verifiers, verifyingKey(key))
	}
	envelopeVerifier, err := dsse.NewEnvelopeVerifier(verifiers...)
	if err != nil {
		return nil, err
	}
	_, payload, err := envelopeVerifier.VerifyAndDecode(context.Background(), &e)
	if err != nil {
		return nil, errors.New("the signature is not from a trusted key")
	}
	return payload, nil
}

// decodeStrictly rejects unknown fields and extra data.
func decodeStrictly(raw []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return errors.New("the receipt does not have the format of the webhook")
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("the receipt has extra data at its end")
	}
	return nil
}
