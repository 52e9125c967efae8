// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"context"
	"encoding/json"
	"maps"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/workload/servicespec"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// deleteActiveService deletes an active Service without admission. Soon afterward, people create it again.
func (s *sim) deleteActiveService() {
	name := activeServices[0]
	switch exists := s.server.get(serviceKey(name)) != nil; {
	case exists && s.parts.ports.chance(12):
		s.must(s.server.remove(intruder, serviceKey(name), nil))
	case !exists && s.parts.ports.chance(200):
		s.createService(name)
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

// changePorts changes the port of a Service in its manifest, or moves the application to another port. Sometimes the
// developer forgets to move the target ports, too.
func (s *sim) changePorts() {
	p := s.parts.ports
	if !p.chance(10) {
		return
	}
	n := p.rng.IntN(4)
	if n == 0 {
		s.editPort(p.writer(), activeServices[0], togglePort)
		return
	}
	var listens int32
	err := s.edit(dave, func(rel *v1alpha2.Release) {
		port := &rel.Spec.Template.Spec.Containers[0].Ports[0]
		port.ContainerPort = 8080 + 9090 - port.ContainerPort
		listens = port.ContainerPort
	})
	if err == nil && n > 1 {
		s.retarget(p.writer(), listens)
	}
}

// retarget writes a target port into the manifests of all Services.
func (s *sim) retarget(u user, listens int32) {
	for _, name := range activeServices {
		s.editPort(u, name, func(port *corev1.ServicePort) { port.TargetPort = intstr.FromInt32(listens) })
	}
}

// writeService creates or updates a Service through admission, and reports whether that was allowed. The simulations without admission
// policies skip the webhook for a Service that no Release owns, so that they have Services without a receipt.
func (s *sim) writeService(u user, next *corev1.Service) bool {
	have := s.server.get(keyOf(next))
	admitted := client.Object(next)
	isReviewed := isOurs(have) || (s.weather.guards && s.server.get(indexKey) != nil)
	if isReviewed && !s.down {
		handler := webhook.ServiceWebhook{ConfigWebhook: s.configWebhook(false), Live: s.handler.Live}
		isTooLarge := next.Size() > maxServiceBytes
		if isTooLarge && !handler.Handle(context.Background(), admissionRequest(s, u, have, admitted)).Allowed {
			s.logf("%s cannot write Service %s, because it is too large", u.name, next.Name)
			return false
		}
		admitted = s.admitObject(handler.Handle, u, have, next)
	}
	write := s.server.update
	if have == nil {
		write = s.server.create
	}
	_, err := write(u.name, admitted)
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		s.logf("%s cannot write Service %s: %v", u.name, next.Name, err)
		return false
	}
	s.must(err)
	return true
}

// applySelector merges the selector in the manifest of a Service into the live one, as each Helm upgrade does.
func (s *sim) applySelector(u user, name string) {
	have, _ := s.server.get(serviceKey(name)).(*corev1.Service)
	if have == nil || s.down || matches(ownSelector(name), servicespec.Selector(have)) {
		return
	}
	next := have.DeepCopy()
	next.Spec.Selector = labels.Merge(next.Spec.Selector, ownSelector(name))
	s.writeService(u, next)
}

// editPort changes the port in the manifest of a Service, and sends it through the real webhook as Helm does.
func (s *sim) editPort(u user, name string, change func(*corev1.ServicePort)) {
	have, _ := s.server.get(serviceKey(name)).(*corev1.Service)
	if have == nil || s.down || isSquatted(have) || isPadded(have) {
		return
	}
	port := manifestPort(have)
	if change(&port); port == manifestPort(have) {
		return
	}
	next := have.DeepCopy()
	next.Spec.Ports = []corev1.ServicePort{port}
	cannotSign := !s.calm && s.parts.ports.chance(150)
	handler := webhook.ServiceWebhook{ConfigWebhook: s.configWebhook(cannotSign), Live: s.handler.Live}
	_, err := s.server.update(u.name, s.admitObject(handler.Handle, u, have, next))
	s.must(err)
}

// changePortAtEnd lets bob change only a port, and approve it. Others have to approve it too.
func (s *sim) changePortAtEnd() {
	if !s.parts.ports.chance(400) {
		return
	}
	before := activeIn(s.release())
	s.editPort(bob, activeServices[0], togglePort)
	s.awaitCandidate("the candidate of a port")
	s.approveAlone(bob)
	s.approveUntil("the promotion of a port", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != before })
	s.rest("after the promotion of a port")
	s.seen.add("changes of only a port at the end")
}

