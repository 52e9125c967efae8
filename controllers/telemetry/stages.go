// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These are outcomes of a stage. A halted candidate uses the reason of its halt instead.
const (
	passed     = "Passed"
	grown      = "Grown"
	started    = "Started"
	superseded = "Superseded"
	canceled   = "Canceled"
	failed     = "Failed"
)

// stage is a finished part of the release of one revision, such as its tests. Its times come
// from the status, so a new leader reports the same times.
type stage struct {
	phase v1alpha1.Phase
	// revisionNumber is 0 if it is unknown.
	revisionNumber int64
	from, to       time.Time
	outcome        string
	// last is true for the last stage of a release.
	last bool
}

func (s stage) seconds() float64 { return max(0, s.to.Sub(s.from).Seconds()) }

// ended returns the stages that a commit has finished. at is the time of the commit, for stages
// whose end is not in the status.
func ended(before, now *v1alpha1.ReleaseStatus, at time.Time) []stage {
	stages := append(stepStages(before, now), afterSteps(before, candidateStages(before, now, at))...)
	stages = append(stages, switchStages(before, now)...)
	return append(stages, observation(before, now)...)
}

// candidateStages returns the finished stages of the candidate.
func candidateStages(before, now *v1alpha1.ReleaseStatus, at time.Time) (stages []stage) {
	c, n := before.Candidate, now.Candidate
	same := c != nil && n != nil && c.RevisionNumber == n.RevisionNumber
	switch {
	case c == nil || c.Halted != nil || going(before.Switch, c.RevisionNumber):
	case same && n.Halted != nil:
		stages = append(stages, open(c, before.Switch, n.Halted.Time.Time, n.Halted.Reason, true))
	case same && lastStep(before) == nil && lastStep(now) != nil:
		stages = append(stages, open(c, before.Switch, now.Steps[0].StartTime.Time, started, false))
	case same && c.Size == v1alpha1.NoSize && n.Size == v1alpha1.FullSize:
		stages = append(stages, open(c, before.Switch, at, started, false))
	case same && n.Attempt > c.Attempt && c.TestTime != nil && n.ProgressTime != nil:
		stages = append(stages, open(c, before.Switch, n.ProgressTime.Time, grown, false))
	case !same && (now.Active == nil || now.Active.RevisionNumber != c.RevisionNumber):
		if n != nil {
			at = n.StartTime.Time
		}
		stages = append(stages, open(c, before.Switch, at, superseded, true))
	}
	if n == nil {
		return stages
	}
	var had v1alpha1.CandidateStatus
	if same && c.Attempt == n.Attempt {
		had = *c
	}
	if n.ReadyTime != nil && had.ReadyTime == nil {
		from := n.StartTime.Time
		if same && c.ProgressTime != nil && (n.Attempt > 0 || c.ProgressTime.After(from)) {
			from = c.ProgressTime.Time
		}
		stages = append(stages, stage{v1alpha1.PhasePreparing, n.RevisionNumber, from, n.ReadyTime.Time, passed, false})
	}
	if n.TestTime != nil && had.TestTime == nil && n.ReadyTime != nil {
		stages = append(stages, stage{v1alpha1.PhaseTesting, n.RevisionNumber, n.ReadyTime.Time, n.TestTime.Time, passed, false})
	}
	if sw := now.Switch; begun(before, now) && sw.Reason.Promotes() && sw.To.RevisionNumber == n.RevisionNumber && n.TestTime != nil {
		stages = append(stages, open(n, before.Switch, sw.StartTime.Time, string(sw.Reason), false))
	}
	return stages
}

