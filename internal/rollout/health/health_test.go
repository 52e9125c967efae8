// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/world"
)

import . "github.com/countersign/countersign/internal/rollout/internal/stagetest"

const never = "never"

type row struct {
	given func(*Case)
	// withService and withoutService are the expected results of timeToFailure.
	withService, withoutService string
}

func onePod(changes ...func(*world.Pod)) func(*Case) {
	return func(p *Case) {
		for _, change := range changes {
			change(&p.Blue.Pods[0])
		}
	}
}

func allPods(changes ...func(*world.Pod)) func(*Case) {
	return All(onePod(changes...), func(p *Case) { p.Blue.Pods = slices.Repeat(p.Blue.Pods[:1], 3) })
}

func unready(pod *world.Pod)       { pod.Ready = false }
func atFault(pod *world.Pod)       { pod.Failed = true }
func starting(pod *world.Pod)      { pod.StartTime = Ago(100).Time }
func unschedulable(pod *world.Pod) { pod.Unschedulable = true }
func terminating(pod *world.Pod)   { pod.Terminating = true }
func outdated(pod *world.Pod)      { pod.RevisionHash = "r0" }
func noPods(p *Case)               { p.Blue.Pods = nil }

// crashed describes a Pod that last restarted five seconds ago.
func crashed(times int32) func(*world.Pod) {
	return func(pod *world.Pod) {
		pod.Crashes = times
		pod.RestartTime = Ago(5).Time
	}
}

// timeToFailure judges unchanging Pods at each time that a verdict asks for, and returns when they fail the revision.
func timeToFailure(t *testing.T, p *Case, subject Subject) string {
	t.Helper()
	for {
		verdict := Judge(p.World, p.Status.Active, subject)
		switch {
		case verdict.IsOutage:
			return "outage " + p.Now.Sub(Noon).String()
		case verdict.Failure != "":
			return p.Now.Sub(Noon).String()
		case verdict.ValidUntil.IsZero():
			return never
		case !verdict.ValidUntil.After(p.Now):
			t.Fatalf("the verdict has already expired: %+v", verdict)
		}
		subject.UnreadySince = verdict.UnreadySince
		p.Now = verdict.ValidUntil.Add(-time.Millisecond)
		if early := Judge(p.World, p.Status.Active, subject); early.Failure != "" {
			t.Errorf("it fails before its deadline: %s", early.Failure)
		}
		p.Now = verdict.ValidUntil
	}
}

// The grace period is 15 seconds, and the progress deadline is 5 minutes.
func TestTheRulesAreTheSameForBothStrategies(t *testing.T) {
	justSwitched := func(p *Case) { p.Status.Active.StartTime = *Ago(1) }
	for name, row := range map[string]row{
		"all Pods are ready":           {AsIs, never, never},
		"one fails its probe":          {onePod(unready, atFault), "15s", "15s"},
		"all fail their probes":        {allPods(unready, atFault), "outage 0s", "15s"},
		"one has crashed once":         {onePod(unready, atFault, crashed(1)), "15s", never},
		"all have crashed once":        {allPods(unready, atFault, crashed(1)), "outage 0s", "5m0s"},
		"one has crashed twice":        {onePod(unready, atFault, crashed(2)), "15s", "15s"},
		"one has recovered":            {onePod(crashed(2)), never, never},
		"one is in a crash loop":       {onePod(crashed(3)), "0s", "0s"},
		"it crashed before the switch": {All(onePod(crashed(3)), justSwitched), never, never},
		"one never becomes ready":      {onePod(unready, starting), "3m20s", "3m20s"},
		"none ever becomes ready":      {allPods(unready, starting), "outage 3m20s", "3m20s"},
		"none can pull its image":      {allPods(unready), "outage 5m0s", "5m0s"},
		"one is on a lost node":        {onePod(unready, func(pod *world.Pod) { pod.OnLostNode = true }), never, never},
		"one is drained":               {onePod(unready, atFault, terminating), never, never},
		"all are drained":              {allPods(terminating), "outage 5m0s", never},
		"all wait for a node":          {allPods(unready, unschedulable), "outage 5m0s", never},
		"all wait for quota":           {All(noPods, func(p *Case) { p.Blue.OverQuota = true }), "outage 5m0s", never},
		"an older Pod keeps crashing":  {onePod(outdated, unready, atFault, crashed(3)), never, never},
		"only older Pods are ready":    {allPods(outdated), "5m0s", "5m0s"},
		"it is scaled to zero":         {All(noPods, func(p *Case) { *p.Release.Spec.Replicas = 0 }), never, never},
		"its Deployment is deleted":    {BlueGone, "outage 0s", "5m0s"},
	} {
		for _, slot := range []v1alpha1.Slot{SlotIn(Blue), SlotIn("")} {
			for hasService, want := range map[bool]string{true: row.withService, false: row.withoutService} {
				t.Run(fmt.Sprintf("%s/%s/service=%t", name, slot.Backend().Strategy, hasService), func(t *testing.T) {
					p := Stable()
					row.given(p)
					p.Status.Active.Services[0].Backend = slot.Backend()
					if !hasService {
						p.Status.Active.Services[0].Workload = "other"
					}
					instance := p.Blue
					instance.Slot = slot
					if got := timeToFailure(t, p.Commit(), Subject{Instance: &instance}); got != want {
						t.Errorf("got %s, want %s", got, want)
					}
				})
			}
		}
	}
}

func TestWhenTheDeadlineBegins(t *testing.T) {
	for name, row := range map[string]struct {
		subject Subject
		want    string
	}{
		"with the first such verdict":             {Subject{UnreadySince: Ago(10)}, "5s"},
		"not before the switch":                   {Subject{UnreadySince: Ago(121)}, "15s"},
		"the Pods do not count before the update": {Subject{AwaitsContent: true}, "5m0s"},
	} {
		p := Stable()
		onePod(unready, atFault)(p)
		row.subject.Instance = &p.Blue
		if got := timeToFailure(t, p.Commit(), row.subject); got != row.want {
			t.Errorf("%s: got %s, want %s", name, got, row.want)
		}
	}
}

func TestACronJobNeedsNoPods(t *testing.T) {
	cronJob := &world.Instance{Slot: v1alpha1.Slot{Kind: v1alpha1.CronJobKind, Workload: "report"}, Exists: true}
	if got := timeToFailure(t, Stable(), Subject{Instance: cronJob}); got != never {
		t.Errorf("it fails the revision after %s", got)
	}
}
