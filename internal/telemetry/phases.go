// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These are outcomes of a phase. A halted candidate uses the reason of its halt instead.
const (
	outcomePassed     = "Passed"
	outcomeGrown      = "Grown"
	outcomeStarted    = "Started"
	outcomeSuperseded = "Superseded"
	outcomeCanceled   = "Canceled"
	outcomeFailed     = "Failed"
)

// revisionPhase is a phase that one revision has finished, such as Testing. Its times come
// from the status, so a new leader reports the same times.
type revisionPhase struct {
	phase v1alpha2.Phase
	// revisionNumber is 0 if it is unknown.
	revisionNumber int64
	from, to       time.Time
	outcome        string
	// last is true for the last phase of a release.
	last bool
}

func (p revisionPhase) seconds() float64 { return max(0, p.to.Sub(p.from).Seconds()) }

// endAt returns the phase with its end and outcome.
func (p revisionPhase) endAt(to time.Time, outcome string) revisionPhase {
	p.to = to
	p.outcome = outcome
	return p
}

// asLast returns the phase as the last phase of its release.
func (p revisionPhase) asLast() revisionPhase {
	p.last = true
	return p
}

// finishedPhases returns the phases that a commit has finished. commitTime is the end of those phases
// whose end is not in the status.
func finishedPhases(before, now *v1alpha2.ReleaseStatus, commitTime time.Time) []revisionPhase {
	phases := jobPhases(before, now)
	ofCandidate := append(interruptedPhases(before, now, commitTime), completedPhases(before, now)...)
	phases = append(phases, withoutJobTime(before, ofCandidate)...)
	phases = append(phases, switchPhases(before, now)...)
	return append(phases, observationPhases(before, now)...)
}

// hasSameCandidate reports whether both statuses have a candidate with the same revision number.
func hasSameCandidate(before, now *v1alpha2.ReleaseStatus) bool {
	return before.Candidate != nil && now.Candidate != nil && before.Candidate.RevisionNumber == now.Candidate.RevisionNumber
}

// interruptedPhases returns the phase that the candidate was in before a commit, if the commit has ended that phase
// without completing it. That happens when the candidate halts, starts its pre-promotion Jobs or Pods, grows, or is replaced.
func interruptedPhases(before, now *v1alpha2.ReleaseStatus, commitTime time.Time) []revisionPhase {
	was := before.Candidate
	if was == nil || was.Halted != nil || isSwitchingTo(before.Switch, was.RevisionNumber) {
		return nil
	}
	is := now.Candidate
	phase := currentPhase(was, before.Switch)

	if !hasSameCandidate(before, now) {
		if now.Active != nil && now.Active.RevisionNumber == was.RevisionNumber {
			return nil // it was promoted
		}
		end := commitTime
		if is != nil {
			end = is.StartTime.Time
		}
		return []revisionPhase{phase.endAt(end, outcomeSuperseded).asLast()}
	}

	switch {
	case is.Halted != nil:
		return []revisionPhase{phase.endAt(is.Halted.Time.Time, is.Halted.Reason).asLast()}
	case lastJob(before) == nil && lastJob(now) != nil:
		return []revisionPhase{phase.endAt(now.PrePromotionJobs[0].StartTime.Time, outcomeStarted)}
	case was.Size == v1alpha2.NoSize && is.Size == v1alpha2.FullSize:
		return []revisionPhase{phase.endAt(commitTime, outcomeStarted)}
	case is.Attempt > was.Attempt && was.TestTime != nil && is.ProgressTime != nil:
		return []revisionPhase{phase.endAt(is.ProgressTime.Time, outcomeGrown)}
	}
	return nil
}

// completedPhases returns the phases that the candidate has completed with a commit.
//
// For example, a candidate was created at 10:00, and its Pods were ready at 10:02. The commit that sets its testTime
// to 10:05 completes Testing, from 10:02 to 10:05. The commit that starts its promotion at 11:00 completes
// AwaitingApproval, from 10:05 to 11:00.
func completedPhases(before, now *v1alpha2.ReleaseStatus) (phases []revisionPhase) {
	is := now.Candidate
	if is == nil {
		return nil
	}
	was := before.Candidate
	sameCandidate := hasSameCandidate(before, now)
	sameAttempt := sameCandidate && was.Attempt == is.Attempt
	wasReady := sameAttempt && was.ReadyTime != nil
	wasTested := sameAttempt && was.TestTime != nil

	if is.ReadyTime != nil && !wasReady {
		from := is.StartTime.Time
		if sameCandidate && was.ProgressTime != nil && (is.Attempt > 0 || was.ProgressTime.After(from)) {
			from = was.ProgressTime.Time
		}
		preparing := revisionPhase{phase: v1alpha2.PhasePreparing, revisionNumber: is.RevisionNumber, from: from}
		phases = append(phases, preparing.endAt(is.ReadyTime.Time, outcomePassed))
	}
	if is.TestTime != nil && !wasTested && is.ReadyTime != nil {
		testing := revisionPhase{phase: v1alpha2.PhaseTesting, revisionNumber: is.RevisionNumber, from: is.ReadyTime.Time}
		phases = append(phases, testing.endAt(is.TestTime.Time, outcomePassed))
	}

	sw := now.Switch
	promotionBegins := startsSwitch(before, now) && sw.Reason.Promotes() && sw.To.RevisionNumber == is.RevisionNumber
	if promotionBegins && is.TestTime != nil {
		phases = append(phases, currentPhase(is, before.Switch).endAt(sw.StartTime.Time, string(sw.Reason)))
	}
	return phases
}

