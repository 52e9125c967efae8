// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/prepromotion"
	"github.com/countersign/countersign/internal/text/jsondiff"
)

// Section has the changes of one thing in a revision, for example of Deployment shop-mail. It has none if that thing is unchanged.
type Section struct {
	// Name is the heading, such as "Deployment shop-mail (added)".
	Name    string                `json:"name"`
	Changes []jsondiff.Difference `json:"changes,omitempty"`

	Kind SectionKind `json:"-"`
	// Object is the name of the workload, ConfigMap or other object. It is empty if a revision has only one section of this kind.
	Object string `json:"-"`
	// Replaces is the name of the ConfigMap or Secret whose place this one takes, or empty.
	Replaces string `json:"-"`
	// before and after are the fields in the two revisions. One is nil if that revision lacks the section.
	before, after map[string]any
}

// IsAdded reports whether only the later revision has the section.
func (s Section) IsAdded() bool { return s.before == nil }

// IsRemoved reports whether only the earlier revision has the section.
func (s Section) IsRemoved() bool { return s.after == nil }

// SectionKind says what a section describes. It begins the name of the section.
type SectionKind string

// Values of SectionKind.
const (
	SectionDeployment   SectionKind = "Deployment"
	SectionStatefulSet  SectionKind = "StatefulSet"
	SectionCronJob      SectionKind = "CronJob"
	SectionImageDigests SectionKind = "Image digests"
	SectionJob          SectionKind = "Job"
	SectionService      SectionKind = "Service"
	SectionChecks       SectionKind = "Checks"
	SectionConfigMap    SectionKind = "ConfigMap"
	SectionSecret       SectionKind = "Secret"
	SectionParameters   SectionKind = "Parameters"
	// SectionRollbackTarget is any section of the revision that the Release has adopted.
	SectionRollbackTarget SectionKind = "Rollback target"
	// SectionIdentity has the fields that identify a revision. It appears only if nothing else differs.
	SectionIdentity SectionKind = "Number and hashes"
)

// sectionID identifies a section within a revision.
type sectionID struct {
	kind   SectionKind
	object string
}

func (id sectionID) String() string { return strings.TrimSpace(string(id.kind) + " " + id.object) }

// ConfigMaps has the data of ConfigMaps by its hash, which is all that a revision keeps of it.
type ConfigMaps map[string]*corev1.ConfigMap

// Diff says what changes between two revisions. before is nil for the first promotion. ConfigMaps that are not in data
// show only their hash. Diff compares the JSON of the two revisions, so a new field appears without any code here.
//
// For example, a revision changes the image of shop, and adds the workload shop-mail. Then the sections "Deployment shop"
// and "Deployment shop-mail (added)" have changes, and sections such as "Service shop" and "Parameters" have none.
//
// If before is nil, and the Release has adopted a running application, Diff compares after with the adopted revision. It also
// shows all fields of the adopted revision, because the approval makes that revision the rollback target.
func Diff(before, after *Revision, data ConfigMaps) (all []Section) {
	oldIDs, oldFields := cmp.Or(before, after.AdoptedAndRunning()).splitIntoSections(data)
	newIDs, newFields := after.splitIntoSections(data)
	hasEarlierRevision := len(oldIDs) > 0
	// A protected Service can be missing from the earlier revision, because it joined later or outlived a rollback.
	for _, name := range after.RemovedServices {
		id := sectionID{SectionService, name}
		if oldFields[id] == nil {
			oldIDs = append(oldIDs, id)
			oldFields[id] = map[string]any{}
		}
		oldFields[id]["protected"] = true
	}
	// The earlier revision does not know the type and the node ports, which can also change without a promotion.
	for _, change := range after.NodePortChanges {
		id := sectionID{SectionService, change.Service}
		if newFields[id] == nil {
			newIDs = append(newIDs, id)
			newFields[id] = map[string]any{"nodePorts": "changed"}
		}
		maps.Copy(newFields[id], fieldsExcept(change.To))
		if len(change.Annotations) > 0 {
			newFields[id]["removedAnnotations"] = change.Annotations
		}
		if oldFields[id] != nil {
			maps.Copy(oldFields[id], fieldsExcept(change.From))
		}
	}
	removedIDs := slices.DeleteFunc(oldIDs, func(id sectionID) bool { return newFields[id] != nil })

	isReplaced := map[sectionID]bool{}
	for _, id := range slices.Concat(newIDs, removedIDs) {
		if isReplaced[id] {
			continue
		}
		section := Section{Name: id.String(), Kind: id.kind, Object: id.object, before: oldFields[id], after: newFields[id]}
		switch replaced := findReplaced(id, removedIDs, all); {
		case id.object == "":
		case section.IsRemoved():
			section.Name += " (removed)"
		case !hasEarlierRevision: // the objects of a first revision may be running already
		case section.IsAdded() && replaced.object != "":
			isReplaced[replaced] = true
			section.Name += " (replaces " + replaced.object + ")"
			section.Replaces = replaced.object
			section.before = oldFields[replaced]
		case section.IsAdded():
			section.Name += " (added)"
		}
		section.Changes = compareFields(section.before, section.after)
		if hasEarlierRevision || len(section.Changes) > 0 { // without an earlier revision, nothing is unchanged
			all = append(all, section)
		}
	}

	if after.Adopted != nil {
		for _, section := range Diff(cmp.Or(before, &Revision{}).Adopted, after.Adopted, data) {
			section.Name = string(SectionRollbackTarget) + ": " + section.Name
			section.Kind = SectionRollbackTarget
			all = append(all, section)
		}
	}
	if !slices.ContainsFunc(all, func(s Section) bool { return len(s.Changes) > 0 }) {
		all = append(all, Section{Name: string(SectionIdentity), Kind: SectionIdentity, Changes: jsondiff.Compare("", before, after)})
	}
	return all
}

