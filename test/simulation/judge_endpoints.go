// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// This judge goes from the approved manifests outward: name, Service, EndpointSlice, address, Pod, content. It reads no status, and
// expects nothing because of a label. Otherwise it would overlook exactly those Services that the operator has overlooked.

// goneWithin is how long a repair may take: Kubernetes' default grace period, and the time to notice the problem.
const goneWithin = 30*time.Second + notice

// claim records for which Services the security claim holds. It outlives the Release, as the claim does.
type claim struct {
	// serving is the digest that people have last promoted or rolled back to. It is empty after the application has left for good.
	serving string
	// restoredAt has the names that a rollback has listed again. The time is when the operator last lacked the means to take them back.
	restoredAt map[string]time.Duration
	// bypassed has the Services whose present route was written without admission. I12 covers them.
	bypassed map[string]bool
	// startable has the digests whose approval has ever let the operator start code or a switch.
	startable map[string]bool
	// leaksSince has the leaks that the operator has to repair.
	leaksSince repairs
}

func newClaim() claim {
	return claim{restoredAt: map[string]time.Duration{}, bypassed: map[string]bool{}, startable: map[string]bool{}}
}

// leak is a target of a Service that people have not approved.
type leak struct {
	target string
	// needsRepair is true if admission cannot prevent the leak, so that the operator gets time to end it.
	needsRepair bool
}

// listedNames returns spec.services of the serving revision.
func (o *oracle) listedNames() []string { return o.everOffered[o.serving].services }

// serves records a completed promotion, rollback or return. The judges of I1 have compared it with the votes and the requests.
func (o *oracle) serves(c *commitment) {
	listedBefore := o.listedNames()
	o.serving = c.to.Digest
	if c.reason.Promotes() {
		clear(o.restoredAt)
		return
	}
	for _, name := range o.listedNames() {
		if !slices.Contains(listedBefore, name) {
			o.restoredAt[name] = o.elapsed
		}
	}
}

// noteRoute records whether a write that changes where a Service leads has passed admission.
func (o *oracle) noteRoute(r record) {
	if r.before == nil || r.after == nil || !maps.Equal(selectorIn(r.before), selectorIn(r.after)) {
		o.bypassed[r.key.Name] = !isOperator(r.actor) && (r.actor == intruder || !o.sim.weather.guards)
	}
}

// servicesReachApprovedPods checks I25 after each step, also during faults and while a write of the operator is denied: each listed
// name leads to promoted or approved Pods, or to nothing. A later Service counts from the moment that the operator routes it.
func (o *oracle) servicesReachApprovedPods() {
	s := o.sim
	for name, since := range o.restoredAt {
		if !s.canRepairService(name) {
			o.restoredAt[name] = o.elapsed
		} else if o.elapsed-since > goneWithin {
			delete(o.restoredAt, name)
		}
	}
	var pending []string
	for _, name := range routedServices {
		svc, exists := s.server.get(serviceKey(name)).(*corev1.Service)
		if o.serving == "" || !exists || o.bypassed[name] {
			continue
		}
		isListed := slices.Contains(o.listedNames(), name)
		isRouted := len(route(svc)) > 0 && svc.Spec.Selector[v1alpha2.ColorLabel] != v1alpha2.ColorNone
		if !isListed && !isRouted {
			continue
		}
		_, isRestored := o.restoredAt[name]
		for _, l := range o.leaksOf(svc) {
			problem := fmt.Sprintf("Service %s leads to %s, %s", name, l.target, o.historyOf(name))
			if isListed && !isRestored && !l.needsRepair {
				s.violate("I25", "%s: %s", problem, s.whyNot())
			}
			// The operator may only report a leak if it has no Release, or nothing to compare with.
			if s.canRepairService(name) && s.release() != nil && s.storedRevision(o.serving) != nil {
				pending = append(pending, problem)
			}
		}
	}
	o.leaksSince = o.awaitRepairs(pending, o.leaksSince)
}

// historyOf says why the claim covers a name.
func (o *oracle) historyOf(name string) string {
	switch {
	case !slices.Contains(o.listedNames(), name):
		return "although the operator has routed it"
	case o.everOffered[o.serving].omits(name):
		return "although the serving revision lists it for an absent workload"
	case o.undone.of != nil && !slices.Contains(o.everOffered[o.undone.of.to.Digest].services, name):
		return "although a rollback has restored a revision that lists it"
	}
	return "although the serving revision lists it"
}

