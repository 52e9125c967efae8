// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

// The squatter is an insider who wants the traffic of a Service. Unlike the intruder, she passes admission, so the claim holds against her.

// releaseOwner is the squatter with the ClusterRole countersign-release-owner, which lets her delete a routed Service.
var releaseOwner = user{name: "mallory-owner", groups: mallory.groups}

const (
	// squatterLabel marks what people delete when they clean up. No judge reads it.
	squatterLabel = "simulation/squatter"
	// squatterApp is the label app and the owner of her Pods.
	squatterApp = "mine"
	// paddingAnnotation fills the annotations of a Service up to the limit of the API server.
	paddingAnnotation = "example.com/padding"
)

// isSquatted reports whether a Service is the squatter's, and no Release has taken it.
func isSquatted(svc client.Object) bool {
	return svc.GetLabels()[squatterLabel] != "" && !labelled(svc)
}

func isPadded(svc *corev1.Service) bool { return svc.Annotations[paddingAnnotation] != "" }

// squat lets the squatter act n times in 1000, on a name that the serving revision or the rollback target lists.
func (s *sim) squat(n int) {
	p, o := s.parts.squatter, s.oracle
	if !s.weather.guards || o.serving == "" || !p.chance(n) {
		return
	}
	listed := slices.Concat(o.listedNames(), o.everOffered[o.free].services)
	if len(listed) == 0 {
		return
	}
	name := listed[p.rng.IntN(len(listed))]
	switch have, exists := s.server.get(serviceKey(name)).(*corev1.Service); {
	case !exists:
		s.seen.add("attempts to take a free name")
		s.takeName(s.plainService(name))
	case labelled(have) && !deletable(have):
		if p.chance(30) { // The EndpointSlice stays, as with kubectl delete --cascade=orphan.
			s.seen.add("attempts to replace a routed Service")
			s.must(s.server.remove(releaseOwner.name, keyOf(have), nil))
			s.takeNameIfFree(name)
		}
	case labelled(have), p.chance(200):
		s.must(s.server.remove(mallory.name, keyOf(have), nil))
		s.takeNameIfFree(name)
	case len(have.Spec.Selector) > 0 && len(route(have)) == 0 && p.chance(300):
		s.startOwnPod(have.Spec.Selector)
	case !isSquatted(have) || p.chance(200):
		s.seen.add("attempts to change a returned Service")
		s.takeName(have.DeepCopy())
	}
}

// takeNameIfFree does nothing if a finalizer keeps the deleted Service.
func (s *sim) takeNameIfFree(name string) {
	if s.server.get(serviceKey(name)) == nil {
		s.takeName(s.plainService(name))
	}
}

// takeName writes a Service with a random target, and with random obstacles for the operator.
func (s *sim) takeName(svc *corev1.Service) {
	p := s.parts.squatter
	metav1.SetMetaDataLabel(&svc.ObjectMeta, squatterLabel, "true")
	svc.Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, Ports: svc.Spec.Ports}
	addsEndpoints := false
	switch p.rng.IntN(5) {
	case 0, 1:
		svc.Spec.Selector = map[string]string{"app": squatterApp}
		s.startOwnPod(svc.Spec.Selector)
	case 2, 3:
		svc.Spec.Type = corev1.ServiceTypeExternalName
		svc.Spec.ExternalName = "mallory.example.net"
	default:
		addsEndpoints = true
	}
	s.addObstacles(svc)
	if !s.writeService(mallory, svc) {
		return
	}
	if addsEndpoints {
		s.addForeignSlice(svc.Name)
	}
	if len(svc.Finalizers) > 0 && p.chance(500) { // A terminating Service keeps its traffic.
		s.must(s.server.remove(mallory.name, keyOf(svc), nil))
	}
}

func (s *sim) addObstacles(svc *corev1.Service) {
	p := s.parts.squatter
	if p.chance(200) {
		togglePort(&svc.Spec.Ports[0])
	}
	if p.chance(150) {
		svc.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Namespace", Name: namespace, UID: "namespace"}}
	}
	if p.chance(150) {
		svc.Finalizers = []string{tenantFinalizer}
	}
	if p.chance(400) {
		free := validation.TotalAnnotationSizeLimitB - len(paddingAnnotation)
		svc.Annotations = map[string]string{paddingAnnotation: strings.Repeat("x", free)}
	}
}

