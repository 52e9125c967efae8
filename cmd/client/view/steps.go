// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
)

// StepState is a step of the newest revision, or one that the operator started for an earlier one.
type StepState struct {
	Name string `json:"name"`
	// State is a state of status.steps, or NotStarted.
	State v1alpha1.StepState `json:"state"`
	// Digest identifies the revision that the step belongs to.
	Digest  string `json:"digest,omitempty"`
	JobName string `json:"jobName,omitempty"`
	Message string `json:"message,omitempty"`
}

// stepNotStarted is the state of a step of the candidate that status.steps does not have.
const stepNotStarted v1alpha1.StepState = "NotStarted"

// Level is the weight of the state.
func (s StepState) Level() Level {
	return cmp.Or(map[v1alpha1.StepState]Level{v1alpha1.StepSucceeded: good, v1alpha1.StepFailed: bad, v1alpha1.StepUnknown: bad}[s.State], doubtful)
}

func (w *World) stepStates() (all []StepState) {
	for _, s := range w.status().Steps {
		all = append(all, StepState{s.Name, s.State, s.Digest, s.Job.Name, s.Message})
	}
	for _, name := range stepsAhead(&w.Release) {
		all = append(all, StepState{Name: name, State: stepNotStarted, Digest: w.status().Candidate.Digest})
	}
	return all
}

// stepsAhead returns the names of the steps that have yet to start for the candidate.
func stepsAhead(rel *v1alpha1.Release) (names []string) {
	c := rel.Status.Candidate
	if c == nil || undoing(&rel.Status) {
		return nil
	}
	for _, step := range rel.Spec.Steps {
		if !slices.ContainsFunc(rel.Status.Steps, func(s v1alpha1.StepStatus) bool { return s.Name == step.Name && s.Digest == c.Digest }) {
			names = append(names, step.Name)
		}
	}
	return names
}

// Unstarted reports whether the candidate has no Pods, because they start only after the approval.
func Unstarted(rel *v1alpha1.Release) bool {
	c := rel.Status.Candidate
	return c != nil && (c.Size == v1alpha1.NoSize || rel.Spec.Colorless())
}

// Ahead says what an approval of the candidate starts. It needs only the Release.
func Ahead(rel *v1alpha1.Release) (says []string) {
	st := &rel.Status
	c := st.Candidate
	if c == nil || c.Halted != nil || undoing(st) || st.Switch.InFlight() {
		return nil
	}
	if names := stepsAhead(rel); len(names) > 0 {
		says = append(says, willRun(names))
	}
	if summary := partSummary(st); summary != "" {
		says = append(says, "The promotion "+summary)
	}
	switch {
	case !Unstarted(rel):
	case slices.ContainsFunc(st.Steps, func(s v1alpha1.StepStatus) bool { return s.Digest == c.Digest }):
		says = append(says, "The candidate is not tested. Its steps have begun, and it has no other Pods")
	case rel.Spec.Colorless():
		says = append(says, "The candidate has no Pods and is not tested. It starts with the promotion")
	default:
		says = append(says, "The candidate has no Pods and is not tested. Its Pods start and its checks run after the approval")
	}
	return says
}

func willRun(steps []string) string {
	if len(steps) == 1 {
		return "Step " + steps[0] + " will run before the promotion. A rollback does not undo it"
	}
	return "Steps " + strings.Join(steps, ", ") + " will run in this order before the promotion. A rollback does not undo them"
}

// ahead is the section that approvers read first.
func ahead(says []string) Part { return Part{Name: "After the approval", Level: doubtful, Says: says} }

// stepChanges has a section for each step. A step runs for each revision, so an unchanged one has a section too.
func (w *World) stepChanges() (all []Part) {
	var had map[string]string
	if a := w.status().Active; a != nil {
		had = a.StepHashes
	}
	has := digest.Steps(w.Release.Spec.Steps)
	for _, step := range w.Release.Spec.Steps {
		// The active revision has only hashes, so the section has all fields.
		section := Part{Name: "Step " + step.Name + " (changed, with all its fields)", Changes: changes("", nil, step.Job)}
		template, _ := step.Job.PodTemplate() // a candidate with an invalid template has no digest
		switch had[step.Name] {
		case "":
			section.Name = "Step " + step.Name + " (added)"
		case has[step.Name]:
			section = Part{Name: "Step " + step.Name + " (unchanged)", Says: []string{"It runs for this revision too, with image " + strings.Join(images(template.Spec), ", ")}}
		}
		section.Says = append(section.Says, movableTags(template.Spec, w.status().Candidate.Images)...)
		all = append(all, section)
	}
	for _, name := range slices.Sorted(maps.Keys(had)) {
		if has[name] == "" {
			all = append(all, Part{Name: "Step " + name + " (removed)", Says: []string{"It no longer runs"}})
		}
	}
	return all
}