func togglePort(port *corev1.ServicePort) { port.Port = 161 - port.Port }

// manifestPort returns the port that people last wrote for a Service.
func manifestPort(svc *corev1.Service) corev1.ServicePort {
	var recorded corev1.ServiceSpec
	if labelled(svc) && json.Unmarshal([]byte(svc.Annotations[v1alpha2.PortsAnnotation]), &recorded) == nil {
		return recorded.Ports[0]
	}
	return svc.Spec.Ports[0]
}

// offeredPorts returns the ports in the manifests of the Services of a spec. It leaves out a Service that people have
// written since the decision of the operator began, because the digest may cover its earlier port.
func (o *oracle) offeredPorts(actor string, spec *v1alpha2.ReleaseSpec) map[string]corev1.ServicePort {
	ports := map[string]corev1.ServicePort{}
	for _, ref := range spec.Services {
		if disables(spec, ref.Name) {
			continue // The revision has only its name.
		}
		if svc, exists := o.sim.server.get(serviceKey(ref.Name)).(*corev1.Service); exists && !o.excused(actor, o.writtenAt[ref.Name], kindService) {
			ports[ref.Name] = manifestPort(svc)
		}
	}
	return ports
}

// portsSwitched checks I1: the write of a selector also gives a Service the approved ports of its revision, and the
// selected Pods listen on them.
func (o *oracle) portsSwitched(svc *corev1.Service, c *commitment) {
	want, offered := o.offered[c.to.Digest].ports[svc.Name]
	if !offered {
		return
	}
	has := svc.Spec.Ports[0]
	if has.Port != want.Port || has.TargetPort != want.TargetPort {
		o.sim.violate("I1", "epoch %d switches Service %s with port %d to %s, want %d to %s", c.epoch, svc.Name, has.Port, &has.TargetPort, want.Port, &want.TargetPort)
	}
	for _, p := range live(o.sim, kindPod, func(p *corev1.Pod) bool { return matches(svc.Spec.Selector, p.Labels) && imageOf(p) == c.image }) {
		if listens := o.sim.pods[p.Name].port; p.DeletionTimestamp == nil && listens != has.TargetPort.IntVal {
			o.sim.violate("I1", "epoch %d switches Service %s to port %s, but Pod %s listens on %d", c.epoch, svc.Name, &has.TargetPort, p.Name, listens)
		}
	}
	if from, had := o.offered[c.active].ports[svc.Name]; had && from != want {
		o.sim.seen.add("ports switched by " + string(c.reason))
	}
}

// insist undoes the operator's repairs again and again. After a few repairs, the operator must
// report the conflict and stop.
func (s *sim) insist(undo func() (undone bool)) {
	s.oracle.repairedAt = nil
	told := func() bool {
		c := conditionOf(&s.release().Status, v1alpha2.ConditionStalled)
		return c != nil && c.Reason == v1alpha2.ReasonSelectorConflict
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
	if o.losesItsWorkload(svc) {
		return // A candidate can have the Deployment of that name, and the Service must not reach it.
	}
	name := nameInColor(svc.Spec.Selector[v1alpha2.WorkloadLabel], v1alpha2.Color(svc.Spec.Selector[v1alpha2.ColorLabel]))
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