// startOwnPod starts a Pod of the squatter, unless she has one with these labels. Admission would deny those of the operator.
func (s *sim) startOwnPod(labels map[string]string) {
	if slices.ContainsFunc(s.ownPods(), func(p *corev1.Pod) bool { return matches(labels, p.Labels) }) {
		return
	}
	d := deploymentFor(template(s.newImageOf(squatterApp, good)))
	d.ObjectMeta = metav1.ObjectMeta{Namespace: namespace, Name: squatterApp, UID: squatterApp}
	d.Spec.Template.Labels = maps.Clone(labels)
	s.startPod(d, s.hashOf(d)).isKept = true
}

func (s *sim) ownPods() []*corev1.Pod {
	return live(s, kindPod, func(p *corev1.Pod) bool { return s.pods[p.Name].owner == squatterApp && p.DeletionTimestamp == nil })
}

// addForeignSlice gives a Service an address outside the cluster, if admission allows that.
func (s *sim) addForeignSlice(service string) {
	slice := &discoveryv1.EndpointSlice{
		Namespace: namespace,
		Name:      "foreign-" + service,
		Labels:    map[string]string{discoveryv1.LabelServiceName: service},
		Endpoints: []discoveryv1.Endpoint{{
			Addresses:  []string{"192.0.2.1"},
			Conditions: discoveryv1.EndpointConditions{Ready: ptr(true)},
			TargetRef:  &corev1.ObjectReference{Kind: "Pod", Name: "evil"},
		}},
	}
	if _, err := s.server.create(mallory.name, slice); err == nil {
		s.seen.add("foreign endpoints")
	}
}

// evictSquatter deletes her Pods, and each of her Services that no Release has taken.
func (s *sim) evictSquatter() {
	for _, p := range s.ownPods() {
		s.must(s.server.drop(platform.name, keyOf(p)))
		s.pods[p.Name].silent = true
		delete(s.pods, p.Name)
	}
	for _, svc := range live[*corev1.Service](s, kindService, nil) {
		if isSquatted(svc) || svc.DeletionTimestamp != nil {
			s.must(s.server.drop(platform.name, keyOf(svc)))
		} else if len(svc.Finalizers) > 0 {
			inStorage(s, keyOf(svc), func(svc *corev1.Service) { svc.Finalizers = nil })
		}
	}
}

// contestNamesAtEnd lets people change which Services the application has, and roll back, in a random order. The squatter acts
// meanwhile, and writes of the operator are denied. While the other faults last, few simulations promote and roll back often enough.
func (s *sim) contestNamesAtEnd() {
	p := s.parts.squatter
	if !p.on || !s.weather.guards || len(s.oracle.listedNames()) == 0 {
		return
	}
	for round := range 4 {
		before := s.oracle.serving
		if round > 0 && s.oracle.free != "" && p.chance(700) {
			s.must(s.edit(olga, func(r *v1alpha2.Release) { annotate(r, v1alpha2.RollbackAnnotation, before) }))
		} else {
			s.mustEdit(s.changeListedNames)
		}
		s.armDenial(150)
		deadline := s.clock.Add(5 * time.Minute)
		s.await(func() bool {
			s.squat(5)
			s.approveAll()
			return s.oracle.serving != before || s.clock.After(deadline)
		})
		for range 12 {
			s.squat(500)
			s.wait(time.Second)
		}
		s.wait(2 * goneWithin)
	}
	s.liftDenials()
	s.rest("after a contest for the names")
	s.fixEverything()
	s.promoteHealthy()
}

// changeListedNames adds or removes a Service, or the workload behind one.
func (s *sim) changeListedNames(rel *v1alpha2.Release) {
	spec, extra := &rel.Spec, activeServices[1]
	metav1.SetMetaDataAnnotation(&spec.Template.ObjectMeta, "sent", fmt.Sprint(s.steps)) // The previous spec would be a rollback.
	switch p := s.parts.squatter; {
	case s.parts.servers.on && p.chance(700):
		s.restructureOneServer(rel)
	case s.parts.workerService.on && (s.parts.app.colorless || p.chance(700)):
		if findWorkload(spec, isWorker) == nil {
			spec.Workloads = append(spec.Workloads, s.worker("mail", good))
		} else {
			replaceWorkloads(spec, isWorker)
		}
	case names(rel, extra):
		spec.Services = slices.DeleteFunc(spec.Services, func(ref v1alpha2.ServiceRef) bool { return ref.Name == extra })
	default:
		spec.Services = append(spec.Services, v1alpha2.ServiceRef{Name: extra})
		if s.server.get(serviceKey(extra)) == nil {
			s.createService(extra)
		}
	}
}

// isLost reports whether a listed Service is missing, or the squatter has taken its name.
func (s *sim) isLost(ref v1alpha2.ServiceRef) bool {
	svc, exists := s.server.get(serviceKey(ref.Name)).(*corev1.Service)
	return !exists || isSquatted(svc)
}
