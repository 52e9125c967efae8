// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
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

// The name of a section ends with one of these suffixes if only one of the two revisions has its object.
const (
	suffixAdded   = " (added)"
	suffixRemoved = " (removed)"
)

// prefixConfigMap begins the name of a ConfigMap's section.
const prefixConfigMap = string(v1alpha1.ConfigMap) + " "

// ConfigMaps has the data of ConfigMaps by its hash, which is all that a revision keeps of it.
type ConfigMaps map[string]*corev1.ConfigMap

// Diff says what changes between two revisions. before is nil for the first promotion. ConfigMaps that are not in data
// show only their hash. Diff compares the JSON of the two revisions, so a new field appears without any code here.
//
// For example, a revision changes the image of the web Pods, and adds the worker mail. Then the sections "Pod template"
// and "Worker mail (added)" have changes, and sections such as "Service shop" and "Parameters" have none.
//
// If before is nil, and the Release has adopted a running application, Diff compares after with the adopted revision. It also
// shows all fields of the adopted revision, because the approval makes that revision the rollback target.
//
//guard:i1
func Diff(before, after *Revision, data ConfigMaps) (all []Section) {
	oldNames, oldFields := cmp.Or(before, after.Adopted).splitIntoSections(data)
	newNames, newFields := after.splitIntoSections(data)
	hasEarlierRevision := len(oldNames) > 0
	removedNames := slices.DeleteFunc(oldNames, func(name string) bool { return newFields[name] != nil })

	isReplaced := map[string]bool{}
	for _, name := range slices.Concat(newNames, removedNames) {
		if isReplaced[name] {
			continue
		}
		if replaced := findReplacedConfigMap(name, removedNames, all); oldFields[name] == nil && replaced != "" {
			isReplaced[replaced] = true
			title := name + " (replaces " + strings.TrimPrefix(replaced, prefixConfigMap) + ")"
			all = append(all, Section{Name: title, Changes: compareSections(oldFields[replaced], newFields[name])})
			continue
		}

		section := Section{Name: name, Changes: compareSections(oldFields[name], newFields[name])}
		describesObject := !slices.Contains([]string{sectionPodTemplate, sectionImageDigests, sectionChecks, sectionParameters}, name)
		if hasEarlierRevision && describesObject { // the objects of a first revision may be running already
			switch {
			case oldFields[name] == nil:
				section.Name += suffixAdded
			case newFields[name] == nil:
				section.Name += suffixRemoved
			}
		}
		if hasEarlierRevision || len(section.Changes) > 0 { // without an earlier revision, nothing is unchanged
			all = append(all, section)
		}
	}

	if after.Adopted != nil {
		for _, section := range Diff(cmp.Or(before, &Revision{}).Adopted, after.Adopted, data) {
			all = append(all, Section{Name: "Rollback target: " + section.Name, Changes: section.Changes})
		}
	}
	if len(Lines(all)) == 0 {
		all = append(all, Section{Name: "Number and hashes", Changes: jsondiff.Compare("", before, after)})
	}
	return all
}

// compareSections leaves out the hash of a ConfigMap if its changed data says the same.
//
//guard:i1
func compareSections(before, after any) []jsondiff.Change {
	changes := jsondiff.Compare("", before, after)
	changesData := func(c jsondiff.Change) bool {
		return strings.HasPrefix(c.Path, "data") || strings.HasPrefix(c.Path, "binaryData")
	}
	if !slices.ContainsFunc(changes, changesData) {
		return changes
	}
	return slices.DeleteFunc(changes, func(c jsondiff.Change) bool { return c.Path == "hash" })
}

// Kustomize gives a ConfigMap a new name with each change. findReplacedConfigMap returns the removed section whose
// ConfigMap had the place of a section's ConfigMap, or an empty string. earlier has the changes of all Pod templates.
func findReplacedConfigMap(section string, removedSections []string, earlier []Section) string {
	name, isConfigMap := strings.CutPrefix(section, prefixConfigMap)
	if !isConfigMap {
		return ""
	}
	newValue := jsondiff.ValueOf(name)
	for _, s := range earlier {
		for _, change := range s.Changes {
			if change.After != newValue {
				continue
			}
			if oldName, _ := change.Before.Text(); slices.Contains(removedSections, prefixConfigMap+oldName) {
				return prefixConfigMap + oldName
			}
		}
	}
	return ""
}

// listPosition matches the position of an item without a name. The same item can return at another position.
var listPosition = regexp.MustCompile(`\[\d+\]`)

