// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/approval/provenance"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/memsize"
)

// Anyone can write attestations, and a rollback must not wait for them. So everything about them has a limit.
const (
	// maxConfigMaps is how many of the newest ConfigMaps of a namespace count.
	maxConfigMaps = 1000
	// maxValues is how many values such a ConfigMap can have.
	maxValues = 16
	// maxManifestAttestations is how many of the newest attestations of a Release's manifests count.
	maxManifestAttestations = 16
	// attestationReadTime is how long one decision begins new reads. The next decision continues.
	attestationReadTime = 500 * time.Millisecond
	// cacheBytes is the size of each lruCache.
	cacheBytes = 24 << 20
)

// releasePrefix begins the subject of an attestation that is about the manifests of a Release, and not about an image.
const releasePrefix = "release:"

// statementHash identifies a statement. Anyone can store the same statement in several ConfigMaps.
type statementHash = [sha256.Size]byte

// verifiedConfigMap is what the operator remembers about one version of a ConfigMap.
type verifiedConfigMap struct {
	// values are the valid attestations.
	values []signedValue
	// whyIgnored says why the first invalid value is invalid.
	whyIgnored string
}

// signedValue is an attestation without its changes.
type signedValue struct {
	hash statementHash
	// subjects are digests and names of images, or the names of Releases.
	subjects []string
	// keys are the public keys that have signed the statement.
	keys []string
	// signatures has the signature of each of these keys.
	signatures []string
}

