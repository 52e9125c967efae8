// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval/attestation"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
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
	// changes are the changes of the data that the webhook has signed.
	changes []configcopy.Change
	// scope is the scope with which the operator verified the receipts of these changes.
	scope string
	// secret describes a Secret key by key.
	secret configcopy.Secret
	// hookUID and hookTime are the UID and the creation time of an object that is a hook. They are empty for others.
	hookUID  string
	hookTime time.Time
	// job is the content of a hook Job.
	job v1alpha1.StepJob
	// workloads are those of a namespace that belong to no Release.
	workloads []world.OtherWorkload
	listError error
	// isGone is true if the object does not exist.
	isGone bool
}

// Memory remembers the hashes of objects by version, so that the operator does not read
// unchanged objects again. The zero value is ready to use. A nil Memory remembers nothing.
type Memory struct {
	mu    sync.Mutex
	known map[objectKey]memoryEntry

	// revisions has the data of ControllerRevisions, by their UIDs.
	revisions lruCache[types.UID, *revision.Stored]
	// verified has each version of a ConfigMap with attestations.
	verified lruCache[string, verifiedConfigMap]
	// statements has only those statements of the attestations that a Release has needed.
	statements lruCache[statementHash, *attestation.Statement]
}

type objectKey struct {
	namespace string
	ref       v1alpha1.ConfigRef
}

type memoryEntry struct {
	version  string
	contents Contents
}

// versionOf changes whenever the hashed fields of an object do. Writes of a status leave the generation as it is.
//
//guard:i1
func versionOf(object client.Object) string {
	switch object.(type) {
	case *v1alpha1.Release, *appsv1.Deployment:
		return string(object.GetUID()) + "/" + strconv.FormatInt(object.GetGeneration(), 10)
	}
	return object.GetResourceVersion()
}

// get returns the Contents of this version of an object. It returns false unless they say for each key whether it exists.
//
//guard:i1
func (m *Memory) get(object client.Object, ref v1alpha1.ConfigRef, keys []configcopy.Key) (Contents, bool) {
	contents, has := m.getVersion(objectKey{object.GetNamespace(), ref}, versionOf(object))
	if !has || !contents.knowsKeys(keys) {
		return Contents{}, false
	}
	return contents, true
}

// knowsKeys reports whether the Contents say for each key whether it exists.
func (c Contents) knowsKeys(keys []configcopy.Key) bool {
	return !slices.ContainsFunc(keys, func(key configcopy.Key) bool {
		_, isKnown := c.keys[key.Name]
		return !isKnown
	})
}

// getVersion returns what putVersion has stored for the same version. Nobody changes the result afterwards.
//
//guard:i1
func (m *Memory) getVersion(key objectKey, version string) (Contents, bool) {
	if m == nil {
		return Contents{}, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry, has := m.known[key]
	if !has || entry.version != version {
		return Contents{}, false
	}
	return entry.contents, true
}

func (m *Memory) put(object client.Object, ref v1alpha1.ConfigRef, contents Contents) {
	m.putVersion(objectKey{object.GetNamespace(), ref}, versionOf(object), contents)
}

func (m *Memory) putVersion(key objectKey, version string, contents Contents) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == nil {
		m.known = map[objectKey]memoryEntry{}
	}
	for other := range m.known {
		if len(m.known) < memoryLimit {
			break
		}
		delete(m.known, other)
	}

	if old := m.known[key]; old.version == version {
		maps.Copy(contents.keys, old.contents.keys) // another template can use other keys of this object
	}
	m.known[key] = memoryEntry{version, contents}
}

// hashOnce returns the hash of this version of an object. It calls compute only for a new version.
func (m *Memory) hashOnce(kind v1alpha1.ConfigKind, object client.Object, compute func() (string, error)) (string, error) {
	ref := v1alpha1.ConfigRef{Kind: kind, Name: object.GetName()}
	if known, has := m.get(object, ref, nil); has {
		return known.hash, nil
	}
	hash, err := compute()
	if err == nil {
		m.put(object, ref, Contents{hash: hash})
	}
	return hash, err
}

func sortedRefs(set sets.Set[v1alpha1.ConfigRef]) []v1alpha1.ConfigRef {
	return slices.SortedFunc(maps.Keys(set), func(a, b v1alpha1.ConfigRef) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
}

// findKeys reports which of the keys the data of an object contains.
func findKeys[T, B any](keys []configcopy.Key, text map[string]T, binary map[string]B) map[string]bool {
	found := make(map[string]bool, len(keys))
	for _, key := range keys {
		_, inText := text[key.Name]
		_, inBinary := binary[key.Name]
		found[key.Name] = inText || inBinary
	}
	return found
}
