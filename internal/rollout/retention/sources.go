// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// inheritMetadata gives the labels and annotations of each source to the object that runs its present template. An object with an
// older template keeps its metadata, because a label such as app.kubernetes.io/version would be wrong there.
func (u *State) inheritMetadata() {
	active := u.serving.Active
	if active == nil || u.traffic.IsSwitching() || active.RevisionHash != u.in.RevisionHash {
		return
	}
	for _, source := range u.in.AllSources() {
		heir := u.in.Deployment(active.Color)
		switch {
		case source.CronJob:
			heir = u.in.Part(world.PartID{Kind: v1alpha1.PartCronJob, Name: source.Part}).Deployment
		case source.Part != "":
			heir = u.in.Worker(source.Part).Deployment
		}
		if heir.Exists && !heir.Foreign && heir.Inherited != source.Metadata.Stamp() {
			u.out.DoLast(effect.InheritMetadata{Ref: effect.Ref{Kind: string(source.Kind()), Name: heir.Name}, Metadata: source.Metadata})
		}
	}
}

// endDeferrals removes each v1alpha1.DeferredReplicasAnnotation that has no effect any more. It would otherwise return
// when an autoscaler chooses that number again.
func (u *State) endDeferrals() {
	active := u.serving.Active
	if active == nil {
		return
	}
	if u.in.Release.Annotations[v1alpha1.DeferredReplicasAnnotation] != "" && !u.in.DefersReplicas(active, "") {
		u.out.DoLast(effect.RemoveAnnotations{Annotations: []string{v1alpha1.DeferredReplicasAnnotation}})
	}
	for _, source := range u.in.AllSources() {
		if source.DeferredReplicas != "" && !u.in.DefersReplicas(active, source.Part) {
			u.out.DoLast(effect.EndDeferral{Name: source.Name, Generation: source.Generation})
		}
	}
}
