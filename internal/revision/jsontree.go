// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"maps"
	"slices"
)

// jsonObject is a decoded JSON object.
type jsonObject = map[string]any

// visitStrings calls f for each member of a decoded JSON value that is a string. parent names the member that contains the object,
// directly or in a list.
func visitStrings(node any, parent string, f func(object jsonObject, parent, member, value string)) {
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			visitStrings(item, parent, f)
		}
	case jsonObject:
		for member, value := range node {
			if text, isString := value.(string); isString {
				f(node, parent, member, text)
			} else {
				visitStrings(value, member, f)
			}
		}
	}
}

// replaceStrings replaces each string and the name of each member in a decoded JSON value. It changes lists and objects in place.
func replaceStrings(node any, replace func(string) string) any {
	switch node := node.(type) {
	case string:
		return replace(node)
	case []any:
		for i, item := range node {
			node[i] = replaceStrings(item, replace)
		}
	case jsonObject:
		for _, member := range slices.Collect(maps.Keys(node)) {
			value := node[member]
			delete(node, member)
			node[replace(member)] = replaceStrings(value, replace)
		}
	}
	return node
}
