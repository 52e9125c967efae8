// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// The ports in spec.services belong to the revision. The operator writes them in the same patch as the selector, so
// that a Service never sends traffic to the port of another revision.

// approvedPorts are the ports that a Service has with a revision.
func (s *World) approvedPorts(ref v1alpha1.ServiceRef) []corev1.ServicePort {
	if svc := s.service(ref.Name); svc != nil {
		return ref.ApprovedPorts(svc.Ports)
	}
	return ref.ServedPorts()
}

func portsIn(refs []v1alpha1.ServiceRef, name string) []corev1.ServicePort {
	for _, r := range refs {
		if r.Name == name {
			return r.ServedPorts()
		}
	}
	return nil
}

// portsDiffer reports whether a Service has other ports than a revision lists for it. It ignores what the API
// server chooses.
//
//guard:i1
func portsDiffer(refs []v1alpha1.ServiceRef, svc *Service) bool {
	want := portsIn(refs, svc.Name)
	return svc.Exists && len(want) > 0 && !samePorts(byPort(want), byPort(svc.Ports))
}

// byPort sorts ports, because their order in a Service has no meaning.
//
//guard:i1
func byPort(ports []corev1.ServicePort) []corev1.ServicePort {
	return slices.SortedFunc(slices.Values(ports), func(a, b corev1.ServicePort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
}

// portsWith returns the ports that a Service gets with a revision. They keep their node ports, because clients use those.
func portsWith(refs []v1alpha1.ServiceRef, svc *Service) []corev1.ServicePort {
	if !portsDiffer(refs, svc) {
		return svc.Ports
	}
	ports, old := portsIn(refs, svc.Name), slices.Clone(svc.Ports)
	for _, same := range []func(a, b corev1.ServicePort) bool{
		func(a, b corev1.ServicePort) bool { return a.Port == b.Port && a.Protocol == b.Protocol },
		func(a, b corev1.ServicePort) bool { return a.Name == b.Name },
	} {
		for i := range ports {
			if k := slices.IndexFunc(old, func(p corev1.ServicePort) bool { return same(p, ports[i]) }); k >= 0 && ports[i].NodePort == 0 {
				ports[i].NodePort = old[k].NodePort
				old = slices.Delete(old, k, k+1)
			}
		}
	}
	return ports
}

// portHashes identifies the ports that Services have with a revision.
func (s *World) portHashes(refs []v1alpha1.ServiceRef) map[string]string {
	hashes := map[string]string{}
	for _, ref := range refs {
		if svc := s.service(ref.Name); svc != nil {
			hashes[ref.Name] = digest.Ports(portsWith(refs, svc))
		}
	}
	return hashes
}

// portsReplacedBy lists the current ports of the Services whose ports a revision changes.
func (s *World) portsReplacedBy(refs []v1alpha1.ServiceRef) (replaced []v1alpha1.ServiceRef) {
	for i := range s.Services {
		if svc := &s.Services[i]; portsDiffer(refs, svc) {
			replaced = append(replaced, v1alpha1.ServiceRef{Name: svc.Name, Ports: v1alpha1.PortsOf(svc.Ports)})
		}
	}
	return replaced
}

// withReplacedPorts returns Services with the ports that they had before the last promotion.
func (a *serving) withReplacedPorts(refs []v1alpha1.ServiceRef) []v1alpha1.ServiceRef {
	var replaced []v1alpha1.ServiceRef
	if sw := a.traffic.moving(); sw != nil && sw.Reason.Promotes() {
		replaced = sw.To.ReplacedPorts
	} else if a.active != nil {
		replaced = a.active.ReplacedPorts
	}
	refs = slices.Clone(refs)
	for _, was := range replaced {
		if i := slices.IndexFunc(refs, func(r v1alpha1.ServiceRef) bool { return r.Name == was.Name }); i >= 0 {
			refs[i].Ports = was.Ports
		}
	}
	return refs
}

// restorePorts gives the target of a rollback the ports that its Services had.
//
//guard:i1
func (a *serving) restorePorts(to *v1alpha1.Content) {
	to.Services = a.withReplacedPorts(to.Services)
	hashes := a.portHashes(to.Services)
	for name, was := range to.PortHashes {
		if svc := a.service(name); svc == nil || !portsDiffer(to.Services, svc) {
			hashes[name] = was
		}
	}
	to.PortHashes = hashes
}

// testConnections finds faults that would otherwise show only after the switch. The candidate has to serve the target
// ports of its Services, and the afterSwitch checks have to connect to it. A problem halts nothing, because the
// application may still start, and because the network can be the cause.
//
//guard:i8
func (c *candidate) testConnections(w Workload) {
	st, pod := c.status, w.Template.Spec
	connect := func(check v1alpha1.Check, ignores CheckFault) CheckResult {
		check.InitialDelaySeconds, check.SuccessThreshold = 0, 1
		run := CheckRun{Stage: StageConnect, Digest: st.Digest, Attempt: st.Attempt, Check: check, Targets: targets(check, w, c.size()), Ignores: ignores}
		c.runs = append(c.runs, run)
		return c.result(run)
	}
	for _, ref := range c.spec().Services {
		for _, p := range c.approvedPorts(ref) {
			why := ""
			check := v1alpha1.Check{
				Name: fmt.Sprintf("%s:%d", ref.Name, p.Port), TCP: &v1alpha1.TCPCheck{Port: p.TargetPort}, PeriodSeconds: 5, TimeoutSeconds: 1, FailureThreshold: 3,
			}
			switch {
			case p.TargetPort.Type == intstr.String && !hasPort(pod, func(k corev1.ContainerPort) bool { return k.Name == p.TargetPort.StrVal }):
				why = "no container has a port with this name"
			case p.Protocol != corev1.ProtocolTCP || portOf(check, pod) == 0 || probes(pod, portOf(check, pod)):
			case !declares(pod, portOf(check, pod)) && hasPort(pod, func(corev1.ContainerPort) bool { return true }):
				if r := connect(check, WrongAnswer); r.Unreachable != 0 { // the template names other ports, so the Pods have to answer
					why = r.Message + ", and no container declares this port"
				}
			default: // a NetworkPolicy may keep the operator away from the port, so only a refusal counts
				if r := connect(check, WrongAnswer|NoAnswer); r.Unreachable != 0 {
					why = r.Message
				}
			}
			if why != "" {
				c.alarm(v1alpha1.ReasonPortNotServed, fmt.Sprintf(
					"The candidate does not serve target port %s of Service %s: %s. Make the application listen on this port, or set the right ports in spec.services[].ports. They switch together with the traffic",
					p.TargetPort.String(), ref.Name, why))
			}
		}
	}
	for _, check := range podChecks(afterSwitch(c.spec())) {
		check.PeriodSeconds = min(check.PeriodSeconds, 60)
		connect(check, WrongAnswer)
	}
	for _, run := range c.runs {
		switch r := c.result(run); {
		case r.Unreachable == 0 || run.Ignores&NoAnswer != 0:
		case r.Unreachable == Refused:
			c.alarm(v1alpha1.ReasonChecksUnreachable, fmt.Sprintf("Check %s cannot connect to the candidate: %s. Fix the port of the check", r.Name, r.Message))
		default:
			c.alarm(v1alpha1.ReasonChecksUnreachable, fmt.Sprintf("Check %s gets no answer from the candidate: %s. %s", r.Name, r.Message, unreachableAdvice))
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
		return portOf(v1alpha1.Check{TCP: &v1alpha1.TCPCheck{Port: port}}, pod) == number
	})
}
