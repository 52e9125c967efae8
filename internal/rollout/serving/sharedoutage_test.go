// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	. "github.com/countersign/countersign/internal/rollout/internal/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// The previous revision has just recovered from a shared outage. Each deadline includes three seconds of slack.
func TestRecoveryDeadlineAfterASharedOutage(t *testing.T) {
	outage := func(p *Case) { p.Status.Active.SharedOutage = &v1alpha1.SharedOutage{} }
	previousRecovers := func(p *Case, s *State) {
		for _, check := range p.Status.Active.AfterSwitch {
			s.out.CheckRuns = append(s.out.CheckRuns, effect.CheckRun{Stage: v1alpha1.StageAfterSwitch, Check: check})
		}
		s.trackSharedOutage(failure{why: "it fails"}, previousHealth{})
		s.out.CheckRuns = nil // They are an input of this step, not an effect.
	}
	deadline := func(in string) string { return "wake " + in + ", active.sharedOutage.recoveryDeadline=now+" + in }

	unreadyPods := func(p *Case) { p.Blue = unreadyDeployment(10) }
	unreadyWorker := func(p *Case) {
		withPartSource(p)
		p.Instances = []world.Instance{unreadyDeployment(30)}
		p.Instances[0].Slot = mail
	}
	live := v1alpha1.Check{Name: "live", PeriodSeconds: 5, TimeoutSeconds: 2}
	failedCheck := withCheckResult(live, v1alpha1.CheckFailed)
	failedQuery := func(query string) func(*Case) {
		check := v1alpha1.Check{Name: "errors", PeriodSeconds: 20, Prometheus: &v1alpha1.PrometheusCheck{Query: query}}
		return withCheckResult(check, v1alpha1.CheckFailed)
	}

	tables.Step(t, All(Observed, WithPrevious, outage), previousRecovers, []Row{
		{"unready Pods get one probe period", unreadyPods, deadline("13s")},
		{"a failed check gets one period and its timeout", failedCheck, deadline("10s")},
		{"both add up, because checks probe only ready Pods", All(unreadyPods, failedCheck), deadline("20s")},
		{"a passing check adds nothing", All(unreadyPods, withCheckResult(live, v1alpha1.CheckPassed)), deadline("13s")},
		{"the slowest workload counts", All(unreadyPods, unreadyWorker), deadline("33s")},
		{"the slowest check counts", All(failedQuery("up"), failedCheck), deadline("23s")},
		{"a query gets its longest range", failedQuery("rate(errors[2m]) / rate(requests[1m])"), deadline("2m23s")},
		{"the limit is ten minutes", All(unreadyPods, failedQuery("rate(errors[1h])")), deadline("10m3s")},
	})
}

func unreadyDeployment(probePeriodSeconds int32) world.Instance {
	d := Running("1")
	d.Template.Spec.Containers[0].ReadinessProbe = &corev1.Probe{PeriodSeconds: probePeriodSeconds}
	d.Pods[0].Ready = false
	return d
}

func withCheckResult(check v1alpha1.Check, state v1alpha1.CheckState) func(*Case) {
	return func(p *Case) {
		p.Status.Active.AfterSwitch = append(p.Status.Active.AfterSwitch, check)
		p.CheckResults = append(p.CheckResults, world.CheckResult{Stage: v1alpha1.StageAfterSwitch, Name: check.Name, State: state})
	}
}
