// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

const (
	// SharedFailureLimit is how long both revisions may fail before the active one is the suspect.
	SharedFailureLimit = 2 * time.Minute
	// headStart is how much earlier the previous revision has to fail to count as broken on its own.
	headStart = time.Minute
)

// Action is what the policy prescribes.
type Action int

const (
	// Continue: nothing fails, or not for long enough.
	Continue Action = iota
	// AwaitProbe: a fresh probe has to show whether the previous revision fails too.
	AwaitProbe
	// AwaitRecovery: the cause may be shared.
	AwaitRecovery
	// KeepIrreversible: only a person may roll back.
	KeepIrreversible
	// KeepBetter: the previous revision is known to be worse.
	KeepBetter
	// RollBack, if there is a target.
	RollBack
)

// Verdict is the result of Decide.
type Verdict struct {
	Action Action
	// Failure is the reason for any Action but Continue.
	Failure Failure
	// CauseIsUncertain is true if the previous revision has failed together with the active one.
	CauseIsUncertain bool
	// Record and UnreadyTime are the next values of the fields in status.active.
	Record      v1alpha2.HealthRecord
	UnreadyTime *metav1.Time
	// ValidUntil is when time alone changes the verdict, or zero.
	ValidUntil time.Time
}

// TrackPrevious records when the previous revision begins to fail, and when it recovers.
func TrackPrevious(in *world.World, record v1alpha2.HealthRecord, previous Assessment) v1alpha2.HealthRecord {
	switch {
	case len(previous.Failures) > 0:
		record.PreviousFailureTime = cmp.Or(record.PreviousFailureTime, in.TimestampPtr())
	case record.PreviousFailureTime != nil && !previous.LacksPods && !previous.AwaitsResults:
		record.PreviousFailureTime = nil
		record.PreviousFailedFirst = nil
		record.PreviousRecoveryTime = in.TimestampPtr()
	}
	return record
}

// Decide says what to do about the failures of the active revision. previous includes the fresh probes, which have to run for as long
// as the Action is not Continue. status.Health comes from TrackPrevious.
func Decide(in *world.World, status *v1alpha2.ActiveStatus, active, previous Assessment) Verdict {
	v := Verdict{Record: status.Health}
	cause := world.Find(active.Failures, func(failure *Failure) bool { return failure.BreaksPrevious })
	if cause != nil && !status.Irreversible { // The previous revision cannot recover first, so its health says nothing.
		v.Action = RollBack
		v.Failure = *cause
		v.UnreadyTime = cmp.Or(status.UnreadyTime, in.EndOfReading())
		return v
	}
	charged := v.excuseSharedFailures(in, active.Failures)
	confirmed := v.accumulate(in, status, charged)
	if confirmed == nil && len(charged) == len(active.Failures) {
		return v
	}

	v.Failure = *cmp.Or(confirmed, &active.Failures[0])
	v.CauseIsUncertain = v.Record.SharedFailureTime != nil
	switch {
	case status.Irreversible:
		v.Action = KeepIrreversible
	case confirmed == nil:
		v.Action = AwaitRecovery
	case previous.AwaitsProbe:
		v.Action = AwaitProbe
	case isKnownToBeWorse(v.Record, previous, confirmed.Extent):
		v.Action = KeepBetter
	default:
		v.Action = RollBack
	}
	return v
}

// excuseSharedFailures is rule f. It returns the failures that remain.
func (v *Verdict) excuseSharedFailures(in *world.World, failures []Failure) (charged []Failure) {
	record := &v.Record
	for _, failure := range failures {
		causeTime := failure.Time.Add(-failure.Lag)
		if since := record.PreviousFailureTime; since != nil && record.PreviousFailedFirst == nil {
			record.PreviousFailedFirst = new(causeTime.Sub(since.Time) >= headStart)
		}
		bothFail := failure.IsInBothRevisions || (record.PreviousFailureTime != nil && !*record.PreviousFailedFirst)
		mayBeRecovering := record.PreviousRecoveryTime != nil && causeTime.Before(record.PreviousRecoveryTime.Time)
		if !bothFail && !mayBeRecovering {
			charged = append(charged, failure)
			continue
		}

		record.SharedFailureTime = cmp.Or(record.SharedFailureTime, in.TimestampPtr())
		limit := record.SharedFailureTime.Add(SharedFailureLimit)
		if !bothFail {
			limit = limit.Add(failure.Range)
			v.expireAt(in, record.PreviousRecoveryTime.Add(failure.Lag))
		}
		v.expireAt(in, limit)
		if in.HasPassed(limit) {
			charged = append(charged, failure)
		}
	}
	return charged
}

// accumulate is rule e. It returns the worst failure once the revision has failed, or nil. A check has its own threshold.
func (v *Verdict) accumulate(in *world.World, status *v1alpha2.ActiveStatus, charged []Failure) *Failure {
	if len(charged) == 0 {
		wasShared := v.Record.PreviousFailureTime != nil
		if since := status.UnreadyTime; since != nil && !wasShared {
			watched := in.Now.Sub(in.DeadlineAfter(since.Time, 0))
			v.Record.ChargedSeconds += int32(max(0, watched/time.Second))
		}
		return nil
	}
	if !slices.ContainsFunc(charged, func(failure Failure) bool { return failure.Check == "" }) {
		v.UnreadyTime = status.UnreadyTime
		return &charged[0]
	}

	v.UnreadyTime = cmp.Or(status.UnreadyTime, in.EndOfReading())
	deadline := v.UnreadyTime.Add(world.Seconds(status.ReadinessGraceSeconds - v.Record.ChargedSeconds))
	isFinal := func(failure *Failure) bool {
		return failure.Extent == Total || failure.Check != "" || in.HasPassed(deadline)
	}
	confirmed := world.Find(charged, isFinal)
	if confirmed == nil {
		v.expireAt(in, deadline)
	}
	return confirmed
}

// isKnownToBeWorse is rule g. A revision that partly works is never worse than one that fails totally.
func isKnownToBeWorse(record v1alpha2.HealthRecord, previous Assessment, active Extent) bool {
	if record.PreviousFailureTime == nil {
		return false
	}
	failedFirst := ptr.Deref(record.PreviousFailedFirst, false)
	isTotal := func(failure Failure) bool { return failure.Extent == Total }
	if previous.LacksPods || slices.ContainsFunc(previous.Failures, isTotal) {
		return failedFirst || active == Partial
	}
	return failedFirst && active != Total
}

func (v *Verdict) expireAt(in *world.World, deadline time.Time) {
	if !in.HasPassed(deadline) {
		v.ValidUntil = v1alpha2.Earliest(v.ValidUntil, deadline)
	}
}