// HashChanges returns a short hash of each field that differs between two revisions, together with its new value. So two revisions
// make the same change if they share a hash.
//
// Each new tag replaces the old tag, and each ConfigMap with a generated name replaces the old ConfigMap. Unrelated revisions
// share these removals, so they get no hash.
//
//guard:i6
func HashChanges(before, after *Revision) (hashes []string) {
	for _, section := range Diff(cmp.Or(before, &Revision{}), after, nil) {
		subject, _, _ := strings.Cut(section.Name, " (")
		kind, _, _ := strings.Cut(subject, " ")
		isReplaceable := subject == sectionImageDigests || kind == string(v1alpha1.ConfigMap) || kind == string(v1alpha1.Secret)
		for _, change := range section.Changes {
			if isReplaceable && change.After == "" {
				continue
			}
			path := listPosition.ReplaceAllString(change.Path, "[]")
			sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", subject, path, change.After))
			hashes = append(hashes, hex.EncodeToString(sum[:6]))
		}
	}
	return hashes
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

// These sections have fixed names. Each other section has the kind and name of an object, such as Worker mail.
const (
	sectionPodTemplate  = "Pod template"
	sectionImageDigests = "Image digests"
	sectionChecks       = "Checks"
	sectionParameters   = "Parameters"
)

// splitIntoSections divides the JSON of a revision. It returns the names of the sections in their order, and the fields of each section.
//
// It leaves out only the fields that identify the revision or one of its objects, and the hashes of the content that it
// shows. These fields differ between any two revisions, and would bury the real changes.
func (r *Revision) splitIntoSections(data ConfigMaps) (names []string, fieldsByName map[string]any) {
	fieldsByName = map[string]any{}
	if r == nil {
		return nil, fieldsByName
	}
	addSection := func(name string, fields map[string]any) {
		names = append(names, name)
		fieldsByName[name] = fields
	}

	for _, workload := range r.Workloads {
		fields := fieldsExcept(r.undoRender(&workload), "kind", "name")
		if workload.Kind == v1alpha1.BlueGreen && workload.Name == "" {
			addSection(sectionPodTemplate, inlineField(fields, "template"))
		} else {
			addSection(string(workload.Kind)+" "+workload.Name, inlineField(fields, "cronJob"))
		}
	}
	if len(r.Images) > 0 {
		addSection(sectionImageDigests, r.digestsByTag())
	}
	for _, step := range r.Spec.Steps {
		addSection("Step "+step.Name, inlineField(fieldsExcept(step, "name"), "job"))
	}
	for _, service := range r.Services {
		addSection("Service "+service.Name, fieldsExcept(service, "name", "portsHash"))
	}
	if r.Spec.Checks != nil {
		addSection(sectionChecks, fieldsExcept(r.Spec.Checks))
	}
	for _, c := range r.Config {
		addSection(string(c.Kind)+" "+c.Name, r.configFields(c, data))
	}
	addSection(sectionParameters, r.remainingFields())
	return names, fieldsByName
}

func (r *Revision) digestsByTag() map[string]any {
	digests := map[string]any{}
	for _, image := range r.Images {
		tag, digest, _ := strings.Cut(image, "@")
		digests[tag] = digest
	}
	return digests
}

// configFields returns the fields of a copy, with the data of a ConfigMap or the keys of a Secret.
func (r *Revision) configFields(c v1alpha1.ConfigCopy, data ConfigMaps) map[string]any {
	fields := fieldsExcept(c, "kind", "name", "copy")
	if configMap := data[c.Hash]; configMap != nil {
		fields["data"] = configMap.Data
		fields["binaryData"] = configMap.BinaryData
	}
	if c.Kind == v1alpha1.Secret {
		fields["keys"] = r.SecretKeys[c.Name]
	}
	return fields
}

// remainingFields returns the fields that no other section shows.
func (r *Revision) remainingFields() map[string]any {
	fields := fieldsExcept(r,
		"kind", "cluster", "namespace", "name", "uid", "number", "specHash", "sources",
		"adopted", "workloads", "images", "services", "config", "secretKeys")
	fields = inlineField(fields, "spec")
	fields["checks"] = nil

	// Each step has its own section, but the order of the steps matters too.
	var stepNames []string
	for _, step := range r.Spec.Steps {
		stepNames = append(stepNames, step.Name)
	}
	fields["steps"] = stepNames

	keysWithoutCopy := maps.Clone(r.SecretKeys)
	for _, c := range r.Config {
		if c.Kind == v1alpha1.Secret {
			delete(keysWithoutCopy, c.Name)
		}
	}
	if len(keysWithoutCopy) > 0 {
		fields["secretKeys"] = keysWithoutCopy
	}
	return fields
}

// undoRender returns a copy of a workload with the tags and the names of ConfigMaps and Secrets that its authors wrote.
// It replaces a name only in references, because another field can contain the same text.
func (r *Revision) undoRender(w *v1alpha1.Workload) *v1alpha1.Workload {
	w = w.DeepCopy()

	// With the two names swapped, Rewrite replaces each copy by its original.
	swapped := slices.Clone(r.Config)
	for i, c := range r.Config {
		swapped[i].Name = c.Copy
		swapped[i].Copy = c.Name
	}
	configcopy.Rewrite(w.Pod(), swapped)

	for _, containers := range [][]corev1.Container{w.Pod().Spec.InitContainers, w.Pod().Spec.Containers} {
		for i, c := range containers {
			if slices.Contains(r.Images, c.Image) {
				containers[i].Image, _, _ = strings.Cut(c.Image, "@")
			}
		}
	}
	return w
}

// fieldsExcept returns the JSON fields of a value, except for some.
func fieldsExcept(value any, omit ...string) map[string]any {
	fields, _ := jsondiff.Tree(value).(map[string]any)
	maps.DeleteFunc(fields, func(key string, _ any) bool { return slices.Contains(omit, key) })
	return fields
}

// inlineField replaces a field by the fields that it has, so that paths read as in a manifest.
func inlineField(fields map[string]any, key string) map[string]any {
	inner, _ := fields[key].(map[string]any)
	delete(fields, key)
	maps.Copy(fields, inner)
	return fields
}
