// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestOrderIsShown(t *testing.T) {
	env := func(names string) (all []corev1.EnvVar) {
		for name := range strings.SplitSeq(names, "|") {
			all = append(all, corev1.EnvVar{Name: name})
		}
		return all
	}
	for after, want := range map[string]string{"B|A": "env" + order, "C|A|B": "env" + order, "0|B|A": "env[1].name", "A, B|B|A": "env[1].name"} {
		t.Run("sec/231 "+after, func(t *testing.T) {
			if got := changes("env", env("A|B"), env(after)); !slices.ContainsFunc(got, func(c Change) bool { return c.Path == want }) {
				t.Errorf("%s is not in %v", want, got)
			}
		})
	}
	if got := Reveal("ok\u00a0# x\u2800"); got != `ok\u00a0# x\u2800` {
		t.Errorf("false spaces stay: %q", got)
	}
}

func TestLongPathsAreNotRepeated(t *testing.T) {
	if got := changes("", nil, map[string]any{strings.Repeat("a", 50_000): make([]string, 3000)}); len(got) != 1 {
		t.Errorf("%d changes", len(got))
	}
}

func TestExcerpt(t *testing.T) {
	same := strings.Repeat("x\n", 10)
	c := Change{"file", new(same + "a\n" + same), new(same + "b\nc\n" + same)}.Excerpt()
	if c.Path != "file, from line 8 (15 lines unchanged and not shown)" || *c.Before != "x\nx\nx\na\nx\nx\nx" || *c.After != "x\nx\nx\nb\nc\nx\nx\nx" {
		t.Errorf("%s: %q, %q", c.Path, *c.Before, *c.After)
	}
}
