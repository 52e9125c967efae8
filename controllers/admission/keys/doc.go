// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package keys manages the Ed25519 keys that sign receipts. A receipt proves who voted, so an
// attacker with a trusted key could forge votes. The package also has the key for hashes of Secrets.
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

const (
	// SecretPrefix is the start of the names of the Secrets with private keys. The slot follows it.
	SecretPrefix = "countersign-signing-key-"
	// RotateAnnotation on the ConfigMap requests a new key. With the value Compromised, approvals
	// with earlier keys become invalid at once. With another value, they stay valid during the
	// overlap.
	RotateAnnotation = "countersign.dev/rotate"
	Compromised      = "compromised"
)
