// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package jsondiff lists the differences between two values, by the paths in their JSON. Approvers read the
// result for two revisions, auditors for two versions of a policy, and developers for manifests that differ from
// their attestation.
//
// An approver must not miss a difference. So if two objects differ and no field inside them explains it, the
// whole object is the Difference.
//
// As in Kubernetes, null and an empty list are the same as an absent field. An empty object is different,
// because emptyDir: {} has a meaning.
package jsondiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Difference is a field that differs, for example spec.containers[app].image.
type Difference struct {
	Path   string `json:"path"`
	Before Value  `json:"before,omitempty"`
	After  Value  `json:"after,omitempty"`
}

// String describes the change in one line. The line can have control characters from the values.
func (c Difference) String() string {
	toOneLine := strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace
	before := toOneLine(c.Before.String())
	after := toOneLine(c.After.String())
	switch {
	case c.Before == "":
		return fmt.Sprintf("+ %s: %s", c.Path, after)
	case c.After == "":
		return fmt.Sprintf("- %s: %s", c.Path, before)
	default:
		return fmt.Sprintf("~ %s: %s -> %s", c.Path, before, after)
	}
}

// OrderKey is the last key of a Difference that is about the order of a list.
const OrderKey = " in this order"

var keyInPath = regexp.MustCompile(`\["(?:[^"\\]|\\.)*"\]|\[[^\]]*\]|` + OrderKey + `$|[\w-]+`)

// Keys splits the path. For example, spec.containers[app].image has the keys spec, containers, app and image.
func (c Difference) Keys() []string {
	keys := keyInPath.FindAllString(c.Path, -1)
	for i, key := range keys {
		keys[i] = strings.TrimSuffix(strings.TrimPrefix(key, "["), "]")
		if unquoted, err := strconv.Unquote(keys[i]); err == nil {
			keys[i] = unquoted
		}
	}
	return keys
}

// Value is the JSON of a field. It is empty if the field is absent.
type Value string

// ValueOf returns the JSON of a string, or of a result of Tree.
func ValueOf(tree any) Value {
	var raw strings.Builder
	encoder := json.NewEncoder(&raw)
	encoder.SetEscapeHTML(false)
	if tree == nil || encoder.Encode(tree) != nil {
		return ""
	}
	return Value(strings.TrimSpace(raw.String()))
}

// MarshalJSON writes the field as it was.
func (v Value) MarshalJSON() ([]byte, error) { return []byte(v), nil }

// String returns the JSON without the quotes of a text. As in YAML, a text such as "80" or "true" keeps them.
func (v Value) String() string {
	text, isText := v.Text()
	if !isText || text == "" {
		return string(v)
	}
	looksLikeAnotherType := json.Valid([]byte(text)) && !strings.Contains(text, `"`)
	if looksLikeAnotherType {
		return string(v)
	}
	return text
}

// Text returns the text of a value. isText is false for an absent field, and for other types.
func (v Value) Text() (text string, isText bool) {
	err := json.Unmarshal([]byte(v), &text)
	return text, err == nil
}

// Compare lists the differences between two values. All paths begin with under.
func Compare(under string, before, after any) []Difference {
	return appendChanges(nil, under, Tree(before), Tree(after))
}

// Tree returns the JSON of a value as maps and lists, without the fields that count as absent.
func Tree(value any) (tree any) {
	raw, err := json.Marshal(value)
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	if err != nil || decoder.Decode(&tree) != nil {
		return fmt.Sprintf("cannot convert to JSON: %#v", value)
	}
	return pruneAbsentFields(tree)
}

// pruneAbsentFields deletes each field that is null or an empty list, in place. It returns nil if the tree itself
// counts as absent.
func pruneAbsentFields(tree any) any {
	switch t := tree.(type) {
	case map[string]any:
		maps.DeleteFunc(t, func(_ string, field any) bool { return pruneAbsentFields(field) == nil })
	case []any:
		for _, item := range t {
			pruneAbsentFields(item)
		}
		if len(t) == 0 {
			return nil
		}
	}
	return tree
}

