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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/provenance"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// Anybody can write attestations, and a rollback must not wait for them. So everything about them has a limit.
const (
	// maxConfigMaps is how many of the newest ConfigMaps of a namespace count, and maxValues how many values of each.
	maxConfigMaps, maxValues = 1000, 16
	// maxOfRelease is how many of the newest attestations of a Release's manifests count.
	maxOfRelease = 16
	// readFor is how long one decision begins new reads. The next decision continues.
	readFor = 500 * time.Millisecond
	// cacheBytes is the size of each cache.
	cacheBytes = 24 << 20
)

// verified is what the operator remembers about one version of a ConfigMap.
type verified struct {
	values []signedValue
	// ignored says why the first invalid value is invalid.
	ignored string
}

// signedValue is an attestation without its changes.
type signedValue struct {
	// hash identifies the statement, of which anybody can make copies.
	hash [sha256.Size]byte
	// subjects are digests and names of images, or the names of Releases.
	subjects []string
	// keys have signed it, with these signatures.
	keys, signatures []string
}

// attestations reads the attestations about the spec. It reads and verifies only what the Memory lacks.
//
//guard:i6
func (o *Observer) attestations(ctx context.Context, w *world.World) error {
	st := &w.Release.Status
	if !approval.RequiresAttestations(w.Policies) || w.IsDeleting() || st.Active != nil && st.Active.RevisionHash == w.RevisionHash {
		return nil
	}
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	if err := o.Client.List(ctx, &list, client.InNamespace(w.Release.Namespace), client.MatchingLabels{v1alpha1.AttestationLabel: "true"}); err != nil {
		return fmt.Errorf("list attestations: %w", err)
	}
	slices.SortFunc(list.Items, func(a, b metav1.PartialObjectMetadata) int {
		return cmp.Or(b.CreationTimestamp.Compare(a.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	if older := len(list.Items) - maxConfigMaps; older > 0 {
		list.Items = list.Items[:maxConfigMaps]
		w.Attestations.Ignored = []string{fmt.Sprintf("the oldest %d ConfigMaps with attestations, because it reads only %d; delete some", older, maxConfigMaps)}
	}
	r := o.attestationReader(w)
	for i := range list.Items {
		r.add(ctx, &list.Items[i])
	}
	return nil
}

// attestationReader fills the Attestations of one World.
type attestationReader struct {
	*provenance.Attestations
	live     client.Reader
	memory   *Memory
	until    time.Time
	keys     []string
	keysHash [sha256.Size]byte
	// images are the digests and tags of the spec. release is the subject of its manifests, and ofRelease counts their attestations.
	images    []string
	release   string
	ofRelease int
	// index has the position of each statement in Found.
	index map[[sha256.Size]byte]int
}

func (o *Observer) attestationReader(w *world.World) *attestationReader {
	r := &attestationReader{
		Attestations: &w.Attestations, live: o.Live, memory: cmp.Or(o.Memory, &Memory{}), until: time.Now().Add(readFor),
		keys: approval.AttestationKeys(w.Policies), release: releasePrefix + w.Release.Namespace + "/" + w.Release.Name,
		index: map[[sha256.Size]byte]int{},
	}
	r.keysHash = sha256.Sum256([]byte(strings.Join(r.keys, "\x00")))
	var pinned []string
	if c := w.Release.Status.Candidate; c != nil {
		pinned = c.Images
	}
	for _, image := range speccheck.Images(w.Spec, pinned) {
		r.images = append(r.images, speccheck.ParseImage(image).Digest)
	}
	r.images = append(r.images, speccheck.Images(w.Spec, nil)...)
	return r
}

const releasePrefix = "release:"

// add adds the attestations of one ConfigMap. A failed read stops no decision, because that could be a rollback.
//
//guard:i6
func (r *attestationReader) add(ctx context.Context, m *metav1.PartialObjectMetadata) {
	key := fmt.Sprintf("%s/%s/%s/%x", m.Namespace, m.Name, m.ResourceVersion, r.keysHash)
	v, known := r.memory.verified.get(key)
	if known && r.use(m.Name, v, r.memory.statements.get) {
		return
	}
	if time.Now().After(r.until) {
		r.Unread++
		return
	}
	c := &corev1.ConfigMap{}
	var statements map[[sha256.Size]byte]*attestation.Statement
	switch err := r.live.Get(ctx, client.ObjectKeyFromObject(m), c); {
	case apierrors.IsNotFound(err):
		return
	case apierrors.IsRequestEntityTooLargeError(err):
		v = verified{ignored: "ConfigMap " + m.Name + ", because it is too large"}
	case err != nil:
		log.FromContext(ctx).Error(err, "Cannot read an attestation", "configMap", m.Name)
		r.Unread++
		return
	default:
		v, statements = verify(c, r.keys)
	}
	if v.ignored != "" && !known {
		log.FromContext(ctx).Info("Ignored an attestation", "reason", v.ignored)
	}
	r.memory.verified.put(key, v)
	r.use(m.Name, v, func(hash [sha256.Size]byte) (*attestation.Statement, bool) {
		r.memory.statements.put(hash, statements[hash])
		return statements[hash], true
	})
}

// use adds the values that are about the Release. It returns false if it lacks one of their statements.
//
//guard:i6
func (r *attestationReader) use(name string, v verified, statement func([sha256.Size]byte) (*attestation.Statement, bool)) bool {
	for _, value := range v.values {
		if i, twice := r.index[value.hash]; twice {
			for k, key := range value.keys {
				if found := &r.Found[i]; !slices.Contains(found.Keys, key) {
					found.Keys, found.Signatures = append(slices.Clip(found.Keys), key), append(slices.Clip(found.Signatures), value.signatures[k])
				}
			}
			continue
		}
		ofImage := slices.ContainsFunc(value.subjects, func(s string) bool { return slices.Contains(r.images, s) })
		if !ofImage && (r.ofRelease >= maxOfRelease || !slices.Contains(value.subjects, r.release)) {
			continue
		}
		s, has := statement(value.hash)
		if !has {
			return false
		}
		if !ofImage {
			r.ofRelease++
		}
		r.index[value.hash] = len(r.Found)
		r.Found = append(r.Found, provenance.Found{ConfigMap: name, Statement: s, Keys: value.keys, Signatures: value.signatures})
	}
	if v.ignored != "" {
		r.Ignored = append(r.Ignored, v.ignored)
	}
	return true
}

// verify opens the values of a ConfigMap with the keys of all policies.
//
//guard:i6
func verify(c *corev1.ConfigMap, pems []string) (v verified, statements map[[sha256.Size]byte]*attestation.Statement) {
	envelopes := attestation.Envelopes(c)
	if len(envelopes) == 0 || len(envelopes) > maxValues {
		return verified{ignored: fmt.Sprintf("ConfigMap %s, because it needs between 1 and %d values", c.Name, maxValues)}, nil
	}
	keys := make([]crypto.PublicKey, len(pems))
	for i, pem := range pems {
		keys[i], _ = attestation.ParsePublicKey(pem) // an invalid key verifies nothing
	}
	statements = map[[sha256.Size]byte]*attestation.Statement{}
	for _, name := range slices.Sorted(maps.Keys(envelopes)) {
		s, signatures, err := attestation.Open(envelopes[name], keys)
		if err != nil {
			v.ignored = cmp.Or(v.ignored, fmt.Sprintf("%.64s in ConfigMap %s, because %v", name, c.Name, err))
			continue
		}
		value := signedValue{hash: sha256.Sum256(s.Payload)}
		for _, i := range slices.Sorted(maps.Keys(signatures)) {
			value.keys, value.signatures = append(value.keys, pems[i]), append(value.signatures, signatures[i])
		}
		for _, subject := range s.Subject {
			if value.subjects = append(value.subjects, subject.Name); !strings.HasPrefix(subject.Name, releasePrefix) {
				value.subjects = append(value.subjects, "sha256:"+subject.Digest["sha256"])
			}
		}
		v.values, statements[value.hash] = append(v.values, value), s
	}
	return v, statements
}

// recent remembers the values that were used last, up to cacheBytes. The zero value is ready to use.
type recent[K comparable, V any] struct {
	mu    sync.Mutex
	cache *lru.Cache
	bytes int
}

type sized[V any] struct {
	value V
	bytes int
}

func (r *recent[K, V]) get(key K) (value V, has bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cache == nil {
		return value, false
	}
	found, _ := r.cache.Get(key)
	entry, has := found.(sized[V])
	return entry.value, has
}

//guard:i18
func (r *recent[K, V]) put(key K, value V) {
	const overhead = 512 // for the key and the list
	entry := sized[V]{value, footprint.Of(value) + overhead}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cache == nil {
		r.cache = lru.NewWithEvictionFunc(0, func(_ lru.Key, old any) { r.bytes -= old.(sized[V]).bytes })
	}
	r.cache.Remove(key)
	r.cache.Add(key, entry)
	for r.bytes += entry.bytes; r.bytes > cacheBytes; {
		r.cache.RemoveOldest()
	}
}
