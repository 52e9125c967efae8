// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	corev1 "k8s.io/api/core/v1"
)

// Diff is the report of kubectl countersign diff: the changes between the active revision
// and the candidate.
type Diff struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	// Active and Candidate are full digests.
	Active    string `json:"serves,omitempty"`
	Candidate string `json:"candidate,omitempty"`
	// Proposed is true if there is a candidate, even without a digest.
	Proposed bool `json:"proposed"`
	// Halted is the reason if the candidate is halted.
	Halted  string   `json:"halted,omitempty"`
	Authors []string `json:"authors,omitempty"`
	// Irreversible is true if a rollback from the candidate can cause damage.
	Irreversible bool   `json:"irreversible,omitempty"`
	Parts        []Part `json:"parts,omitempty"`
	// Digest shows whether the plugin computes the same digest as the operator.
	Digest Recomputed `json:"digest"`
	Notes  []string   `json:"notes,omitempty"`
}

// Part is a section of the diff, for example the Pod template.
type Part struct {
	Name    string   `json:"name"`
	Changes []Change `json:"changes,omitempty"`
	// Commits come from an attestation.
	Commits []Commit `json:"commits,omitempty"`
	// Says has notes about the changes.
	Says []string `json:"says,omitempty"`
	// Level is set if people must not overlook the notes.
	Level Level `json:"level,omitempty"`
}

func (p Part) empty() bool { return len(p.Changes)+len(p.Commits)+len(p.Says) == 0 }

// Change is a field that differs.
type Change = jsondiff.Change

var changes = jsondiff.Compare

func DiffOf(w *World) Diff {
	st := w.status()
	d := Diff{Name: w.Release.Name, Namespace: w.Release.Namespace, Notes: append(missingFields(&w.Release), w.Unread...)}
	if st.Active != nil {
		d.Active = st.Active.Digest
	}
	c := st.Candidate
	if c == nil {
		return d
	}
	d.Candidate, d.Proposed, d.Authors, d.Irreversible = c.Digest, true, c.Authors, w.Release.Spec.Irreversible
	if c.Halted != nil {
		d.Halted = c.Halted.Reason
	}
	d.Parts = slices.DeleteFunc([]Part{w.hidden(), ahead(Ahead(&w.Release))}, func(p Part) bool { return len(p.Says) == 0 })
	var active v1alpha1.Revision
	if st.Active != nil {
		active = st.Active.Revision
	}
	parts := append(w.partChanges(active, v1alpha1.Revision{Parts: c.Parts, Images: c.Images}), w.stepChanges()...)
	if !w.Release.Spec.Colorless() {
		parts = slices.Concat([]Part{w.templates()}, parts, []Part{w.services(), w.checks()})
	}
	d.Parts = slices.Concat(d.Parts, w.provenance(), parts, []Part{w.config(), w.parameters()})
	d.Digest = recompute(w)
	return d
}

func (w *World) templates() Part {
	part, st, c := Part{Name: "Pod template"}, w.status(), w.status().Candidate
	var before, after any
	var activeImages []string
	if a := st.Active; a != nil {
		activeImages = a.Images
		if d := w.Deployments[a.Color]; d != nil {
			before = original(unpinned(d.Spec.Template, a.Images, c.Images), a.Config)
			if hash, err := digest.TemplateHash(d.Spec.Template); err == nil && hash != a.TemplateHash {
				part.Says = append(part.Says, fmt.Sprintf("Deployment %s of the active revision was modified after its promotion", d.Name))
			}
		} else {
			part.Says = append(part.Says, "You cannot read the active revision, so you see all fields of the candidate")
		}
	}
	if st.AdoptedRevision() != "" {
		if d := w.Deployments[c.Color.Other()]; d != nil {
			before = original(unpinned(d.Spec.Template, st.Adopted.Images, c.Images), nil)
		}
		part.Says = append(part.Says, fmt.Sprintf("A rollback of this first promotion runs a copy of Deployment %s. An approval covers this copy too", st.Adopted.Name))
	}
	if d := w.Deployments[c.Color]; d != nil && w.holds(c) {
		after = original(unpinned(d.Spec.Template, c.Images, activeImages), c.Config)
	} else {
		after = digest.ApprovedTemplate(w.Release.Spec.Template)
		part.Says = append(part.Says, fmt.Sprintf("The %s Deployment does not run the candidate yet, or you cannot read it. The template comes from the spec, without the defaults of the API server", c.Color))
	}
	if part.Changes = changes("", before, after); before != nil && len(part.Changes) == 0 && !reflect.DeepEqual(before, after) {
		part.Says = append(part.Says, "The templates differ in a way that this comparison cannot show. Compare the Deployments: kubectl get deployments -o yaml")
	}
	return part
}

