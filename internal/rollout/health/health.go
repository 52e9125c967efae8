// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package health is the rollback policy. It is pure, and judges both revisions and all workloads with the same functions:
//
//	previous := health.Assess(in, previousRevision, activeRevision)
//	active := health.Assess(in, activeRevision, previousRevision)
//	status.Health = health.TrackPrevious(in, status.Health, previous)
//	verdict := health.Decide(in, status, active, previous)
//
// Assess applies the rules a to d of docs/concepts/rollback-policy.md, and Decide the rules e to g.
// Only the faults of a Pod count, and caches.Faults reports none for a Pod that is disrupted or on a lost node.
// Package rollback carries out the verdict, by rule h.
package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Revision is the active or the previous revision. The zero value stands for none.
type Revision struct {
	// Workloads are its Deployments that want Pods.
	Workloads []Workload
	Checks    []Check
	// IsStopped is true if it has Deployments, and all are scaled to zero.
	IsStopped bool
	Limits
}

// Limits are the times by which Pods are judged.
type Limits struct {
	// SwitchTime is when the observation began. Faults that ended earlier do not count.
	SwitchTime                                     time.Time
	ProgressDeadlineSeconds, ReadinessGraceSeconds int32
}

// Assessment is the health of a revision at one moment. It is Failing with any Failures, and otherwise Healthy or Unknown.
type Assessment struct {
	Failures []Failure
	// IsUnknown is true if a part of the revision cannot be judged now. IsStuck is true if time alone will not change that.
	IsUnknown, IsStuck bool
	// LacksPods is true if a workload has no ready Pod.
	LacksPods bool
	// AwaitsResults is true while a check has neither passed nor failed. AwaitsProbe is the same for the fresh checks.
	AwaitsResults, AwaitsProbe bool
	// StartingPod names a Pod that can still miss the progress deadline, or is empty.
	StartingPod string
	// Unreachable are the results of the checks that the network may have failed.
	Unreachable []world.CheckResult
	// ValidUntil is when time alone changes the assessment, or zero.
	ValidUntil time.Time
}

// IsHealthy reports whether this moment counts as observed time.
func (a Assessment) IsHealthy() bool { return len(a.Failures) == 0 && !a.IsUnknown }

// Extent says how much of a workload fails.
type Extent int

// A query or a Job does not show which Pods fail, so its extent is Unmeasured.
const (
	Partial Extent = iota
	Unmeasured
	Total
)

// Failure is a failed check, or the failing Pods of one workload.
type Failure struct {
	// Cause is a sentence for the status.
	Cause string
	// Fault is what the kubelet reports about the Pod that Cause names, or nil.
	Fault *world.Fault
	Slot  v1alpha2.Slot
	// Check is the name of the failed check, or empty.
	Check  string
	Extent Extent
	// IsInBothRevisions is true if a rollback would keep the failing Pods.
	IsInBothRevisions bool
	// BreaksPrevious is true if the failure explains that of the previous revision, which only a rollback can then end.
	BreaksPrevious bool
	// Time is when the symptom was last produced: now, or when a container exited, or when a Job started.
	Time time.Time
	// Lag is how long the symptom can trail its cause, such as three periods of a probe. It includes Range, the range of a query.
	Lag, Range time.Duration
}

// Assess judges a revision. The checks of the other revision show whether the operator's network works.
func Assess(in *world.World, revision, other Revision) Assessment {
	a := assessor{in: in, Limits: revision.Limits}
	if revision.IsStopped {
		a.markStuck()
	}
	for _, workload := range revision.Workloads {
		a.addWorkload(workload)
	}
	for i, failure := range a.Failures {
		if failure.Fault != nil && len(revision.Workloads) > 1 { // Other causes name a Pod or a Deployment.
			a.Failures[i].Cause += " (workload " + failure.Slot.Workload + ")"
		}
	}
	for _, check := range revision.Checks {
		a.addCheck(check, other.Checks)
	}
	slices.SortStableFunc(a.Failures, func(x, y Failure) int { return cmp.Compare(y.Extent, x.Extent) })
	return a.Assessment
}

// AssessPods judges one workload without checks.
func AssessPods(in *world.World, workload Workload, limits Limits) Assessment {
	return Assess(in, Revision{Workloads: []Workload{workload}, Limits: limits}, Revision{})
}

type assessor struct {
	in *world.World
	Limits
	Assessment
}

func (a *assessor) markStuck() {
	a.IsUnknown = true
	a.IsStuck = true
}

// expireAt limits the validity of the assessment, and reports whether that time has passed.
func (a *assessor) expireAt(deadline time.Time) (hasPassed bool) {
	if !a.in.HasPassed(deadline) {
		a.ValidUntil = v1alpha2.Earliest(a.ValidUntil, deadline)
	}
	return a.in.HasPassed(deadline)
}
