// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Change is a field that differs. Before is nil if the field is new, and After is nil if it
// was removed.
type Change struct {
	Path   string  `json:"path"`
	Before *string `json:"before,omitempty"`
	After  *string `json:"after,omitempty"`
}

// changes compares the JSON of two values field by field.
func changes(under string, before, after any) (all []Change) {
	was, is := fields(under, before), fields(under, after)
	paths := maps.Clone(was)
	maps.Copy(paths, is)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		b, had := was[path]
		a, has := is[path]
		if strings.HasSuffix(path, order) && (!had || !has || keepsOrder(b, a)) {
			continue
		}
		if had == has && a == b {
			continue
		}
		c := Change{Path: path}
		if had {
			c.Before = &b
		}
		if has {
			c.After = &a
		}
		all = append(all, c)
	}
	return all
}

// order ends the path of the names of a list, in their order. It can matter: a variable can use only those
// before it, and init containers run one after the other.
const order = " in this order"

// keepsOrder reports whether the remaining names have their old order, and new ones come last.
func keepsOrder(before, after string) bool {
	now := strings.Split(after, ", ")
	kept := slices.DeleteFunc(strings.Split(before, ", "), func(name string) bool { return !slices.Contains(now, name) })
	return slices.Equal(kept, now[:len(kept)])
}

// fields maps the path of each JSON scalar to its text, for example
// spec.containers[app].image to app:v2.
func fields(under string, v any) map[string]string {
	all := map[string]string{}
	raw, err := json.Marshal(v)
	if err != nil {
		return map[string]string{under: "cannot convert to JSON: " + err.Error()}
	}
	var tree any
	decoder := json.NewDecoder(strings.NewReader(string(raw)))
	decoder.UseNumber()
	if err := decoder.Decode(&tree); err != nil {
		return map[string]string{under: "cannot parse JSON: " + err.Error()}
	}
	walk(under, tree, all)
	return all
}

// longPath is the length at which a value is shown as a whole, because each of its fields would repeat the path.
const longPath = 400

func walk(path string, v any, into map[string]string) {
	if len(path) > longPath {
		raw, _ := json.Marshal(v) // it was decoded from JSON
		v = string(raw)
	}
	switch v := v.(type) {
	case nil:
	case map[string]any:
		if len(v) == 0 && path != "" {
			into[path] = "{}"
		}
		for key, value := range v {
			if strings.ContainsAny(key, "./[] ") {
				walk(fmt.Sprintf("%s[%q]", path, key), value, into)
			} else {
				walk(strings.TrimPrefix(path+"."+key, "."), value, into)
			}
		}
	case []any:
		names, named := namesOf(v)
		if named && len(names) > 0 {
			into[path+order] = strings.Join(names, ", ")
		}
		for i, value := range v {
			walk(fmt.Sprintf("%s[%s]", path, names[i]), value, into)
		}
	case string:
		into[path] = v
	default:
		into[path] = fmt.Sprint(v)
	}
}

// plainName matches the names that cannot be mistaken for a position, or for another part of a path.
var plainName = regexp.MustCompile(`^[A-Za-z_][\w.-]{0,252}$`)

// namesOf identifies the items of a list by name, so that a new item does not change the
// paths of the others. If the names are not plain and unique, it uses the positions.
func namesOf(list []any) (_ []string, named bool) {
	names, seen := make([]string, len(list)), map[string]bool{}
	for i, v := range list {
		m, _ := v.(map[string]any)
		name, _ := m["name"].(string)
		if !plainName.MatchString(name) || seen[name] {
			for k := range list {
				names[k] = fmt.Sprint(k)
			}
			return names, false
		}
		names[i], seen[name] = name, true
	}
	return names, true
}

// Excerpt leaves out the equal lines at the beginning and the end of a long text, except for three on each side.
func (c Change) Excerpt() Change {
	if c.Before == nil || c.After == nil {
		return c
	}
	const context = 3
	was, is := strings.Split(*c.Before, "\n"), strings.Split(*c.After, "\n")
	head, tail, shorter := 0, 0, min(len(was), len(is))
	for head < shorter && was[head] == is[head] {
		head++
	}
	for head+tail < shorter && was[len(was)-1-tail] == is[len(is)-1-tail] {
		tail++
	}
	if head, tail = max(0, head-context), max(0, tail-context); head+tail == 0 {
		return c
	}
	return Change{
		Path:   fmt.Sprintf("%s, from line %d (%s unchanged and not shown)", c.Path, head+1, plural(head+tail, "line")),
		Before: new(strings.Join(was[head:len(was)-tail], "\n")), After: new(strings.Join(is[head:len(is)-tail], "\n")),
	}
}
