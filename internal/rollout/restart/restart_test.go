// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package restart_test

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/restart"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/stagetest/promotedtest"
	request "github.com/countersign/countersign/internal/workload/restart"
)

func TestRecordingARestart(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) {
		s.Active = restart.Track(s.In, &s.Out, s.Active, s.Traffic, s.Unmodified(s.In, s.InPlace))
	}
	onDeployment := func(p *Case) {
		p.Release.Annotations = nil
		p.Blue.RestartRequest = request.Request{User: "olga", Time: Noon.UnixMicro()}
	}
	promotedtest.Tables.Step(t, Requested(v1alpha2.RestartAnnotation, "d1/1"), step, []Row{
		{"a new request", AsIs, "event RestartStarted, wake 5m0s, +active.restart"},
		{"no request", func(p *Case) { p.Release.Annotations = nil }, NoEffect},
		{"a request on the Deployment", onDeployment, "event RestartStarted, wake 5m0s, +active.restart"},
		{"that request is already recorded", All(onDeployment, RestartOpen), "wake 4m50s"},
		{"the endpoints lag", EndpointsLag, NoEffect},
		{"a changed Deployment, whose repair fulfills the request", BlueChanged, "event RestartStarted, wake 5m0s, +active.restart"},
		{"a request on a changed Deployment", All(onDeployment, BlueChanged), NoEffect},
		{"a deleted Deployment", BlueGone, "event RestartStarted, wake 5m0s, +active.restart"},
		{"all Pods are new", All(RestartOpen, func(p *Case) { p.Blue.Restarts = 1 }), "event Restarted, active.restart.completionTime=now"},
		{"all Pods are new during a switch", All(RestartOpen, Promoting, func(p *Case) { p.Blue.Restarts = 1 }), NoEffect},
		{"an old Pod is left", All(RestartOpen, func(p *Case) { p.Blue.Restarts, p.Blue.Total = 1, 4 }), "wake 4m50s"},
		{"the deadline has passed", All(RestartOpen, func(p *Case) { p.Status.Active.ProgressDeadlineSeconds = 10 }), "alarm RestartStuck"},
		{"the deadline has passed for a deleted Deployment",
			All(RestartOpen, BlueGone, func(p *Case) { p.Status.Active.ProgressDeadlineSeconds = 10 }), NoEffect},
		{"no deadline", All(RestartOpen, func(p *Case) { p.Status.Active.ProgressDeadlineSeconds = 0 }), NoEffect},
	})
}

func TestCancelingARestart(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) {
		s.Revisions = s.Clone()
		s.Active.RevisionStatus = restart.Cancel(s.In, &s.Out, s.Active.RevisionStatus)
	}
	promotedtest.Tables.Step(t, AsIs, step, []Row{
		{"none", AsIs, NoEffect},
		{"recorded", RestartOpen, "event RestartCanceled, active.restart.cancelTime=now"},
		{"only requested", Requested(v1alpha2.RestartAnnotation, "d1/1"), "event RestartCanceled, +active.restart"},
	})
}
