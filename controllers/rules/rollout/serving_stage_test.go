// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

func TestRecordingAPromotion(t *testing.T) {
	step := func(p *plan) { p.serving.promoted(p.traffic.current) }
	testStep(t, all(promoting, inHistory(1), func(p *plan) {
		p.traffic.current.To = revisionIn(green, "1")
		p.Green, p.serving.active.StartTime = running("1"), *ago(0)
	}), step, []row{
		{"the first one", noActive, "+active"},
		{"it cancels a restart", restartOpen,
			"event RestartCanceled, active.color=green, -active.completionTime, active.epoch=2, -active.observedSeconds, active.replaced=d1, -active.restart, +previous"},
	})
}

func TestRecordingARollback(t *testing.T) {
	step := func(p *plan) { p.serving.rolledBack(p.traffic.current) }
	testStep(t, all(withPrevious, inHistory(1), promoting, asRollback, func(p *plan) { p.traffic.current.To = p.serving.previous.Content }), step, []row{
		{"the Services of the failed revision stay", withAdminService,
			"event RolledBack, active.color=green, -active.completionTime, active.digest=d0, active.epoch=2, -active.observedSeconds, " +
				"active.revision=r0, active.startTime=now, active.templateHash=h0, -previous, -revisions"},
		{"a half-finished promotion changes no rights", func(p *plan) {
			p.traffic.current.To, p.serving.active.Replaced, p.serving.active.Restored = p.serving.active.Content, "d0", true
		}, "event RolledBack, -active.completionTime, active.epoch=2, -active.observedSeconds, active.startTime=now, -previous"},
		{"it cancels a restart", all(noActive, func(p *plan) { p.traffic.current.To.Restart = &v1alpha1.RestartStatus{Number: 1} }),
			"event RestartCanceled, event RolledBack, +active, -previous"},
	})
}

func TestObservingTheActiveRevision(t *testing.T) {
	step := func(p *plan) { p.serving.observe() }
	testStep(t, all(withPrevious, observed), step, []row{
		{"it passes", liveCheck(v1alpha1.CheckPassed), "check live, event ReleaseFinished, active.completionTime=now, active.observedTime=now, +checks"},
		{"an irreversible revision passes", irreversible, "event ReleaseFinished, active.completionTime=now, active.observedTime=now"},
		{"it has recovered", func(p *plan) { p.serving.active.FailureTime = ago(5) },
			"event ReleaseFinished, active.completionTime=now, -active.failureTime, active.observedTime=now"},
		{"a check fails", liveCheck(v1alpha1.CheckFailed), "switch Rollback green, check live, event RollbackStarted, -active.observedSeconds, +checks"},
		{"no ready Pod", blueDown, "switch Rollback green, event RollbackStarted, -active.observedSeconds, active.unreadyTime=now"},
		{"an irreversible revision fails", all(blueDown, irreversible), "alarm Irreversible, active.failureTime=now, -active.observedSeconds, active.unreadyTime=now"},
		{"a failure keeps its time", all(blueDown, irreversible, func(p *plan) { p.serving.active.FailureTime = ago(5) }),
			"alarm Irreversible, -active.observedSeconds, active.unreadyTime=now"},
		{"it fails during a repair", all(blueDown, promoting, asRepair), "switch Rollback green, event RollbackStarted, -active.observedSeconds, active.unreadyTime=now"},
		{"it fails during a rollback", all(blueDown, promoting, asRollback), noEffect},
		{"it fails during a promotion", all(blueDown, promoting), noEffect},
		{"it fails after the observation", all(blueDown, func(p *plan) { p.serving.active.CompletionTime = ago(1) }), noEffect},
		{"a requested rollback ends the checks", all(liveCheck(v1alpha1.CheckPassed), requested(v1alpha1.RollbackAnnotation, "d1")),
			"switch Rollback green, event RollbackStarted"},
		{"the endpoints lag", endpointsLag, noEffect},
		{"during an overlap", all(justLeftGreen, selectsBoth, func(p *plan) { p.traffic.current.OverlapSeconds = 20 }), noEffect},
		{"a Service is misrouted", shopSwitched, noEffect},
	})
}

