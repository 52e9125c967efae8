// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
)

// Diff is the output of kubectl countersign diff: the changes between the active revision and the candidate.
// All its content comes from the stored revisions of these two digests. The spec can belong to another revision.
type Diff struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
	// Active and Candidate are full digests.
	Active    string `json:"serves,omitempty"`
	Candidate string `json:"candidate,omitempty"`
	// Proposed is true if there is a candidate, even without a digest.
	Proposed bool     `json:"proposed"`
	Authors  []string `json:"authors,omitempty"`
	Parts    []Part   `json:"parts,omitempty"`
	// Unseen says which content of the candidate is missing. The plugin and the pages approve only if it is empty.
	Unseen string `json:"unseen,omitempty"`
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

// Change is a field that differs.
type Change = jsondiff.Change

func (p Part) empty() bool { return len(p.Changes)+len(p.Commits)+len(p.Says) == 0 }

// DiffOf needs the Revisions and the ConfigMaps of a World.
//
//guard:i1
func DiffOf(w *World) Diff {
	rel, c := &w.Release, w.status().Candidate
	d := Diff{Name: rel.Name, Namespace: rel.Namespace, Active: w.active()}
	if c == nil {
		return d
	}
	d.Candidate, d.Proposed, d.Authors = c.Digest, true, c.Authors
	changes, unseen := w.Compare(d.Active, c.Digest)
	warnings, rest := Part{Name: "Warnings", Level: bad}, []Part{{Name: "Notes", Says: append(unprocessedSpec(rel), w.Unread...)}}
	if c.Halted != nil {
		warnings.Says = []string{fmt.Sprintf("The candidate is halted (%s), so nobody can approve it", c.Halted.Reason)}
	}
	if c.UnknownAuthor != nil {
		rest = append([]Part{{Name: "Unknown author", Level: doubtful, Says: []string{"It is unknown who changed " + c.UnknownAuthor.String()}}}, rest...)
	}
	if w.SpecIsNewer() {
		warnings.Says = append(warnings.Says, "Somebody has changed the spec, so nobody can approve this candidate at the moment. "+
			"You see the candidate as it was before that change. If you rejected it, keep your rejection, because the author can undo the change")
	}
	if r := w.Revision(c.Digest); r != nil {
		if rest = append([]Part{{Name: "Secrets", Says: secretNotes(r)}, {Name: "Not covered by an approval", Says: w.uncovered(r)}}, rest...); r.Spec.Irreversible {
			warnings.Says = append(warnings.Says, "The candidate is marked irreversible, so Countersign will not roll it back automatically")
		}
	}
	// Only a part of the revision stays without content, which means that it is unchanged.
	d.Unseen, d.Parts = unseen, slices.Concat(slices.DeleteFunc([]Part{warnings, ahead(w.Ahead())}, Part.empty), w.provenance(), changes, slices.DeleteFunc(rest, Part.empty))
	return d
}

// Compare returns the changes from one digest to another. from can be empty. unseen says which content it cannot show.
//
//guard:i1
func (w *World) Compare(from, to string) (parts []Part, unseen string) {
	before, after, data := w.Revision(from), w.Revision(to), w.ConfigMaps
	switch {
	case to == "":
		unseen = "The candidate has no digest yet, so there is no content to show"
	case after == nil:
		unseen = fmt.Sprintf("The content of the digest is in ControllerRevision %s, which is missing, has other content, or is not readable for you", revision.ObjectName(w.Release.Name, to))
	}
	for _, c := range ChangedConfigMaps(before, after) {
		if w.ConfigMaps[c.Hash] == nil { // without any data, so that the old values do not look removed
			data, unseen = nil, fmt.Sprintf("The data of ConfigMap %s is in its copy %s, which is missing, has other data, or is not readable for you", c.Name, c.Copy)
		}
	}
	if unseen != "" && w.TooLarge {
		unseen = TooLarge
	}
	if unseen != "" {
		parts = []Part{{Name: "NOT SHOWN", Level: bad, Says: []string{unseen}}}
	}
	if after == nil {
		return parts, unseen
	}
	if from != "" && before == nil {
		parts = append(parts, Part{Name: "Earlier revision", Says: []string{"Its content is not available, so you see all fields and not only the changes"}})
	} else if before == nil && after.Adopted != nil {
		parts = append(parts, Part{Name: "Adoption", Level: doubtful, Says: []string{
			"This Release adopts a running version, which becomes the rollback target if you approve. You see the changes from that version, and then all its fields",
		}})
	}
	for _, s := range revision.Diff(before, after, data) {
		parts = append(parts, Part{Name: s.Name, Changes: s.Changes})
	}
	return parts, unseen
}

