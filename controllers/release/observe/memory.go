// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/revision"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// memoryLimit is the maximum number of objects to remember. When it is reached, each new object
// replaces a random one.
const memoryLimit = 100_000

// Contents describes the data of an object.
type Contents struct {
	hash string
	// keys are the keys that templates use, and whether the object has them. Other keys are not
	// remembered, because there can be thousands.
	keys map[string]bool
	// changes are the recorded changes of the data.
	changes []configcopy.Change
	// scope is that of the receipts when the operator verified them.
	scope string
	// secret describes a Secret key by key.
	secret configcopy.Secret
}

// Memory remembers the hashes of objects by version, so that the operator does not read
// unchanged objects again. The zero value is ready to use. A nil Memory remembers nothing.
type Memory struct {
	mu    sync.Mutex
	known map[objectKey]entry

	// revisions has the data of ControllerRevisions, by their UIDs.
	revisions recent[types.UID, *revision.Stored]
	// verified has each version of a ConfigMap with attestations. statements has only those that a Release has needed.
	verified   recent[string, verified]
	statements recent[[sha256.Size]byte, *attestation.Statement]
}

type objectKey struct {
	namespace string
	ref       v1alpha1.ConfigRef
}

type entry struct {
	version  string
	contents Contents
}

// versionOf changes whenever the hashed part of an object does. Writes of a status leave the generation as it is.
//
//guard:i1
func versionOf(o client.Object) string {
	switch o.(type) {
	case *v1alpha1.Release, *appsv1.Deployment:
		return string(o.GetUID()) + "/" + strconv.FormatInt(o.GetGeneration(), 10)
	}
	return o.GetResourceVersion()
}

//guard:i1
func (m *Memory) get(o client.Object, ref v1alpha1.ConfigRef, keys []configcopy.Key) (Contents, bool) {
	if m == nil {
		return Contents{}, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	e, has := m.known[objectKey{o.GetNamespace(), ref}]
	if !has || e.version != versionOf(o) {
		return Contents{}, false
	}
	for _, key := range keys {
		if _, known := e.contents.keys[key.Name]; !known {
			return Contents{}, false
		}
	}
	return e.contents, true
}

func (m *Memory) put(o client.Object, ref v1alpha1.ConfigRef, contents Contents) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == nil {
		m.known = map[objectKey]entry{}
	}
	for other := range m.known {
		if len(m.known) < memoryLimit {
			break
		}
		delete(m.known, other)
	}
	at := objectKey{o.GetNamespace(), ref}
	if e := m.known[at]; e.version == versionOf(o) {
		maps.Copy(contents.keys, e.contents.keys)
	}
	m.known[at] = entry{versionOf(o), contents}
}

func sortedRefs(set sets.Set[v1alpha1.ConfigRef]) []v1alpha1.ConfigRef {
	return slices.SortedFunc(maps.Keys(set), func(a, b v1alpha1.ConfigRef) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
}

// has reports which of the keys the data of an object contains.
func has[T, B any](keys []configcopy.Key, data map[string]T, binary map[string]B) map[string]bool {
	found := make(map[string]bool, len(keys))
	for _, key := range keys {
		_, text := data[key.Name]
		_, bytes := binary[key.Name]
		found[key.Name] = text || bytes
	}
	return found
}

// hash returns the hash of this version of an object. It calls compute only for a new version.
func (m *Memory) hash(kind v1alpha1.ConfigKind, o client.Object, compute func() (string, error)) (sum string, err error) {
	ref := v1alpha1.ConfigRef{Kind: kind, Name: o.GetName()}
	if known, has := m.get(o, ref, nil); has {
		return known.hash, nil
	}
	if sum, err = compute(); err == nil {
		m.put(o, ref, Contents{hash: sum})
	}
	return sum, err
}