// open returns the current stage of a candidate, as if it ends now.
func open(c *v1alpha1.CandidateStatus, sw *v1alpha1.SwitchStatus, to time.Time, outcome string, last bool) stage {
	s := stage{v1alpha1.PhasePreparing, c.RevisionNumber, c.StartTime.Time, to, outcome, last}
	switch {
	case c.Size == v1alpha1.NoSize && c.Digest != "":
		s.phase = v1alpha1.PhaseAwaitingApproval
	case c.TestTime != nil:
		s.phase, s.from = v1alpha1.PhaseAwaitingApproval, c.TestTime.Time
		if sw != nil && sw.CancelTime != nil && sw.To.RevisionNumber == c.RevisionNumber && sw.CancelTime.After(s.from) {
			s.from = sw.CancelTime.Time // it waits again since the canceled switch
		}
	case c.ReadyTime != nil:
		s.phase, s.from = v1alpha1.PhaseTesting, c.ReadyTime.Time
	case c.Attempt > 0 && c.ProgressTime != nil:
		s.from = c.ProgressTime.Time
	}
	return s
}

// going reports whether traffic is moving to a revision.
func going(sw *v1alpha1.SwitchStatus, revisionNumber int64) bool {
	return sw.InFlight() && sw.To.RevisionNumber == revisionNumber
}

// begun reports whether the commit started a new switch. The epoch of a switch can change, but
// its start time cannot.
func begun(before, now *v1alpha1.ReleaseStatus) bool {
	return now.Switch != nil && (before.Switch == nil || !before.Switch.StartTime.Equal(&now.Switch.StartTime))
}

func switchStages(before, now *v1alpha1.ReleaseStatus) []stage {
	sw, had := now.Switch, before.Switch
	switch {
	case sw == nil:
		return nil
	case begun(before, now):
		if sw.Reason == v1alpha1.SwitchRollback && had.InFlight() {
			return []stage{{v1alpha1.PhaseSwitching, had.To.RevisionNumber, had.StartTime.Time, sw.StartTime.Time, failed, false}}
		}
		return nil
	case sw.CancelTime != nil && had.CancelTime == nil:
		return []stage{{v1alpha1.PhaseSwitching, sw.To.RevisionNumber, sw.StartTime.Time, sw.CancelTime.Time, canceled, false}}
	case sw.SettleTime == nil || had.SettleTime != nil:
		return nil
	case sw.Reason == v1alpha1.SwitchRollback:
		return []stage{{v1alpha1.PhaseRollingBack, leftBehind(before, now), sw.StartTime.Time, sw.SettleTime.Time, passed, true}}
	}
	return []stage{{v1alpha1.PhaseSwitching, sw.To.RevisionNumber, sw.StartTime.Time, sw.SettleTime.Time, passed, false}}
}

// leftBehind returns the number of the revision that a rollback replaces.
func leftBehind(before, now *v1alpha1.ReleaseStatus) int64 {
	if a := before.Active; a != nil && a.Color != now.Switch.To.Color {
		return a.RevisionNumber
	}
	if c := now.Candidate; c != nil && c.Halted != nil && c.Halted.Reason == v1alpha1.ReasonRolledBack {
		return c.RevisionNumber
	}
	return 0
}

func observation(before, now *v1alpha1.ReleaseStatus) []stage {
	a, n := before.Active, now.Active
	if a == nil || a.CompletionTime != nil {
		return nil
	}
	s := stage{phase: v1alpha1.PhaseObserving, revisionNumber: a.RevisionNumber, from: a.StartTime.Time}
	switch {
	case begun(before, now) && now.Switch.Reason == v1alpha1.SwitchRollback:
		s.to, s.outcome = now.Switch.StartTime.Time, v1alpha1.ReasonRolledBack
	case n == nil:
		return nil
	case n.Epoch == a.Epoch && n.CompletionTime != nil:
		s.to, s.outcome, s.last = n.CompletionTime.Time, passed, true
		if n.Failed != "" {
			s.outcome = failed
		}
	case n.Epoch != a.Epoch && now.Switch != nil && now.Switch.Reason.Promotes():
		s.to, s.outcome, s.last = n.StartTime.Time, superseded, true
	default:
		return nil
	}
	return []stage{s}
}

// waitingSince returns the time since when a candidate waits for approval, or nil.
func waitingSince(s *v1alpha1.ReleaseStatus) *metav1.Time {
	if s.Phase != v1alpha1.PhaseAwaitingApproval || s.Candidate == nil {
		return nil
	}
	return cmp.Or(s.Candidate.TestTime, &s.Candidate.StartTime)
}
