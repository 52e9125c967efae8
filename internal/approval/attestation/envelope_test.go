// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package attestation

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/secure-systems-lab/go-securesystemslib/dsse"

	"github.com/countersign/countersign/api/v1alpha2"
)

var envelopeKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func envelopeStatement() *Statement {
	commit := strings.Repeat("a", 40)
	return &Statement{
		Type: StatementType, PredicateType: PredicateType,
		Subject:   []Subject{{Name: "example.com/shop", Digest: map[string]string{"sha256": strings.Repeat("b", 64)}}},
		Predicate: Predicate{Commit: commit, Changes: []v1alpha2.Change{{Commit: commit, Title: "Fix", Authors: []string{"github:alice"}}}},
	}
}

// envelopeOf signs any payload, also one that Sign refuses.
func envelopeOf(payload []byte, change func(*dsse.Envelope)) []byte {
	e := dsse.Envelope{PayloadType: PayloadType, Payload: base64.StdEncoding.EncodeToString(payload), Signatures: []dsse.Signature{
		{Sig: base64.StdEncoding.EncodeToString(ed25519.Sign(envelopeKey, dsse.PAE(PayloadType, payload)))},
	}}
	if change != nil {
		change(&e)
	}
	raw, _ := json.Marshal(e)
	return raw
}

func gzipped(envelope []byte) []byte {
	return Envelopes(ConfigMap("a", envelope))["attestation-1.json.gz"]
}

func TestOnlyTheKeyThatSignedOpensAnEnvelope(t *testing.T) {
	p256, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	other, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	others := []crypto.PublicKey{other.Public(), ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize)).Public()}
	for _, key := range []crypto.Signer{p256, envelopeKey} {
		der, _ := x509.MarshalPKIXPublicKey(key.Public())
		public, err := ParsePublicKey(string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})))
		if err != nil {
			t.Fatal(err)
		}
		envelope, err := Sign(envelopeStatement(), key)
		if again, _ := Sign(envelopeStatement(), key); err != nil || !bytes.Equal(envelope, again) {
			t.Fatalf("%T: two signatures differ, or failed: %v", key, err)
		}
		for _, value := range [][]byte{envelope, gzipped(envelope)} {
			if got, _, err := Open(value, append(others, public)); err != nil || !reflect.DeepEqual(got.Predicate, envelopeStatement().Predicate) || !reflect.DeepEqual(got.Subject, envelopeStatement().Subject) {
				t.Errorf("%T: got %+v, %v", key, got, err)
			}
			if _, _, err := Open(value, others); !errors.Is(err, ErrUntrustedKey) {
				t.Errorf("%T with other keys: %v", key, err)
			}
		}
	}
}

func TestOtherPublicKeysAreRefused(t *testing.T) {
	p384, _ := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	der, _ := x509.MarshalPKIXPublicKey(p384.Public())
	for _, block := range []*pem.Block{{Type: "PUBLIC KEY", Bytes: der}, {Type: "PUBLIC KEY", Bytes: der[1:]}, {Type: "PRIVATE KEY"}} {
		if _, err := ParsePublicKey(string(pem.EncodeToMemory(block))); err == nil {
			t.Errorf("accepted %+v", block)
		}
	}
}

func badEnvelopes() map[error][][]byte {
	payload := func(change func(*Statement)) []byte {
		s := envelopeStatement()
		change(s)
		raw, _ := json.Marshal(s)
		return raw
	}
	good := payload(func(*Statement) {})
	return map[error][][]byte{
		ErrDamaged: {
			nil, []byte("[]"), gzipped(envelopeOf(good, nil))[:40], gzipped(gzipped(envelopeOf(good, nil))), envelopeOf([]byte("[]"), nil),
			envelopeOf(good, func(e *dsse.Envelope) { e.PayloadType = "text/plain" }),
			envelopeOf(good, func(e *dsse.Envelope) { e.Payload = "!" }),
			envelopeOf(payload(func(s *Statement) { s.PredicateType = "https://slsa.dev/provenance/v1" }), nil),
			envelopeOf(payload(func(s *Statement) { s.Subject = nil }), nil),
			envelopeOf(payload(func(s *Statement) { s.Subject[0].Digest = nil }), nil),
			envelopeOf(payload(func(s *Statement) { s.Predicate.Changes = nil }), nil),
			envelopeOf(payload(func(s *Statement) { s.Predicate.Changes[0].Commit = "a" }), nil),
			envelopeOf(payload(func(s *Statement) { s.Predicate.Changes = slices.Repeat(s.Predicate.Changes, MaxChanges+1) }), nil),
		},
		ErrOversized: {make([]byte, MaxSize+1), gzipped(make([]byte, MaxSize+1))},
		ErrUnsigned:  {envelopeOf(good, func(e *dsse.Envelope) { e.Signatures = nil })},
		ErrUntrustedKey: {envelopeOf(good, func(e *dsse.Envelope) {
			e.Payload = base64.StdEncoding.EncodeToString(bytes.ReplaceAll(good, []byte("alice"), []byte("carol")))
		})},
	}
}

func TestABadEnvelopeIsRefusedWithItsReason(t *testing.T) {
	for want, envelopes := range badEnvelopes() {
		for i, envelope := range envelopes {
			if s, _, err := Open(envelope, []crypto.PublicKey{envelopeKey.Public()}); s != nil || !errors.Is(err, want) {
				t.Errorf("case %d of %q: got %v", i, want, err)
			}
		}
	}
}

// FuzzOpen tries its input as an envelope, which must not forge a statement, and as a signed payload.
func FuzzOpen(f *testing.F) {
	payload, _ := json.Marshal(envelopeStatement())
	f.Add(payload)
	f.Add(envelopeOf(payload, nil))
	f.Add(gzipped(envelopeOf(payload, nil)))
	keys := []crypto.PublicKey{envelopeKey.Public()}
	f.Fuzz(func(t *testing.T, input []byte) {
		s, _, err := Open(input, keys)
		if err == nil && !bytes.Equal(s.Payload, payload) {
			t.Fatalf("forged: %+v", s)
		}
		if err != nil && !slices.ContainsFunc([]error{ErrDamaged, ErrOversized, ErrUnsigned, ErrUntrustedKey}, func(e error) bool { return errors.Is(err, e) }) {
			t.Fatalf("an error without a reason: %v", err)
		}
		if s, _, err := Open(envelopeOf(input, nil), keys); err == nil && (len(s.Subject) == 0 || len(s.Predicate.Changes) > MaxChanges) {
			t.Fatalf("out of bounds: %+v", s)
		}
	})
}

// cosign 3.1 wrote these files, with the command in docs/security/attestations.md.
func TestOpenReadsTheBundleOfCosign(t *testing.T) {
	bundle, _ := os.ReadFile("testdata/bundle.json")
	text, _ := os.ReadFile("testdata/cosign.pub")
	key, err := ParsePublicKey(string(text))
	if err != nil {
		t.Fatal(err)
	}
	s, signatures, err := Open(bundle, []crypto.PublicKey{envelopeKey.Public(), key})
	if err != nil || s.Subject[0].Name != "registry.example.com/shop/api:1.4" {
		t.Fatalf("got %+v, %v", s, err)
	}
	if _, _, err := Open(Envelope(s.Payload, signatures[1]), []crypto.PublicKey{key}); err != nil {
		t.Errorf("the envelope for the archive is not valid: %v", err)
	}
	if _, _, err := Open(bundle, []crypto.PublicKey{envelopeKey.Public()}); !errors.Is(err, ErrUntrustedKey) {
		t.Errorf("with another key: %v", err)
	}
}