// compareFields compares two versions of a section. It leaves out the hash of a ConfigMap if its changed data says the same.
func compareFields(before, after map[string]any) []jsondiff.Difference {
	if lacksData(before) || lacksData(after) { // all data of the other version would look new or removed
		before = withoutData(before)
		after = withoutData(after)
	}
	changes := jsondiff.Compare("", before, after)
	changesData := func(c jsondiff.Difference) bool {
		return strings.HasPrefix(c.Path, "data") || strings.HasPrefix(c.Path, "binaryData")
	}
	if !slices.ContainsFunc(changes, changesData) {
		return changes
	}
	return slices.DeleteFunc(changes, func(c jsondiff.Difference) bool { return c.Path == "hash" })
}

// lacksData reports whether a section has only the hash of a ConfigMap that exists.
func lacksData(fields map[string]any) bool {
	return fields["hash"] != nil && fields["absent"] == nil && fields["data"] == nil
}

func withoutData(fields map[string]any) map[string]any {
	fields = maps.Clone(fields)
	delete(fields, "data")
	delete(fields, "binaryData")
	return fields
}

// Kustomize gives a ConfigMap or Secret a new name with each change. findReplaced returns the removed section whose object had
// the place of a section's object, or the zero value. earlier has the changes of all Pod templates.
//
// Secret values are never shown. So it replaces another Secret only if their names differ only in that hash.
func findReplaced(id sectionID, removed []sectionID, earlier []Section) sectionID {
	if id.kind != SectionConfigMap && id.kind != SectionSecret {
		return sectionID{}
	}
	newValue := jsondiff.ValueOf(id.object)
	for _, s := range earlier {
		for _, change := range s.Changes {
			if change.After != newValue {
				continue
			}
			oldName, _ := change.Before.Text()
			old := sectionID{id.kind, oldName}
			isComparable := id.kind == SectionConfigMap || WithoutNameHash(oldName) == WithoutNameHash(id.object)
			if isComparable && slices.Contains(removed, old) {
				return old
			}
		}
	}
	return sectionID{}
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

// splitIntoSections divides the JSON of a revision. It returns the sections in their order, and the fields of each section.
//
// It leaves out only the fields that identify the revision or one of its objects, and the hashes of the content that it
// shows. These fields differ between any two revisions, and would bury the real changes.
func (r *Revision) splitIntoSections(data ConfigMaps) (ids []sectionID, fieldsByID map[sectionID]map[string]any) {
	fieldsByID = map[sectionID]map[string]any{}
	if r == nil {
		return nil, fieldsByID
	}
	addSection := func(kind SectionKind, object string, fields map[string]any) {
		ids = append(ids, sectionID{kind, object})
		fieldsByID[sectionID{kind, object}] = fields
	}

	for _, workload := range r.Workloads {
		addSection(SectionKindOf(&workload), workload.Name, r.workloadFields(&workload))
	}
	if len(r.Images) > 0 {
		addSection(SectionImageDigests, "", r.digestsByTag())
	}
	for _, job := range r.PrePromotionJobs() {
		addSection(SectionJob, job.Name, r.jobFields(&job))
	}
	for _, service := range r.Services {
		fields := fieldsExcept(service, "name", "portsHash")
		if slices.Contains(r.AliasedServices, service.Name) {
			fields["revisionService"] = true
		}
		addSection(SectionService, service.Name, fields)
	}
	if r.Spec.Checks != nil {
		addSection(SectionChecks, "", fieldsExcept(r.Spec.Checks))
	}
	for _, c := range r.Config {
		addSection(SectionKind(c.Kind), c.Name, r.configFields(c, data))
	}
	addSection(SectionParameters, "", r.remainingFields())
	return ids, fieldsByID
}

// SectionKindOf returns the kind of the section that shows a workload. It does not depend on the strategy, so a new strategy is a
// changed field.
func SectionKindOf(workload *v1alpha2.Workload) SectionKind {
	switch workload.Kind {
	case v1alpha2.CronJobKind:
		return SectionCronJob
	case v1alpha2.StatefulSetKind:
		return SectionStatefulSet
	default:
		return SectionDeployment
	}
}

// workloadFields returns the fields of a workload with the paths that they have in its spec, except for what its heading implies.
func (r *Revision) workloadFields(workload *v1alpha2.Workload) map[string]any {
	fields := inlineField(inlineField(fieldsExcept(r.AsWritten(workload), "name"), "cronJob"), "layout")
	if string(workload.Kind) == string(SectionKindOf(workload)) { // an unknown kind stays in the diff
		delete(fields, "kind")
	}
	if SectionKindOf(workload) != SectionDeployment && workload.Strategy == v1alpha2.InPlace {
		delete(fields, "releaseStrategy")
	}
	if isDefault("", "strategy", fields) { // spec.template and archived revisions have no update strategy, which means the same
		delete(fields, "strategy")
	}
	return fields
}

// jobFields returns the fields of a pre-promotion Job. A command has no template of its own, so it shows the container in which it runs.
func (r *Revision) jobFields(job *v1alpha2.PrePromotionJob) map[string]any {
	fields := inlineField(fieldsExcept(job, "name"), "job")
	workload := prepromotion.Workload(r.ResolvedSpec(), job)
	if workload == nil {
		return fields
	}
	template := r.AsWritten(&workload.Workload).Template
	if i := prepromotion.Container(&template, job); i >= 0 {
		container := map[string]any{"name": template.Spec.Containers[i].Name, "image": template.Spec.Containers[i].Image}
		fields["template"] = map[string]any{"spec": map[string]any{"containers": []any{container}}}
	}
	return fields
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
func (r *Revision) configFields(c v1alpha2.ConfigSnapshot, data ConfigMaps) map[string]any {
	fields := fieldsExcept(c, "kind", "name", "copy")
	if configMap := data[c.Hash]; configMap != nil {
		fields["data"] = configMap.Data
		fields["binaryData"] = configMap.BinaryData
	}
	if c.Kind == v1alpha2.Secret {
		fields["keys"] = r.SecretKeys[c.Name]
	}
	return fields
}

// remainingFields returns the fields that no other section shows.
func (r *Revision) remainingFields() map[string]any {
	fields := fieldsExcept(r,
		"kind", "cluster", "namespace", "name", "uid", "number", "specHash", "sources",
		"adopted", "workloads", "images", "services", "removedServices", "nodePortChanges", "config", "secretKeys", "hooks")
	fields = inlineField(fields, "spec")
	fields["checks"] = nil
	fields["aliasedServices"] = slices.DeleteFunc(slices.Clone(r.AliasedServices), func(name string) bool {
		return slices.ContainsFunc(r.Services, func(service Service) bool { return service.Name == name })
	})

	// Each pre-promotion Job has its own section, but the order of the Jobs matters too.
	var jobNames []string
	unusedHooks := maps.Clone(r.Hooks)
	for _, job := range r.PrePromotionJobs() {
		jobNames = append(jobNames, job.Name)
	}
	for _, use := range (*v1alpha2.ReleaseSpec)(&r.Spec).HookUses() {
		delete(unusedHooks, use.JobRef.Name)
	}
	fields["prePromotionJobs"] = jobNames
	if len(unusedHooks) > 0 {
		fields["hooks"] = unusedHooks
	}
	isWithoutHook := func(job v1alpha2.PrePromotionJob) bool { return !slices.Contains(jobNames, job.Name) }
	for _, job := range r.Spec.PrePromotionJobs {
		if isWithoutHook(job) {
			fields["Job "+job.Name+", whose hook has not been applied"] = job
		}
	}

	keysWithoutCopy := maps.Clone(r.SecretKeys)
	for _, c := range r.Config {
		if c.Kind == v1alpha2.Secret {
			delete(keysWithoutCopy, c.Name)
		}
	}
	if len(keysWithoutCopy) > 0 {
		fields["secretKeys"] = keysWithoutCopy
	}
	return fields
}

// AsWritten returns a copy of a workload with the tags and the names of ConfigMaps and Secrets that its authors wrote.
// It replaces a name only in references, because another field can contain the same text.
func (r *Revision) AsWritten(w *v1alpha2.Workload) *v1alpha2.Workload {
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
			containers[i].Image = r.imageAsWritten(c.Image)
		}
	}
	return w
}

// imageAsWritten removes the digest that the operator has added to a tag.
func (r *Revision) imageAsWritten(image string) string {
	if slices.Contains(r.Images, image) {
		image, _, _ = strings.Cut(image, "@")
	}
	return image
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
