// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	. "github.com/countersign/countersign/internal/rollout/internal/stagetest"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/restart"
)

func TestForgettingDeletedServices(t *testing.T) {
	step := func(p *Case, s *State) { s.forgetDeletedServices() }
	tables.Step(t, All(WithAdminService, func(p *Case) { p.Status.Active.RemovedServices = []string{"shop"} }), step, []Row{
		{"it still exists", AsIs, NoEffect},
		{"deleted with approval", ServiceGone, "-active.removedServices, -active.services.shop"},
		{"deleted without approval", All(ServiceGone, func(p *Case) { p.Status.Active.RemovedServices = nil }), NoEffect},
		{"not read", ServiceNotRead, "-active.removedServices, -active.services.shop"},
		{"created again", NoOwner, "-active.removedServices, -active.services.shop"},
		{"no active revision", NoActive, NoEffect},
	})
}

func TestRecordingAPromotion(t *testing.T) {
	step := func(p *Case, s *State) { s.followPromotion(p.Status.Switch) }
	tables.Step(t, All(Promoting, ActiveStored, func(p *Case) {
		p.Status.Switch.To = RevisionIn(Green, "1")
		p.Green, p.Status.Active.StartTime = Running("1"), *Ago(0)
	}), step, []Row{
		{"the first one", NoActive, "+active"},
		{"it cancels a restart", restartOpen,
			"event RestartCanceled, active.color=green, -active.completionTime, active.epoch=2, -active.observedSeconds, active.replaced=d1, -active.restart, +previous"},
	})
}

func TestRecordingARollback(t *testing.T) {
	step := func(p *Case, s *State) { s.followRollback(p.Status.Switch) }
	tables.Step(t, All(WithPrevious, ActiveStored, Promoting, AsRollback, func(p *Case) { p.Status.Switch.To = p.Status.Previous.RevisionStatus }), step, []Row{
		{"the Services of the failed revision stay", WithAdminService,
			"event RolledBack, active.color=green, -active.completionTime, active.digest=d0, active.epoch=2, " +
				"-active.observedSeconds, active.revisionHash=r0, active.startTime=now, active.templateHash=h0, -previous"},
		{"a half-finished promotion changes no rights", func(p *Case) {
			p.Status.Switch.To, p.Status.Active.Replaced, p.Status.Active.Restored = p.Status.Active.RevisionStatus, "d0", true
		}, "event RolledBack, -active.completionTime, active.epoch=2, -active.observedSeconds, +active.retired, active.startTime=now, -previous"},
		{"it cancels a restart", All(NoActive, func(p *Case) { p.Status.Switch.To.Restart = &v1alpha2.RestartStatus{Number: 1} }),
			"event RestartCanceled, event RolledBack, +active, -previous"},
	})
}

func TestObservingTheActiveRevision(t *testing.T) {
	step := func(p *Case, s *State) { s.rollBackOnRequest(); s.observeActiveRevision() }
	tables.Step(t, All(WithPrevious, Observed), step, []Row{
		{"it passes", liveCheck(v1alpha2.CheckPassed), "check live, event ReleaseFinished, active.completionTime=now, active.observedTime=now, +checks"},
		{"an irreversible revision passes", Irreversible, "event ReleaseFinished, active.completionTime=now, active.observedTime=now"},
		{"it has recovered", func(p *Case) { p.Status.Active.FailureTime = Ago(5) },
			"event ReleaseFinished, active.completionTime=now, -active.failureTime, active.observedTime=now"},
		{"a check fails", liveCheck(v1alpha2.CheckFailed), "switch Rollback green, check live, event RollbackStarted, -active.observedSeconds, +checks"},
		{"no ready Pod", BlueDown, "switch Rollback green, event RollbackStarted, -active.observedSeconds, active.unreadyTime=now"},
		{"an irreversible revision fails", All(BlueDown, Irreversible), "alarm Irreversible, active.failureTime=now, -active.observedSeconds, active.unreadyTime=now"},
		{"a failure keeps its time", All(BlueDown, Irreversible, func(p *Case) { p.Status.Active.FailureTime = Ago(5) }),
			"alarm Irreversible, -active.observedSeconds, active.unreadyTime=now"},
		{"it fails during a repair", All(BlueDown, Promoting, AsRepair), "switch Rollback green, event RollbackStarted, -active.observedSeconds, active.unreadyTime=now"},
		{"it fails during a rollback", All(BlueDown, Promoting, AsRollback), NoEffect},
		{"it fails during a promotion", All(BlueDown, Promoting), NoEffect},
		{"it fails after the observation", All(BlueDown, func(p *Case) { p.Status.Active.CompletionTime = Ago(1) }), NoEffect},
		{"a requested rollback ends the checks", All(liveCheck(v1alpha2.CheckPassed), Requested(v1alpha2.RollbackAnnotation, "d1")),
			"switch Rollback green, event RollbackStarted"},
		{"the endpoints lag", EndpointsLag, NoEffect},
		{"during an overlap", All(JustLeftGreen, SelectsBoth, func(p *Case) { p.Status.Switch.OverlapSeconds = 20 }), NoEffect},
		{"a Service is misrouted", ShopSwitched, NoEffect},
	})
}

