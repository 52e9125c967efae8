// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
	"github.com/countersign/countersign/controllers/rules/speccheck"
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

// versionLabel is the label into which many charts copy the tag of their image.
const versionLabel = "app.kubernetes.io/version"

// MovedImages returns the names of the images whose tag or digest differs between two attested forms. only is false if
// anything else differs, also the name of an image.
//
//guard:i6
func MovedImages(before, after json.RawMessage) (names []string, only bool) {
	a, was, errA := withoutVersions(before)
	b, now, errB := withoutVersions(after)
	if errA != nil || errB != nil || !bytes.Equal(a, b) {
		return nil, false
	}
	for i, image := range now { // both have the same containers
		if image != was[i] {
			names = append(names, speccheck.ParseImage(image).Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), true
}

// withoutVersions removes the tags and digests from a form. It also returns the images as they were.
//
//guard:i6
func withoutVersions(attested json.RawMessage) (rest []byte, images []string, err error) {
	var f form
	if err := json.Unmarshal(attested, &f); err != nil {
		return nil, nil, err
	}
	strip := func(template *corev1.PodTemplateSpec) {
		for _, containers := range [][]corev1.Container{template.Spec.InitContainers, template.Spec.Containers} {
			for i, c := range containers {
				image := speccheck.ParseImage(c.Image)
				if images, containers[i].Image = append(images, c.Image), cmp.Or(image.Name, c.Image); template.Labels[versionLabel] == image.Tag {
					delete(template.Labels, versionLabel)
				}
			}
		}
	}
	strip(&f.Spec.Template)
	for _, job := range jobsOf(&f.Spec) {
		if template, err := job.PodTemplate(); err == nil {
			strip(&template)
			job.Template.Raw, _ = json.Marshal(template) // it was JSON before
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.Objects)) {
		o := f.Objects[name]
		if strip(&o.Spec.Template); o.Spec.CronJobSpec != nil {
			strip(&o.Spec.JobTemplate.Spec.Template)
		}
		f.Objects[name] = o
	}
	rest, err = json.Marshal(f)
	return rest, images, err
}
