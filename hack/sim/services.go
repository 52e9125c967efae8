// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// ref returns a Service for a spec. It has ports in simulations in which the operator creates
// missing Services.
func (s *sim) ref(name string) v1alpha1.ServiceRef {
	r := v1alpha1.ServiceRef{Name: name}
	if s.parts.ports.on {
		target := intstr.FromInt32(8080)
		r.Ports = []v1alpha1.ServicePort{{Name: "http", Port: 80, TargetPort: &target, Protocol: corev1.ProtocolTCP}}
	}
	return r
}

// operatorMakes reports whether the operator creates a missing Service. It does so if the active
// revision has the Service's ports, or the spec has them before the first promotion.
func (s *sim) operatorMakes(name string) bool {
	rel := s.release()
	if rel == nil || rel.DeletionTimestamp != nil || !names(rel, name) {
		return false
	}
	refs := rel.Spec.Services
	if a := rel.Status.Active; a != nil && slices.ContainsFunc(a.Services, func(r v1alpha1.ServiceRef) bool { return r.Name == name }) {
		refs = a.Services
	}
	return slices.ContainsFunc(refs, func(r v1alpha1.ServiceRef) bool { return r.Name == name && len(r.Ports) > 0 })
}

// deleteActiveService deletes an active Service without admission.
func (s *sim) deleteActiveService() {
	name := activeServices[0]
	if s.parts.ports.chance(12) && s.server.get(serviceKey(name)) != nil {
		s.must(s.server.remove(intruder, serviceKey(name), nil))
	}
}

// tidyUp deletes Services that the Release no longer needs, once the admission policies allow it.
func (s *sim) tidyUp() {
	for _, name := range activeServices {
		if svc := s.server.get(serviceKey(name)); svc != nil && deletable(svc) && s.parts.ports.chance(100) {
			s.must(s.server.remove("platform", serviceKey(name), nil))
		}
	}
}

// changePorts changes the port of a Service in the spec, or moves the application to another port. Sometimes the
// developer forgets to move the target ports, too.
func (s *sim) changePorts() {
	p := s.parts.ports
	if !p.chance(10) {
		return
	}
	n := p.rng.IntN(4)
	_ = s.edit(dave, func(rel *v1alpha1.Release) {
		if n == 0 {
			rel.Spec.Services[0].Ports[0].Port = 161 - rel.Spec.Services[0].Ports[0].Port
			return
		}
		listens := &rel.Spec.Template.Spec.Containers[0].Ports[0].ContainerPort
		*listens = 8080 + 9090 - *listens
		for _, ref := range rel.Spec.Services {
			if n > 1 {
				ref.Ports[0].TargetPort = ptr(intstr.FromInt32(*listens))
			}
		}
	})
}

// portsSwitched checks I1: the write of a selector also gives a Service the approved ports of its revision, and the
// selected Pods listen on them.
func (o *oracle) portsSwitched(svc *corev1.Service, c *commitment) {
	for _, ref := range o.offered[c.to.Digest].services {
		if ref.Name != svc.Name || len(ref.Ports) == 0 {
			continue
		}
		has, want := svc.Spec.Ports[0], ref.Ports[0]
		if has.Port != want.Port || has.TargetPort != *want.TargetPort {
			o.sim.violate("I1", "epoch %d switches Service %s with port %d to %s, want %d to %s", c.epoch, svc.Name, has.Port, &has.TargetPort, want.Port, want.TargetPort)
		}
		for _, p := range live(o.sim, kindPod, func(p *corev1.Pod) bool { return matches(svc.Spec.Selector, p.Labels) && imageOf(p) == c.image }) {
			if listens := o.sim.pods[p.Name].port; p.DeletionTimestamp == nil && listens != has.TargetPort.IntVal {
				o.sim.violate("I1", "epoch %d switches Service %s to port %s, but Pod %s listens on %d", c.epoch, svc.Name, &has.TargetPort, p.Name, listens)
			}
		}
		if from := o.offered[c.active].services; len(from) > 0 && !reflect.DeepEqual(from[0].Ports, o.offered[c.to.Digest].services[0].Ports) {
			o.sim.seen.add("ports switched by " + string(c.reason))
		}
	}
}