func TestWatchingAHalfFinishedPromotion(t *testing.T) {
	step := func(p *plan) { p.serving.observe() }
	testStep(t, all(withCandidate, withAdminService, promoting, shopSwitched), step, []row{
		{"it has time left", asIs, "wake 4m59s"},
		{"no deadline", func(p *plan) { p.traffic.current.To.ProgressDeadlineSeconds = 0 }, noEffect},
		{"the deadline has passed", func(p *plan) { p.traffic.current.StartTime = *microAgo(300) }, "switch Rollback blue, event RollbackStarted"},
		{"no ready Pod", greenDown, "switch Rollback blue, event RollbackStarted"},
		{"no rollback target", all(greenDown, noActive), noEffect},
		{"aborted", requested(v1alpha1.AbortAnnotation, "d2"), "switch Rollback blue, event RollbackStarted"},
		{"another candidate is aborted", all(requested(v1alpha1.AbortAnnotation, "d3"), func(p *plan) { p.candidate.status.Digest = "d3" }), "wake 4m59s"},
		{"no candidate", noCandidate, "wake 4m59s"},
	})
}

func TestRequestingARollback(t *testing.T) {
	ask := func(p *plan) any {
		if p.serving.rollbackRequested() {
			return "started"
		}
		return faultSays(&p.serving.stage, "no ready Pod", "of another revision", "no longer has")
	}
	testAnswer(t, all(withPrevious, requested(v1alpha1.RollbackAnnotation, "d1")), ask, []row{
		{"the target is healthy", asIs, "started, switch Rollback green, event RollbackStarted"},
		{"no active revision", noActive, noEffect},
		{"no previous revision", noPrevious, noEffect},
		{"the target is down", greenDown, "no ready Pod, alarm RollbackImpossible"},
		{"the target has a Pod of another revision", otherPodInGreen, "of another revision, alarm RollbackImpossible"},
		{"the target is changed", greenChanged, "no longer has, alarm RollbackImpossible"},
		{"the target is terminating", greenTerminating, "no longer has, alarm RollbackImpossible"},
		{"the target is foreign", greenForeign, "no longer has, alarm RollbackImpossible"},
	})
}

func TestFailureWithoutARollbackTarget(t *testing.T) {
	ask := func(p *plan) any {
		h := p.serving.watchPrevious()
		p.serving.notices, p.serving.previous = nil, p.Release.Status.Previous.DeepCopy()
		p.serving.rollBack(failure{why: "failed"}, h)
		return faultSays(&p.serving.stage, "has no ready Pod", "no previous revision")
	}
	testAnswer(t, all(withPrevious, observed, greenDown, blueDown, func(p *plan) { p.serving.active.FailureTime = ago(60) }), ask, []row{
		{"the failure starts", func(p *plan) { p.serving.active.FailureTime = nil },
			"has no ready Pod, alarm RollbackImpossible, wake 10m0s, active.failureTime=now"},
		{"no previous revision", noPrevious, "no previous revision, alarm RollbackImpossible"},
		{"a new spec waits for the target", newSpec, "has no ready Pod, alarm RollbackImpossible, wake 9m0s"},
		{"it waits for a limited time", all(newSpec, func(p *plan) { p.serving.active.FailureTime = ago(600) }),
			"active.completionTime=now, active.failed=failed"},
		{"it does not wait for a changed target", all(newSpec, greenChanged), "active.completionTime=now, active.failed=failed"},
	})
}

func recordedCheck(state v1alpha1.CheckState) func(*plan) {
	return all(liveCheck(state), func(p *plan) { p.serving.checks = checkList{{Name: "live", Digest: "d1", State: state}} })
}

