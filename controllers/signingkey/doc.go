// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package signingkey manages the Ed25519 keys that the webhook signs with. A signature proves who voted, so an
// attacker with a trusted key could forge votes. The package also manages the key with which the operator hashes
// the data of Secrets.
//
// The operator creates the signing keys with a Ring. It writes the private key to a Secret for the webhook, and
// the public keys to a ConfigMap that the webhook cannot change:
//
//	Secret countersign-signing-key-a     private key, for the webhook
//	ConfigMap countersign-trusted-keys   public keys, for all users
//
// So an attacker who controls the webhook can sign receipts during the attack, but cannot make the operator
// trust a key of their own.
//
// RBAC needs the full name of each Secret that the webhook may read. So there are two Secrets with fixed names,
// which end in a and b, and a rotation writes to the unused Secret. The webhook loads the new key with a Holder,
// without a restart.
package signingkey

const (
	// SecretPrefix is the start of the names of the Secrets with private keys. The suffix follows it.
	SecretPrefix = "countersign-signing-key-"
	// RotateAnnotation on the ConfigMap requests a new key. With the value Compromised, approvals with earlier
	// keys become invalid immediately. With another value, they stay valid during the overlap.
	RotateAnnotation = "countersign.dev/rotate"
	// Compromised is the value of RotateAnnotation that ends the trust in all earlier keys.
	Compromised = "compromised"
)
