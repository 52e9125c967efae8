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
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/text/jsondiff"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Live is the normal form of a Release in the cluster.
type Live struct {
	form            form
	templates       map[string]*v1alpha2.CheckTemplate
	nodePortChanges []v1alpha2.NodePortChange
}

// Of returns the normal form of a Release in the cluster.
func Of(in Input) Live { return Live{normalForm(in), in.CheckTemplates, in.NodePortChanges} }

// Difference names the first difference to an attested form. It is empty if they match. A ConfigMap or
// Service that the manifests lack makes no difference, and Covered does not return it.
func (l Live) Difference(attested json.RawMessage) string {
	var want form
	if len(attested) == 0 || json.Unmarshal(attested, &want) != nil {
		return "the attestation has no valid manifests"
	}

	// The platform team owns the CheckTemplates, so the manifests do not have them.
	want.Spec.Checks = want.Spec.Checks.Resolve(l.templates)
	addSpecDefaults(&want.Spec)
	normalizeJobs(&want.Spec)
	hideHashesOf(&want)
	if d := describeFirstDifference(l.form.Spec, want.Spec); d != "" {
		return "in the Release, " + d
	}

	for _, ref := range (&v1alpha2.Release{Spec: l.form.Spec}).References() {
		key := objectKey(ref.Kind, ref.Source)
		_, exists := l.form.Objects[key]
		_, isAttested := want.Objects[key]
		if !isAttested && (exists || !ref.Optional) {
			return "the attested manifests lack " + key
		}
	}
	for _, use := range l.form.Spec.HookUses() {
		key := objectKey(v1alpha2.JobKind, use.JobRef.Name)
		_, hasArrived := l.form.Objects[key]
		_, isAttested := want.Objects[key]
		if hasArrived && !isAttested {
			return "the attested manifests lack " + key
		}
		if !hasArrived { // a first installation runs no pre-upgrade hook
			delete(want.Objects, key)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(want.Objects)) {
		have, exists := l.form.Objects[name]
		if !exists {
			return fmt.Sprintf("%.270s of the attested manifests does not exist", name)
		}
		if have.Data != want.Objects[name].Data {
			return name + " has other data than in the attested manifests"
		}
		if wanted := want.Objects[name].Workload; have.Workload != wanted {
			return describeOtherSelector(name, have.Workload, wanted)
		}
		if d := describeFirstDifference(have.Spec, want.Objects[name].Spec); d != "" {
			return "in " + name + ", " + d
		}
	}
	for _, change := range l.nodePortChanges {
		name := objectKey(servicespec.Kind, change.Service)
		if service, isAttested := want.Objects[name]; isAttested && !leadsTo(change, service.Exposure) {
			return name + " has another type or other node ports than in the attested manifests"
		}
	}
	return ""
}

// leadsTo reports whether a change gives a Service only values that its manifest has.
func leadsTo(change v1alpha2.NodePortChange, manifest v1alpha2.Exposure) bool {
	for port, nodePort := range change.To.NodePorts {
		if manifest.NodePorts[port] != nodePort {
			return false
		}
	}
	return change.To.Type == "" || manifest.Type == ""
}

// describeFirstDifference names the first field in which two specs differ, or is empty.
func describeFirstDifference(have, want any) string {
	changes := jsondiff.Compare("spec", have, want)
	if len(changes) == 0 {
		return ""
	}
	first := changes[0]
	return fmt.Sprintf("%.300s is %s, but %s in the attested manifests", first.Path, formatValue(first.Before), formatValue(first.After))
}

var longDigest = regexp.MustCompile(`(sha256:[0-9a-f]{12})[0-9a-f]{52}`)

// formatValue shortens a value for a message.
func formatValue(value jsondiff.Value) string {
	text := []rune(longDigest.ReplaceAllString(cmp.Or(string(value), "unset"), "${1}..."))
	const limit = 160
	if len(text) > limit {
		return string(text[:limit]) + "..."
	}
	return string(text)
}

// versionLabel is the label into which many charts copy the tag of their image.
const versionLabel = "app.kubernetes.io/version"

// MovedImages returns the names of the images whose tag or digest differs between two attested forms. onlyVersions is
// false if anything else differs, also the name of an image.
//
// For example, if example.com/shop:v1 becomes example.com/shop:v2, it returns example.com/shop and true. If a variable
// of the container changes too, it returns nil and false.
func MovedImages(before, after json.RawMessage) (names []string, onlyVersions bool) {
	oldRest, oldImages, oldErr := withoutVersions(before)
	newRest, newImages, newErr := withoutVersions(after)
	if oldErr != nil || newErr != nil || !bytes.Equal(oldRest, newRest) {
		return nil, false
	}
	for i, image := range newImages { // both forms have the same containers
		if image != oldImages[i] {
			names = append(names, imageref.Parse(image).Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), true
}

// withoutVersions removes the tags and digests from a form. It also returns the images as they were.
func withoutVersions(attested json.RawMessage) (rest []byte, images []string, err error) {
	var f form
	if err := json.Unmarshal(attested, &f); err != nil {
		return nil, nil, err
	}
	images = removeVersions(&f.Spec.Template)
	for _, job := range jobsOf(&f.Spec) {
		if template, err := job.PodTemplate(); err == nil {
			images = append(images, removeVersions(&template)...)
			job.Template.Raw, _ = json.Marshal(template) // it was JSON before
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.Objects)) {
		o := f.Objects[name]
		images = append(images, removeVersions(&o.Spec.Template)...)
		if o.Spec.CronJobSpec != nil {
			images = append(images, removeVersions(&o.Spec.JobTemplate.Spec.Template)...)
		}
		f.Objects[name] = o
	}
	rest, err = json.Marshal(f)
	return rest, images, err
}

// removeVersions removes the tags and digests from the images of a template, and the versionLabel if it has one of
// these tags. It returns the images as they were.
func removeVersions(template *corev1.PodTemplateSpec) (images []string) {
	for _, containers := range [][]corev1.Container{template.Spec.InitContainers, template.Spec.Containers} {
		for i, c := range containers {
			images = append(images, c.Image)
			parsed := imageref.Parse(c.Image)
			containers[i].Image = cmp.Or(parsed.Name, c.Image)
			if template.Labels[versionLabel] == parsed.Tag {
				delete(template.Labels, versionLabel)
			}
		}
	}
	return images
}

// describeOtherSelector has a command, because a sync does not undo an edit of the selector. The operator keeps such an edit in an
// annotation, so a GitOps controller sees no drift. key is the result of objectKey.
func describeOtherSelector(key, workload, attested string) string {
	const patch = `[{"op":"replace","path":"/spec/selector","value":SELECTOR}]`
	_, service, _ := strings.Cut(key, " ")
	return fmt.Sprintf("%s selects workload %q, but %.64q in the attested manifests. "+
		"If it was edited outside Git, restore its whole selector: kubectl patch service %.63s --type=json -p '%s'",
		key, workload, attested, service, patch)
}