func TestServicesOfARollback(t *testing.T) {
	ask := func(p *plan) any {
		p.serving.startRollback(p.serving.previous.Content, "", "")
		return fmt.Sprintf("%d routed, %d deletable", len(p.traffic.next.to.Services), len(p.traffic.next.to.RemovedServices))
	}
	testAnswer(t, withPrevious, ask, []row{
		{"a Service was added since", withAdminService, "2 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
		{"a removed Service is in use again", func(p *plan) { p.serving.previous.RemovedServices = []string{"shop"} },
			"1 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
		{"no active revision", noActive, "1 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
	})
}

// counted makes the last checkpoint some seconds old, with 20 seconds before it.
func counted(seconds time.Duration) func(*plan) {
	return func(p *plan) { p.serving.active.ObservedSeconds, p.serving.active.ObservedTime = 20, microAgo(seconds) }
}

func TestCountingObservedTime(t *testing.T) {
	step := func(p *plan) { p.serving.count() }
	const paused = "active.observedSeconds=30, -active.observedTime"
	unclear := all(withPrevious, recordedCheck(v1alpha1.CheckInconclusive), func(p *plan) { p.serving.active.UnreadyTime = ago(1) })
	testStep(t, all(observed, counted(10)), step, []row{
		{"it has time left", asIs, "wake 30s"},
		{"its time is over", counted(45), "event ReleaseFinished, active.completionTime=now, active.observedSeconds=60, active.observedTime=now"},
		{"it begins", func(p *plan) { p.serving.active.ObservedTime = nil }, "wake 40s, active.observedTime=now"},
		{"a checkpoint", all(counted(60), func(p *plan) { p.serving.active.ObservationSeconds = 240 }), "wake 1m0s, active.observedSeconds=80, active.observedTime=now"},
		{"a long observation has four", func(p *plan) { p.serving.active.ObservationSeconds = 2400 }, "wake 9m50s"},
		{"the operator had a break", all(counted(45), func(p *plan) { p.WatchedSince = ago(1).Time }), "wake 40s, active.observedTime=now"},
		{"the endpoints lag", endpointsLag, paused},
		{"a Pod is no longer ready", func(p *plan) { p.serving.active.UnreadyTime = ago(1) }, paused},
		{"a new Pod has yet to start", all(counted(45), func(p *plan) { p.Blue.Pods[0].StartTime = ago(1).Time }), "active.observedSeconds=60, active.observedTime=now"},
		{"an inconclusive check", unclear, paused},
		{"an inconclusive check and a new spec", all(unclear, newSpec), "active.completionTime=now, " + paused},
		{"the new spec has not waited long enough", all(unclear, newSpec, func(p *plan) { p.serving.active.StartTime = *ago(50) }), "wake 10s, " + paused},
		{"the new spec needs no color", all(unclear, newSpec, noPrevious), paused},
		{"a running check and a new spec", all(unclear, recordedCheck(v1alpha1.CheckRunning), newSpec), paused},
	})
}

func TestFailureOfAnIrreversibleRevision(t *testing.T) {
	step := func(p *plan) { p.serving.reportIrreversible("failed") }
	testStep(t, all(observed, withCandidate), step, []row{
		{"the candidate is older than the failure", asIs, "alarm Irreversible, active.failureTime=now"},
		{"the candidate is newer", func(p *plan) { p.serving.active.FailureTime = ago(60) },
			"active.completionTime=now, active.failed=failed, -active.failureTime"},
	})
}

func TestRetiringTheIdleColor(t *testing.T) {
	step := func(p *plan) { p.serving.retire(); p.serving.scaleDownIdle(p.candidate) }
	testStep(t, func(p *plan) { p.Green = running("0") }, step, []row{
		{"it is unused", asIs, "Scale(green 0)"},
		{"the delay starts", all(withPrevious, func(p *plan) { p.serving.active.ScaleDownDelaySeconds = 90 }),
			"wake 30s, previous.scaleDownTime=now+30s"},
		{"the recorded delay is over", all(withPrevious, func(p *plan) { p.serving.active.ScaleDownDelaySeconds, p.serving.previous.ScaleDownTime = 90, ago(0) }),
			"Scale(green 0), event ColorRetired, -previous"},
		{"no active revision", noActive, noEffect},
		{"during a switch", endpointsLag, noEffect},
		{"during the observation", all(observed, withPrevious), noEffect},
		{"a rollback needs it", restoring, noEffect},
		{"a candidate needs it", withCandidate, noEffect},
		{"a halted candidate within the delay", all(withCandidate, aborted), "wake 5s"},
		{"a halted candidate after a canceled first promotion", all(withPrevious, withCandidate, aborted, noActive, func(p *plan) { p.serving.previous.Color = blue }), "wake 5s"},
		{"a halted candidate after the delay", all(withCandidate, aborted, func(p *plan) { p.Release.Spec.AbortScaleDownDelaySeconds = new(int32(5)) }), "Scale(green 0)"},
		{"terminating", greenTerminating, noEffect},
		{"foreign", greenForeign, noEffect},
		{"already scaled down", func(p *plan) { p.Green.Replicas = 0 }, noEffect},
		{"it has endpoints", greenInUse, noEffect},
	})
}

func TestKeepingTheDeployments(t *testing.T) {
	step := func(p *plan) { p.serving.keepActive() }
	testStep(t, withPrevious, step, []row{
		{"nothing changed", asIs, noEffect},
		{"no active revision", noActive, noEffect},
		{"both follow spec.replicas", scaledUp, "Scale(green 5), Scale(blue 5)"},
		{"both are paused", func(p *plan) { p.Blue.Paused, p.Green.Paused = true, true }, "Scale(green 3), Scale(blue 3)"},
		{"only the active one scales during a switch", all(scaledUp, promoting), "Scale(blue 5)"},
		{"no previous revision", all(scaledUp, noPrevious), "Scale(blue 5)"},
		{"the previous one is changed", all(scaledUp, greenChanged), "Scale(blue 5)"},
		{"both are terminating", all(scaledUp, greenTerminating, blueTerminating), noEffect},
		{"the active one is changed", blueChanged, "alarm Drifted"},
		{"the active one is deleted", blueGone, "ApplyDeployment(blue r1 3)"},
		{"it is deleted during a switch", all(blueGone, promoting), noEffect},
		{"a restart", restartOpen, "Restart(blue)"},
		{"a restart during a switch", all(restartOpen, endpointsLag), noEffect},
		{"a restart of a changed Deployment", all(restartOpen, blueChanged), "alarm Drifted"},
		{"a restart that has begun", all(restartOpen, func(p *plan) { p.Blue.Restarts = 1 }), noEffect},
	})
}

func TestRecreatingTheActiveDeployment(t *testing.T) {
	step := func(p *plan) { p.serving.recreate() }
	testStep(t, all(blueGone, withCopy, func(p *plan) { p.serving.active.Config = settingsOnly }), step, []row{
		{"from the spec", asIs, "ApplyDeployment(blue r1 3 Config)"},
		{"a foreign object blocks a copy", foreignCopy, noEffect},
		{"a new spec causes a rollback", all(newSpec, withPrevious), "switch Rollback green, event RollbackStarted"},
		{"an irreversible revision waits for people", all(newSpec, withPrevious, irreversible), "alarm Irreversible"},
		{"from its record", all(newSpec, inHistory(1)), "ApplyDeployment(blue r1 3 Template)"},
		{"not from another record", all(newSpec, inHistory(0)), noEffect},
		{"its copies come first", all(newSpec, inHistory(1), settingsWanted, func(p *plan) { p.Config.Copies = nil }), "CopyConfig"},
		{"a copy is lost", all(newSpec, inHistory(1), irreversible, foreignCopy), "alarm Irreversible"},
	})
}

func restartOpen(p *plan) {
	p.serving.active.Restart = &v1alpha1.RestartStatus{Number: 1, RequestTime: *ago(10)}
}

func TestRecordingARestart(t *testing.T) {
	step := func(p *plan) { p.serving.restart() }
	testStep(t, requested(v1alpha1.RestartAnnotation, "d1/1"), step, []row{
		{"a new request", asIs, "event RestartStarted, wake 5m0s, +active.restart"},
		{"no request", func(p *plan) { p.Release.Annotations = nil }, noEffect},
		{"no active revision", noActive, noEffect},
		{"the endpoints lag", endpointsLag, noEffect},
		{"a changed Deployment", blueChanged, noEffect},
		{"a deleted Deployment", blueGone, "event RestartStarted, wake 5m0s, +active.restart"},
		{"all Pods are new", all(restartOpen, func(p *plan) { p.Blue.Restarts = 1 }), "event Restarted, active.restart.completionTime=now"},
		{"all Pods are new during a switch", all(restartOpen, promoting, func(p *plan) { p.Blue.Restarts = 1 }), noEffect},
		{"an old Pod is left", all(restartOpen, func(p *plan) { p.Blue.Restarts, p.Blue.Total = 1, 4 }), "wake 4m50s"},
		{"the deadline has passed", all(restartOpen, func(p *plan) { p.serving.active.ProgressDeadlineSeconds = 10 }), "alarm RestartStuck"},
		{"no deadline", all(restartOpen, func(p *plan) { p.serving.active.ProgressDeadlineSeconds = 0 }), noEffect},
	})
}

func TestCancelingARestart(t *testing.T) {
	step := func(p *plan) { p.serving.cancelRestart(&p.serving.active.Content) }
	testStep(t, asIs, step, []row{
		{"none", asIs, noEffect},
		{"recorded", restartOpen, "event RestartCanceled, active.restart.cancelTime=now"},
		{"only requested", requested(v1alpha1.RestartAnnotation, "d1/1"), "event RestartCanceled, +active.restart"},
	})
}
