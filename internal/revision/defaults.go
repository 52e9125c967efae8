// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"github.com/countersign/countersign/internal/revision/kubedefaults"
	"github.com/countersign/countersign/internal/text/jsondiff"
)

var hiddenDefaults = kubedefaults.Hidden()

// WithoutDefaults returns both versions of a section as results of jsondiff.Tree, without the fields that only state a default
// of Kubernetes. A version is nil if its revision lacks the section.
//
// It hides no difference. For example, if imagePullPolicy changes from Always to the default, both versions keep that field.
func (s Section) WithoutDefaults() (before, after any) {
	before = jsondiff.Tree(s.before)
	after = jsondiff.Tree(s.after)
	removeDefaults("", before, after)
	return before, after
}

// removeDefaults changes two versions of the field with a name in place. One of them can be nil.
func removeDefaults(name string, before, after any) {
	switch after := after.(type) {
	case nil:
		if before != nil {
			removeDefaults(name, nil, before) // the direction makes no difference
		}

	case []any:
		oldList, _ := before.([]any)
		_, oldItems := jsondiff.IndexItems(oldList)
		_, newItems := jsondiff.IndexItems(after)
		removeDefaultsOfChildren(oldItems, newItems, func(string) string { return name })

	case map[string]any:
		oldObject, hasBoth := before.(map[string]any)
		for key := range after {
			if isDefault(name, key, after) && (!hasBoth || isDefault(name, key, oldObject)) {
				delete(oldObject, key)
				delete(after, key)
			}
		}
		removeDefaultsOfChildren(oldObject, after, func(key string) string { return key })
	}
}

func removeDefaultsOfChildren(before, after map[string]any, nameOf func(key string) string) {
	for key, child := range after {
		removeDefaults(nameOf(key), before[key], child)
	}
	for key, child := range before {
		if after[key] == nil {
			removeDefaults(nameOf(key), child, nil)
		}
	}
}

func isDefault(parent, key string, object map[string]any) bool {
	if parent == "spec" && key == "serviceAccount" { // the API server copies serviceAccountName into this deprecated field
		return jsondiff.ValueOf(object[key]) == jsondiff.ValueOf(object["serviceAccountName"])
	}
	value, hasDefault := hiddenDefaults[kubedefaults.Field{Parent: parent, Name: key}]
	return hasDefault && jsondiff.ValueOf(object[key]) == value
}
