// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"
)

// The admission policies and this package must agree on which fields of the spec approvals cover.
// If this test fails after you added a field, add it to the policy as well.
func TestPoliciesKnowTheWholeRevision(t *testing.T) {
	raw, err := os.ReadFile("../../config/crd/bases/countersign.dev_releases.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.Unmarshal(raw, &crd); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, field := range slices.Sorted(maps.Keys(crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties)) {
		if !slices.Contains(notCovered[:], field) && notCoveredInParts[field] == "" {
			want = append(want, field)
		}
	}
	policy, err := os.ReadFile("../../config/policy/votes-are-personal.yaml")
	if err != nil {
		t.Fatal(err)
	}
	compared := func(variable string) (got []string) {
		_, list, _ := strings.Cut(string(policy), "- name: "+variable)
		list, _, _ = strings.Cut(list, "- name: ")
		for _, m := range regexp.MustCompile(`\|\| object\.spec\.\?(\w+) != oldObject\.spec\.\?(\w+)`).FindAllStringSubmatch(list, -1) {
			if m[1] != m[2] {
				t.Errorf("%s is compared with %s", m[1], m[2])
			}
			got = append(got, m[1])
		}
		slices.Sort(got)
		return got
	}
	if got := compared("revisionChanged"); len(want) < 9 || !slices.Equal(got, want) {
		t.Errorf("config/policy/votes-are-personal.yaml has the approved fields %v, the spec has %v", got, want)
	}
	for list, free := range notCoveredInParts {
		_, line, _ := strings.Cut(string(policy), "o.spec.?"+list+".orValue([])")
		line, _, _ = strings.Cut(line, "\n")
		for field := range crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties[list].Items.Schema.Properties {
			if has := strings.Contains(line, ".?"+field); has == (field == free) {
				t.Errorf("config/policy/votes-are-personal.yaml compares %s[].%s: %t", list, field, has)
			}
		}
	}
	// Users who can only annotate may also pause a Release.
	others := slices.DeleteFunc(slices.Sorted(slices.Values(slices.AppendSeq(notCovered[:], maps.Keys(notCoveredInParts)))), func(field string) bool { return field == "paused" })
	if got := compared("specChanged"); !slices.Equal(got, others) {
		t.Errorf("config/policy/votes-are-personal.yaml has the other fields %v, the spec has %v", got, others)
	}
}