// currentPhase returns the phase that a candidate is in, without an end and an outcome.
func currentPhase(c *v1alpha2.CandidateStatus, sw *v1alpha2.SwitchStatus) revisionPhase {
	p := revisionPhase{phase: v1alpha2.PhasePreparing, revisionNumber: c.RevisionNumber, from: c.StartTime.Time}
	switch {
	case c.Size == v1alpha2.NoSize && c.Digest != "":
		p.phase = v1alpha2.PhaseAwaitingApproval
	case c.TestTime != nil:
		p.phase = v1alpha2.PhaseAwaitingApproval
		p.from = c.TestTime.Time
		switchCanceled := sw != nil && sw.CancelTime != nil && sw.To.RevisionNumber == c.RevisionNumber
		if switchCanceled && sw.CancelTime.After(p.from) {
			p.from = sw.CancelTime.Time // it waits again since the canceled switch
		}
	case c.ReadyTime != nil:
		p.phase = v1alpha2.PhaseTesting
		p.from = c.ReadyTime.Time
	case c.Attempt > 0 && c.ProgressTime != nil:
		p.from = c.ProgressTime.Time
	}
	return p
}

// isSwitchingTo reports whether traffic is moving to a revision.
func isSwitchingTo(sw *v1alpha2.SwitchStatus, revisionNumber int64) bool {
	return sw.InFlight() && sw.To.RevisionNumber == revisionNumber
}

// startsSwitch reports whether the commit started a new switch. The epoch of a switch can change, but
// its start time cannot.
func startsSwitch(before, now *v1alpha2.ReleaseStatus) bool {
	return now.Switch != nil && (before.Switch == nil || !before.Switch.StartTime.Equal(&now.Switch.StartTime))
}

// switchPhases returns the phase Promoting or RollingBack, if a commit has finished it.
func switchPhases(before, now *v1alpha2.ReleaseStatus) []revisionPhase {
	was := before.Switch
	is := now.Switch
	switch {
	case is == nil:
		return nil
	case startsSwitch(before, now):
		if is.Reason == v1alpha2.SwitchRollback && was.InFlight() {
			return []revisionPhase{switchingPhase(was).endAt(is.StartTime.Time, outcomeFailed)}
		}
		return nil
	case is.CancelTime != nil && was.CancelTime == nil:
		return []revisionPhase{switchingPhase(is).endAt(is.CancelTime.Time, outcomeCanceled)}
	case is.SettleTime == nil || was.SettleTime != nil:
		return nil
	case is.Reason == v1alpha2.SwitchRollback:
		rollingBack := revisionPhase{
			phase:          v1alpha2.PhaseRollingBack,
			revisionNumber: rolledBackRevision(before, now),
			from:           is.StartTime.Time,
		}
		return []revisionPhase{rollingBack.endAt(is.SettleTime.Time, outcomePassed).asLast()}
	}
	return []revisionPhase{switchingPhase(is).endAt(is.SettleTime.Time, outcomePassed)}
}

// switchingPhase returns the phase Promoting of the revision that a switch goes to, without an end and an outcome.
func switchingPhase(sw *v1alpha2.SwitchStatus) revisionPhase {
	return revisionPhase{phase: v1alpha2.PhasePromoting, revisionNumber: sw.To.RevisionNumber, from: sw.StartTime.Time}
}

// rolledBackRevision returns the number of the revision that a rollback replaces.
func rolledBackRevision(before, now *v1alpha2.ReleaseStatus) int64 {
	if a := before.Active; a != nil && a.Color != now.Switch.To.Color {
		return a.RevisionNumber
	}
	if c := now.Candidate; c != nil && c.Halted != nil && c.Halted.Reason == v1alpha2.ReasonRolledBack {
		return c.RevisionNumber
	}
	return 0
}

// observationPhases returns the phase Observing, if a commit has finished it.
func observationPhases(before, now *v1alpha2.ReleaseStatus) []revisionPhase {
	was := before.Active
	if was == nil || was.CompletionTime != nil {
		return nil
	}
	is := now.Active
	observing := revisionPhase{phase: v1alpha2.PhaseObserving, revisionNumber: was.RevisionNumber, from: was.StartTime.Time}
	switch {
	case startsSwitch(before, now) && now.Switch.Reason == v1alpha2.SwitchRollback:
		return []revisionPhase{observing.endAt(now.Switch.StartTime.Time, v1alpha2.ReasonRolledBack)}
	case is == nil:
		return nil
	case is.Epoch == was.Epoch && is.CompletionTime != nil:
		outcome := outcomePassed
		if is.Failed != "" {
			outcome = outcomeFailed
		}
		return []revisionPhase{observing.endAt(is.CompletionTime.Time, outcome).asLast()}
	case is.Epoch != was.Epoch && now.Switch != nil && now.Switch.Reason.Promotes():
		return []revisionPhase{observing.endAt(is.StartTime.Time, outcomeSuperseded).asLast()}
	}
	return nil
}

// waitingSince returns the time since when a candidate waits for approval, or nil.
func waitingSince(s *v1alpha2.ReleaseStatus) *metav1.Time {
	if s.Phase != v1alpha2.PhaseAwaitingApproval || s.Candidate == nil {
		return nil
	}
	return cmp.Or(s.Candidate.TestTime, &s.Candidate.StartTime)
}
