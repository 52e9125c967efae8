// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package promoted_test

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/restart"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/stagetest/promotedtest"
	"github.com/countersign/countersign/internal/rollout/standby"
)

func TestRecordingAPromotion(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) {
		s.Revisions = promoted.AfterSwitch(s.In, &s.Out, s.Revisions, p.Status.Switch)
	}
	promotedtest.Tables.Step(t, All(Promoting, ActiveStored, func(p *Case) {
		p.Status.Switch.To = RevisionIn(Green, "1")
		p.Green, p.Status.Active.StartTime = Running("1"), *Ago(0)
	}), step, []Row{
		{"the first one", NoActive, "+active"},
		{"it cancels a restart", RestartOpen,
			"event RestartCanceled, active.color=green, -active.completionTime, active.epoch=2, -active.observedSeconds, active.replaced=d1, -active.restart, +previous"},
	})
}

func TestRecordingARollback(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) {
		s.Revisions = promoted.AfterSwitch(s.In, &s.Out, s.Revisions, p.Status.Switch)
	}
	promotedtest.Tables.Step(t, All(WithPrevious, ActiveStored, Promoting, AsRollback, func(p *Case) { p.Status.Switch.To = p.Status.Previous.RevisionStatus }), step, []Row{
		{"the Services of the failed revision stay", WithAdminService,
			"event RolledBack, active.color=green, -active.completionTime, active.digest=d0, active.epoch=2, " +
				"-active.observedSeconds, active.revisionHash=r0, active.startTime=now, active.templateHash=h0, -previous"},
		{"a half-finished promotion changes no rights", func(p *Case) {
			p.Status.Switch.To, p.Status.Active.Replaced, p.Status.Active.Reinstated = p.Status.Active.RevisionStatus, "d0", true
		}, "event RolledBack, -active.completionTime, active.epoch=2, -active.observedSeconds, +active.retired, active.startTime=now, -previous"},
		{"it cancels a restart", All(NoActive, func(p *Case) { p.Status.Switch.To.Restart = &v1alpha2.RestartStatus{Number: 1} }),
			"event RestartCanceled, event RolledBack, +active, -previous"},
	})
}

const restoresBlue = "ApplyDeployment(blue r1 3), event WorkloadRestored"

func syncPromoted(_ *Case, s *promotedtest.Stages) {
	s.OnFailure(health.Verdict{})
	if s.Active == nil {
		return
	}
	unmodified := s.Unmodified(s.In, s.InPlace)
	active := promoted.ClaimActive(s.In, &s.Out, s.Revisions, s.Traffic, unmodified, nil)
	s.Write(append(standby.Claim(s.In, &s.Out, s.Revisions, s.Traffic, standby.Facts{}), active)...)
	s.Out.Actions = append(s.Out.Actions, restart.Writes(s.Active, s.Traffic, unmodified, active.Replicas)...)
}

func TestKeepingTheDeployments(t *testing.T) {
	promotedtest.Tables.Step(t, WithPrevious, syncPromoted, []Row{
		{"nothing changed", AsIs, NoEffect},
		{"no active revision", NoActive, NoEffect},
		{"both follow spec.replicas", ScaledUp, "Scale(green 5), Scale(blue 5)"},
		{"both are paused", func(p *Case) { p.Blue.Paused, p.Green.Paused = true, true }, "Scale(green 3 Resume), Scale(blue 3 Resume)"},
		{"only the active one scales during a switch", All(ScaledUp, Promoting), "Scale(blue 5)"},
		{"no previous revision", All(ScaledUp, NoPrevious), "Scale(blue 5)"},
		{"the previous one is changed", All(ScaledUp, GreenChanged), "Scale(blue 5)"},
		{"both are terminating", All(ScaledUp, GreenTerminating, BlueTerminating), NoEffect},
		{"the active one is changed", BlueChanged, restoresBlue},
		{"it is foreign", All(ScaledUp, NoPrevious, BlueForeign), "alarm Drifted"},
		{"it is changed, and its revision is lost", All(BlueChanged, NewSpec), "alarm Drifted"},
		{"the active one is deleted", BlueGone, restoresBlue},
		{"it is deleted during a switch", All(BlueGone, Promoting), NoEffect},
		{"a restart", RestartOpen, "Restart(blue)"},
		{"a restart during a switch", All(RestartOpen, EndpointsLag), NoEffect},
		{"a restart of a changed Deployment", All(RestartOpen, BlueChanged), restoresBlue},
		{"a restart that has begun", All(RestartOpen, func(p *Case) { p.Blue.Restarts = 1 }), NoEffect},
	})
}

func TestRecreatingTheActiveDeployment(t *testing.T) {
	promotedtest.Tables.Step(t, All(BlueGone, WithCopy, func(p *Case) { p.Status.Active.Config = SettingsOnly }), syncPromoted, []Row{
		{"from the spec", AsIs, restoresBlue},
		{"a foreign object blocks a copy", ForeignCopy, NoEffect},
		{"a new spec causes a rollback", All(NewSpec, WithPrevious), "switch Rollback green, event RollbackStarted"},
		{"but not to a revision that had failed", All(NewSpec, WithPrevious, ActiveStored, func(p *Case) { p.Status.Previous.Failed = true }), restoresBlue},
		{"an irreversible revision waits for people", All(NewSpec, WithPrevious, Irreversible), "alarm Irreversible"},
		{"from its record", All(NewSpec, ActiveStored), restoresBlue},
		{"not from another record", All(NewSpec, ReplacedStored), NoEffect},
		{"its copies come first", All(NewSpec, ActiveStored, SettingsWanted, func(p *Case) { p.Copies = nil }), "CopyConfig"},
		{"a copy is lost", All(NewSpec, ActiveStored, Irreversible, ForeignCopy), "alarm Irreversible"},
	})
}

func TestAShortageOutlastsIdlePodsThatTerminate(t *testing.T) {
	ask := func(p *Case, s *promotedtest.Stages) any {
		out := effect.NewOutput(s.In)
		return promoted.TrackShortage(s.In, &out, s.Revisions, s.Traffic).LimitIdleReplicas(3)
	}
	isOver := func(p *Case) {
		p.Blue.Pods[0].Unschedulable = true
		p.Status.Active.Shortage = &v1alpha2.ShortageStatus{StartTime: *Ago(210), IdleReplicas: new(int32(0))}
	}
	promotedtest.Tables.Answer(t, All(WithCandidate, isOver), ask, []Row{
		{"they are gone", AsIs, "3"},
		{"one still terminates", func(p *Case) { p.Green.Pods[0].Terminating = true }, "0"},
	})
}