func TestWatchingAHalfFinishedPromotion(t *testing.T) {
	step := func(p *Case, s *State) { s.rollBackOnRequest() }
	tables.Step(t, All(WithCandidate, WithAdminService, Promoting, ShopSwitched), step, []Row{
		{"it has time left", AsIs, "wake 4m59s"},
		{"no deadline", func(p *Case) { p.Status.Switch.To.ProgressDeadlineSeconds = 0 }, NoEffect},
		{"the deadline has passed", func(p *Case) { p.Status.Switch.StartTime = *MicroAgo(300) }, "switch Rollback blue, event RollbackStarted"},
		{"no ready Pod", GreenDown, "switch Rollback blue, event RollbackStarted"},
		{"no rollback target", All(GreenDown, NoActive), NoEffect},
		{"aborted", Requested(v1alpha2.AbortAnnotation, "d2"), "switch Rollback blue, event RollbackStarted"},
		{"another candidate is aborted", All(Requested(v1alpha2.AbortAnnotation, "d3"), func(p *Case) { p.Status.Candidate.Digest = "d3" }), "wake 4m59s"},
		{"no candidate", NoCandidate, "wake 4m59s"},
	})
}

func TestRequestingARollback(t *testing.T) {
	ask := func(p *Case, s *State) any {
		if s.rollBackIfRequested() {
			return "started"
		}
		return causeOf(s)
	}
	failed := func(p *Case) { p.Status.Previous.Failed = true } // or redeployPreviousIfRequested would deploy it again
	tables.Answer(t, All(WithPrevious, failed, Requested(v1alpha2.RollbackAnnotation, "d1")), ask, []Row{
		{"the target is healthy", AsIs, "started, switch Rollback green, event RollbackStarted"},
		{"no active revision", NoActive, NoEffect},
		{"no previous revision", NoPrevious, NoEffect},
		{"the target is down", GreenDown, "not ready, alarm RollbackImpossible"},
		{"the target has lost its node", All(GreenDown, func(p *Case) { p.Green.Pods[0].OnLostNode = true }), "not ready, DeletePod, alarm RollbackImpossible"},
		{"the target has a Pod of another revision", OtherPodInGreen, "not ready, alarm RollbackImpossible"},
		{"the target is changed", GreenChanged, "replaced, alarm RollbackImpossible"},
		{"the target is terminating", GreenTerminating, "replaced, alarm RollbackImpossible"},
		{"the target is foreign", GreenForeign, "replaced, alarm RollbackImpossible"},
	})
}

