// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// heldStatefulSets describes the StatefulSets that the Release holds, although the active revision lacks them.
func (w *World) heldStatefulSets() (all []InPlaceState) {
	status := w.status()
	for _, name := range slices.Sorted(maps.Keys(status.HeldStatefulSets)) {
		isActive := slices.ContainsFunc(status.InPlaceWorkloads, func(workload v1alpha2.InPlaceStatus) bool {
			return workload.Kind == v1alpha2.StatefulSetKind && workload.Name == name
		})
		state := "not in the active revision"
		switch {
		case isActive:
			continue
		case w.hasStarted(name):
			state = "started for the candidate"
		case status.HeldStatefulSets[name].AdoptedRevision != "":
			state = "adopted, not released yet"
		case status.Active == nil:
			state = "not released yet"
		}
		slot := v1alpha2.Slot{Kind: v1alpha2.StatefulSetKind, Workload: name}
		all = append(all, InPlaceState{
			Kind: slot.Kind, Name: name,
			Object:       slot.ObjectName(),
			State:        state,
			Pods:         w.podsOf(slot),
			IsUnreleased: true,
		})
	}
	return all
}

// hasStarted reports whether the candidate runs an in-place workload before its promotion.
func (w *World) hasStarted(workload string) bool {
	return slices.Contains(cmp.Or(w.status().Candidate, &v1alpha2.CandidateStatus{}).StartedWorkloads, workload)
}

// newStatefulSets names those that the candidate starts before everything else.
func (w *World) newStatefulSets() (names []string) {
	for name, facts := range summary.StatefulSetsOf(w.status()) {
		if facts.IsNew {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// WarnOfRestarts names the StatefulSets that a switch between two stored revisions restarts.
func (w *World) WarnOfRestarts(from, to string) (warnings []string) {
	sets := summary.StatefulSetsOf(w.status())
	for _, name := range summary.RestartedStatefulSets(w.Revision(from), w.Revision(to)) {
		warnings = append(warnings, summary.DescribeRestart(name, sets[name].Replicas))
	}
	return warnings
}

// WarnOfRestart says what a requested restart does to each StatefulSet, whose Pods stop before their replacements start.
func WarnOfRestart(status *v1alpha2.ReleaseStatus) (warnings []string) {
	for _, workload := range status.InPlaceWorkloads {
		if workload.Kind == v1alpha2.StatefulSetKind && workload.Replicas > 0 {
			warnings = append(warnings, summary.DescribeRestart(workload.Name, workload.Replicas))
		}
	}
	return warnings
}

// describeStatefulSetsThatStay names the StatefulSets that keep running after a switch to a revision without them. It can be empty.
func (w *World) describeStatefulSetsThatStay(from, to string) string {
	var names []string
	for _, workload := range w.Revision(from).StatefulSets() {
		if target := w.Revision(to); target != nil && target.StatefulSet(workload.Name) == nil {
			names = append(names, workload.Name)
		}
	}
	return formatUnlessEmpty(wording.Few(names, workloadsShown), "StatefulSet %s, which keeps running")
}
