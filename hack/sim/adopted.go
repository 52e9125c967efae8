// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"maps"

	"github.com/countersign/countersign/api/v1alpha1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// legacyName is the Deployment that a Release may adopt.
const legacyName = "earlier"

var legacyLabels = map[string]string{"app": legacyName}

var legacyKey = key{kindDeployment, types.NamespacedName{Namespace: namespace, Name: legacyName}}

// createLegacy creates a Deployment that receives traffic before there is a Release, in some
// simulations.
func (s *sim) createLegacy() {
	if s.rng.IntN(3) > 0 || s.parts.ports.on {
		return // the Service does not exist yet
	}
	t := template(s.newImage(good))
	t.Labels = maps.Clone(legacyLabels)
	_, err := s.server.create("platform", &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: legacyName},
		Spec: appsv1.DeploymentSpec{
			Replicas: ptr(int32(1 + s.rng.IntN(2))), Template: t, Selector: &metav1.LabelSelector{MatchLabels: maps.Clone(legacyLabels)},
		},
	})
	s.must(err)
	s.routeToLegacy()
	s.seen.add("simulations with a Deployment to adopt")
}

func (s *sim) routeToLegacy() {
	inStorage(s, serviceKey("shop"), func(svc *corev1.Service) { svc.Spec.Selector = maps.Clone(legacyLabels) })
}

// takeOver makes the Release adopt the Deployment, in most cases.
func (s *sim) takeOver(rel *v1alpha1.Release) {
	if s.server.get(legacyKey) != nil && s.rng.IntN(8) > 0 {
		rel.Spec.Replicas = ptr(max(*rel.Spec.Replicas, 2))
	}
}

// routedToLegacy checks a Service that the operator switches to the adopted Deployment. That is only
// allowed before the first promotion, to undo a change by somebody else. Later, anybody could start
// a Pod with the labels of that selector.
func (o *oracle) routedToLegacy(r record) {
	rel, after := o.sim.release(), r.after.(*corev1.Service)
	if rel == nil || rel.Status.Active != nil || rel.Status.Adopted.Selector(after.Name) == nil {
		o.sim.violate("I1", "Service %s selects %v, and anybody can create Pods with these labels", after.Name, after.Spec.Selector)
	}
	o.sim.seen.add("services routed back to the adopted Deployment")
}

// adopted checks I1 and I3: the status of the first promotion has a rollback target, which is a
// copy of the adopted Deployment.
func (o *oracle) adopted(actor string, c *commitment, now *v1alpha1.ReleaseStatus) {
	if now.Active != nil || now.Previous == nil {
		return
	}
	to := now.Previous.Revision
	was, copied := o.sim.server.get(legacyKey).(*appsv1.Deployment), o.sim.deployment(to.Color)
	image := ""
	if copied != nil {
		image = copied.Spec.Template.Spec.Containers[0].Image
	}
	if !o.excused(actor, o.tampered[legacyName], kindDeployment) && !o.excused(actor, o.tampered[releaseName+"-"+string(to.Color)], kindDeployment) &&
		named(image) != held(was) {
		o.sim.violate("I1", "the rollback target of epoch %d is %s, which is not a copy of the adopted Deployment", c.epoch, image)
	}
	c.active = to.Digest
	o.offered[to.Digest] = offer{image: named(image), runs: o.sim.stored(image)}
	o.promoted[to.Digest] = &commitment{to: to, image: named(image), landed: true}
	o.sim.seen.add("copies of the adopted Deployment")
}

// legacyKept checks I3 and I12: the operator scales the adopted Deployment to zero only once, after
// the first observation.
func (o *oracle) legacyKept(r record) {
	rel := o.sim.release()
	if rel == nil || rel.Status.Adopted == nil || rel.Status.Active == nil || rel.Status.Active.CompletionTime == nil {
		o.sim.violate("I3", "Deployment %s is scaled down while the first revision is observed", r.key.Name)
	}
	o.sim.seen.add("adopted Deployments scaled down")
}