func TestFailureWithoutARollbackTarget(t *testing.T) {
	ask := func(p *Case, s *State) any {
		s.followVerdict(health.Verdict{Action: health.KeepBetter, Failure: health.Failure{Cause: "failed"}})
		return causeOf(s)
	}
	tables.Answer(t, All(WithPrevious, Observed, GreenDown, BlueDown, func(p *Case) {
		p.Status.Active.FailureTime = Ago(60)
		p.Status.Active.ObservedSeconds = 0
	}), ask, []Row{
		{"the failure starts", func(p *Case) { p.Status.Active.FailureTime = nil },
			"no better, alarm RollbackImpossible, wake 7m0s, active.failureTime=now"},
		{"no previous revision", NoPrevious, "no target, alarm RollbackImpossible"},
		{"a new spec waits for the target", NewSpec, "no better, alarm RollbackImpossible, wake 6m0s"},
		{"it waits for a limited time", All(NewSpec, func(p *Case) { p.Status.Active.FailureTime = Ago(600) }),
			"active.completionTime=now, active.failed=failed"},
		{"it does not wait for a changed target", All(NewSpec, GreenChanged), "active.completionTime=now, active.failed=failed"},
	})
}

func recordedCheck(state v1alpha2.CheckState) func(*Case) {
	return All(liveCheck(state), func(p *Case) { p.PostPromotion = checklist.List{{Name: "live", Digest: "d1", State: state}} })
}

