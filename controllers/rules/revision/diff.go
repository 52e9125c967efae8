// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
	corev1 "k8s.io/api/core/v1"
)

// Section has the changes of one thing in a revision, for example of Worker mail. It has none if that thing is unchanged.
type Section struct {
	Name    string            `json:"name"`
	Changes []jsondiff.Change `json:"changes,omitempty"`
}

// ConfigMaps has the data of ConfigMaps by its hash, which is all that a revision keeps of it.
type ConfigMaps map[string]*corev1.ConfigMap

// Diff says what revision b changes. a is nil for the first promotion. ConfigMaps that are not in data show only their hash.
//
// It compares the JSON of the two revisions, so a new field appears without any code here. It shows all fields
// of an adopted revision, because the approval makes that revision the rollback target. It also compares b with the adopted revision.
//
//guard:i1
func Diff(a, b *Revision, data ConfigMaps) (all []Section) {
	had, was := cmp.Or(a, b.Adopted).sections(data)
	has, is := b.sections(data)
	for _, name := range append(has, slices.DeleteFunc(had, func(name string) bool { return is[name] != nil })...) {
		s := Section{name, jsondiff.Compare("", was[name], is[name])}
		switch one := !slices.Contains([]string{podTemplate, imageDigests, checks, parameters}, name); {
		case len(had) == 0: // the objects of a first revision may be running already
		case one && was[name] == nil:
			s.Name += " (added)"
		case one && is[name] == nil:
			s.Name += " (removed)"
		}
		if len(had) > 0 || len(s.Changes) > 0 { // without an earlier revision, nothing is unchanged
			all = append(all, s)
		}
	}
	if b.Adopted != nil {
		for _, s := range Diff(cmp.Or(a, &Revision{}).Adopted, b.Adopted, data) {
			all = append(all, Section{"Rollback target: " + s.Name, s.Changes})
		}
	}
	if len(Lines(all)) == 0 {
		all = append(all, Section{"Number and hashes", jsondiff.Compare("", a, b)})
	}
	return all
}

// Lines returns the text of the sections that have changes. It can have control characters from the authors.
func Lines(sections []Section) (lines []string) {
	for _, s := range sections {
		if len(s.Changes) > 0 {
			lines = append(lines, s.Name)
		}
		for _, c := range s.Changes {
			lines = append(lines, "  "+c.String())
		}
	}
	return lines
}

const podTemplate, imageDigests, checks, parameters = "Pod template", "Image digests", "Checks", "Parameters"

// sections divides the JSON of a revision. It leaves out only the fields that identify the revision or one of its
// objects, and the hashes of what it shows. These differ between any two revisions, and would bury the real changes.
func (r *Revision) sections(data ConfigMaps) (names []string, all map[string]any) {
	if all = map[string]any{}; r == nil {
		return nil, all
	}
	add := func(name string, fields map[string]any) { names, all[name] = append(names, name), fields }
	for _, w := range r.Workloads {
		switch w := r.written(&w); {
		case w.Kind == v1alpha1.BlueGreen && w.Name == "":
			add(podTemplate, inline(without(w, "kind", "name"), "template"))
		default:
			add(string(w.Kind)+" "+w.Name, inline(without(w, "kind", "name"), "cronJob"))
		}
	}
	rest := without(r, "kind", "cluster", "namespace", "name", "uid", "number", "specHash", "sources", "adopted", "workloads", "images", "services", "config", "secretKeys")
	if rest = inline(rest, "spec"); len(r.Images) > 0 {
		digests := map[string]any{}
		for _, image := range r.Images {
			tag, digest, _ := strings.Cut(image, "@")
			digests[tag] = digest
		}
		add(imageDigests, digests)
	}
	var steps []string
	for _, step := range r.Spec.Steps {
		steps = append(steps, step.Name)
		add("Step "+step.Name, inline(without(step, "name"), "job"))
	}
	for _, s := range r.Services {
		add("Service "+s.Name, without(s, "name", "portsHash"))
	}
	others := maps.Clone(r.SecretKeys)
	if r.Spec.Checks != nil {
		add(checks, without(r.Spec.Checks))
	}
	for _, c := range r.Config {
		fields := without(c, "kind", "name", "copy")
		if m := data[c.Hash]; m != nil {
			fields["data"], fields["binaryData"] = m.Data, m.BinaryData
		}
		if c.Kind == v1alpha1.Secret {
			fields["keys"] = r.SecretKeys[c.Name]
			delete(others, c.Name)
		}
		add(string(c.Kind)+" "+c.Name, fields)
	}
	if rest["checks"], rest["steps"] = nil, steps; len(others) > 0 {
		rest["secretKeys"] = others
	}
	add(parameters, rest)
	return names, all
}

// written undoes Render, so that a workload has the tags and the names of ConfigMaps and Secrets that its authors wrote.
// It replaces a name only in references, because another field can contain the same text.
func (r *Revision) written(w *v1alpha1.Workload) *v1alpha1.Workload {
	w, back := w.DeepCopy(), slices.Clone(r.Config)
	for i, c := range r.Config {
		back[i].Name, back[i].Copy = c.Copy, c.Name
	}
	configcopy.Rewrite(w.Pod(), back)
	for _, containers := range [][]corev1.Container{w.Pod().Spec.InitContainers, w.Pod().Spec.Containers} {
		for i, c := range containers {
			if slices.Contains(r.Images, c.Image) {
				containers[i].Image, _, _ = strings.Cut(c.Image, "@")
			}
		}
	}
	return w
}

// without returns the JSON fields of a value, except for some.
func without(value any, omit ...string) map[string]any {
	fields, _ := jsondiff.Tree(value).(map[string]any)
	maps.DeleteFunc(fields, func(key string, _ any) bool { return slices.Contains(omit, key) })
	return fields
}

// inline replaces a field by the fields that it has, so that paths read as in a manifest.
func inline(fields map[string]any, key string) map[string]any {
	inner, _ := fields[key].(map[string]any)
	delete(fields, key)
	maps.Copy(fields, inner)
	return fields
}