// readAttestations reads the attestations about the spec. It reads and verifies only what the Memory lacks.
func (o *Observer) readAttestations(ctx context.Context, w *world.World) error {
	active := w.Release.Status.Active
	specIsActive := active != nil && active.RevisionHash == w.RevisionHash
	if !approval.RequiresAttestations(w.Policies) || w.IsDeleting() || specIsActive {
		return nil
	}

	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	err := o.Client.List(ctx, &list, client.InNamespace(w.Release.Namespace), client.MatchingLabels{v1alpha2.AttestationLabel: "true"})
	if err != nil {
		return fmt.Errorf("list attestations: %w", err)
	}
	slices.SortFunc(list.Items, func(a, b metav1.PartialObjectMetadata) int { // the newest first
		return cmp.Or(b.CreationTimestamp.Compare(a.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	if older := len(list.Items) - maxConfigMaps; older > 0 {
		list.Items = list.Items[:maxConfigMaps]
		w.Attestations.Ignored = []string{
			fmt.Sprintf("the oldest %d ConfigMaps with attestations, because it reads only %d; delete some", older, maxConfigMaps),
		}
	}

	reader := o.newAttestationReader(w)
	for i := range list.Items {
		reader.addConfigMap(ctx, &list.Items[i])
	}
	return nil
}

// attestationReader fills the Attestations of one World.
type attestationReader struct {
	*provenance.Attestations
	live   client.Reader
	memory *Memory
	// deadline is the time after which the reader asks the API server for no more ConfigMaps.
	deadline time.Time
	// keys are the public keys of all policies.
	keys []string
	// keysHash identifies these keys. If they change, the reader verifies each ConfigMap again.
	keysHash [sha256.Size]byte
	// images are the image digests and tags of the spec.
	images []string
	// releaseSubject is the subject of the attestations about the manifests of the Release.
	releaseSubject string
	// manifestCount is how many of those attestations Found has.
	manifestCount int
	// positions has the index of each statement in Found.
	positions map[statementHash]int
}

func (o *Observer) newAttestationReader(w *world.World) *attestationReader {
	r := &attestationReader{
		Attestations:   &w.Attestations,
		live:           o.Live,
		memory:         o.Memory,
		deadline:       time.Now().Add(attestationReadTime),
		keys:           approval.AttestationKeys(w.Policies),
		releaseSubject: releasePrefix + w.Release.Namespace + "/" + w.Release.Name,
		positions:      map[statementHash]int{},
	}
	r.keysHash = sha256.Sum256([]byte(strings.Join(r.keys, "\x00")))

	var pinned []string
	if candidate := w.Release.Status.Candidate; candidate != nil {
		pinned = candidate.Images
	}
	for _, image := range imageref.All(w.Spec, pinned) {
		r.images = append(r.images, imageref.Parse(image).Digest)
	}
	r.images = append(r.images, imageref.All(w.Spec, nil)...)
	return r
}

// addConfigMap adds the attestations of one ConfigMap. A failed read only counts as Unread, because the decision could be
// a rollback.
func (r *attestationReader) addConfigMap(ctx context.Context, metadata *metav1.PartialObjectMetadata) {
	name := metadata.Name
	memoryKey := fmt.Sprintf("%s/%s/%s/%x", metadata.Namespace, name, metadata.ResourceVersion, r.keysHash)
	verified, known := r.memory.verified.get(memoryKey)
	if known {
		isComplete := r.addValues(name, verified, r.memory.statements.get)
		if isComplete {
			return
		}
	}

	// The Memory lacks this version of the ConfigMap, or one of its statements.
	if time.Now().After(r.deadline) {
		r.Unread++
		return
	}
	configMap := &corev1.ConfigMap{}
	var statements map[statementHash]*attestation.Statement
	err := r.live.Get(ctx, client.ObjectKeyFromObject(metadata), configMap)
	switch {
	case apierrors.IsNotFound(err):
		return
	case apierrors.IsRequestEntityTooLargeError(err):
		verified = verifiedConfigMap{whyIgnored: "ConfigMap " + name + ", because it is too large"}
	case err != nil:
		log.FromContext(ctx).Error(err, "Cannot read an attestation", "configMap", name)
		r.Unread++
		return
	default:
		verified, statements = verifyConfigMap(configMap, r.keys)
	}
	if verified.whyIgnored != "" && !known {
		log.FromContext(ctx).Info("Ignored an attestation", "reason", verified.whyIgnored)
	}

	r.memory.verified.put(memoryKey, verified)
	r.addValues(name, verified, func(hash statementHash) (*attestation.Statement, bool) {
		r.memory.statements.put(hash, statements[hash])
		return statements[hash], true
	})
}

// addValues adds the values of a ConfigMap that are about the Release or its images. It returns false if getStatement lacks
// one of their statements.
func (r *attestationReader) addValues(
	configMap string, verified verifiedConfigMap, getStatement func(statementHash) (*attestation.Statement, bool),
) (isComplete bool) {
	for _, value := range verified.values {
		if i, isDuplicate := r.positions[value.hash]; isDuplicate {
			addSignatures(&r.Found[i], value)
			continue
		}
		isAboutImage := slices.ContainsFunc(value.subjects, func(subject string) bool { return slices.Contains(r.images, subject) })
		countsForManifests := r.manifestCount < maxManifestAttestations && slices.Contains(value.subjects, r.releaseSubject)
		if !isAboutImage && !countsForManifests {
			continue
		}
		statement, has := getStatement(value.hash)
		if !has {
			return false
		}
		if !isAboutImage {
			r.manifestCount++
		}
		r.positions[value.hash] = len(r.Found)
		r.Found = append(r.Found, provenance.Found{
			ConfigMap:  configMap,
			Statement:  statement,
			Keys:       value.keys,
			Signatures: value.signatures,
		})
	}
	if verified.whyIgnored != "" {
		r.Ignored = append(r.Ignored, verified.whyIgnored)
	}
	return true
}

// addSignatures adds the signatures that only a duplicate of a statement has. It does not append in place, because the
// Memory shares these slices.
func addSignatures(found *provenance.Found, duplicate signedValue) {
	for i, key := range duplicate.keys {
		if !slices.Contains(found.Keys, key) {
			found.Keys = append(slices.Clip(found.Keys), key)
			found.Signatures = append(slices.Clip(found.Signatures), duplicate.signatures[i])
		}
	}
}

// verifyConfigMap opens the values of a ConfigMap with the keys of all policies.
func verifyConfigMap(configMap *corev1.ConfigMap, pems []string) (verifiedConfigMap, map[statementHash]*attestation.Statement) {
	envelopes := attestation.Envelopes(configMap)
	if len(envelopes) == 0 || len(envelopes) > maxValues {
		why := fmt.Sprintf("ConfigMap %s, because it needs between 1 and %d values", configMap.Name, maxValues)
		return verifiedConfigMap{whyIgnored: why}, nil
	}
	keys := make([]crypto.PublicKey, len(pems))
	for i, pem := range pems {
		keys[i], _ = attestation.ParsePublicKey(pem) // an invalid key verifies nothing
	}

	var verified verifiedConfigMap
	statements := map[statementHash]*attestation.Statement{}
	for _, name := range slices.Sorted(maps.Keys(envelopes)) {
		statement, signatures, err := attestation.Open(envelopes[name], keys)
		if err != nil {
			verified.whyIgnored = cmp.Or(verified.whyIgnored, fmt.Sprintf("%.64s in ConfigMap %s, because %v", name, configMap.Name, err))
			continue
		}
		value := signedValue{hash: sha256.Sum256(statement.Payload)}
		for _, i := range slices.Sorted(maps.Keys(signatures)) {
			value.keys = append(value.keys, pems[i])
			value.signatures = append(value.signatures, signatures[i])
		}
		for _, subject := range statement.Subject {
			value.subjects = append(value.subjects, subject.Name)
			if !strings.HasPrefix(subject.Name, releasePrefix) {
				value.subjects = append(value.subjects, "sha256:"+subject.Digest["sha256"])
			}
		}
		verified.values = append(verified.values, value)
		statements[value.hash] = statement
	}
	return verified, statements
}

// lruCache remembers the values that were used last, up to cacheBytes. The zero value is ready to use.
type lruCache[K comparable, V any] struct {
	mu    sync.Mutex
	cache *lru.Cache
	bytes int
}

type sizedValue[V any] struct {
	value V
	bytes int
}

func (c *lruCache[K, V]) get(key K) (value V, has bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cache == nil {
		return value, false
	}
	found, _ := c.cache.Get(key)
	entry, has := found.(sizedValue[V])
	return entry.value, has
}

func (c *lruCache[K, V]) put(key K, value V) {
	const overhead = 512 // for the key and the list
	entry := sizedValue[V]{value, memsize.Of(value) + overhead}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cache == nil {
		c.cache = lru.NewWithEvictionFunc(0, func(_ lru.Key, old any) { c.bytes -= old.(sizedValue[V]).bytes })
	}
	c.cache.Remove(key)
	c.cache.Add(key, entry)
	c.bytes += entry.bytes
	for c.bytes > cacheBytes {
		c.cache.RemoveOldest()
	}
}
