// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"strings"
	"testing"
)

func TestInstrument(t *testing.T) {
	const source = `package p

//guard:i1
func marked(a, b bool, n int) bool {
	if err := try(); err != nil {
		return false
	}
	if a && (b || n > 1) {
		drop(n)
	}
	for n > 0 {
		n--
	}
	return !a || b
}

func free(a, b bool) bool {
	//guard:i2
	if a {
		return b
	}
	return a && b
}
`
	mutants, changed, err := instrument("p/p.go", source, 7)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]string, 0, len(mutants))
	for _, m := range mutants {
		got = append(got, m.invariant+" "+strings.TrimPrefix(m.String(), "p/p.go:"))
	}
	want := []string{
		"i1 8: a && (b || n > 1) is false", "i1 8: a is true", "i1 8: (b || n > 1) is true", "i1 8: b is false", "i1 8: n > 1 is false",
		"i1 9: without drop(n)", "i1 12: without n--", "i1 14: !a is false", "i1 14: b is false",
		"i2 19: a is false", "i2 19: a is true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("it makes\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for _, part := range []string{
		"if ((a || mutant_(8)) && (((b && !mutant_(10)) || (n > 1 && !mutant_(11))) || mutant_(9)) && !mutant_(7)) {",
		"if !mutant_(12) { drop(n) }",
		"return a && b\n",
	} {
		if !strings.Contains(changed, part) {
			t.Errorf("it does not write %q in\n%s", part, changed)
		}
	}
	if _, _, err := instrument("p/p.go", "package p\n\n//guard:i1\n\nvar x = 1\n", 1); err == nil || !strings.Contains(err.Error(), "p/p.go:3") {
		t.Errorf("a marker of nothing: %v", err)
	}
}

func TestHeadOfATypeSwitchIsNoMutant(t *testing.T) {
	const source = `package p

//guard:i1
func marked(v any) {
	switch v.(type) {
	case int:
		drop(v)
	}
}
`
	mutants, _, err := instrument("p/p.go", source, 1)
	if err != nil || len(mutants) != 1 || mutants[0].what != "without drop(v)" {
		t.Errorf("it makes %v with error %v, want only the mutant without drop(v)", mutants, err)
	}
}