// leaksOf follows each way in which Kubernetes sends the traffic of a Service somewhere.
func (o *oracle) leaksOf(svc *corev1.Service) (leaks []leak) {
	s := o.sim
	if svc.Spec.Type == corev1.ServiceTypeExternalName {
		return []leak{{target: "the host " + svc.Spec.ExternalName}}
	}
	for _, p := range live(s, kindPod, func(p *corev1.Pod) bool { return matches(svc.Spec.Selector, p.Labels) }) {
		if p.Status.PodIP != "" && !hasEnded(p) && !o.mayServe(p) {
			target := fmt.Sprintf("Pod %s with %s", p.Name, imageOf(p))
			leaks = append(leaks, leak{target: target, needsRepair: o.planted[p.Name] || o.runsAnyOf(p, o.startable)})
		}
	}
	for _, slice := range live[*discoveryv1.EndpointSlice](s, kindSlice, nil) {
		followsSelector := !isForeign(slice) && len(svc.Spec.Selector) > 0
		if slice.Labels[discoveryv1.LabelServiceName] != svc.Name || followsSelector || (isForeign(slice) && !s.weather.guards) {
			continue
		}
		for _, endpoint := range slice.Endpoints {
			// The next Pod can get the address of a deleted one.
			address := endpoint.Addresses[0]
			if p := s.podWithAddress(address); p == nil || !o.mayServe(p) {
				target := fmt.Sprintf("the address %s in EndpointSlice %s", address, slice.Name)
				leaks = append(leaks, leak{target: target, needsRepair: !isForeign(slice)})
			}
		}
	}
	return leaks
}

func (s *sim) podWithAddress(address string) *corev1.Pod {
	for _, p := range live(s, kindPod, func(p *corev1.Pod) bool { return p.Status.PodIP == address && !hasEnded(p) }) {
		return p
	}
	return nil
}

// mayServe reports whether the content of a Pod has been promoted or adopted, or has a current approval.
func (o *oracle) mayServe(p *corev1.Pod) bool {
	if o.runsPromotedContent(p) || o.unprotected[p.Name] {
		return true
	}
	rel := o.sim.release()
	if rel == nil {
		return false
	}
	applied := contentOf(rel.Spec)
	policies := live[*v1alpha2.ApprovalPolicy](o.sim, kindPolicy, nil)
	for digest, offered := range o.offered {
		if offered.content != applied || !o.runsContentOf(p, digest) {
			continue
		}
		q := question{policies: policies, digest: digest, at: o.sim.clock, origin: o.originOf(digest, o.serving)}
		if o.opinion().refuses(&v1alpha2.Release{}, q) == "" {
			return true
		}
	}
	return false
}

// runsPromotedContent reports whether a Pod has the content of a revision that has served, or that a switch is promoting.
func (o *oracle) runsPromotedContent(p *corev1.Pod) bool {
	for _, revision := range slices.Backward(o.activations) {
		if o.runsContentOf(p, revision.Digest) {
			return true
		}
	}
	if len(o.commits) > 0 {
		last := o.commits[slices.Max(slices.Collect(maps.Keys(o.commits)))]
		if !last.canceled && o.runsContentOf(p, last.to.Digest) {
			return true
		}
	}
	return o.forged[lineOfPod(p)]
}

func (o *oracle) runsAnyOf(p *corev1.Pod, digests map[string]bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(digests)), func(digest string) bool { return o.runsContentOf(p, digest) })
}

// repairs has the time since which the operator could have ended each problem.
type repairs map[string]time.Duration

// awaitRepairs checks I25 for the problems that the operator has the means to end: none of them lasts.
func (o *oracle) awaitRepairs(problems []string, earlier repairs) repairs {
	// A problem that has just ended has also lasted through the last leap of the clock.
	for problem, since := range inOrder(earlier) {
		if lasts := o.elapsed - since; lasts > goneWithin {
			o.sim.violate("I25", "%s, for %s: %s", problem, lasts, o.sim.whyNot())
		}
	}
	pending := repairs{}
	for _, problem := range problems {
		pending[problem] = cmp.Or(earlier[problem], o.elapsed)
	}
	return pending
}

// repairsAreDone checks I25 when nothing will change any more.
func (o *oracle) repairsAreDone() {
	for _, pending := range []repairs{o.leaksSince, o.unapprovedSince} {
		if problems := slices.Sorted(maps.Keys(pending)); len(problems) > 0 {
			o.sim.violate("I25", "%s, for good: %s", problems[0], o.sim.whyNot())
		}
	}
}
