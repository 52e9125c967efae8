// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Pods have the addresses of their revision Services, and any other Service can get the address of a deleted one. So such a Service
// outlives each Pod of its revision.

// restoreRevisionServices keeps the Services of the active revision and of the rollback target, and the addresses in their Pods.
// A target without Pods keeps them too, so that no quota can delay a rollback.
func restoreRevisionServices(in *world.World, out *effect.Output, r promoted.Revisions) {
	if r.Active == nil {
		return
	}
	revisions := []v1alpha2.RevisionStatus{r.Active.RevisionStatus}
	if target := r.Target(in); target.Readiness != promoted.None {
		target.Color = r.Active.Color.Other()
		revisions = append(revisions, target.RevisionStatus)
	}

	for _, of := range revisions {
		if in.ContentOf(&of) == nil {
			continue // The operator cannot know its Services, so its Pods stay as they are.
		}
		needed := in.RevisionServicesOf(&of)
		out.EnsureRevisionServices(needed)
		out.UpdateHostAliases(slices.DeleteFunc(in.EnvironmentOf(&of), func(d *world.Instance) bool {
			return !d.IsManaged() || d.RevisionHash != of.Label() || !promoted.WasWrittenFrom(in, &of, d)
		}), needed)
	}
}

// deleteUnusedRevisionServices deletes the Services that belong to no revision in the status, no Deployment and no Pod.
func deleteUnusedRevisionServices(in *world.World, out *effect.Output, status *v1alpha2.ReleaseStatus) {
	for _, svc := range in.RevisionServices {
		runsRevision := func(d *world.Instance) bool { return d.RevisionHash == svc.Label }
		isInDeployment := in.InColors(v1alpha2.Blue, v1alpha2.Green).Any(runsRevision)
		if !svc.Terminating && !isInDeployment && !hasLabel(status, svc.Label) && len(podsWithLabel(in, svc.Label)) == 0 {
			out.CleanUp(effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID}, "no revision and no Pod uses this revision Service")
		}
	}
}

// hasLabel reports whether a revision in the status can start Pods with a revision label.
func hasLabel(status *v1alpha2.ReleaseStatus, label string) bool {
	if status.Candidate != nil && status.Candidate.RevisionHash == label {
		return true
	}
	if status.Active == nil && status.Adopted != nil && status.Adopted.RevisionHash == label { // Later, it is a promoted revision, or none.
		return true
	}
	return slices.ContainsFunc(status.PromotedRevisions(), func(of *v1alpha2.RevisionStatus) bool { return of.Label() == label })
}

func podsWithLabel(in *world.World, label string) []world.Pod {
	pods := slices.Concat(in.InColors(v1alpha2.Blue, v1alpha2.Green).Pods(), in.UnroutedPods)
	return slices.DeleteFunc(pods, func(pod world.Pod) bool { return pod.Ended || pod.ContentHash != label })
}

// maxPodOwners keeps a Service small. The Pods of a revision terminate at about the same time.
const maxPodOwners = 64

// leaveRevisionServices gives each revision Service of a deleted Release to the staying Deployments and the Pods of its revision, so that
// Kubernetes deletes it after them. It owns nothing itself, and so keeps no application running.
func leaveRevisionServices(in *world.World, out *effect.Output, staying []*world.Instance) {
	for _, svc := range in.RevisionServices {
		var owners []effect.Ref
		for _, instance := range staying {
			if instance.RevisionHash == svc.Label {
				owners = append(owners, effect.InstanceRef(instance))
			}
		}
		pods := podsWithLabel(in, svc.Label)
		for _, pod := range pods[:min(len(pods), maxPodOwners)] {
			owners = append(owners, effect.Ref{Kind: effect.Pod, Name: pod.Name, UID: pod.UID})
		}

		switch ref := (effect.Ref{Kind: effect.Service, Name: svc.Name, UID: svc.UID}); {
		case svc.Terminating:
		case len(owners) > 0:
			out.Do(effect.Orphan{Ref: ref, Owners: owners, Protected: true})
		default:
			out.Do(effect.Delete{Ref: ref, Because: "the Release was deleted, and no Pod uses this revision Service"})
		}
	}
}
