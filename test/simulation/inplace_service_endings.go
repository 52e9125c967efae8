// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
)

// workerServiceAtEnd plays one story of a worker's Service. In the random phase, other changes usually interrupt such a story.
func (s *sim) workerServiceAtEnd() {
	p := s.parts.workerService
	if !p.on {
		return
	}
	stories := []func(){s.retargetWorkerService, s.stopEarlyStart, s.rollBackRemovedService}
	story := stories[p.rng.IntN(len(stories))]
	story()
}

// selectPods changes the selector in the manifest of mailService.
func (s *sim) selectPods(u user, app string) {
	s.oracle.mailSelector = mailSelector{app: app, author: u.name}
	have := s.server.get(serviceKey(mailService)).(*corev1.Service)
	next := have.DeepCopy()
	next.Spec.Selector = map[string]string{"app": app}
	handler := webhook.ServiceWebhook{ConfigWebhook: s.configWebhook(false), Live: s.handler.Live}
	_, err := s.server.update(u.name, s.admitObject(handler.Handle, u, have, next))
	s.must(err)
}

// promoteSpec approves the newest spec, and waits for the end of its observation.
func (s *sim) promoteSpec(what string) {
	before := activeIn(s.release())
	s.approveUntil("the promotion of "+what, func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != before })
	s.rest("after the promotion of " + what)
}

// rollBack requests a rollback, and waits for its switch.
func (s *sim) rollBack() {
	from := activeIn(s.release())
	s.must(s.edit(olga, func(r *v1alpha2.Release) { annotate(r, v1alpha2.RollbackAnnotation, from) }))
	s.expect("a rollback", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != from })
}

// expectMailEndpoints checks I4: mailService is protected, and reaches the worker mail through the approved port.
func (s *sim) expectMailEndpoints(when string) {
	s.rest(when)
	svc := s.server.get(serviceKey(mailService)).(*corev1.Service)
	isProtected := labelled(svc) && !deletable(svc)
	approved, isKnown := s.oracle.offered[activeIn(s.release())].ports[mailService]
	hasPort := !isKnown || portLine(svc.Spec.Ports[0]) == portLine(approved)
	if !isProtected || !hasPort || s.oracle.endpointsOf(mailService, partKey(kindDeployment, "mail").Name) == 0 {
		s.violate("I4", "%s, Service %s has the labels %v, and selects %v on port %s: %s",
			when, mailService, svc.Labels, svc.Spec.Selector, portLine(svc.Spec.Ports[0]), s.whyNot())
	}
}

// retargetWorkerService lets bob change only the selector, to the web Pods. That waits for the votes of others.
func (s *sim) retargetWorkerService() {
	s.selectPods(bob, releaseName)
	s.awaitCandidate("the candidate of a selector")
	s.approveAlone(bob)
	s.promoteSpec("a selector")
	if s.parts.workerService.chance(500) {
		s.rollBack()
		s.expectMailEndpoints("after the rollback of a selector")
	}
	s.selectPods(dave, "mail")
	s.promoteHealthy()
	s.seen.add("Services moved between workloads")
}

// stopEarlyStart moves the Service to a new worker, whose Pods outlive their deletion. After their start, people veto that revision,
// withdraw their approvals, or delete the Release. Then they promote another version of the worker, with the same routing labels.
func (s *sim) stopEarlyStart() {
	const name = "relay"
	addWorker := func(rel *v1alpha2.Release) {
		replaceWorkloads(&rel.Spec, func(w v1alpha2.WorkloadRef) bool { return nameOf(w) == name }, s.worker(name, good))
	}
	s.mustEdit(addWorker)
	s.selectPods(dave, name)
	s.approveUntil("an early start", func(*v1alpha2.ReleaseStatus) bool {
		return s.workerNamed(name) != nil && len(s.podsOf(s.workerNamed(name))) > 0
	})
	s.keepPods(s.workerNamed(name))

	switch s.parts.workerService.rng.IntN(3) {
	case 0:
		suffix, _ := s.suffixOf(s.release(), dave) // An author always has a veto.
		s.cast(dave, suffix, v1alpha2.RejectPrefix+onOffer(s.release()))
		s.seen.add("early starts vetoed")
		s.bringFaultsBack(20)
	case 1:
		s.withdrawAll()
		s.bringFaultsBack(20)
	default:
		s.deleteAndReturn()
		s.seen.add("Releases deleted after an early start")
	}

	s.must(s.deploy(s.oracle.offered[activeIn(s.release())].image, addWorker)) // A deletion of the Release has also deleted its hooks.
	s.promoteSpec("a new worker")
	s.releasePods()
	s.selectPods(dave, "mail")
	s.promoteHealthy()
}

// bringFaultsBack runs some steps with faults, and without people.
func (s *sim) bringFaultsBack(steps int) {
	s.calm = false
	s.storming = true
	for range steps {
		s.step()
	}
	s.storming = false
	s.stopFaults()
}

// rollBackRemovedService promotes the removal of the worker and its Service, and rolls that back. In between, the Service stays, is
// deleted, or is replaced with one for other Pods.
func (s *sim) rollBackRemovedService() {
	p := s.parts.workerService
	if p.chance(500) {
		s.keepPods(s.workerNamed("mail"))
	}
	s.mustEdit(func(rel *v1alpha2.Release) { replaceWorkloads(&rel.Spec, isWorker) })
	s.promoteSpec("the removal of a Service")
	for _, pod := range live(s, kindPod, func(pod *corev1.Pod) bool { return pod.Labels[v1alpha2.InPlaceLabel] == "mail" }) {
		if pod.DeletionTimestamp == nil {
			s.violate("I19", "Pod %s outlives the removal of its workload", pod.Name)
		}
	}
	s.releasePods()

	fate := []string{"kept", "deleted", "taken"}[p.rng.IntN(3)]
	if fate != "kept" {
		s.must(s.server.remove("platform", serviceKey(mailService), nil))
	}
	if fate == "taken" {
		svc := s.plainService(mailService)
		svc.Spec.Selector = map[string]string{"app": "other"}
		if p.chance(500) {
			togglePort(&svc.Spec.Ports[0])
		}
		s.writeService(mallory, svc)
	}
	s.rollBack()
	s.wait(10 * time.Second)
	s.applyBackendService(mailService)
	s.expectMailEndpoints("after the rollback of its removal")
	s.seen.add("rollbacks over a removed Service that was " + fate)
	s.selectPods(dave, "mail")
	s.promoteHealthy()
}
