// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// health is what the operator knows about the previous revision.
type health struct {
	// why says why it should get no traffic, after the word "it". It is empty if there is no reason.
	why string
	// watched is true if checks run against it. pending is true until each of them has a result.
	watched, pending bool
	// silent is true if its checks get no answer. unreachable is true if that is the only reason.
	silent, unreachable bool
	// broken is true if it answers a check wrongly, and has not passed it since the switch.
	broken bool
}

// better reports whether a rollback helps against a failure. If Kubernetes reports the failure, it does not matter
// whether the operator can reach the previous revision.
//
//guard:i11
func (h health) better(f failure) bool {
	return !h.pending && (h.why == "" || h.unreachable && f.ofPods)
}

// watchPrevious checks the previous revision all through the observation, so that a rollback need not wait for that.
//
//guard:i11
func (s *State) watchPrevious() (h health) {
	to := s.Previous
	if to == nil {
		return h
	}
	w, noAnswer, wrongAnswer := s.in.Deployment(to.Color), "", ""
	for _, run := range s.previousRuns(w) {
		run.Stage, run.Digest, run.Targets = effect.StagePrevious, to.Digest, checklist.Targets(run.Check, w, 1)
		run.Check.InitialDelaySeconds, run.Check.PeriodSeconds = 0, min(run.Check.PeriodSeconds, watchPeriod)
		if len(run.Targets) == 0 || run.Targets[0].Port == 0 {
			continue
		}
		s.out.CheckRuns = append(s.out.CheckRuns, run)
		r := run.Result(s.in)
		h.watched, h.pending = h.watched || run.IgnoredFaults&world.NoAnswer == 0, h.pending || r.State == v1alpha1.CheckRunning
		switch {
		case r.State != v1alpha1.CheckFailed:
		case r.Unreachable != 0:
			noAnswer = fmt.Sprintf("does not answer check %s: %s", r.Name, r.Message)
		default:
			wrongAnswer = fmt.Sprintf("fails check %s: %s", r.Name, r.Message)
			h.broken = h.broken || r.PassedFrom.IsZero()
		}
	}
	lacksPods := s.lacksPods(w)
	h.why = text.Clip(cmp.Or(lacksPods, wrongAnswer, noAnswer), 640)
	h.silent = noAnswer != "" && wrongAnswer == ""
	h.unreachable = h.silent && lacksPods == ""
	if h.why != "" && to.Unhealthy == "" {
		s.out.RecordWarningEvent(effect.EventPreviousUnhealthy, fmt.Sprintf("The previous revision in %s %s", to.Color, h.why))
	}
	if h.why != "" || !h.pending {
		to.Unhealthy = h.why
	}
	return h
}

// restartBroken restarts the Pods of a broken revision once, after a healthy one has replaced it. Otherwise, clients
// with open connections would not reach the fix for as long as the operator keeps the previous revision.
//
//guard:i2
func (s *State) restartBroken(h health) {
	to := s.Previous
	if !h.broken || to.RestartTime != nil || !s.healthy() || s.traffic.CanReach(to.Color) {
		return
	}
	if at := s.Active.StartTime.Add(world.Seconds(s.in.AbortDelaySeconds())); !s.in.HasPassed(at) {
		s.out.WakeBy(at)
		return
	}
	to.RestartTime = s.in.TimestampPtr()
	for _, pod := range s.in.Deployment(to.Color).Pods {
		if !pod.Terminating && !pod.Ended {
			s.out.Delete(effect.Pod, pod.Name, pod.UID, "clients of this failing Pod have to connect to the active revision")
		}
	}
	s.out.RecordWarningEvent(effect.EventPreviousUnhealthy, fmt.Sprintf("The operator restarts the failing Pods in %s, so that their clients connect to the active revision", to.Color))
}

// noServerError are the statuses that a healthy revision may send for a request that is not meant for it.
const noServerError = "100-499"

// watchPeriod is the longest time in seconds between two checks of the previous revision.
const watchPeriod = 5

// lacksPods says why the previous revision cannot carry the traffic. It may have a quarter fewer ready Pods than the
// active one, as a Deployment may have during a rolling update.
//
//guard:i11
func (s *State) lacksPods(w world.Deployment) string {
	switch active := s.ReadyPods(); {
	case !s.in.DeploymentIsUnchanged(s.Previous.RevisionStatus):
		return "has a changed or deleted Deployment"
	case s.RollbackTarget() == nil:
		return w.WhyNotReady()
	case w.Ready < active-(active+3)/4:
		return fmt.Sprintf("has only %d of %d ready Pods", w.Ready, active)
	}
	return ""
}

