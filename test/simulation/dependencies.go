// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// dependencies are what the web Pods of both colors share: a backend, a database and a quota.
type dependencies struct {
	part
	// probeCallsCart is true while the readiness probe of each web Pod calls Service cart.
	probeCallsCart bool
	// databaseHolder is an image whose Pods take all connections of the database, or empty.
	databaseHolder string
	// quota limits the web Pods of both colors together. Zero means no limit.
	quota int
}

// dependencyFails reports whether the Pods of an image are unready because of other Pods.
func (s *sim) dependencyFails(image string) bool {
	d := s.parts.dependencies
	if !d.probeCallsCart && d.databaseHolder == "" || !strings.HasPrefix(image, "app:") {
		return false
	}
	cart, _ := s.server.get(serviceKey("cart")).(*corev1.Service)
	return len(live(s, kindPod, func(p *corev1.Pod) bool {
		isBadBackend := d.probeCallsCart && matches(cart.Spec.Selector, p.Labels) && s.symptom(imageOf(p)) != 0
		return isBadBackend || (imageOf(p) == d.databaseHolder && !hasEnded(p))
	})) > 0
}

// exceedsQuota reports whether a Deployment can get no further Pod. As in Kubernetes, terminating Pods count.
func (s *sim) exceedsQuota(d *appsv1.Deployment) bool {
	isWeb := func(labels map[string]string) bool {
		return labels[v1alpha2.WorkloadLabel] == releaseName && labels[v1alpha2.ColorLabel] != ""
	}
	quota := s.parts.dependencies.quota
	if quota == 0 || !isWeb(d.Spec.Template.Labels) {
		return false
	}
	return len(live(s, kindPod, func(p *corev1.Pod) bool { return isWeb(p.Labels) && !hasEnded(p) })) >= quota
}

// loseDependencyAtEnd makes the two colors compete for something, or fail together.
func (s *sim) loseDependencyAtEnd() {
	switch d := s.parts.dependencies; {
	case !d.on || s.parts.app.colorless:
	case s.parts.servers.on:
		s.rollBackBadBackend(d.chance(500))
	case d.chance(500) && !s.parts.slow.on: // A failed workload is stopped only for two minutes.
		s.rollBackDatabaseHolder()
	default:
		s.scaleUpWithinQuota(d.chance(500))
	}
}

// promoteWithCart promotes new web Pods and a new blue/green cart, and returns the image of that server.
func (s *sim) promoteWithCart(observe int32) string {
	before := activeIn(s.release())
	s.mustEdit(func(rel *v1alpha2.Release) {
		replaceWorkloads(&rel.Spec, hasApp("cart"), s.newServer("cart", "cart", v1alpha2.BlueGreen))
		rel.Spec.Template = s.template(s.newImage(good))
		rel.Spec.ObservationSeconds = observe
	})
	s.approveUntil("the promotion of a backend", func(st *v1alpha2.ReleaseStatus) bool { return st.Active.Digest != before })
	return held(s.deploymentOf("cart", s.release().Status.Active.Color))
}

// rollBackBadBackend checks I4: the previous web Pods become ready only after the rollback, so it does not wait for them.
func (s *sim) rollBackBadBackend(isRequested bool) {
	s.promoteHealthy()
	s.promoteWithCart(20)
	s.rest("after the promotion of a good backend")
	before := activeIn(s.release())

	s.ail(s.promoteWithCart(200), world.WrongAnswer, 24*time.Hour)
	s.parts.dependencies.probeCallsCart = true
	s.expect("unready web Pods", func(*v1alpha2.ReleaseStatus) bool {
		return s.oracle.readyPods(releaseName, v1alpha2.Blue)+s.oracle.readyPods(releaseName, v1alpha2.Green) == 0
	})
	if isRequested {
		s.rollBack()
	}
	s.expectRecovery("a bad backend", before)
	s.parts.dependencies.probeCallsCart = false
}

// rollBackDatabaseHolder checks I2 and I11: the previous Pods become ready only when the failed ones have terminated.
func (s *sim) rollBackDatabaseHolder() {
	s.promoteHealthy()
	before := activeIn(s.release())
	image := s.newImage(good)
	s.promoteChecked(image, 200)
	s.parts.dependencies.databaseHolder = named(image)
	s.expectRecovery("a revision that holds the database", before)
	s.parts.dependencies.databaseHolder = ""
}

func (s *sim) expectRecovery(from, digest string) {
	s.expect("the recovery from "+from, func(st *v1alpha2.ReleaseStatus) bool {
		return st.Active.Digest == digest && s.oracle.served(releaseName) > 0
	})
	s.rest("after the recovery from " + from)
	s.seen.add("recoveries from " + from)
	s.promoteHealthy()
}

// scaleUpWithinQuota checks I3: the active Pods get the capacity of the previous revision, or of a waiting candidate.
func (s *sim) scaleUpWithinQuota(isObserving bool) {
	s.promoteHealthy()
	s.scaleTo(2)
	s.rest("before a quota")
	if isObserving {
		s.promoteChecked(s.newImage(good), 200)
	} else {
		s.apply(s.newImage(good), 20)
		s.awaitCandidate("a candidate beside a quota")
	}
	s.parts.dependencies.quota = 4
	s.scaleTo(3)
	s.expect("capacity for the active Pods", func(st *v1alpha2.ReleaseStatus) bool {
		return s.oracle.readyPods(releaseName, st.Active.Color) == 3
	})
	s.wait(5 * time.Minute)
	s.parts.dependencies.quota = 0
	s.seen.add("scale-ups within a quota")
	s.promoteHealthy()
}
