// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollback_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/rollback"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/stagetest/promotedtest"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestWatchingAHalfFinishedPromotion(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) { s.OnRequest() }
	promotedtest.Tables.Step(t, All(WithCandidate, WithAdminService, Promoting, ShopSwitched), step, []Row{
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
	ask := func(p *Case, s *promotedtest.Stages) any {
		if s.OnRequest(); s.SwitchRequest != nil {
			return "started"
		}
		return causeOf(s)
	}
	failed := func(p *Case) { p.Status.Previous.Failed = true } // or the operator would deploy it again
	promotedtest.Tables.Answer(t, All(WithPrevious, failed, Requested(v1alpha2.RollbackAnnotation, "d1")), ask, []Row{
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
	ask := func(p *Case, s *promotedtest.Stages) any {
		s.OnFailure(health.Verdict{Action: health.KeepBetter, Failure: health.Failure{Cause: "failed"}})
		return causeOf(s)
	}
	promotedtest.Tables.Answer(t, All(WithPrevious, Observed, GreenDown, BlueDown, func(p *Case) {
		p.Status.Active.FailureTime = Ago(60)
		p.Status.Active.ObservedSeconds = 0
	}), ask, []Row{
		{"the failure starts", func(p *Case) { p.Status.Active.FailureTime = Ago(0) }, "no better, alarm RollbackImpossible, wake 7m0s"},
		{"no previous revision", NoPrevious, "no target, alarm RollbackImpossible"},
		{"a new spec waits for the target", NewSpec, "no better, alarm RollbackImpossible, wake 6m0s"},
		{"it waits for a limited time", All(NewSpec, func(p *Case) { p.Status.Active.FailureTime = Ago(600) }),
			"active.completionTime=now, active.failed=failed"},
		{"it does not wait for a changed target", All(NewSpec, GreenChanged), "active.completionTime=now, active.failed=failed"},
	})
}

func TestServicesOfARollback(t *testing.T) {
	ask := func(p *Case, s *promotedtest.Stages) any {
		s.OnRequest()
		return fmt.Sprintf("%d routed, %d deletable", len(s.SwitchRequest.To.Services), len(s.SwitchRequest.To.RemovedServices))
	}
	promotedtest.Tables.Answer(t, All(WithPrevious, Requested(v1alpha2.RollbackAnnotation, "d1")), ask, []Row{
		{"a Service was added since", WithAdminService, "2 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
		{"a removed Service is in use again", func(p *Case) { p.Status.Previous.RemovedServices = []string{"shop"} },
			"1 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
		{"no active revision", All(NoActive, Promoting, ShopSwitched, func(p *Case) { p.Status.Switch.StartTime = *MicroAgo(300) }), "1 routed, 0 deletable, switch Rollback green, event RollbackStarted"},
	})
}

// causeOf returns the words of the first alarm that tell its cause from the other causes with the same reason.
func causeOf(s *promotedtest.Stages) string {
	alarm := s.Out.FirstWait(effect.Alarm)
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

// wroteGreen remembers a write of revision 0 that admission turned into the current template.
func wroteGreen(lostDigest string) func(*Case) {
	return func(p *Case) {
		p.TemplateWrites = map[v1alpha2.Slot]world.TemplateWrite{
			SlotIn(Green): {Digest: "d0", Stored: p.Green.TemplateHash, LostDigest: lostDigest},
		}
	}
}

func TestRestoringARevision(t *testing.T) {
	ask := func(p *Case, s *promotedtest.Stages) any {
		s.OnRequest()
		s.Write(s.RollingBack.Claims...)
		if s.TargetIsRedeploying {
			return "restoring"
		}
		return causeOf(s)
	}
	promotedtest.Tables.Answer(t, All(ReplacedStored, Requested(v1alpha2.RollbackAnnotation, "d1"), func(p *Case) {
		p.Green, p.Status.Active.Retired.Color = Running("0"), Blue
	}), ask, []Row{
		{"its Pods are available", AsIs, "restoring, switch Rollback green, reread green, event RollbackStarted"},
		{"no request", func(p *Case) { p.Release.Annotations = nil }, NoEffect},
		{"during a switch", Promoting, NoEffect},
		{"its color still runs it", WithPrevious, "switch Rollback green, event RollbackStarted"},
		{"it is the previous revision and is changed", All(WithPrevious, GreenChanged), "restoring, ApplyDeployment(green r0 3), active.retired.color=green, -previous"},
		{"the replaced revision failed", func(p *Case) { p.Status.Active.Retired = nil }, NoEffect},
		{"the request is for another revision", Requested(v1alpha2.RollbackAnnotation, "d0"), NoEffect},
		{"admission changed the template", All(GreenChanged, wroteGreen("")), "restoring, switch Rollback green, reread green, event RollbackStarted"},
		{"somebody changed it afterwards", All(wroteGreen(""), GreenChanged), "restoring, ApplyDeployment(green r0 3)"},
		{"admission removed a digest", All(GreenChanged, wroteGreen("app")), "restoring, ApplyDeployment(green r0 3)"},
		{"its record is gone", func(p *Case) { p.Revisions = nil }, "record lost, alarm RollbackImpossible"},
		{"a foreign Deployment", GreenForeign, "foreign, alarm RollbackImpossible"},
		{"a canceled switch can still happen", Canceled, "restoring"},
		{"a canceled switch just happened", LateSwitchUndone, "restoring"},
		{"traffic just left the color", JustLeftGreen, "restoring"},
		{"the color has endpoints", GreenInUse, "restoring"},
		{"a terminating Deployment", GreenTerminating, "restoring"},
		{"a copy is lost", RetiredHasSettings, "restoring, alarm RollbackImpossible"},
		{"its copies come first", All(RetiredHasSettings, SettingsWanted), "restoring, CopyConfig"},
		{"no Deployment", GreenGone, "restoring, ApplyDeployment(green r0 3)"},
		{"another revision", func(p *Case) { p.Green.RevisionHash = "r2" }, "restoring, ApplyDeployment(green r0 3)"},
		{"a restarted Deployment", func(p *Case) { p.Green.Restarts = 1 },
			"restoring, switch Rollback green, reread green, event RollbackStarted"},
		{"scaled to zero", All(GreenDown, func(p *Case) { p.Green.Replicas = 0 }), "restoring, Scale(green 3)"},
		{"an earlier ReplicaSet still wants Pods", func(p *Case) { p.Green.WantsExtraPods = true }, "restoring"},
		{"a quota rejects its ReplicaSet, and the Release is scaled to zero", func(p *Case) {
			p.Release.Spec.Replicas = new(int32(0))
			p.Green.Pods = nil
			p.Green.Total = 0
			p.Green.Updated = 0
		}, "restoring, Scale(green 0)"},
		{"Kubernetes has not seen the template", func(p *Case) { p.Green.StatusIsCurrent = false }, "restoring"},
		{"a Pod with its label and other content", OtherPodInGreen, "restoring"},
	})
}

func TestFreeingCapacityForARollback(t *testing.T) {
	deleted := func(secondsAgo time.Duration) func(*Case) {
		return func(p *Case) {
			p.Green.Pods[0].DeletionTime = Ago(secondsAgo).Time
			p.Green.Pods[0].GracePeriod = time.Hour
		}
	}
	noCapacity := func(p *Case) { p.Green.Pods[1].Unschedulable = true }
	step := func(p *Case, s *promotedtest.Stages) { s.OnRequest() }
	promotedtest.Tables.Step(t, All(WithPrevious, NoPrevious, ReplacedStored, Requested(v1alpha2.RollbackAnnotation, "d1"), OtherPodInGreen), step, []Row{
		{"there is room", deleted(600), NoEffect},
		{"the Deployment is still replacing it", noCapacity, NoEffect},
		{"it terminates", All(noCapacity, deleted(10)), "wake 20s"},
		{"it has lost its routing labels", All(noCapacity, deleted(30), func(p *Case) {
			p.UnroutedPods = p.Green.Pods[:1]
			p.Green.Pods = p.Green.Pods[1:]
			GreenDown(p)
		}), "DeletePod(Now)"},
		{"it terminates too slowly", All(noCapacity, deleted(30)), "DeletePod(Now)"},
	})
}

func TestAFailedWorkloadIsOnlyStoppedIfThatCanHelp(t *testing.T) {
	noPods := func(p *Case) { p.Green.Pods = nil }
	for _, row := range []Row{
		{"the target starts", AsIs, "true"},
		{"it lacks quota", All(greenHasNoQuota, noPods), "true"},
		{"its Pods are rejected", noPods, "false"},
		{"its image is gone", func(p *Case) { p.Green.Pods[0].Trouble = "ImagePullBackOff" }, "false"},
	} {
		p := Stable()
		All(WithPrevious, Requested(v1alpha2.RollbackAnnotation, "d1"), BlueDown, GreenHas("d"), row.Given)(p)
		s := promotedtest.Tables(p.Commit())
		stopForRequest(p, s)
		if got := fmt.Sprint(s.Active.Stopped != nil); got != row.Want {
			t.Errorf("%s: stopped is %s", row.Name, got)
		}
	}
}

func stopForRequest(_ *Case, s *promotedtest.Stages) {
	s.OnRequest()
	s.Revisions = rollback.StopFailedWorkloads(s.In, &s.Out, s.Revisions, s.Traffic, s.RollingBack)
}

func greenHasNoQuota(p *Case) {
	p.Green.OverQuota = true
	p.Green.Updated = 0
}

func TestAStopResetsTheCrashBackoffOfTheTarget(t *testing.T) {
	deletesPod := func(p *Case, s *promotedtest.Stages) any {
		stopForRequest(p, s)
		actions := s.Out.Actions
		s.Out = effect.NewOutput(p.World)
		return len(actions) > 0
	}
	stopped := func(p *Case) {
		p.Status.Active.Stopped = &v1alpha2.StoppedWorkloads{Time: *Ago(30), Replicas: map[string]int32{"shop": 3}}
	}
	crashes := func(i int) func(*Case) { return func(p *Case) { p.Green.Pods[i].Faults = Crashed(4) } }
	promotedtest.Tables.Answer(t, All(WithPrevious, Requested(v1alpha2.RollbackAnnotation, "d1"), BlueDown, stopped, GreenHas("ABd"), GreenDown), deletesPod, []Row{
		{"an old Pod crashes", crashes(0), "true"},
		{"its replacement crashes", crashes(2), "false"},
		{"only a probe fails", GreenPodFails(0), "false"},
	})
}
