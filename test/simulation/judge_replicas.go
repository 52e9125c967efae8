// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"encoding/json"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// replicaLog predicts the replica count of the active Deployment by the rule in docs/user-guide/scaling.md. It follows the writes, and
// ignores the annotation in which the webhook records the same rule. For example, v1 is active with 4 replicas:
//
//	write              replicas of v1
//	v2 and 1 replica   4, until v2 is promoted
//	v3 and 2 replicas  still 4
//	only 3 replicas    3
type replicaLog struct {
	// isDeferred says for each resourceVersion of the Release whether spec.replicas was lowered together with a new revision.
	isDeferred map[string]bool
	// retained is the replica count that each Deployment has to keep while spec.replicas is deferred.
	retained map[string]int32
}

func newReplicaLog() replicaLog {
	return replicaLog{isDeferred: map[string]bool{}, retained: map[string]int32{}}
}

// sizesAtRest checks I12: the active Deployment has exactly spec.replicas, or exactly the retained count.
func (s *sim) sizesAtRest(rel *v1alpha2.Release) {
	active := rel.Status.Active
	if active == nil {
		return
	}
	d := s.deployment(active.Color)
	if d == nil {
		return
	}
	want := *rel.Spec.Replicas
	if retained := s.oracle.retained[d.Name]; retained > want && s.oracle.defersReplicas(rel, active) {
		want = retained
		s.seen.add("retained replica counts")
	}
	if *d.Spec.Replicas != want {
		s.violate("I12", "Deployment %s has %d replicas, want %d", d.Name, *d.Spec.Replicas, want)
	}
}

func (o *oracle) trackReplicas(r record) {
	switch after := r.after.(type) {
	case *v1alpha2.Release:
		if before, isUpdate := r.before.(*v1alpha2.Release); isUpdate {
			o.isDeferred[after.ResourceVersion] = o.isDeferredAfter(before, after)
		}
	case *appsv1.Deployment:
		if r.before == nil {
			delete(o.retained, after.Name)
		}
		if r.before == nil || *r.before.(*appsv1.Deployment).Spec.Replicas != *after.Spec.Replicas {
			o.retained[after.Name] = o.retainedAfterScaling(r.actor, after)
		}
	}
}

func (o *oracle) isDeferredAfter(before, after *v1alpha2.Release) bool {
	wasDeferred := o.isDeferred[before.ResourceVersion]
	if *after.Spec.Replicas == *before.Spec.Replicas {
		return wasDeferred
	}
	isLowered := *after.Spec.Replicas < *before.Spec.Replicas
	isNewRevision := ownContentOf(before.Spec) != ownContentOf(after.Spec)
	return isNewRevision && (isLowered || wasDeferred)
}

// retainedAfterScaling returns the count that a Deployment retains after an actor has scaled it. An operator that has read a
// deferred count may only raise the active Deployment to that count, so its own write never sets the expectation.
func (o *oracle) retainedAfterScaling(actor string, d *appsv1.Deployment) int32 {
	by := o.sim.operatorNamed(actor)
	if by == nil || by.run == nil || by.run.read == nil {
		return *d.Spec.Replicas
	}
	read := by.run.read
	active := cmp.Or(by.run.wrote, read).Status.Active
	isActive := active != nil && d.Name == releaseName+"-"+string(active.Color)
	if isActive && o.defersReplicas(read, active) {
		return max(o.retained[d.Name], *read.Spec.Replicas)
	}
	return *d.Spec.Replicas
}

// defersReplicas reports whether spec.replicas is meant for another revision than the active one.
func (o *oracle) defersReplicas(rel *v1alpha2.Release, active *v1alpha2.ActiveStatus) bool {
	if !o.isDeferred[rel.ResourceVersion] {
		return false
	}
	var promoted v1alpha2.ReleaseSpec
	if content := o.offered[active.Digest].content; content != "" {
		o.sim.must(json.Unmarshal([]byte(content), &promoted))
	}
	return ownContentOf(promoted) != ownContentOf(rel.Spec)
}

// ownContentOf is contentOf without the content of the sources, which users change in a separate write.
func ownContentOf(spec v1alpha2.ReleaseSpec) string {
	if len(spec.Workloads) > 0 {
		spec.Template = corev1.PodTemplateSpec{}
	}
	return contentOf(spec)
}
