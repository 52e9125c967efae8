// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
)

// KeySize is the minimum size of a key in bytes.
const KeySize = 32

// These texts separate the hashes of different kinds of data.
const (
	kindConfigMap = "countersign.dev/config/configmap/v1"
	kindSecret    = "countersign.dev/config/secret/v1"
	kindCopy      = "countersign.dev/config/copy/v1"
	kindReceipt   = "countersign.dev/config/receipt/v1"
	kindValue     = "countersign.dev/config/value/v1"
	kindSeal      = "countersign.dev/config/seal/v1"
	kindNamed     = "countersign.dev/config/named/v1"
	kindRelease   = "countersign.dev/config/release/v1"
)

const secretHashPrefix = "hmac-sha256:"

// Hasher hashes the data of ConfigMaps and Secrets.
type Hasher struct{ key []byte }

// NewHasher returns a Hasher with a key for Secrets. Without a key, it can hash only ConfigMaps.
func NewHasher(key []byte) Hasher { return Hasher{key} }

// ConfigMap returns the hash of the data of a ConfigMap. Its name, labels and annotations do not
// matter.
func (h Hasher) ConfigMap(c *corev1.ConfigMap) string {
	sum := sha256.New()
	writeText(sum, kindConfigMap)
	writeNumber(sum, len(c.Data))
	for _, key := range slices.Sorted(maps.Keys(c.Data)) {
		writeText(sum, key)
		writeText(sum, c.Data[key])
	}
	for _, key := range slices.Sorted(maps.Keys(c.BinaryData)) {
		writeText(sum, key)
		writeText(sum, string(c.BinaryData[key]))
	}
	return "sha256:" + hex.EncodeToString(sum.Sum(nil))
}

// ErrNoKey means that the operator has no key to hash Secrets. It does not hash them without a
// key, because an attacker could then guess a Secret and compare the hash.
type ErrNoKey struct{}

func (ErrNoKey) Error() string {
	return "The operator has no key to hash Secrets. Check its log, and Secret countersign-config-key in its namespace"
}

// Secret returns the keyed hash of the namespace and the data of a Secret. Publish only the hashes that ForRevision and ForReceipt
// derive from it.
func (h Hasher) Secret(s *corev1.Secret) (string, error) {
	if len(h.key) < KeySize {
		return "", ErrNoKey{}
	}
	sum := hmac.New(sha256.New, h.key)
	writeText(sum, kindSecret)
	writeText(sum, s.Namespace)
	writeNumber(sum, len(s.Data))
	for _, key := range slices.Sorted(maps.Keys(s.Data)) {
		writeText(sum, key)
		writeText(sum, string(s.Data[key]))
	}
	return secretHashPrefix + hex.EncodeToString(sum.Sum(nil)), nil
}

// Of returns the hash of the data of a ConfigMap or Secret.
func (h Hasher) Of(object any) (string, error) {
	switch object := object.(type) {
	case *corev1.ConfigMap:
		return h.ConfigMap(object), nil
	case *corev1.Secret:
		return h.Secret(object)
	}
	return "", fmt.Errorf("a %T is neither a ConfigMap nor a Secret", object)
}

// ForReceipt returns what a signed receipt contains instead of a hash. Any client that can connect to the webhook can obtain a
// signature for any data. Without the key, they cannot compare it with the hash in the status of a Release.
func (h Hasher) ForReceipt(dataHash string) string {
	return hex.EncodeToString(h.keyedHash(kindReceipt, dataHash))
}

// writeText writes the length before the text, so that two different sequences never give the same
// bytes.
func writeText(sum hash.Hash, s string) {
	writeNumber(sum, len(s))
	_, _ = sum.Write([]byte(s)) // a hash never returns an error
}

func writeNumber(sum hash.Hash, n int) {
	_, _ = sum.Write(binary.BigEndian.AppendUint64(nil, uint64(n)))
}

// The name of an object has at most 253 characters.
const (
	maxNameLength = 253
	copyDigits    = 32
)

// IsCopyName reports whether a name has the format of a Release's snapshots.
func IsCopyName(release, name string) bool {
	name, hasSuffix := strings.CutSuffix(name, copySuffix)
	sourceAndHash, hasPrefix := strings.CutPrefix(name, release+"-")
	lastDash := strings.LastIndexByte(sourceAndHash, '-')
	if !hasSuffix || !hasPrefix || lastDash < 0 {
		return false
	}
	sum, err := hex.DecodeString(sourceAndHash[lastDash+1:])
	return err == nil && 2*len(sum) == copyDigits
}

// copySuffix ends the name of every copy. A kubelet never reads an immutable object again while a Pod on the node
// uses an object with its name, so it would keep the data of an object that another client created first. That is why the
// policy config-stays-as-approved allows only the operator to use such a name.
const copySuffix = ".countersign-copy"

// CopyName returns the name of a snapshot. It depends on the data, so changed data gets a new snapshot.
// It also depends on the UID of the Release, so a new Release never collides with snapshots of a deleted one.
func CopyName(owner Owner, source v1alpha2.ConfigRef, dataHash string) string {
	sum := sha256.New()
	for _, part := range []string{kindCopy, owner.Namespace, owner.Name, owner.UID, string(source.Kind), source.Name, dataHash} {
		writeText(sum, part)
	}
	name := owner.Name + "-" + source.Name
	name = strings.TrimRight(name[:min(len(name), maxNameLength-copyDigits-1-len(copySuffix))], "-.")
	return name + "-" + hex.EncodeToString(sum.Sum(nil))[:copyDigits] + copySuffix
}
