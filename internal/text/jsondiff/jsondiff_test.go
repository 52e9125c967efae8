// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package jsondiff

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"
)

type m = map[string]any

func TestCompare(t *testing.T) {
	for _, row := range []struct {
		name          string
		before, after any
		want          string
	}{
		{"nothing", m{"a": 1}, m{"a": 1}, ""},
		{"a value", m{"a": 1}, m{"a": 2}, "~ a: 1 -> 2"},
		{"added and removed", m{"a": 1}, m{"b": true}, "- a: 1 + b: true"},
		{"by names", m{"l": []m{{"name": "x", "v": 1}, {"name": "y", "v": 2}}}, m{"l": []m{{"name": "y", "v": 3}, {"name": "x", "v": 1}}}, "~ l in this order: x, y -> y, x ~ l[y].v: 2 -> 3"},
		{"new items keep their order", nil, []m{{"name": "y"}, {"name": "x"}}, "+ [y].name: y + [x].name: x"},
		{"by position if names are not unique", m{"l": []m{{"name": "x", "v": 1}, {"name": "x", "v": 2}}}, m{"l": []m{{"name": "x", "v": 1}, {"name": "x", "v": 3}}}, "~ l[1].v: 2 -> 3"},
		{"a key with dots", m{"a": m{"x.y/z": "b"}}, m{"a": m{"x.y/z": "c"}}, `~ a["x.y/z"]: b -> c`},
		{"large numbers", m{"a": int64(9007199254740993)}, m{"a": int64(9007199254740992)}, "~ a: 9007199254740993 -> 9007199254740992"},
		{"an empty object", nil, m{"a": m{}}, "+ a: {}"},
		{"null and an empty list", m{"a": nil}, m{"b": []m{}}, ""},
		{"a number and a text", m{"port": 80}, m{"port": "80"}, `~ port: 80 -> "80"`},
		{"an empty text", m{"a": "b"}, m{"a": ""}, `~ a: b -> ""`},
		{"a list of words", m{"users": []string{"bob"}}, m{"users": []string{"eve", "bob"}}, `~ users: ["bob"] -> ["eve","bob"]`},
		{"a list with a script", m{"c": []string{"sh", "a\nb"}}, m{"c": []string{"sh", `a\nb`}}, `~ c[1]: a\nb -> a\\nb`},
	} {
		if got := fmt.Sprint(Compare("", row.before, row.after)); got != "["+row.want+"]" {
			t.Errorf("%s: %s, want %s", row.name, got, row.want)
		}
	}
}

func TestOrderIsShown(t *testing.T) {
	env := func(names string) (all []corev1.EnvVar) {
		for name := range strings.SplitSeq(names, "|") {
			all = append(all, corev1.EnvVar{Name: name})
		}
		return all
	}
	for after, want := range map[string]string{"B|A": "env in this order", "C|A|B": "env in this order", "0|B|A": "env[1].name", "A, B|B|A": "env[1].name"} {
		t.Run("sec/231 "+after, func(t *testing.T) {
			if got := fmt.Sprint(Compare("env", env("A|B"), env(after))); !strings.Contains(got, want+": ") {
				t.Errorf("%s is not in %s", want, got)
			}
		})
	}
	t.Run("sec/173 the order of init containers", func(t *testing.T) {
		fetch, verify := corev1.Container{Name: "fetch"}, corev1.Container{Name: "verify"}
		got := Compare("", corev1.PodSpec{InitContainers: []corev1.Container{fetch, verify}}, corev1.PodSpec{InitContainers: []corev1.Container{verify, fetch}})
		if fmt.Sprint(got) != "[~ initContainers in this order: fetch, verify -> verify, fetch]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestLongPathsAreNotRepeated(t *testing.T) {
	if got := Compare("", nil, m{strings.Repeat("a", 50_000): make([]struct{ A int }, 3000)}); len(got) != 1 {
		t.Errorf("%d changes", len(got))
	}
}

// tree draws from few keys and values, so that two trees are often almost equal.
func tree(t *rapid.T, depth int) any {
	switch kind := rapid.IntRange(0, min(2, depth)).Draw(t, "kind"); kind {
	case 1:
		object := m{}
		for _, key := range rapid.SliceOfN(rapid.SampledFrom([]string{"name", "a", "", "a.name"}), 0, 3).Draw(t, "keys") {
			object[key] = tree(t, depth-1)
		}
		return object
	case 2:
		list := make([]any, rapid.IntRange(0, 3).Draw(t, "items"))
		for i := range list {
			list[i] = tree(t, depth-1)
		}
		return list
	}
	return rapid.SampledFrom([]any{nil, 1, "1", "a", "b", "", "{}", "a\n"}).Draw(t, "value")
}

func TestOnlyEqualValuesHaveNoChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before, after := tree(t, 3), tree(t, 3)
		changes := Compare("", before, after)
		if equal := reflect.DeepEqual(Tree(before), Tree(after)); equal != (len(changes) == 0) || len(Compare("", after, after)) > 0 {
			t.Fatalf("from %v to %v: %s", before, after, changes)
		}
		for _, c := range changes {
			if c.Before.String() == c.After.String() {
				t.Fatalf("both sides of %s look the same", c)
			}
		}
	})
}