func TestServicesOfARollback(t *testing.T) {
	ask := func(p *Case, s *State) any {
		s.startRollback(p.Status.Previous.RevisionStatus, "", "")
		return fmt.Sprintf("%d routed, %d deletable", len(s.SwitchRequest.To.Services), len(s.SwitchRequest.To.RemovedServices))
	}
	tables.Answer(t, WithPrevious, ask, []Row{
		{"a Service was added since", WithAdminService, "2 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
		{"a removed Service is in use again", func(p *Case) { p.Status.Previous.RemovedServices = []string{"shop"} },
			"1 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
		{"no active revision", NoActive, "1 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
	})
}

// counted makes the last checkpoint some seconds old, with 20 seconds before it.
func counted(seconds time.Duration) func(*Case) {
	return func(p *Case) { p.Status.Active.ObservedSeconds, p.Status.Active.ObservedTime = 20, MicroAgo(seconds) }
}

func TestCountingObservedTime(t *testing.T) {
	step := func(p *Case, s *State) {
		s.Health = health.Assess(p.World, s.describeForHealth(&s.Active.RevisionStatus, s.environment()), health.Revision{})
		s.Health.IsUnknown = s.Active.UnreadyTime != nil
		s.Health.IsStuck = s.Checks.DescribeInconclusive("d1") != ""
		s.addObservedTime()
	}
	const paused = "active.observedSeconds=30, -active.observedTime"
	unclear := All(WithPrevious, recordedCheck(v1alpha2.CheckInconclusive), func(p *Case) { p.Status.Active.UnreadyTime = Ago(1) })
	tables.Step(t, All(Observed, counted(10)), step, []Row{
		{"it has time left", AsIs, "wake 30s"},
		{"its time is over", counted(45), "event ReleaseFinished, active.completionTime=now, active.observedSeconds=60, active.observedTime=now"},
		{"it begins", func(p *Case) { p.Status.Active.ObservedTime = nil }, "wake 40s, active.observedTime=now"},
		{"a checkpoint", All(counted(60), func(p *Case) { p.Status.Active.ObservationSeconds = 120 }), "wake 40s, active.observedSeconds=80, active.observedTime=now"},
		{"a long observation has two", func(p *Case) { p.Status.Active.ObservationSeconds = 2400 }, "wake 19m50s"},
		{"the operator had a break", All(counted(45), func(p *Case) { p.WatchedSince = Ago(1).Time }), "wake 40s, active.observedTime=now"},
		{"the endpoints lag", EndpointsLag, paused},
		{"a Pod is no longer ready", func(p *Case) { p.Status.Active.UnreadyTime = Ago(1) }, paused},
		{"a new Pod has yet to start", All(counted(45), func(p *Case) { p.Blue.Pods[0].StartTime = Ago(1).Time }), "active.observedSeconds=60, active.observedTime=now"},
		{"an inconclusive check", unclear, "wake 4m0s, " + paused},
		{"an inconclusive check and a Secret that the operator cannot read", All(unclear, func(p *Case) {
			p.Status.Active.SpecHash = p.SpecHash
			p.RevisionHash = "without the Secret"
			p.Config.Missing = []string{"The operator cannot read Secret password"}
		}), "wake 4m0s, " + paused},
		{"an inconclusive check and a new spec", All(unclear, NewSpec), "active.completionTime=now, active.endedEarly=true, " + paused},
		{"the new spec has not waited long enough", All(unclear, NewSpec, func(p *Case) { p.Status.Active.StartTime = *Ago(50) }), "wake 10s, " + paused},
		{"the new spec needs no color", All(unclear, NewSpec, NoPrevious), "wake 4m0s, " + paused},
		{"a running check and a new spec", All(unclear, recordedCheck(v1alpha2.CheckRunning), NewSpec), paused},
	})
}

func TestFailureOfAnIrreversibleRevision(t *testing.T) {
	step := func(p *Case, s *State) {
		s.followVerdict(health.Verdict{Action: health.KeepIrreversible, Failure: health.Failure{Cause: "failed"}})
	}
	tables.Step(t, All(Observed, WithCandidate, func(p *Case) { p.Status.Active.ObservedSeconds = 0 }), step, []Row{
		{"the candidate is older than the failure", AsIs, "alarm Irreversible, active.failureTime=now"},
		{"the candidate is newer", func(p *Case) { p.Status.Active.FailureTime = Ago(60) },
			"active.completionTime=now, active.failed=failed, -active.failureTime"},
	})
}

func TestRetiringTheIdleColor(t *testing.T) {
	step := func(p *Case, s *State) { s.retirePreviousIfDue(); s.scaleDownIdleColor(idleUseOf(p)) }
	tables.Step(t, func(p *Case) { p.Green = Running("0") }, step, []Row{
		{"it is unused", AsIs, "Scale(green 0)"},
		{"the delay starts", All(WithPrevious, func(p *Case) { p.Status.Active.ScaleDownDelaySeconds = 90 }),
			"wake 30s, previous.scaleDownTime=now+30s"},
		{"the recorded delay is over", All(WithPrevious, func(p *Case) { p.Status.Active.ScaleDownDelaySeconds, p.Status.Previous.ScaleDownTime = 90, Ago(0) }),
			"Scale(green 0), event ColorRetired, +active.retired, -previous"},
		{"no active revision", NoActive, NoEffect},
		{"during a switch", EndpointsLag, NoEffect},
		{"during the observation", All(Observed, WithPrevious), NoEffect},
		{"a rollback needs it", Restoring, NoEffect},
		{"a candidate needs it", WithCandidate, NoEffect},
		{"a halted candidate within the delay", All(WithCandidate, Aborted), "wake 5s"},
		{"a halted candidate after a canceled first promotion", All(WithPrevious, WithCandidate, Aborted, NoActive, func(p *Case) { p.Status.Previous.Color = Blue }), "wake 5s, -previous"},
		{"a halted candidate after the delay", All(WithCandidate, Aborted, func(p *Case) { p.Release.Spec.AbortScaleDownDelaySeconds = new(int32(5)) }), "Scale(green 0)"},
		{"terminating", GreenTerminating, NoEffect},
		{"foreign", GreenForeign, NoEffect},
		{"already scaled down", func(p *Case) { p.Green.Replicas = 0 }, NoEffect},
		{"it has endpoints", GreenInUse, NoEffect},
	})
}

const restoresBlue = "ApplyDeployment(blue r1 3), event WorkloadRestored"

func TestKeepingTheDeployments(t *testing.T) {
	step := func(p *Case, s *State) { s.scalePreviousDeployments(idleUseOf(p)); s.syncActiveDeployments() }
	tables.Step(t, WithPrevious, step, []Row{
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
		{"a restart", restartOpen, "Restart(blue)"},
		{"a restart during a switch", All(restartOpen, EndpointsLag), NoEffect},
		{"a restart of a changed Deployment", All(restartOpen, BlueChanged), restoresBlue},
		{"a restart that has begun", All(restartOpen, func(p *Case) { p.Blue.Restarts = 1 }), NoEffect},
	})
}

func TestRecreatingTheActiveDeployment(t *testing.T) {
	step := func(p *Case, s *State) { s.rollBackIfDeploymentIsGone(); s.syncActiveDeployments() }
	tables.Step(t, All(BlueGone, WithCopy, func(p *Case) { p.Status.Active.Config = SettingsOnly }), step, []Row{
		{"from the spec", AsIs, restoresBlue},
		{"a foreign object blocks a copy", ForeignCopy, NoEffect},
		{"a new spec causes a rollback", All(NewSpec, WithPrevious), "switch Rollback green, event RollbackStarted"},
		{"an irreversible revision waits for people", All(NewSpec, WithPrevious, Irreversible), "alarm Irreversible"},
		{"from its record", All(NewSpec, ActiveStored), restoresBlue},
		{"not from another record", All(NewSpec, ReplacedStored), NoEffect},
		{"its copies come first", All(NewSpec, ActiveStored, SettingsWanted, func(p *Case) { p.Copies = nil }), "CopyConfig"},
		{"a copy is lost", All(NewSpec, ActiveStored, Irreversible, ForeignCopy), "alarm Irreversible"},
	})
}

func restartOpen(p *Case) {
	p.Status.Active.Restart = &v1alpha2.RestartStatus{Number: 1, Mark: 1, RequestTime: *Ago(10)}
}

func TestRecordingARestart(t *testing.T) {
	step := func(p *Case, s *State) { s.trackRestart() }
	onDeployment := func(p *Case) {
		p.Release.Annotations = nil
		p.Blue.RestartRequest = restart.Request{User: "olga", Time: Noon.UnixMicro()}
	}
	tables.Step(t, Requested(v1alpha2.RestartAnnotation, "d1/1"), step, []Row{
		{"a new request", AsIs, "event RestartStarted, wake 5m0s, +active.restart"},
		{"no request", func(p *Case) { p.Release.Annotations = nil }, NoEffect},
		{"a request on the Deployment", onDeployment, "event RestartStarted, wake 5m0s, +active.restart"},
		{"that request is already recorded", All(onDeployment, restartOpen), "wake 4m50s"},
		{"no active revision", NoActive, NoEffect},
		{"the endpoints lag", EndpointsLag, NoEffect},
		{"a changed Deployment, whose repair fulfills the request", BlueChanged, "event RestartStarted, wake 5m0s, +active.restart"},
		{"a request on a changed Deployment", All(onDeployment, BlueChanged), NoEffect},
		{"a deleted Deployment", BlueGone, "event RestartStarted, wake 5m0s, +active.restart"},
		{"all Pods are new", All(restartOpen, func(p *Case) { p.Blue.Restarts = 1 }), "event Restarted, active.restart.completionTime=now"},
		{"all Pods are new during a switch", All(restartOpen, Promoting, func(p *Case) { p.Blue.Restarts = 1 }), NoEffect},
		{"an old Pod is left", All(restartOpen, func(p *Case) { p.Blue.Restarts, p.Blue.Total = 1, 4 }), "wake 4m50s"},
		{"the deadline has passed", All(restartOpen, func(p *Case) { p.Status.Active.ProgressDeadlineSeconds = 10 }), "alarm RestartStuck"},
		{"the deadline has passed for a deleted Deployment",
			All(restartOpen, BlueGone, func(p *Case) { p.Status.Active.ProgressDeadlineSeconds = 10 }), NoEffect},
		{"no deadline", All(restartOpen, func(p *Case) { p.Status.Active.ProgressDeadlineSeconds = 0 }), NoEffect},
	})
}

func TestCancelingARestart(t *testing.T) {
	step := func(p *Case, s *State) { s.cancelRestart(&p.Status.Active.RevisionStatus) }
	tables.Step(t, AsIs, step, []Row{
		{"none", AsIs, NoEffect},
		{"recorded", restartOpen, "event RestartCanceled, active.restart.cancelTime=now"},
		{"only requested", Requested(v1alpha2.RestartAnnotation, "d1/1"), "event RestartCanceled, +active.restart"},
	})
}

func TestEndingAnOverlap(t *testing.T) {
	step := func(p *Case, s *State) { s.endOverlapIfDue() }
	tables.Step(t, All(EndpointsLag, SelectsBoth), step, []Row{
		{"its time is over", AsIs, "switch EndOverlap blue"},
		{"its time is not over", func(p *Case) { p.Status.Switch.OverlapSeconds = 20 }, "wake 18s"},
		{"another switch comes first", All(SwitchRequested, func(p *Case) { p.Status.Switch.OverlapSeconds = 20 }), NoEffect},
		{"no active revision", NoActive, NoEffect},
		{"no switch", func(p *Case) { p.Status.Switch = nil }, NoEffect},
		{"a canceled switch", Canceled, NoEffect},
		{"the Service selects one color", func(p *Case) { p.Services[0].SelectsBothColors = false }, NoEffect},
	})
}

// tables builds the stage. It shares its fields with the Case, so that a step can name them.
var tables = Tables[*State](func(p *Case) *State {
	services := traffic.FromStatus(p.World)
	services.CompletedSwitch = p.Landed
	s := FromStatus(p.World, services)
	s.Active, s.Previous, s.Checks, s.RedeployingPrevious, s.SwitchRequest = p.Status.Active, p.Status.Previous, p.PostPromotion, p.Restoring, p.Move
	return &s
})

// idleUseOf is what stage candidate would say about the idle color.
func idleUseOf(p *Case) effect.IdleColorUse {
	idleUse := effect.IdleColorUse{Idle: Green}
	if c := p.Status.Candidate; c != nil {
		if idleUse.Candidate, idleUse.MayChange = c.Color, c.Halted == nil; c.Halted != nil {
			idleUse.StoppedSince = c.Halted.Time.Time
		}
	}
	return idleUse
}

// causeOf returns the words of the first alarm that tell its cause from the other causes with the same reason.
func causeOf(s *State) string {
	alarm := s.out.FirstWait(effect.Alarm)
	if alarm == nil {
		return ""
	}
	for _, cause := range [][2]string{
		{"requested, because the previous revision in", "not ready"}, {"no longer has the previous revision", "replaced"},
		{"deleted or changed ControllerRevision", "record lost"}, {"does not belong", "foreign"}, {"its Pods do not start", ""},
		{"the previous revision is worse", "no better"}, {"there is no previous revision", "no target"},
	} {
		if strings.Contains(alarm.String(), cause[0]) {
			return cause[1]
		}
	}
	return alarm.String()
}

func TestPreviousPodsDoNotHoldADeletedClaim(t *testing.T) {
	usesDeletedClaim := func(p *Case) {
		p.Status.Active.ScaleDownDelaySeconds = 120
		p.Status.Previous.ScaleDownTime = Ago(-60)
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "media"}
		p.Green.Template.Spec.Volumes = []corev1.Volume{{}, {VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
		p.PrunedObjects = map[world.ObjectName]bool{{Kind: "PersistentVolumeClaim", Name: "media"}: true}
	}
	tables.Step(t, All(WithPrevious, usesDeletedClaim), func(_ *Case, s *State) { s.retirePreviousIfDue() }, []Row{
		{"after the observation", AsIs, "event ColorRetired, +active.retired, -previous"},
		{"during the observation", Observed, NoEffect},
		{"the claim exists", func(p *Case) { p.PrunedObjects = nil }, "wake 1m0s"},
	})
}

func TestServiceThatReturnsAfterARollback(t *testing.T) {
	approvedWithPort80 := func(p *Case) {
		p.Revisions[0].Stored.Services = []revision.Service{{Name: "shop", Ports: []corev1.ServicePort{{Port: 80}}}}
		p.Services[0].Selector = map[string]string{"app": "shop"}
		p.Services[0].Ports = []corev1.ServicePort{{Port: 80}}
	}
	joins := func(p *Case, s *State) any { return p.JoinsActiveRevision(s.Active, &p.Services[0]) }
	tables.Answer(t, All(NewService, ActiveStored, approvedWithPort80), joins, []Row{
		{"with the approved port", AsIs, "true"},
		{"with another port", PortChanged, "false"},
	})
}
