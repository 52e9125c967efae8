// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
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
func (a *serving) watchPrevious() (h health) {
	to := a.previous
	if to == nil {
		return h
	}
	w, silent := a.Workload(to.Color), ""
	for _, run := range a.previousRuns(w) {
		run.Stage, run.Digest, run.Targets = StagePrevious, to.Digest, targets(run.Check, w, 1)
		run.Check.InitialDelaySeconds, run.Check.PeriodSeconds = 0, min(run.Check.PeriodSeconds, watchPeriod)
		if len(run.Targets) == 0 || run.Targets[0].Port == 0 {
			continue
		}
		a.runs = append(a.runs, run)
		r := a.result(run)
		h.watched, h.pending = h.watched || run.Ignores&NoAnswer == 0, h.pending || r.State == v1alpha1.CheckRunning
		switch {
		case r.State != v1alpha1.CheckFailed:
		case r.Unreachable != 0:
			silent = fmt.Sprintf("does not answer check %s: %s", r.Name, r.Message)
		default:
			h.why = fmt.Sprintf("fails check %s: %s", r.Name, r.Message)
			h.broken = h.broken || r.PassedFrom.IsZero()
		}
	}
	h.silent = h.why == "" && silent != ""
	h.why = cmp.Or(a.lacksPods(w), h.why)
	h.unreachable = h.why == "" && h.silent
	h.why = clip(cmp.Or(h.why, silent), 640)
	if h.why != "" && to.Unhealthy == "" {
		a.note(true, NoticePreviousUnhealthy, fmt.Sprintf("The previous revision in %s %s", to.Color, h.why))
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
func (a *serving) restartBroken(h health) {
	to := a.previous
	if !h.broken || to.RestartTime != nil || !a.healthy() || a.traffic.reachable(to.Color) ||
		!a.due(a.active.StartTime.Add(time.Duration(a.abortDelay())*time.Second)) {
		return
	}
	to.RestartTime = a.nowPtr()
	for _, pod := range a.Workload(to.Color).Pods {
		if !pod.Terminating && !pod.Ended {
			a.do(DeletePod{Name: pod.Name, UID: pod.UID})
		}
	}
	a.note(true, NoticePreviousUnhealthy, fmt.Sprintf("The operator restarts the failing Pods in %s, so that their clients connect to the active revision", to.Color))
}

// watchPeriod is the longest time in seconds between two checks of the previous revision.
const watchPeriod = 5

// lacksPods says why the previous revision cannot carry the traffic. It may have a quarter fewer ready Pods than the
// active one, as the default disruption budget allows.
//
//guard:i11
func (a *serving) lacksPods(w Workload) string {
	switch serving := a.liveReady(); {
	case !a.unchanged(a.previous.Content):
		return "has a changed or deleted Deployment"
	case a.rollbackTarget() == nil:
		return a.unfit(a.previous.Color)
	case w.Ready < serving-(serving+3)/4:
		return fmt.Sprintf("has only %d of %d ready Pods", w.Ready, serving)
	}
	return ""
}

// previousRuns are the checks for the previous revision: its own, or else those of the active revision. Prometheus
// knows nothing about Pods without traffic. The readiness probe shows a broken dependency before Kubernetes does.
func (a *serving) previousRuns(w Workload) (runs []CheckRun) {
	for _, c := range podChecks(a.previous.AfterSwitch) {
		runs = append(runs, CheckRun{Check: c})
	}
	if len(runs) == 0 {
		for _, c := range podChecks(a.active.AfterSwitch) {
			runs = append(runs, a.borrow(*c.DeepCopy(), w.Template.Spec))
		}
	}
	for _, container := range w.Template.Spec.Containers {
		if p := container.ReadinessProbe; p != nil && p.HTTPGet != nil && p.HTTPGet.Host == "" {
			return append(runs, CheckRun{Check: asCheck(p), Ignores: Refused | NoAnswer})
		}
	}
	return runs
}

// borrow adapts a check of the active revision to the previous one. That may lack the path and use another port, so
// only a server error or a missing answer counts.
func (a *serving) borrow(c v1alpha1.Check, pod corev1.PodSpec) CheckRun {
	if port, _ := c.Port(); !declares(pod, portOf(c, pod)) {
		if served := a.tcpTargets(a.withReplacedPorts(a.previous.Services)); len(served) > 0 && !slices.Contains(served, *port) {
			*port = served[0]
		}
	}
	if c.HTTP == nil {
		return CheckRun{Check: c, Ignores: WrongAnswer}
	}
	c.HTTP.Statuses, c.HTTP.BodyContains, c.HTTP.BodyMatches = []v1alpha1.StatusRange{"100-499"}, "", ""
	return CheckRun{Check: c}
}

// asCheck converts an HTTP readiness probe. No check of a spec can have its name.
func asCheck(p *corev1.Probe) v1alpha1.Check {
	get := &v1alpha1.HTTPCheck{Port: p.HTTPGet.Port, Path: cmp.Or(p.HTTPGet.Path, "/")}
	if get.Path[0] != '/' {
		get.Path = "/" + get.Path
	}
	for _, h := range p.HTTPGet.HTTPHeaders {
		get.HTTPHeaders = append(get.HTTPHeaders, v1alpha1.HTTPHeader{Name: h.Name, Value: h.Value})
	}
	if p.HTTPGet.Scheme == corev1.URISchemeHTTPS {
		get.TLS = &v1alpha1.CheckTLS{InsecureSkipVerify: true} // like the kubelet
	}
	// A service mesh answers strangers with 403, so only a server error counts.
	get.Statuses = []v1alpha1.StatusRange{"100-499"}
	return v1alpha1.Check{Name: "readinessProbe", HTTP: get, PeriodSeconds: watchPeriod, TimeoutSeconds: 1, FailureThreshold: 2}
}

// declares reports whether a container of a Pod declares a port.
func declares(pod corev1.PodSpec, number int32) bool {
	return hasPort(pod, func(p corev1.ContainerPort) bool { return p.ContainerPort == number })
}

func hasPort(pod corev1.PodSpec, matches func(corev1.ContainerPort) bool) bool {
	return slices.ContainsFunc(slices.Concat(pod.Containers, pod.InitContainers), func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, matches)
	})
}

// tcpTargets are the TCP ports of Pods to which some Services send traffic.
func (s *World) tcpTargets(refs []v1alpha1.ServiceRef) (ports []intstr.IntOrString) {
	for _, ref := range refs {
		for _, p := range s.approvedPorts(ref) {
			if p.Protocol == corev1.ProtocolTCP && !slices.Contains(ports, p.TargetPort) {
				ports = append(ports, p.TargetPort)
			}
		}
	}
	return ports
}