// previousRuns are the checks for the previous revision: its own, or else those of the active revision. Prometheus
// knows nothing about Pods without traffic. The readiness probe shows a broken dependency before Kubernetes does.
func (s *State) previousRuns(w world.Deployment) (runs []effect.CheckRun) {
	for _, c := range checklist.PodChecks(s.Previous.AfterSwitch) {
		runs = append(runs, effect.CheckRun{Check: c})
	}
	if len(runs) == 0 {
		for _, c := range checklist.PodChecks(s.Active.AfterSwitch) {
			runs = append(runs, s.borrow(*c.DeepCopy(), w.Template.Spec))
		}
	}
	for _, container := range w.Template.Spec.Containers {
		if p := container.ReadinessProbe; p != nil && p.HTTPGet != nil && p.HTTPGet.Host == "" {
			return append(runs, effect.CheckRun{Check: asCheck(p), IgnoredFaults: world.Refused | world.NoAnswer})
		}
	}
	return runs
}

// borrow adapts a check of the active revision to the previous one. That may lack the path and use another port, so
// only a server error or a missing answer counts.
func (s *State) borrow(c v1alpha1.Check, pod corev1.PodSpec) effect.CheckRun {
	if port, _ := c.Port(); !checklist.Declares(pod, checklist.PortOf(c, pod)) {
		if served := s.tcpTargets(s.withReplacedPorts(s.Previous.Services)); len(served) > 0 && !slices.Contains(served, *port) {
			*port = served[0]
		}
	}
	if c.HTTP == nil {
		return effect.CheckRun{Check: c, IgnoredFaults: world.WrongAnswer}
	}
	c.HTTP.Statuses, c.HTTP.BodyContains, c.HTTP.BodyMatches = []v1alpha1.StatusRange{noServerError}, "", ""
	return effect.CheckRun{Check: c}
}

// asCheck converts an HTTP readiness probe. No check of a spec can have its name.
func asCheck(p *corev1.Probe) v1alpha1.Check {
	get := resolved.HTTPProbe(p.HTTPGet)
	get.Statuses = []v1alpha1.StatusRange{noServerError} // a service mesh answers strangers with 403
	return v1alpha1.Check{Name: "readinessProbe", HTTP: get, PeriodSeconds: watchPeriod, TimeoutSeconds: 1, FailureThreshold: 2}
}

// tcpTargets are the TCP ports of Pods to which some Services send traffic.
func (s *State) tcpTargets(refs []v1alpha1.RoutedService) (ports []intstr.IntOrString) {
	for _, ref := range refs {
		for _, p := range s.in.ApprovedPorts(ref) {
			if ref.Serves(p) && p.Protocol == corev1.ProtocolTCP && !slices.Contains(ports, p.TargetPort) {
				ports = append(ports, p.TargetPort)
			}
		}
	}
	return ports
}

// withReplacedPorts returns Services with the ports that they had before the last promotion.
func (s *State) withReplacedPorts(refs []v1alpha1.RoutedService) []v1alpha1.RoutedService {
	var replaced []v1alpha1.RoutedService
	if sw := s.traffic.PatchingSwitch(); sw != nil && sw.Reason.Promotes() {
		replaced = sw.To.ReplacedPorts
	} else if s.Active != nil {
		replaced = s.Active.ReplacedPorts
	}
	refs = slices.Clone(refs)
	for _, was := range replaced {
		if i := slices.IndexFunc(refs, func(r v1alpha1.RoutedService) bool { return r.Name == was.Name }); i >= 0 {
			refs[i].SwitchedPorts = was.SwitchedPorts
		}
	}
	return refs
}

// restorePorts gives the target of a rollback the ports that its Services had.
//
//guard:i1
func (s *State) restorePorts(to *v1alpha1.RevisionStatus) {
	to.Services = s.withReplacedPorts(to.Services)
	hashes := s.in.PortHashes(to.Services)
	for name, was := range to.PortHashes {
		if svc := s.in.Service(name); svc == nil || !world.PortsDiffer(to.Services, svc) {
			hashes[name] = was
		}
	}
	to.PortHashes = hashes
}