// maxPathLength limits the output. A value with a longer path is one Difference, because each of its fields would repeat the path.
const maxPathLength = 400

// appendChanges appends the differences between two trees that have the same path.
func appendChanges(changes []Difference, path string, before, after any) []Difference {
	if reflect.DeepEqual(before, after) {
		return changes
	}
	oldObject, wasObject := before.(map[string]any)
	newObject, isObject := after.(map[string]any)
	oldList, wasList := before.([]any)
	newList, isList := after.([]any)
	// An absent value can be compared with an object, and with a list.
	areObjects := (wasObject || before == nil) && (isObject || after == nil)
	areLists := (wasList || before == nil) && (isList || after == nil)

	earlierChanges := len(changes)
	switch {
	case len(path) > maxPathLength: // do not look inside
	case areObjects:
		keys := slices.AppendSeq(slices.Collect(maps.Keys(oldObject)), maps.Keys(newObject))
		slices.Sort(keys)
		for _, key := range slices.Compact(keys) {
			changes = appendChanges(changes, fieldPath(path, key), oldObject[key], newObject[key])
		}
	case areLists && slices.ContainsFunc(slices.Concat(oldList, newList), isObjectOrScript):
		changes = appendListChanges(changes, path, oldList, newList)
	}

	// If nothing inside the values explains the difference, the whole value is the Difference.
	if len(changes) == earlierChanges {
		changes = append(changes, Difference{Path: path, Before: ValueOf(before), After: ValueOf(after)})
	}
	return changes
}

// isObjectOrScript reports whether an item of a list is an object or a script. Other lists are easier to read as a whole.
func isObjectOrScript(item any) bool {
	text, _ := item.(string)
	_, isObject := item.(map[string]any)
	return isObject || strings.Contains(text, "\n")
}

func fieldPath(path, key string) string {
	if !plainName.MatchString(key) || strings.Contains(key, ".") {
		return fmt.Sprintf("%s[%q]", path, key)
	}
	return strings.TrimPrefix(path+"."+key, ".")
}

// appendListChanges pairs the items by name, so that a new item does not change the paths of the others. The order
// can matter too: a variable can use only those before it, and init containers run one after the other.
//
// For example, a list changes from the names A, B to A, B, C. The only Changes are the new fields under path[C]. If the
// list changes to C, A, B instead, there is also the Difference "path in this order", from "A, B" to "C, A, B".
func appendListChanges(changes []Difference, path string, before, after []any) []Difference {
	oldNames, oldItems := IndexItems(before)
	newNames, newItems := IndexItems(after)

	// The order is unchanged if the new list begins with the named items that both lists have, in their old order.
	keptNames := slices.DeleteFunc(slices.Clone(oldNames), func(name string) bool {
		return newItems[name] == nil || !plainName.MatchString(name)
	})
	if !slices.Equal(keptNames, newNames[:len(keptNames)]) {
		changes = append(changes, Difference{
			Path:   path + OrderKey,
			Before: ValueOf(strings.Join(oldNames, ", ")),
			After:  ValueOf(strings.Join(newNames, ", ")),
		})
	}

	for _, name := range slices.Concat(newNames, oldNames) {
		changes = appendChanges(changes, path+"["+name+"]", oldItems[name], newItems[name])
		// A name that is in both lists comes again, and must not repeat its Changes.
		delete(oldItems, name)
		delete(newItems, name)
	}
	return changes
}

// plainName matches the names that cannot be mistaken for a position, or for another part of a path.
var plainName = regexp.MustCompile(`^[A-Za-z_][\w.-]*$`)

// IndexItems identifies the items of a list by name. If the names are not plain and unique, it uses the positions.
func IndexItems(list []any) (names []string, items map[string]any) {
	items = map[string]any{}
	for _, item := range list {
		object, _ := item.(map[string]any)
		name, _ := object["name"].(string)
		if plainName.MatchString(name) {
			names = append(names, name)
			items[name] = item
		}
	}
	if len(items) < len(list) {
		names = nil
		items = map[string]any{}
		for i, item := range list {
			position := fmt.Sprint(i)
			names = append(names, position)
			items[position] = item
		}
	}
	return names, items
}
