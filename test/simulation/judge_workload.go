// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/countersign/countersign/api/v1alpha2"
)

func (o *oracle) observeDeployment(r record) {
	if r.verb != verbStatus {
		o.templateAt = r.version
	}
	if isPart(r.key.Name) {
		o.observePart(r)
		return
	}
	if !isOperator(r.actor) {
		if !isController(r.actor) {
			o.tampered[r.key.Name] = r.version
		}
		return
	}
	if d, is := r.after.(*appsv1.Deployment); is && (r.before == nil || harmOf(r.before.(*appsv1.Deployment), r) == changeOfTemplate) {
		defer func() { o.ownTemplate[d.Name] = &d.Spec.Template }()
	}
	if o.changesOnlyAddresses(r) {
		return
	}
	if o.podsStart(r); r.before == nil {
		if rel := o.sim.release(); rel != nil && rel.Status.Candidate == nil {
			o.sim.seen.add("candidates deployed before their record")
		}
		return
	}
	was := r.before.(*appsv1.Deployment)
	if was.Name == o.sim.legacyName {
		o.legacyKept(r)
		return
	}
	harm := harmOf(was, r)
	if harm == changeOfTemplate && o.restartOnly(was, r.after.(*appsv1.Deployment)) {
		return
	}
	if harm == changeOfTemplate && o.restoresActive(r) {
		o.sim.seen.add("active Deployments restored")
		return
	}
	if harm == scalingToZero && (o.readZeroFor(r.actor, workloadOf(was.Name)) || o.stopsFailedWorkload(r.actor, was)) {
		return
	}
	if harm == changeOfTemplate {
		o.goesOn()
	}
	if harm == "" {
		return
	}
	if by, version := o.use(was, r); by != "" && !o.excused(r.actor, version, kindService) && !o.excused(r.actor, version, kindSlice) {
		o.sim.violate("I2", "%s of Deployment %s, although %s", harm, was.Name, by)
	}
	o.rollbackTargetKept(was, r, harm)
}

const changeOfTemplate, scalingToZero = "change of the template", "scaling to zero"

// harmOf returns how a write affects the Pods of a Deployment, or an empty string.
func harmOf(was *appsv1.Deployment, r record) string {
	if r.after == nil {
		return "deletion"
	}
	now := r.after.(*appsv1.Deployment)
	switch {
	case !equality.Semantic.DeepEqual(was.Spec.Template, now.Spec.Template):
		return changeOfTemplate
	case *now.Spec.Replicas == 0 && *was.Spec.Replicas > 0:
		return scalingToZero
	}
	return ""
}

// use returns which Service uses a Deployment. foreign is the version at which another writer last
// changed that Service's selector.
func (o *oracle) use(d *appsv1.Deployment, r record) (by string, foreign int64) {
	for _, name := range routedServices {
		svc, _ := o.sim.server.get(serviceKey(name)).(*corev1.Service)
		if svc == nil || !o.led(svc) || !labelled(svc) && o.excused(r.actor, o.editedAt, kindRelease) {
			continue
		}
		if svc.Spec.Selector[v1alpha2.ColorLabel] == v1alpha2.ColorNone && !o.isListed(svc) {
			continue // It has left the Release before any promotion, so its last endpoints are unapproved Pods.
		}
		// A selector without a color uses only existing Pods.
		exact := svc.Spec.Selector[v1alpha2.ColorLabel] != ""
		if matches(svc.Spec.Selector, d.Spec.Template.Labels) && (exact || d.Status.ReadyReplicas > 0) {
			return fmt.Sprintf("Service %s selects its Pods", name), o.foreign[name]
		}
		if o.endpointsOf(name, d.Name) > 0 {
			return fmt.Sprintf("Service %s has endpoints of its Pods", name), o.foreign[name]
		}
	}
	return "", 0
}

// led reports whether the Release controls the selector of a Service.
func (o *oracle) led(svc *corev1.Service) bool {
	return labelled(svc) || o.isListed(svc)
}

func (o *oracle) isListed(svc *corev1.Service) bool {
	rel := o.sim.release()
	return rel != nil && names(rel, svc.Name)
}

// endpointsOf returns how many endpoints of a Service are existing Pods of a Deployment.
func (o *oracle) endpointsOf(service, deployment string) (n int) {
	for _, slice := range live[*discoveryv1.EndpointSlice](o.sim, kindSlice, nil) {
		if slice.Labels[discoveryv1.LabelServiceName] != service || isForeign(slice) {
			continue
		}
		for _, ep := range slice.Endpoints {
			if facts := o.sim.pods[ep.TargetRef.Name]; *ep.Conditions.Ready && facts != nil && facts.deployment == deployment {
				n++
			}
		}
	}
	return n
}