// holds reports whether the candidate's Deployment has the template that the operator
// recorded.
func (w *World) holds(c *v1alpha1.CandidateStatus) bool {
	d := w.Deployments[c.Color]
	if d == nil || c.TemplateHash == "" {
		return false
	}
	hash, err := digest.TemplateHash(d.Spec.Template)
	return err == nil && hash == c.TemplateHash
}

// unpinned removes the image digests that the operator added, so that people see the tags
// that they wrote. It leaves the digest if the other revision has the same tag with another
// digest, because the diff would otherwise hide that the tag moved.
func unpinned(template corev1.PodTemplateSpec, pinned, others []string) corev1.PodTemplateSpec {
	template = *template.DeepCopy()
	for _, containers := range [][]corev1.Container{template.Spec.InitContainers, template.Spec.Containers} {
		for i := range containers {
			image := &containers[i].Image
			written, _, _ := strings.Cut(*image, "@")
			moved := slices.ContainsFunc(others, func(o string) bool { return strings.HasPrefix(o, written+"@") && o != *image })
			if slices.Contains(pinned, *image) && !moved {
				*image = written
			}
		}
	}
	return template
}

// original replaces the names of ConfigMap and Secret copies by the names that the author
// wrote. The diff shows changes of their data separately.
func original(template corev1.PodTemplateSpec, config []v1alpha1.ConfigCopy) any {
	template = *template.DeepCopy()
	back := slices.Clone(config)
	for i, c := range config {
		back[i].Name, back[i].Copy = c.Copy, c.Name
	}
	configcopy.Rewrite(&template, back) // only references, because another field can contain the same text
	return digest.ApprovedTemplate(template)
}

// approvedService has the fields of a Service that people approve.
type approvedService struct {
	Name    string               `json:"name"`
	Preview string               `json:"preview"`
	Ports   []corev1.ServicePort `json:"ports,omitempty"`
	// TestedPorts is services[].ports of the spec.
	TestedPorts []int32 `json:"testedPorts,omitempty"`
	// Type and ExternalIPs show that a new Service is public. The digest does not cover them.
	Type        corev1.ServiceType `json:"type,omitempty"`
	ExternalIPs []string           `json:"externalIPs,omitempty"`
}

func (w *World) services() Part {
	part := Part{Name: "Services"}
	approved := func(refs []v1alpha1.RoutedService) (all []approvedService) {
		for _, ref := range refs {
			s := approvedService{Name: ref.Name, Preview: ref.PreviewServiceName(), Ports: digest.ApprovedPorts(ref.SwitchedPorts.Served()), TestedPorts: ref.Ports}
			if svc := w.Services[ref.Name]; svc != nil {
				s.Ports, s.ExternalIPs = digest.ApprovedPorts(ref.ApprovedPorts(svc.Spec.Ports)), svc.Spec.ExternalIPs
				if svc.Spec.Type != corev1.ServiceTypeClusterIP {
					s.Type = svc.Spec.Type
				}
			}
			all = append(all, s)
		}
		return all
	}
	var before []approvedService
	if a := w.status().Active; a != nil {
		before = approved(a.Services)
		for i, s := range before { // of ports that its switch did not change, the active revision has only a hash
			if hash := a.PortHashes[s.Name]; hash != "" && hash != digest.Ports(s.Ports) {
				before[i].Ports = nil
			}
		}
	}
	refs := v1alpha1.Routed(w.Release.Spec.Services)
	for i, ref := range refs {
		if svc := w.Services[ref.Name]; svc != nil {
			refs[i].SwitchedPorts = servicespec.Waiting(svc)
		}
	}
	part.Changes = changes("services", before, approved(refs))
	return part
}

