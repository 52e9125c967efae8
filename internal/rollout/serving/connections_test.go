// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"testing"
	"time"
	"unicode"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	. "github.com/countersign/countersign/internal/rollout/internal/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// greenHas gives the previous revision a Pod for each letter. Capital letters are ready. A, B and C had the traffic, and the other
// Pods are successors.
func greenHas(letters string) func(*Case) {
	return func(p *Case) {
		green := &p.Green
		sample := green.Pods[0]
		green.Pods = nil
		green.Ready = 0
		for _, letter := range letters {
			pod := sample
			pod.Name = string(letter)
			pod.Ready = unicode.IsUpper(letter)
			pod.CreationTime = Ago(20).Time
			if letter <= 'C' {
				pod.CreationTime = Ago(5000).Time
			}
			if pod.Ready {
				green.Ready++
			}
			green.Pods = append(green.Pods, pod)
		}
		green.Replicas = int32(len(letters))
		green.Total = green.Replicas
		green.Updated = green.Replicas
		green.Available = green.Ready
	}
}

func TestReplacingThePreviousPods(t *testing.T) {
	switched := func(secondsAgo time.Duration) func(*Case) {
		return func(p *Case) { p.Status.Active.StartTime = *Ago(secondsAgo) }
	}
	successor := func(change func(*world.Pod)) func(*Case) { return func(p *Case) { change(&p.Green.Pods[3]) } }
	stepIfFails := func(workload string) func(*Case, *State) {
		return func(p *Case, s *State) {
			s.previousFailures = []health.Failure{{Slot: v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: workload, Color: v1alpha2.Green}}}
			s.scalePreviousDeployments(idleUseOf(p))
		}
	}
	const (
		grows      = "Scale(green 4)"
		shrinks    = "Scale(green 3)"
		deletes    = "DeletePod"
		deletesAll = "DeletePod, DeletePod, DeletePod"
	)
	timeIsOver := func(p *Case) { p.Status.Active.ObservedSeconds = 60 }
	previousFailsFor := func(seconds time.Duration) func(*Case) {
		return func(p *Case) { p.Status.Active.Health.PreviousFailureTime = Ago(seconds) }
	}
	base := All(WithPrevious, Observed, counted(0), ActiveStored, switched(100), greenHas("ABC"))
	tables.Step(t, base, stepIfFails("api"), []Row{
		{"another workload has failed since the switch", All(switched(10), previousFailsFor(10)), "wake 50s"},
		{"that takes no Pod without a successor", previousFailsFor(100), grows},
	})
	tables.Step(t, base, stepIfFails("shop"), []Row{
		{"the first minute", switched(50), "wake 10s"},
		{"the minute begins after the overlap", func(p *Case) { p.Status.Active.OverlapSeconds = 60 }, "wake 20s"},
		{"the first successor", AsIs, grows},
		{"it starts", greenHas("ABCd"), NoEffect},
		{"it is ready", greenHas("ABCD"), deletes},
		{"it may still crash", All(greenHas("ABCD"), successor(func(pod *world.Pod) { pod.CreationTime = Ago(1).Time })), "wake 4s"},
		{"the Deployment still counts a deleted Pod", All(greenHas("ABCD"), func(p *Case) { p.Green.Pods[0].Terminating, p.Green.Ready = true, 3 }), NoEffect},
		{"the last old Pod", greenHas("CDEF"), deletes + ", " + shrinks},
		{"it happens once", greenHas("DEF"), NoEffect},
		{"the successor has crashed", All(greenHas("ABCD"), successor(func(pod *world.Pod) { pod.Faults = Crashed(1) })),
			"warn The previous revision no longer starts: its new Pod does not stay ready"},
		{"it has no room", All(greenHas("ABCd"), successor(func(pod *world.Pod) { pod.Unschedulable, pod.Trouble = true, "no node" })),
			"warn There is no capacity for one more Pod of the previous revision: no node"},
		{"the active revision fails", All(greenHas("ABCd"), func(p *Case) { p.Status.Active.FailureTime = Ago(1) }), shrinks},
		{"a rollback begins", All(greenHas("ABCD"), SwitchRequested), NoEffect},
		{"an irreversible revision", Irreversible, NoEffect},
		{"the previous revision had failed", func(p *Case) { p.Status.Previous.Failed = true }, deletesAll},
		{"it has failed since the switch", All(switched(10), previousFailsFor(10)), deletesAll},
		{"proxies may still use it", All(switched(9), previousFailsFor(9)), "wake 1s"},
		{"it began to fail later", All(switched(50), previousFailsFor(30)), "wake 10s"},
		{"a failing Pod awaits no successor", All(greenHas("ABCd"), greenPodFails(0)), deletes + ", " + shrinks},
		{"nor does one on a lost node", All(greenHas("ABCD"), func(p *Case) { p.Green.Pods[0].Ready = false }), deletes + ", " + shrinks},
		{"a short observation is over", All(switched(5), timeIsOver), grows + ", wake 5m0s"},
		{"the successors take too long", All(counted(300), timeIsOver, greenHas("ABCd")), deletesAll + ", " + shrinks},
		{"it is over, and there is no room", All(timeIsOver, greenHas("ABCd"), successor(func(pod *world.Pod) { pod.Unschedulable = true })),
			deletesAll + ", " + shrinks + ", wake 5m0s"},
		{"a Service still reaches the Pods", GreenInUse, NoEffect},
		{"the active Pods need the room", func(p *Case) { p.Status.Active.Shortage = &v1alpha2.ShortageStatus{} }, NoEffect},
		{"the spec turns it off", func(p *Case) { p.Release.Spec.KeepPreviousPods = true }, NoEffect},
		{"the active revision turns it off", func(p *Case) { p.Revisions[0].Stored.Spec.KeepPreviousPods = true }, NoEffect},
	})
}