// TooLarge says why a web page does not show the changes.
const TooLarge = "The changes are too large for this page. Review and approve them with kubectl countersign"

// ChangedConfigMaps returns the ConfigMaps of one revision whose data the other does not have under the same name. Both can be nil.
func ChangedConfigMaps(other, r *revision.Revision) (all []v1alpha1.ConfigCopy) {
	if r == nil {
		return nil
	}
	for _, c := range r.Config {
		if c.Kind == v1alpha1.ConfigMap && !c.Absent && (other == nil || !slices.Contains(other.Config, c)) {
			all = append(all, c)
		}
	}
	return append(all, ChangedConfigMaps(other, r.Adopted)...)
}

// uncovered names what a revision uses, but can change without a new digest.
func (w *World) uncovered(r *revision.Revision) (says []string) {
	spec := r.ResolvedSpec()
	for template := range spec.PodTemplates() {
		if template.OfCheck {
			continue
		}
		pod := template.DeepCopy()
		speccheck.UsePinned(pod, r.Images)
		for _, c := range speccheck.Tagged(pod.Spec) {
			says = append(says, fmt.Sprintf("The content of image %s, because its tag can move", c.Image))
		}
	}
	_, live := configcopy.Split(spec)
	for _, ref := range live {
		says = append(says, fmt.Sprintf("The data of %s %s, which can change at any time", ref.Kind, ref.Name))
	}
	for _, s := range r.Services {
		if svc := w.Services[s.Name]; svc != nil && (cmp.Or(svc.Spec.Type, corev1.ServiceTypeClusterIP) != corev1.ServiceTypeClusterIP || len(svc.Spec.ExternalIPs) > 0) {
			says = append(says, fmt.Sprintf("The type of Service %s, which is %s%s", s.Name, svc.Spec.Type, unlessEmpty(strings.Join(svc.Spec.ExternalIPs, ", "), ", and its external IPs %s")))
		}
	}
	slices.Sort(says)
	return slices.Compact(says)
}

// secretNotes says what the changes cannot show about Secrets.
func secretNotes(r *revision.Revision) (notes []string) {
	for _, c := range r.Config {
		if c.Kind == v1alpha1.Secret && !c.Absent && r.SecretKeys[c.Name] == nil {
			notes = append(notes, fmt.Sprintf("Secret %s is empty, or has too many keys for this list. A person who may read Secrets can see them: kubectl describe secret %s -n %s", c.Name, c.Copy, r.Namespace))
		}
	}
	return append(notes, rotationNotes(r.Config)...)
}

// rotationNotes tells approvers what they accept with each Secret that rotates.
func rotationNotes(config []v1alpha1.ConfigCopy) (notes []string) {
	for _, c := range config {
		if c.Rotates {
			notes = append(notes, fmt.Sprintf("Secret %s rotates: trusted programs change its values without an approval. Anybody who controls its source controls its values", c.Name))
		}
	}
	return notes
}

// Verified says that a diff is complete.
const Verified = "Digest verified: the changes come from the stored revision, whose hash is this digest"

// Text prints the diff.
func (d Diff) Text(style Style) string {
	p := &page{Style: style}
	p.line(cell{fmt.Sprintf("Release %s in namespace %s", d.Name, d.Namespace), strong})
	rows := [][]cell{cells("active", cmp.Or(d.Active, "none")), cells("candidate", cmp.Or(d.Candidate, "none")), cells("authors", strings.Join(d.Authors, ", "))}
	if !d.Proposed {
		p.table(rows[:1])
		p.line(text("There is no candidate to compare with the active revision."))
		return p.String()
	}
	p.table(rows)
	p.parts(append(slices.Clip(d.Parts), Part{Name: "Unchanged", Says: nonEmpty(strings.Join(Unchanged(d.Parts), ", "))}))
	if p.line(); d.Unseen == "" {
		p.line(cell{Verified + ".", good})
	} else {
		p.line(cell{"The plugin cannot show all the content of this candidate, so it does not approve it.", bad})
	}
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

// ReviewOf returns the changes that a use of break-glass promoted or started.
func ReviewOf(w *World, r v1alpha1.PendingReview) Parts {
	parts, _ := w.Compare(w.Before(r), r.Digest)
	return parts
}

// Parts are changes without a heading.
type Parts []Part

// Text prints the changes.
func (all Parts) Text(style Style) string {
	p := &page{Style: style}
	p.parts(all)
	return p.String()
}
