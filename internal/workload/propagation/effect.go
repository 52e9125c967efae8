// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package propagation

import (
	"maps"
	"slices"
)

// key names a label or an annotation.
type key struct {
	name         string
	isAnnotation bool
}

func keysOf(labels, annotations []string) (keys []key) {
	for _, name := range labels {
		keys = append(keys, key{name: name})
	}
	for _, name := range annotations {
		keys = append(keys, key{name: name, isAnnotation: true})
	}
	return keys
}

func (m Metadata) only(keys []key) Metadata {
	subset := Metadata{Labels: maps.Clone(m.Labels), Annotations: maps.Clone(m.Annotations)}
	maps.DeleteFunc(subset.Labels, func(name, _ string) bool { return !slices.Contains(keys, key{name: name}) })
	maps.DeleteFunc(subset.Annotations, func(name, _ string) bool { return !slices.Contains(keys, key{name: name, isAnnotation: true}) })
	return subset
}

// DryRun returns a hash of what an object would run with some metadata. The hash is empty if admission denies the object.
type DryRun func(Metadata) (hash string, err error)

// WithoutEffect omits the keys that make an admission controller change what an object runs. withAll is the result of the dry run
// for the whole metadata. If no key has an effect and none is required, it makes one more dry run, and otherwise up to two for each key.
//
// For example, a policy requires the label team, and a webhook adds a sidecar for the label trace:
//
//	dry run with     result
//	team, app, trace with a sidecar
//	nothing          denied, so it looks for the required keys
//	team             the baseline
//	team, app        the baseline, so app stays
//
// A required key stays even if it has an effect, because no dry run can show the object without it.
func (m Metadata) WithoutEffect(withAll string, dryRun DryRun) (Metadata, error) {
	all := keysOf(slices.Sorted(maps.Keys(m.Labels)), slices.Sorted(maps.Keys(m.Annotations)))
	if len(all) == 0 {
		return m, nil
	}
	var kept []key
	baseline, err := dryRun(Metadata{})
	if err == nil && baseline == "" {
		kept, baseline, err = m.requiredKeys(all, withAll, dryRun)
	}
	if err != nil || baseline == withAll {
		return m, err
	}
	for _, next := range all {
		extended := append(slices.Clone(kept), next)
		hash, err := dryRun(m.only(extended))
		if err != nil {
			return m, err
		}
		if hash == baseline {
			kept = extended
		}
	}
	return m.only(kept), nil
}

// Required returns only the keys without which admission denies an object. Admission must accept the whole metadata.
func (m Metadata) Required(dryRun DryRun) (Metadata, error) {
	all := keysOf(slices.Sorted(maps.Keys(m.Labels)), slices.Sorted(maps.Keys(m.Annotations)))
	required, _, err := m.requiredKeys(all, "", dryRun)
	return m.only(required), err
}

// requiredKeys returns the keys without which admission denies the object, and the result of the dry run for them.
func (m Metadata) requiredKeys(all []key, withAll string, dryRun DryRun) (required []key, baseline string, err error) {
	required = all
	baseline = withAll
	for _, next := range all {
		reduced := slices.DeleteFunc(slices.Clone(required), func(k key) bool { return k == next })
		hash, err := dryRun(m.only(reduced))
		if err != nil {
			return nil, "", err
		}
		if hash != "" {
			required = reduced
			baseline = hash
		}
	}
	return required, baseline, nil
}
