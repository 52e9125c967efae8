// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// testConnections finds faults that would otherwise show only after the switch. The candidate has to serve the target
// ports of its Services, and the afterSwitch checks have to connect to it. A problem halts nothing, because the
// application may still start, and because the network can be the cause.
//
//guard:i8
func (c *State) testConnections(w world.Deployment) {
	st, pod := c.Status, w.Template.Spec
	connect := func(check v1alpha1.Check, ignores world.CheckFault) world.CheckResult {
		check.InitialDelaySeconds, check.SuccessThreshold = 0, 1
		run := effect.CheckRun{Stage: effect.StageConnect, Digest: st.Digest, Attempt: st.Attempt, Check: check, Targets: checklist.Targets(check, w, c.DesiredReplicas()), IgnoredFaults: ignores}
		c.out.CheckRuns = append(c.out.CheckRuns, run)
		return run.Result(c.in)
	}
	for _, ref := range c.in.SpecServices() {
		for _, p := range c.in.ApprovedPorts(ref) {
			check := v1alpha1.Check{
				Name: fmt.Sprintf("%s:%d", ref.Name, p.Port), TCP: &v1alpha1.TCPCheck{Port: p.TargetPort}, PeriodSeconds: 5, TimeoutSeconds: 1, FailureThreshold: 3,
			}
			number := checklist.PortOf(check, pod)
			notServed := func(why string) {
				c.out.Alarm(v1alpha1.ReasonPortNotServed, "The candidate does not serve target port %s of Service %s: %s", p.TargetPort.String(), ref.Name, why).
					Advise("Make the application listen on this port, or correct the targetPort in the Service. If nothing uses this port, list the other ports in spec.services[].ports")
			}
			switch {
			case !ref.Serves(p):
				continue
			case p.TargetPort.Type == intstr.String && !checklist.HasPort(pod, func(k corev1.ContainerPort) bool { return k.Name == p.TargetPort.StrVal }):
				notServed("no container has a port with this name")
				continue
			case p.Protocol != corev1.ProtocolTCP || number == 0 || probes(pod, number):
				continue
			}
			// A NetworkPolicy may keep the operator away from the port, so only a refusal counts. But if the template
			// names only other ports, the Pods have to answer.
			ignores, undeclared := world.WrongAnswer|world.NoAnswer, ""
			if !checklist.Declares(pod, number) && checklist.HasPort(pod, func(corev1.ContainerPort) bool { return true }) {
				ignores, undeclared = world.WrongAnswer, ", and no container declares this port"
			}
			if r := connect(check, ignores); r.Unreachable != 0 {
				notServed(r.Message + undeclared)
			}
		}
	}
	for _, check := range checklist.PodChecks(checklist.AfterSwitch(c.in.Spec)) {
		check.PeriodSeconds = min(check.PeriodSeconds, 60)
		connect(check, world.WrongAnswer)
	}
	for _, run := range c.out.CheckRuns {
		switch r := run.Result(c.in); {
		case r.Unreachable == 0 || run.IgnoredFaults&world.NoAnswer != 0:
		case r.Unreachable == world.Refused:
			c.out.Alarm(v1alpha1.ReasonChecksUnreachable, "Check %s cannot connect to the candidate: %s", r.Name, r.Message).Advise("Fix the port of the check")
		default:
			c.out.Alarm(v1alpha1.ReasonChecksUnreachable, "Check %s gets no answer from the candidate: %s", r.Name, r.Message).Advise(effect.UnreachableAdvice)
		}
	}
}

// probes reports whether a readiness probe connects to a port. Then each ready Pod listens on it.
func probes(pod corev1.PodSpec, number int32) bool {
	return slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool {
		var port intstr.IntOrString
		switch p := c.ReadinessProbe; {
		case p == nil:
		case p.HTTPGet != nil:
			port = p.HTTPGet.Port
		case p.TCPSocket != nil:
			port = p.TCPSocket.Port
		case p.GRPC != nil:
			port = intstr.FromInt32(p.GRPC.Port)
		}
		return checklist.PortOf(v1alpha1.Check{TCP: &v1alpha1.TCPCheck{Port: port}}, pod) == number
	})
}

// routePreview makes one preview Service select a color. If the operator created it, it also gets the ports of the candidate.
func (c *State) routePreview(svc *world.Service, color v1alpha1.Color) {
	pv := svc.Preview
	a := effect.RoutePreview{
		Service: svc.Name, Preview: pv.Name, Exists: pv.Exists, Selector: pv.Selector, Color: color, Headless: svc.Headless, Keys: c.in.SelectorKeysFor(pv.Manifest.Selector, color),
	}
	if !pv.HasManifest {
		a.Ports = world.PortsWith(c.in.SpecServices(), svc)
	}
	keys, _ := servicespec.Split(pv.Selector)
	switch {
	case pv.Foreign && pv.CanBeTakenOver && v1alpha1.HasService(c.in.Spec.Written.Services, svc.Name):
		a.TakeOver = pv.ResourceVersion
	case pv.Foreign, pv.Exists && pv.Color == color && maps.Equal(keys, a.Keys) && (pv.HasManifest || world.SamePorts(pv.Ports, a.Ports)):
		return
	}
	c.out.Do(a)
}

// UndoesWithOtherPorts reports whether an undo would give a Service ports that the rolled-back revision did not have.
// The digest of an undo is not computed again.
//
//guard:i1
func (c *State) UndoesWithOtherPorts() bool {
	return c.IsUndoingRollback() && slices.ContainsFunc(c.in.Services, func(svc world.Service) bool {
		return c.in.AwaitsPorts(&svc) && c.in.PortHashes(c.in.SpecServices())[svc.Name] != c.RolledBack.PortHashes[svc.Name]
	})
}