func (w *World) checks() Part {
	part := Part{Name: "Checks"}
	var before []v1alpha1.Check
	if a := w.status().Active; a != nil {
		before = a.AfterSwitch
	}
	now := w.spec().Checks
	if now == nil {
		now = &v1alpha1.Checks{}
	}
	part.Changes = changes("afterSwitch", before, now.AfterSwitch)
	if w.status().Active == nil {
		part.Changes = append(part.Changes, changes("beforeSwitch", nil, now.BeforeSwitch)...)
		return part
	}
	// The active revision has only hashes of these checks.
	had, has := w.status().Active.CheckHashes, digest.Checks(now.BeforeSwitch)
	for _, name := range slices.Sorted(maps.Keys(had)) {
		if has[name] == "" {
			part.Says = append(part.Says, fmt.Sprintf("Check %s no longer runs before the switch", name))
		} else if has[name] != had[name] {
			part.Says = append(part.Says, fmt.Sprintf("Check %s has changed. You see its new definition", name))
		}
	}
	changed := slices.DeleteFunc(slices.Clone(now.BeforeSwitch), func(c v1alpha1.Check) bool { return has[c.Name] == had[c.Name] })
	part.Changes = append(part.Changes, changes("beforeSwitch", nil, changed)...)
	return part
}

func (w *World) config() Part {
	var before []v1alpha1.ConfigCopy
	if a := w.status().Active; a != nil {
		before = a.Config
	}
	part := w.configChanges(before, w.status().Candidate.Config)
	part.Says = append(part.Says, secretNotes(w.status().Candidate)...)
	_, live := configcopy.Split(w.spec())
	for _, ref := range live {
		part.Says = append(part.Says, fmt.Sprintf("An approval does not cover the data of %s %s, which can change at any time", ref.Kind, ref.Name))
	}
	return part
}

func (w *World) configChanges(before, after []v1alpha1.ConfigCopy) Part {
	part, had := Part{Name: "ConfigMaps and Secrets"}, map[string]v1alpha1.ConfigCopy{}
	for _, c := range before {
		had[string(c.Kind)+" "+c.Name] = c
	}
	for _, c := range after {
		key := string(c.Kind) + " " + c.Name
		was, is := had[key]
		delete(had, key)
		if is && was.Hash == c.Hash && was.Absent == c.Absent && was.Rotates == c.Rotates {
			continue
		}
		part.Changes = append(part.Changes, w.contents(key, c, was)...)
	}
	for _, key := range slices.Sorted(maps.Keys(had)) {
		part.Changes = append(part.Changes, Change{Path: key, Before: jsondiff.ValueOf(had[key].Hash)})
	}
	return part
}

// contents compares the data of two ConfigMaps. For Secrets it compares only the hashes, so
// the output never contains their data.
func (w *World) contents(key string, c, was v1alpha1.ConfigCopy) []Change {
	state := func(c v1alpha1.ConfigCopy) jsondiff.Value {
		if c.Absent {
			return jsondiff.ValueOf("does not exist")
		}
		if c.Rotates {
			return jsondiff.ValueOf(c.Hash + " (rotates)")
		}
		return jsondiff.ValueOf(c.Hash)
	}
	all := []Change{{Path: key, After: state(c)}}
	if was.Hash != "" {
		all[0].Before = state(was)
	}
	if now := w.ConfigMaps[c.Copy]; c.Kind == v1alpha1.ConfigMap && now != nil {
		then := w.ConfigMaps[was.Copy]
		if then == nil {
			then = &corev1.ConfigMap{}
		}
		all = append(all, changes(key+" data", then.Data, now.Data)...)
		all = append(all, changes(key+" binaryData", then.BinaryData, now.BinaryData)...)
	}
	return all
}

