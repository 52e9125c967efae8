// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// podLog records which Pods may serve. It never reads status.podContent, and it outlives the Release, as Pods do.
type podLog struct {
	// activations are the revisions that have been active, oldest first. The judges of I1 have compared each with the votes.
	activations []v1alpha2.RevisionStatus
	// promotedAt is the version since which each Pod has been part of an active revision.
	promotedAt map[string]int64
	// draining has the terminating Pods whose Deployment has had another template.
	draining map[string]bool
	// unapprovedSince has the Pods that should terminate.
	unapprovedSince repairs
	// neededApproval has the revision hashes of the colors that started after their approval.
	neededApproval map[string]bool
	// planted has the names of the Pods from plantPod.
	planted map[string]bool
	// unprotected has those of them that ran beside a worker whose protection people had ended. The next Release adopts them,
	// until its first update is over.
	unprotected map[string]bool
	// forged has the podLine of each template that the intruder changed in place. Its Pods have the labels of promoted content,
	// so only the repair of the Deployment replaces them (I12).
	forged map[string]bool
}

func newPodLog() podLog {
	return podLog{
		promotedAt:     map[string]int64{},
		draining:       map[string]bool{},
		neededApproval: map[string]bool{},
		planted:        map[string]bool{},
		unprotected:    map[string]bool{},
		forged:         map[string]bool{},
	}
}

func hasRoutingLabel(p *corev1.Pod) bool {
	return p.Labels[v1alpha2.ColorLabel]+p.Labels[v1alpha2.InPlaceLabel]+p.Labels[v1alpha2.RoutableLabel] != ""
}

func lineOfPod(p *corev1.Pod) string { return podLine(&corev1.PodTemplateSpec{Spec: p.Spec}) }

// runsContentOf reports whether a Pod has an image, arguments and configuration that people could see under a digest.
func (o *oracle) runsContentOf(p *corev1.Pod, digest string) bool {
	offered := o.everOffered[digest]
	container := &p.Spec.Containers[0]
	runsWorkload := func(name string) bool {
		isBlueGreen := imageOf(p) == offered.blueGreen[name] && len(container.Args) == 0
		return isBlueGreen || strings.HasPrefix(offered.parts[partKey(kindDeployment, name)], lineOfPod(p))
	}
	if !slices.ContainsFunc(workloadNamesOf(p.Labels["app"]), runsWorkload) {
		return false
	}
	stored := o.contents[digest]
	return stored == nil || !slices.ContainsFunc(container.EnvFrom, func(from corev1.EnvFromSource) bool {
		return !slices.ContainsFunc(stored.Config, func(c v1alpha2.ConfigSnapshot) bool { return c.Copy == nameIn(from) })
	})
}

func nameIn(from corev1.EnvFromSource) string {
	if from.SecretRef != nil {
		return from.SecretRef.Name
	}
	return from.ConfigMapRef.Name
}

// activated records a new active revision, and its running Pods.
func (o *oracle) activated(revision *v1alpha2.RevisionStatus) {
	o.activations = append(o.activations, *revision)
	for _, p := range live[*corev1.Pod](o.sim, kindPod, nil) {
		o.noteIfPromoted(p, revision)
	}
}

func (o *oracle) noteIfPromoted(p *corev1.Pod, revision *v1alpha2.RevisionStatus) {
	isBlueGreen := func(name string) bool { return o.everOffered[revision.Digest].blueGreen[name] != "" }
	isInPlace := p.Labels[v1alpha2.InPlaceLabel] != "" && !slices.ContainsFunc(workloadNamesOf(p.Labels["app"]), isBlueGreen)
	isInItsSlot := isInPlace || p.Labels[v1alpha2.ColorLabel] == string(revision.Color)
	if o.promotedAt[p.Name] == 0 && p.DeletionTimestamp == nil && isInItsSlot && o.runsContentOf(p, revision.Digest) {
		o.promotedAt[p.Name] = o.sim.server.version
	}
}

// promotedPodsStay checks I25 for each write, also during faults: the operator neither takes a promoted Pod out of its Services, nor
// shortens its drain. It has to read the Release again first, and only a promotion after that read excuses it.
func (o *oracle) promotedPodsStay(r record) {
	was, _ := r.before.(*corev1.Pod)
	now, _ := r.after.(*corev1.Pod)
	if was == nil && activeIn(o.sim.release()) != "" {
		o.noteIfPromoted(now, &o.activations[len(o.activations)-1])
	}
	if now != nil && o.drainsAfterItsRevision(now) {
		o.draining[now.Name] = true
	}
	if !isOperator(r.actor) || was == nil || now == nil {
		return
	}
	grace := *orElse(now.DeletionGracePeriodSeconds, 0) // Only a rollback that needs the color deletes a Pod by force.
	limitsGrace := grace > 0 && grace != *orElse(was.DeletionGracePeriodSeconds, 0)
	if !limitsGrace && (hasRoutingLabel(was) == hasRoutingLabel(now) || o.drainsAfterItsRevision(was)) {
		return
	}
	confirmedAt, isConfirmed := o.sim.operatorNamed(r.actor).looked[o.sim.releaseKey()]
	if !isConfirmed {
		o.sim.violate("I25", "the operator terminates Pod %s without a live read of the Release", now.Name)
	}
	if at := o.promotedAt[now.Name]; at > 0 && at <= confirmedAt && !o.wasReplaced(was) {
		o.sim.violate("I25", "the operator terminates Pod %s, which runs the promoted %s", now.Name, imageOf(now))
	}
	switch {
	case o.planted[now.Name]:
		o.sim.seen.add("unapproved endpoints terminated")
	case o.sim.pods[now.Name].isKept:
		o.sim.seen.add("Pods of a kept ReplicaSet terminated")
	default:
		o.sim.seen.add("grace periods limited")
	}
}

