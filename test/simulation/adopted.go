// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
)

func (s *sim) legacy() *appsv1.Deployment {
	d, _ := s.server.get(sourceKey(kindDeployment, s.legacyName)).(*appsv1.Deployment)
	return d
}

// replicaSetOf returns the ReplicaSet of a Deployment that ran before the Release, or nil. It has the same name.
func (s *sim) replicaSetOf(name string) *appsv1.ReplicaSet {
	set, _ := s.server.get(key{kindReplicaSet, types.NamespacedName{Namespace: namespace, Name: name}}).(*appsv1.ReplicaSet)
	return set
}

// createLegacy creates a Deployment that receives traffic before there is a Release, in some simulations. In most of
// these, it has the labels of the Release's Pods, and the Release lists it in spec.workloads.
func (s *sim) createLegacy() {
	if s.rng.IntN(3) > 0 && !s.parts.app.ranBefore || s.parts.ports.on || s.parts.app.colorless {
		return // the Service does not exist yet
	}
	t := template(s.newImage(good))
	s.legacyName = releaseName
	if s.rng.IntN(8) == 0 && !s.parts.optional.on {
		s.legacyName = "earlier"
		t.Labels = map[string]string{"app": s.legacyName}
	}
	d := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: s.legacyName},
		Spec: appsv1.DeploymentSpec{
			Replicas: ptr(int32(1 + s.rng.IntN(2))), Template: t, Selector: &metav1.LabelSelector{MatchLabels: maps.Clone(t.Labels)},
		},
	}
	created, err := s.server.create(dave.name, d) // it is older than Countersign
	s.must(err)
	s.deploymentController(created.(*appsv1.Deployment))
	inStorage(s, serviceKey("shop"), func(svc *corev1.Service) { svc.Spec.Selector = maps.Clone(t.Labels) })
}

// takeOver gives a new Release the template of the Deployment that it adopts, unless that is paused.
func (s *sim) takeOver(rel *v1alpha2.Release) {
	if s.legacyName != releaseName {
		return
	}
	if d := s.legacy(); !d.Spec.Paused {
		rel.Spec.Template = *d.Spec.Template.DeepCopy()
	}
	s.seen.add("simulations with an adopted Deployment")
}

// followTemplate gives a Deployment one ReplicaSet, which follows its template unless it is paused. It returns nil if there is none.
func (s *sim) followTemplate(d *appsv1.Deployment) *appsv1.ReplicaSet {
	set := s.replicaSetOf(d.Name)
	if d.Spec.Paused || set != nil && set.Labels[templateHashLabel] == s.hashOf(d) {
		return set
	}
	if set != nil {
		s.must(s.server.remove("deployment-controller", keyOf(set), nil))
	}
	set = &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: d.Name, Labels: maps.Clone(d.Spec.Template.Labels),
		OwnerReferences: []metav1.OwnerReference{{Name: d.Name, UID: d.UID, Controller: ptr(true)}},
	}}
	set.Labels[templateHashLabel], set.Spec.Template = s.hashOf(d), *d.Spec.Template.DeepCopy()
	created, err := s.server.create("deployment-controller", set)
	s.must(err)
	return created.(*appsv1.ReplicaSet)
}

// runLegacy runs the Pods of the Deployment.
func (s *sim) runLegacy(d *appsv1.Deployment) {
	set := s.followTemplate(d)
	if set == nil {
		s.trimPods(s.podsOf(d), 0)
		return
	}
	running := d.DeepCopy()
	running.Spec.Template, s.hashes[running] = set.Spec.Template, set.Labels[templateHashLabel]
	s.rollPods(running)
	delete(s.hashes, running)
	next := set.DeepCopy()
	next.Spec.Replicas, next.Status.ReadyReplicas = d.Spec.Replicas, d.Status.ReadyReplicas
	next.Status.Replicas = d.Status.Replicas
	_, err := s.server.put("deployment-controller", verbUpdate, set, next)
	s.must(err)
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
func (o *oracle) adopted(actor string, c *commitment, now *v1alpha2.ReleaseStatus) {
	if now.Active != nil || now.Previous == nil {
		return
	}
	to := now.Previous.RevisionStatus
	image := o.offered[c.to.Digest].image // without Services, the template is a worker that has not run yet
	if !o.sim.parts.app.colorless {
		image = o.copiedImage(actor, c, to.Color)
	}
	c.active = to.Digest
	first := o.offered[c.to.Digest]
	runs := map[string]string{releaseName: o.sim.stored(image)}
	target := offer{image: named(image), runs: runs, services: first.services, parts: o.partsBefore(first.spec, to.Digest)}
	if !o.sim.parts.app.colorless { // The other blue/green workloads have never run.
		target.blueGreen = map[string]string{releaseName: named(image)}
	}
	for _, worker := range first.spec.Workers {
		if k := partKey(kindDeployment, worker.Name); target.parts[k] == first.parts[k] {
			target.workersOfFirstCandidate = append(target.workersOfFirstCandidate, worker)
		}
	}
	o.offered[to.Digest] = target
	o.everOffered[to.Digest] = o.offered[to.Digest]
	o.storedAsOffered(to.Digest)
	o.targetShown(c, to.Digest)
	o.promoted[to.Digest] = &commitment{to: to, image: named(image), landed: true}
	o.sim.seen.add("copies of the adopted Deployment")
}

// copiedImage returns the image of the copy in a color, which has to be that of the old Pods.
func (o *oracle) copiedImage(actor string, c *commitment, color v1alpha2.Color) (image string) {
	if copied := o.sim.deployment(color); copied != nil {
		image = copied.Spec.Template.Spec.Containers[0].Image
	}
	was := o.sim.replicaSetOf(o.sim.legacyName).Spec.Template.Spec.Containers[0].Image
	if named(image) == named(was) {
		return image
	}
	if !o.excused(actor, o.tampered[releaseName+"-"+string(color)], kindDeployment) {
		o.sim.violate("I1", "the rollback target of epoch %d is %s, which is not a copy of the adopted Deployment", c.epoch, image)
	}
	return was
}

// legacyKept checks I17: the operator resumes the Deployment only if that starts no other template.
func (o *oracle) legacyKept(r record) {
	was, now := r.before.(*appsv1.Deployment), r.after.(*appsv1.Deployment)
	set := o.sim.replicaSetOf(now.Name)
	if was.Spec.Paused && !now.Spec.Paused && (set == nil || set.Labels[templateHashLabel] != o.sim.hashOf(now)) {
		o.sim.violate("I17", "Deployment %s is resumed, and starts %s", now.Name, held(now))
	}
}

// oldPodsKept checks I2 and I3: the operator deletes the old Pods only after an observation.
func (o *oracle) oldPodsKept(r record) {
	if !isOperator(r.actor) || isOurs(r.before) {
		return
	}
	if rel := o.sim.release(); len(o.promoted) == 0 && (rel == nil || rel.Status.Active == nil) {
		o.sim.violate("I2", "the old Pods are deleted before the first promotion")
	}
	if r.key.Name != o.sim.legacyName {
		o.oldWorkerEnds(r)
		return
	}
	o.sim.seen.add("old Pods deleted")
}