// parameters are the settings that the status records for the active revision.
type parameters struct {
	Irreversible            bool   `json:"irreversible"`
	ObservationSeconds      int32  `json:"observationSeconds"`
	OverlapSeconds          int32  `json:"overlapSeconds"`
	ScaleDownDelaySeconds   *int32 `json:"scaleDownDelaySeconds"`
	ReadinessGraceSeconds   *int32 `json:"readinessGraceSeconds"`
	MinReadySeconds         int32  `json:"minReadySeconds"`
	ProgressDeadlineSeconds int32  `json:"progressDeadlineSeconds"`
}

func parametersOf(c v1alpha1.Revision) parameters {
	return parameters{
		c.Irreversible, c.ObservationSeconds, c.OverlapSeconds,
		&c.ScaleDownDelaySeconds, &c.ReadinessGraceSeconds, c.MinReadySeconds, c.ProgressDeadlineSeconds,
	}
}

func (w *World) parameters() Part {
	part, spec := Part{Name: "Parameters"}, &w.Release.Spec
	var before any
	if a := w.status().Active; a != nil {
		before = parametersOf(a.Revision)
	}
	part.Changes = changes("", before, parameters{spec.Irreversible, spec.ObservationSeconds, spec.OverlapSeconds, spec.ScaleDownDelaySeconds, spec.ReadinessGraceSeconds, spec.MinReadySeconds, spec.ProgressDeadlineSeconds})
	return part
}

// Text prints the report.
func (d Diff) Text(style Style) string {
	p := &page{Style: style}
	p.line(cell{fmt.Sprintf("Release %s in namespace %s", d.Name, d.Namespace), strong})
	rows := [][]cell{{text("active"), text("%s", orNone(d.Active))}}
	if !d.Proposed {
		p.table(rows)
		p.line(text("There is no candidate to compare with the active revision."))
		p.notes(d.Notes)
		return p.String()
	}
	rows = append(rows, []cell{text("candidate"), text("%s", orNone(d.Candidate))}, []cell{text("authors"), text("%s", strings.Join(d.Authors, ", "))})
	p.table(rows)
	if d.Irreversible {
		p.line(cell{"  The candidate is marked irreversible, so Countersign will not roll it back automatically.", bad})
	}
	if d.Halted != "" {
		p.line(cell{fmt.Sprintf("  The candidate is halted (%s), so nobody can approve it.", d.Halted), doubtful})
	}
	p.parts(d.Parts)
	if same := Unchanged(d.Parts); len(same) > 0 && d.Active != "" {
		p.section("Unchanged")
		p.line(text("  %s", strings.Join(same, ", ")))
	}
	p.recomputed(d.Digest)
	p.notes(d.Notes)
	return p.String()
}

// Unchanged returns the names of the parts without changes and notes.
func Unchanged(parts []Part) (names []string) {
	for _, part := range parts {
		if part.empty() {
			names = append(names, part.Name)
		}
	}
	return names
}

func orNone(digest string) string {
	if digest == "" {
		return "none"
	}
	return digest
}

func (p *page) recomputed(r Recomputed) {
	p.section("Digest")
	switch {
	case r.Matches:
		p.line(cell{"  matches: the plugin computed the same digest from the objects in the cluster", good})
	case r.Computed != "":
		p.line(cell{"  DOES NOT MATCH: the plugin computed " + r.Computed + " from the objects in the cluster", bad})
	default:
		p.line(cell{"  not verified", doubtful})
	}
	for _, why := range r.Why {
		p.message(why, plain)
	}
}
