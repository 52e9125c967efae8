// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
)

// Live is the normal form of a Release in the cluster.
type Live struct {
	form      form
	templates map[string]*v1alpha1.CheckTemplate
}

// Of returns the normal form of a Release in the cluster.
func Of(in Input) Live { return Live{normal(in), in.CheckTemplates} }

// Difference names the first difference to an attested form. It is empty if they match. A ConfigMap or
// Service that the manifests lack makes no difference, and Covered does not return it.
//
//guard:i6
func (l Live) Difference(attested json.RawMessage) string {
	var want form
	if len(attested) == 0 || json.Unmarshal(attested, &want) != nil {
		return "the attestation has no valid manifests"
	}
	want.Spec.Checks = want.Spec.Checks.Resolve(l.templates) // they belong to the platform team
	addSpecDefaults(&want.Spec)
	normalJobs(&want.Spec)
	if d := difference(l.form.Spec, want.Spec); d != "" {
		return "in the Release, " + d
	}
	for _, ref := range l.form.Spec.References() {
		if _, has := want.Objects[key(ref.Kind, ref.Name)]; !has {
			return "the attested manifests lack " + key(ref.Kind, ref.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want.Objects)) {
		have, exists := l.form.Objects[name]
		switch d := difference(have.Spec, want.Objects[name].Spec); {
		case !exists:
			return fmt.Sprintf("%.270s of the attested manifests does not exist", name)
		case have.Data != want.Objects[name].Data:
			return name + " has other data than in the attested manifests"
		case d != "":
			return "in " + name + ", " + d
		}
	}
	return ""
}

// difference names the first field in which two specs differ, or is empty.
func difference(have, want any) string {
	for _, c := range jsondiff.Compare("spec", have, want) {
		return fmt.Sprintf("%.300s is %s, but %s in the attested manifests", c.Path, show(c.Before), show(c.After))
	}
	return ""
}

var longDigest = regexp.MustCompile(`(sha256:[0-9a-f]{12})[0-9a-f]{52}`)

func show(value jsondiff.Value) string {
	text := []rune(longDigest.ReplaceAllString(cmp.Or(string(value), "unset"), "${1}..."))
	if limit := 160; len(text) > limit {
		return string(text[:limit]) + "..."
	}
	return string(text)
}
