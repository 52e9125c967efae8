// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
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
	for _, name := range w.stepsAhead() {
		all = append(all, StepState{Name: name, State: stepNotStarted, Digest: w.status().Candidate.Digest})
	}
	return all
}

// stepsAhead returns the names of the steps that have yet to start for the candidate.
func (w *World) stepsAhead() (names []string) {
	rel, c := &w.Release, w.Release.Status.Candidate
	if c == nil || undoing(&rel.Status) {
		return nil
	}
	for _, step := range w.spec().Written.Steps {
		if !slices.ContainsFunc(rel.Status.Steps, func(s v1alpha1.StepStatus) bool { return s.Name == step.Name && s.Digest == c.Digest }) {
			names = append(names, step.Name)
		}
	}
	return names
}

// Unstarted reports whether the candidate has no Pods, because they start only after the approval.
func (w *World) Unstarted() bool {
	c := w.status().Candidate
	return c != nil && (c.Size == v1alpha1.NoSize || w.spec().BlueGreen() == nil)
}

// Ahead says what an approval of the candidate starts. It needs only the Release.
func (w *World) Ahead() (says []string) {
	st := w.status()
	c := st.Candidate
	if c == nil || c.Halted != nil || undoing(st) || st.Switch.InFlight() {
		return nil
	}
	if names := w.stepsAhead(); len(names) > 0 {
		says = append(says, willRun(names))
	}
	if summary := sourceChanges(st); summary != "" {
		says = append(says, "The promotion "+summary)
	}
	switch {
	case !w.Unstarted():
	case slices.ContainsFunc(st.Steps, func(s v1alpha1.StepStatus) bool { return s.Digest == c.Digest }):
		says = append(says, "The candidate is not tested. Its steps have begun, and it has no other Pods")
	case w.spec().BlueGreen() == nil:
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

// PartState is the state of a worker or CronJob of the active revision.
type PartState struct {
	v1alpha1.PartStatus
	// Object is the name of the Deployment or CronJob that runs the part.
	Object string `json:"object"`
	// State says in a few words how the part runs.
	State string `json:"state"`
	// Healthy is true if the part is up to date, and has no problem.
	Healthy bool `json:"healthy"`
}

// Level is the weight of the state.
func (s PartState) Level() Level { return map[bool]Level{true: good, false: doubtful}[s.Healthy] }

func (w *World) partStates() (all []PartState) {
	for _, p := range w.status().Parts {
		state := fmt.Sprintf("%d/%d Pods available", p.AvailableReplicas, p.Replicas)
		if p.Suspended {
			state = "suspended"
		} else if p.Kind == v1alpha1.PartCronJob {
			state = "scheduled"
		}
		if !p.UpToDate {
			state += ", not updated yet"
		}
		all = append(all, PartState{p, v1alpha1.PartName(w.Release.Name, p.Name), state, p.UpToDate && p.Message == "" && p.AvailableReplicas >= p.Replicas})
	}
	return all
}

// sourceChanges says which Deployments and CronJobs the candidate adds, changes or removes. It needs only the status.
func sourceChanges(st *v1alpha1.ReleaseStatus) string {
	var all []string
	before, after := cmp.Or(st.Active, &v1alpha1.ActiveStatus{}).Sources, st.Candidate.Sources
	in := func(sources []v1alpha1.Source, s v1alpha1.Source) bool {
		return slices.ContainsFunc(sources, func(o v1alpha1.Source) bool { return o.ConfigRef == s.ConfigRef })
	}
	for i, s := range slices.Concat(after, before) {
		switch {
		case !in(before, s):
			all = append(all, fmt.Sprintf("adds %s %s", s.Kind, s.Name))
		case !in(after, s):
			all = append(all, fmt.Sprintf("removes %s %s", s.Kind, s.Name))
		case i < len(after) && !slices.Contains(before, s):
			all = append(all, fmt.Sprintf("changes %s %s", s.Kind, s.Name))
		}
	}
	return strings.Join(all, ", ")
}
