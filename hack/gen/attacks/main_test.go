// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"sigs.k8s.io/yaml"
)

func TestIDs(t *testing.T) {
	for text, want := range map[string][]string{
		"TestX/sec/12_sec/13_refused": {"sec/12", "sec/13"}, "sec/12 sec/12": {"sec/12"}, `"sec/123 D20"`: {"D20", "sec/123"},
		"sec/1234": {"sec/1234"}, "sec/12345": nil, "sec/1": nil, "D12: in words": nil, "D123 a": nil,
	} {
		if got := idsIn(text); !slices.Equal(got, want) {
			t.Errorf("the IDs in %q are %v, want %v", text, got, want)
		}
	}
}

func TestEachEntryNeedsATest(t *testing.T) {
	folders, err := testFolders(fstest.MapFS{
		"a/a_test.go": {Data: []byte("sec/01 D01 sec/04")}, "a/a.go": {Data: []byte("sec/02")},
		"hack/gen/attacks/main_test.go": {Data: []byte("sec/02")},
	})
	if err != nil {
		t.Fatal(err)
	}
	attack := func(id string, accepted bool) entry {
		return entry{ID: id, Attacker: "a", Attack: "b", Outcome: "c", Defense: "d", Accepted: accepted}
	}
	got := check([]entry{
		attack("sec/01", false), attack("sec/01", false), attack("sec/02", false), attack("sec/03", true),
		{ID: "sec/04", Attack: "b", Outcome: "c"}, {ID: "D01", Defect: "a", Source: "b", Outcome: "c"},
	}, folders)
	if want := "two entries have the ID sec/01\nno test has sec/02 in its name\nsec/04 is incomplete"; fmt.Sprint(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyTheRulesOfThePageChange(t *testing.T) {
	var rules table
	if err := yaml.UnmarshalStrict([]byte("rules: [{rule: Be good., attacks: [{id: a}, {id: b}]}]"), &rules); err != nil {
		t.Fatal(err)
	}
	got, err := withRules([]byte("before\n"+begin+"old\n"+end+"after\n"), rules)
	if want := "before\n" + begin + "\n- Be good.\n\n" + end + "after\n"; err != nil || string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	if _, err := withRules([]byte(begin), rules); err == nil {
		t.Error("a page without the second marker was accepted")
	}
}

func TestReport(t *testing.T) {
	entries := []entry{{ID: "sec/01", Outcome: "it is denied"}, {ID: "sec/02", Accepted: true}}
	const passed = `{"Action":"pass","Test":"TestX/sec/01_a"}` + "\n"
	for events, want := range map[string]string{
		passed: "sec/01 PASS it is denied\nsec/02 ACCEPTED see docs/security/threat-model.md\n",
		`{"Action":"skip","Test":"TestX/sec/01_a"}`:                        "sec/01 OPEN no test shows that it is denied\n",
		passed + `{"Action":"fail","Package":"p","Test":"TestX/sec/01_b"}`: "sec/01 FAIL p TestX/sec/01_b\n",
		passed + `{"Action":"fail","Package":"p","Test":"TestX/sec/02_b"}`: "sec/02 FAIL p TestX/sec/02_b\n",
	} {
		var out strings.Builder
		if err := report(&out, entries, []byte(events)); (err == nil) != (events == passed) || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %v and %q, want %q", events, err, out.String(), want)
		}
	}
}