func TestTheAbortDelayBeginsWhenTheServicesDropThePods(t *testing.T) {
	ask := func(p *Case, s *State) any { return s.endOfAbortDelay(Ago(17).Time).Sub(p.Now) }
	tables.Answer(t, EndpointsLag, ask, []Row{
		{"without an overlap", AsIs, "-7s"},
		{"after an overlap", func(p *Case) {
			p.Status.Switch.Reason, p.Status.Switch.PatchTime = v1alpha2.SwitchEndOverlap, MicroAgo(2)
		}, "8s"},
	})
}

func TestMeasuringAfterARollback(t *testing.T) {
	query := v1alpha2.Check{Name: "errors", Prometheus: &v1alpha2.PrometheusCheck{}}
	rolledBack := func(secondsAgo time.Duration) func(*Case) {
		return func(p *Case) {
			p.Status.RolledBack = &v1alpha2.RolledBackStatus{Time: *Ago(secondsAgo), Evidence: v1alpha2.RollbackEvidence{Check: "errors"}}
			p.Status.RolledBack.ObservationSeconds = 100
			p.Status.RolledBack.PostPromotion = []v1alpha2.Check{query}
		}
	}
	result := func(state v1alpha2.CheckState) func(*Case) {
		return func(p *Case) {
			p.CheckResults = []world.CheckResult{{Stage: effect.StagePrevious, Name: "errors", Digest: p.Status.Active.Digest, State: state}}
		}
	}
	ask := func(_ *Case, s *State) any {
		s.measureAfterRollback()
		return fmt.Sprint(len(s.out.CheckRuns), " ", s.out.FirstWait(effect.Alarm) != nil)
	}
	for _, row := range []Row{
		{"it has no result yet", AsIs, "1 false"},
		{"the restored revision fails too", result(v1alpha2.CheckFailed), "1 true"},
		{"the query does not fit it", result(v1alpha2.CheckInconclusive), "1 false"},
		{"the time is over", rolledBack(100), "0 false"},
		{"it still fails then", All(rolledBack(100), result(v1alpha2.CheckFailed)), "1 true"},
		{"its own observation runs the query", All(Observed, func(p *Case) { p.Status.Active.PostPromotion = []v1alpha2.Check{query} }), "0 false"},
		{"a crash caused the rollback", func(p *Case) { p.Status.RolledBack.Evidence.Check = "" }, "0 false"},
	} {
		p := Stable()
		All(rolledBack(40), row.Given)(p)
		if got := ask(p, tables(p.Commit())); got != row.Want {
			t.Errorf("%s: the runs and the alarm are %q, want %q", row.Name, got, row.Want)
		}
	}
}

func TestTheObservationWaitsForOpenConnections(t *testing.T) {
	const finished = "event ReleaseFinished, active.completionTime=now, active.observedTime=now"
	step := func(_ *Case, s *State) {
		s.observeActiveRevision()
		if s.IsObserving() {
			s.retirePreviousIfDue()
		}
	}
	keeps := func(p *Case) { p.Release.Spec.KeepPreviousPods = true }
	tables.Step(t, All(WithPrevious, Observed, ActiveStored, greenHas("CDE")), step, []Row{
		{"one Pod that had the traffic is left", AsIs, "active.observedTime=now"},
		{"it drains", func(p *Case) { p.Green.Pods[0].Terminating = true }, finished},
		{"the team keeps it", keeps, finished},
		{"an irreversible revision keeps no standby", Irreversible, "event ColorRetired, +active.retired, -previous"},
		{"unless the team keeps it", All(Irreversible, keeps), finished},
	})
}

func greenPodFails(i int) func(*Case) {
	return func(p *Case) {
		p.Green.Pods[i].Ready = false
		p.Green.Pods[i].Faults = FailedProbe
	}
}

func TestASuccessorThatCannotStartDelaysNoRollback(t *testing.T) {
	for failing, wantsRollback := range map[int]bool{0: false, 3: true} {
		p := Stable()
		All(WithPrevious, Observed, BlueDown, greenHas("ABCD"), greenPodFails(failing))(p)
		s := tables(p.Commit())
		s.observeActiveRevision()
		if got := s.SwitchRequest != nil; got != wantsRollback {
			t.Errorf("previous Pod %d fails: the rollback is %v", failing, got)
		}
	}
}