// rollbackTargetKept checks I3: the rollback target stays unchanged during the observation. It does
// not read the target from the status, because the operator clears it there before it overwrites
// the Deployment.
func (o *oracle) rollbackTargetKept(d *appsv1.Deployment, r record, harm string) {
	rel := o.sim.release()
	if rel == nil || rel.DeletionTimestamp != nil {
		return
	}
	st := rel.Status
	if st.Active == nil || st.Active.CompletionTime != nil || st.Active.Irreversible {
		return
	}
	former := o.promoted[o.free]
	if former == nil || colorOf(d.Name) != former.to.Color {
		return
	}
	if held(d) != o.offered[o.free].blueGreen[workloadOf(d.Name)] || o.putsBack(d, r) {
		return // another writer has already changed it
	}
	if st.Active.IdleColor == v1alpha2.IdleColorLent {
		return // lends has judged that
	}
	o.sim.violate("I3", "%s of Deployment %s, which is the rollback target while %s is observed", harm, d.Name, st.Active.Color)
}

// putsBack reports whether a write restores the operator's own template, after a write without admission has changed
// more than its image. A rollback needs that write. A valid number of a restart is no change.
func (o *oracle) putsBack(d *appsv1.Deployment, r record) bool {
	own := o.ownTemplate[d.Name]
	now, exists := r.after.(*appsv1.Deployment)
	if own == nil || !exists || *now.Spec.Replicas == 0 && *d.Spec.Replicas > 0 {
		return false
	}
	number := d.Spec.Template.Annotations[v1alpha2.RestartsAnnotation]
	forged := !equality.Semantic.DeepEqual(own.Spec, d.Spec.Template.Spec) ||
		number != own.Annotations[v1alpha2.RestartsAnnotation] && number != "" && v1alpha2.ParseNumber(number) == 0
	return forged && o.isWrittenAgain(own, &now.Spec.Template)
}

// isWrittenAgain reports whether a template is an earlier one of the operator, except for its times and the addresses of deleted Services.
func (o *oracle) isWrittenAgain(own, now *corev1.PodTemplateSpec) bool {
	return equality.Semantic.DeepEqual(withoutTimes(o.withAddressesOf(own, now)), withoutTimes(now))
}

// withoutTimes returns a template without the times of its write and of its restart.
func withoutTimes(t *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t = t.DeepCopy()
	delete(t.Annotations, v1alpha2.WrittenAnnotation)
	if v1alpha2.ParseNumber(t.Annotations[v1alpha2.RestartsAnnotation]) > 0 {
		delete(t.Annotations, v1alpha2.RestartsAnnotation)
	}
	return t
}

// restoresActive reports whether a write gives a modified active Deployment the operator's own template again. I2 allows that
// only if the running Pods stay until their replacements are ready.
func (o *oracle) restoresActive(r record) bool {
	was := r.before.(*appsv1.Deployment)
	now := r.after.(*appsv1.Deployment)
	run := o.sim.operatorNamed(r.actor).run
	active := cmp.Or(run.wrote, run.read).Status.Active
	own := o.ownTemplate[now.Name]
	if active == nil || own == nil || colorOf(now.Name) != active.Color {
		return false
	}
	wasModified := o.tampered[now.Name] > 0 && !equality.Semantic.DeepEqual(own, &was.Spec.Template)
	isOwn := o.isWrittenAgain(own, &now.Spec.Template)
	update := now.Spec.Strategy.RollingUpdate
	keepsPods := update != nil && update.MaxUnavailable.String() == "0%" && *now.Spec.Replicas == *was.Spec.Replicas
	return wasModified && isOwn && keepsPods && held(now) == o.everOffered[active.Digest].blueGreen[workloadOf(now.Name)]
}

// afterStep checks the state of the cluster after each step.
func (o *oracle) afterStep() {
	o.unapprovedPodsGo()
	o.servicesReachApprovedPods()
	o.servicesKeepServing()
	rel := o.sim.release()
	if rel == nil {
		return
	}
	o.partsFollow(rel)
	o.unapprovedPodsEnd(rel)
	if o.stoppedPodsEnd(rel); rel.Status.Active == nil {
		return
	}
	if o.promoted[rel.Status.Active.Digest] == nil {
		o.sim.violate("I1", "%s is active, but was never promoted", rel.Status.Active.Digest)
	}
	o.runsAsApproved(rel.Status.Active)
}

// stopsFailedWorkload reports whether I2 lets the operator scale an active Deployment to zero: it has failed, and has no ready Pod.
func (o *oracle) stopsFailedWorkload(actor string, d *appsv1.Deployment) bool {
	run := o.sim.operatorNamed(actor).run
	active := cmp.Or(run.wrote, run.read).Status.Active
	if active == nil || active.Stopped == nil || colorOf(d.Name) != active.Color {
		return false
	}
	o.sim.seen.add("failed workloads stopped")
	hasFailed := o.healthOf(held(d)).failed || o.meddled(active.Color)
	return hasFailed && (o.readyPods(workloadOf(d.Name), active.Color) == 0 || o.excused(actor, o.podsAt, kindPod))
}