// unapprovedPodsGo checks I25 when there are no faults: a Pod that needed an approval to start terminates soon after losing it, even
// without a Service. So does a Pod that a Release has adopted with a worker, after the first update of that worker.
func (o *oracle) unapprovedPodsGo() {
	s := o.sim
	if worker := s.workerNamed("mail"); worker != nil && !labelled(worker) {
		maps.Copy(o.unprotected, o.planted)
	}
	var overdue []string
	for _, p := range live(s, kindPod, func(p *corev1.Pod) bool { return labelled(p) && o.promotedAt[p.Name] == 0 && !hasEnded(p) }) {
		hasOutlivedUpdate := o.unprotected[p.Name] && o.servesMail(p) && o.updateIsOver("mail")
		hasLostApproval := o.startedByApproval(p) && !o.mayRun(p)
		if s.canRepair() && (hasOutlivedUpdate || hasLostApproval) {
			overdue = append(overdue, fmt.Sprintf("Pod %s runs %s without an approval", p.Name, imageOf(p)))
		}
	}
	o.unapprovedSince = o.awaitRepairs(overdue, o.unapprovedSince)
}

// servesMail reports whether the Service of the worker mail selects a Pod, and the operator has the stored revision to compare it with.
func (o *oracle) servesMail(p *corev1.Pod) bool {
	selector := selectorIn(o.sim.server.get(serviceKey(mailService)))
	return slices.Contains(o.listedNames(), mailService) && matches(selector, p.Labels) && o.sim.storedRevision(o.serving) != nil
}

// startedByApproval reports whether a Pod may run only with an approval. For a color, I21 decides when its Deployment must stop it.
func (o *oracle) startedByApproval(p *corev1.Pod) bool {
	hash := p.Labels[v1alpha2.RevisionLabel]
	if hash == "" {
		return !o.planted[p.Name]
	}
	d := o.sim.deploymentOf(p.Labels[v1alpha2.WorkloadLabel], v1alpha2.Color(p.Labels[v1alpha2.ColorLabel]))
	isWanted := d != nil && *d.Spec.Replicas > 0 && d.Spec.Template.Labels[v1alpha2.RevisionLabel] == hash
	return o.neededApproval[hash] && !isWanted
}

// mayRun reports whether the content of a Pod has been promoted, or has a current approval and has not failed.
func (o *oracle) mayRun(p *corev1.Pod) bool {
	rel := o.sim.release()
	return o.runsPromotedContent(p) || (rel != nil && o.runsContentOf(p, onOffer(rel)) && o.candidateIsApproved(rel))
}

// updateIsOver reports whether the observation has ended, and a worker has rolled out.
func (o *oracle) updateIsOver(name string) bool {
	rel := o.sim.release()
	worker := o.sim.workerNamed(name)
	if activeIn(rel) == "" || rel.Status.Active.CompletionTime == nil || worker == nil {
		return false
	}
	return worker.Status.Replicas == worker.Status.UpdatedReplicas && worker.Status.AvailableReplicas >= *worker.Spec.Replicas
}

// wasReplaced reports whether an in-place Pod has earlier content than its Deployment, and no user needs it any more.
func (o *oracle) wasReplaced(p *corev1.Pod) bool {
	worker := o.sim.workerNamed(p.Labels[v1alpha2.InPlaceLabel])
	if worker == nil || worker.Spec.Template.Labels[v1alpha2.ContentLabel] == p.Labels[v1alpha2.ContentLabel] {
		return false
	}
	return o.updateIsOver(p.Labels[v1alpha2.InPlaceLabel])
}

// drainsAfterItsRevision reports whether a terminating Pod has had another template than the Deployment of its color. The same
// template can return, if a revision Service gets its earlier address again.
func (o *oracle) drainsAfterItsRevision(p *corev1.Pod) bool {
	if p.DeletionTimestamp == nil || p.Labels[v1alpha2.ColorLabel] == "" {
		return false
	}
	d := o.sim.deploymentOf(p.Labels[v1alpha2.WorkloadLabel], v1alpha2.Color(p.Labels[v1alpha2.ColorLabel]))
	return o.draining[p.Name] || d == nil || p.Labels[templateHashLabel] != o.sim.hashOf(d)
}