// made checks a Service that the operator creates. It selects no Pods, also if a former leader
// creates it, and the spec has its ports.
func (o *oracle) made(r record) {
	svc := r.after.(*corev1.Service)
	if svc.Spec.Selector[v1alpha1.ColorLabel] != v1alpha1.ColorNone || !labelled(svc) || epochText(svc) != "0" {
		o.sim.violate("I1", "the new Service %s selects %v in epoch %s", svc.Name, svc.Spec.Selector, epochText(svc))
	}
	if !o.asleep(r.actor) && !o.sim.operatorMakes(svc.Name) && !o.excused(r.actor, o.editedAt, kindRelease) {
		o.sim.violate("I12", "the operator creates Service %s, but the spec does not have its ports", svc.Name)
	}
	o.sim.seen.add("services created")
	if rel := o.sim.release(); rel != nil && rel.Status.Active != nil {
		o.sim.seen.add("services created again")
	}
}

// servicesAtRest checks I12: all Services that the operator creates exist. It does not create one for
// which somebody has already added endpoints.
func (s *sim) servicesAtRest(rel *v1alpha1.Release) {
	for _, ref := range rel.Spec.Services {
		early := live(s, kindSlice, func(o *discoveryv1.EndpointSlice) bool {
			return isForeign(o) && o.Labels[discoveryv1.LabelServiceName] == ref.Name
		})
		if len(early) == 0 && s.operatorMakes(ref.Name) && s.server.get(serviceKey(ref.Name)) == nil {
			s.violate("I12", "the operator has not created Service %s: %s", ref.Name, s.whyNot())
		}
	}
}

// insistOnDeleting deletes an active Service repeatedly, in the final phase. The operator must
// create it again a few times, and then report the conflict.
func (s *sim) insistOnDeleting() {
	if !s.parts.ports.on || !s.operatorMakes("shop") {
		return
	}
	s.insist(func() bool {
		if s.server.get(serviceKey("shop")) == nil {
			return false
		}
		s.must(s.server.remove(intruder, serviceKey("shop"), nil))
		return true
	})
	s.rest("after somebody kept deleting Service shop")
	s.seen.add("repeated deletions of a service")
}

// insist undoes the operator's repairs again and again. After a few repairs, the operator must
// report the conflict and stop.
func (s *sim) insist(undo func() (undone bool)) {
	s.oracle.repairedAt = nil
	told := func() bool {
		c := conditionOf(&s.release().Status, v1alpha1.ConditionStalled)
		return c != nil && c.Reason == v1alpha1.ReasonSelectorConflict
	}
	undone := 0
	// A repair may have expired just now, so that the operator makes another one. In that case,
	// undo that one too before the check.
	for i := 0; i < 400 || i < 410 && !told(); i++ {
		if undo() {
			undone++
		}
		for range 4 {
			s.calmStep()
		}
	}
	if !told() {
		s.violate("I12", "somebody keeps undoing repairs, but condition Stalled does not report it: %s", s.whyNot())
	}
	if len(s.oracle.repairedAt) > repairsAllowed {
		s.violate("I12", "the operator does not stop its repairs: %d of them", len(s.oracle.repairedAt))
	}
}

// route returns the keys of Countersign in the selector of a Service. The other keys are those of its manifest.
func route(svc *corev1.Service) map[string]string {
	keys := maps.Clone(svc.Spec.Selector)
	maps.DeleteFunc(keys, func(key, _ string) bool { return !strings.HasPrefix(key, "countersign.dev/") })
	return keys
}

// aligned checks I2: the keys of a manifest cost a Service none of its Pods.
func (o *oracle) aligned(r record) {
	svc := r.after.(*corev1.Service)
	if !isOurs(svc) {
		return // narrowed judges the Services of a deleted Release
	}
	name := releaseName + "-" + svc.Spec.Selector[v1alpha1.ColorLabel]
	for _, d := range o.sim.deployments() {
		if d.Name == name && labelled(d) && o.tampered[name] == 0 && !matches(svc.Spec.Selector, d.Spec.Template.Labels) {
			o.sim.violate("I2", "Service %s selects %v, which no Pod of %s has", svc.Name, svc.Spec.Selector, name)
		}
	}
}

// givenBack checks I1: an orphaned Service that gets its own selector again reaches no Pod of a deleted Release.
func (o *oracle) givenBack(r record) {
	svc, rel := r.after.(*corev1.Service), o.sim.release()
	if rel == nil || rel.DeletionTimestamp == nil || rel.Status.Active != nil {
		return
	}
	for _, d := range o.sim.deployments() {
		version, _ := number(d.ResourceVersion)
		if labelled(d) && matches(svc.Spec.Selector, d.Spec.Template.Labels) && !o.excused(r.actor, version, kindDeployment) {
			o.sim.violate("I1", "Service %s gets its own selector while %s runs", svc.Name, d.Name)
		}
	}
}
