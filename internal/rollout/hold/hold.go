// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package hold is the stage that keeps the team's template of a StatefulSet from starting Pods. Package statefulset explains how, and
// package inplace updates the StatefulSets of the active revision. For any other one, this stage chooses what a missing Pod runs:
//
//	the StatefulSet                                     a missing Pod comes from
//	ran before the Release listed it                    the adopted revision
//	is new                                              nothing, until the candidate may start it
//	has lost its approval to start                      nothing, and stage verification terminates its Pods
//	was promoted before, or comes from a backup         the operator's last revision
//
// The adopted Pods get the labels of their slot before the first promotion. So a switch keeps all of them in their Services and in DNS,
// while the operator replaces them one by one.
//
// The operator never deletes or scales a StatefulSet. It gives one back to its team when no traffic and no automatic rollback need it.
package hold

import (
	"cmp"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// StatefulSets holds the StatefulSets that the Release needs, and returns the next status.heldStatefulSets.
func StatefulSets(in *world.World, out *effect.Output, r promoted.Revisions) (held map[string]v1alpha2.HeldStatefulSet) {
	for _, name := range neededNames(in, r) {
		instance := in.StatefulSetNamed(name)
		entry, mayHold := nextEntry(in, r, instance)
		if !mayHold {
			out.WakeBy(in.Now.Add(world.FastPollInterval)) // No watch reports it before it has the label.
			continue
		}
		if held == nil {
			held = map[string]v1alpha2.HeldStatefulSet{}
		}
		held[name] = entry
		if instance.StatefulSet == nil {
			continue
		}
		if isOfOtherRelease(in, instance) {
			out.WakeBy(in.Now.Add(world.PollInterval))
			continue
		}
		if !in.Holds(instance) {
			out.WakeBy(in.Now.Add(world.PollInterval)) // Without the webhook, the write sets no partition.
			out.DoLater(effect.HoldStatefulSet{Name: name, UID: instance.UID})
			continue
		}
		for _, object := range instance.StatefulSet.OwnRevisions {
			if object.Invalid {
				out.Delete(effect.ControllerRevision, object.Name, object.UID, "its data does not match its name")
			}
		}
		if !world.HasPromotedStatefulSet(r.Active, name) {
			keepWithoutActiveRevision(in, out, instance, entry.AdoptedRevision)
		}
	}
	releaseOthers(in, out, held)
	return held
}

// neededNames lists the StatefulSets of the spec, of the active revision and its Services, and of the target of an automatic rollback.
// A StatefulSet that has started early stays in the list until it has no revision from which Kubernetes could keep creating Pods.
func neededNames(in *world.World, r promoted.Revisions) (names []string) {
	var refs []v1alpha2.ConfigRef
	for _, workload := range in.Release.References() {
		refs = append(refs, workload.SourceRef())
	}
	for _, name := range slices.Sorted(maps.Keys(in.Release.Status.HeldStatefulSets)) {
		state := v1alpha2.StateOfContent(in.Release.Status.PodContent, name, in.StatefulSetNamed(name).RevisionHash)
		if state == v1alpha2.ContentApproved || state == v1alpha2.ContentRevoked {
			refs = append(refs, v1alpha2.ConfigRef{Kind: v1alpha2.StatefulSetKind, Name: name})
		}
	}
	var revisions []*v1alpha2.RevisionStatus
	if r.Active != nil {
		revisions = append(revisions, &r.Active.RevisionStatus)
	}
	if target := r.AutomaticTarget(); target != nil && r.IsObserving() {
		revisions = append(revisions, target)
	}
	if sw := in.Release.Status.Switch; sw.InFlight() {
		revisions = append(revisions, &sw.To)
	}
	for _, revision := range revisions {
		for _, source := range revision.Sources {
			refs = append(refs, source.ConfigRef)
		}
		for _, service := range revision.Services {
			refs = append(refs, v1alpha2.ConfigRef{Kind: service.Kind(), Name: service.Workload})
		}
	}
	for _, ref := range refs {
		if ref.Kind == v1alpha2.StatefulSetKind && !slices.Contains(names, ref.Name) {
			names = append(names, ref.Name)
		}
	}
	return names
}

// nextEntry adopts a running StatefulSet once its update is over, because the Pods of only one template can be replaced afterward.
func nextEntry(in *world.World, r promoted.Revisions, instance *world.Instance) (entry v1alpha2.HeldStatefulSet, mayHold bool) {
	name := instance.Slot.Workload
	set := instance.StatefulSet
	entry, wasHeld := in.Release.Status.HeldStatefulSets[name]
	entry.Release = in.Release.Name
	switch {
	case world.HasPromotedStatefulSet(r.Active, name): // Its volumes stay protected, also if another Release lists its name.
		entry.AdoptedRevision = ""
		if workload := in.ContentOf(&r.Active.RevisionStatus).StatefulSet(name); workload != nil {
			entry.Layout = workload.Layout
		}
		return entry, true
	case isOfOtherRelease(in, instance):
		return entry, false
	}
	entry.Layout = nil
	if wasHeld || set == nil || set.IsHeld {
		entry.AdoptedRevision = cmp.Or(entry.AdoptedRevision, revisionOfEarlierPods(instance, wasHeld))
		return entry, true
	}
	hasRun := len(instance.Members()) > 0 || set.CountsPods || in.HasPassed(set.CreationTime.Add(statefulset.NewFor))
	if hasRun {
		entry.AdoptedRevision = set.UpdateRevision
	}
	isUsable := in.SourceOf(name).Name != ""
	return entry, isUsable && (!hasRun || !set.IsUpdating)
}

// revisionOfEarlierPods returns the revision to adopt for a StatefulSet that got its partition from a deleted Release, or when it was
// created again after kubectl delete --cascade=orphan. It is empty unless all Pods come from the team, and predate the hold.
func revisionOfEarlierPods(instance *world.Instance, wasHeld bool) string {
	set := instance.StatefulSet
	members := instance.Members()
	if set == nil || len(members) == 0 || len(set.OwnRevisions) > 0 || statefulset.IsOwnRevision(set.CurrentRevision) {
		return ""
	}
	revision := members[0].ControllerRevision
	for _, pod := range members {
		predatesHold := !wasHeld || pod.CreationTime.Before(set.CreationTime)
		if !predatesHold || statefulset.IsOwnRevision(pod.ControllerRevision) {
			return ""
		}
		if pod.ControllerRevision == set.CurrentRevision {
			revision = set.CurrentRevision
		}
	}
	return revision
}

func isOfOtherRelease(in *world.World, instance *world.Instance) bool {
	set := instance.StatefulSet
	return set != nil && set.Owner != "" && set.Owner != in.Release.Name
}

// keepWithoutActiveRevision follows the table in the package comment.
func keepWithoutActiveRevision(in *world.World, out *effect.Output, instance *world.Instance, adopted string) {
	set := instance.StatefulSet
	state := v1alpha2.StateOfContent(in.Release.Status.PodContent, instance.Slot.Workload, instance.RevisionHash)
	wanted := set.OwnRevision
	switch {
	case state == v1alpha2.ContentRevoked:
		out.DeleteRevisionsOf(set, "") // Scaling to zero could delete its claims.
		wanted = adopted
	case adopted != "" && !in.StartedEarly(instance.Slot):
		out.DeleteRevisionsOf(set, "")
		wanted = adopted
		labelAdoptedPods(in, out, instance)
	}
	// At zero replicas, Kubernetes would keep moving the pointer while the webhook is down.
	if wanted != "" && wanted != set.CurrentRevision && instance.Replicas > 0 {
		out.Do(effect.SelectRevision{Seen: effect.SeenInstanceOf(instance), Revision: wanted})
	}
}

// labelAdoptedPods stops as soon as a Service selects these labels, because it would give traffic to a Pod that had none.
func labelAdoptedPods(in *world.World, out *effect.Output, instance *world.Instance) {
	if IsRouted(in, instance) || in.NotInIndex {
		return
	}
	for _, pod := range instance.StatefulSet.UnlabeledPods {
		if !pod.Terminating {
			out.DoLater(effect.LabelAdoptedPod{StatefulSet: instance.Name, Name: pod.Name, UID: pod.UID})
		}
	}
}

// IsRouted reports whether a Service of the Release selects the labels of an instance.
func IsRouted(in *world.World, instance *world.Instance) bool {
	return slices.ContainsFunc(in.Services, func(svc world.Service) bool { return svc.Slot() == instance.Slot })
}

// releaseOthers gives back the StatefulSets that the Release no longer holds. Kubernetes would delete a Pod that it may not replace, so
// that waits for the ReleaseIndex. If a policy denies the team's Pods, the StatefulSet keeps its partition and its present ones.
func releaseOthers(in *world.World, out *effect.Output, held map[string]v1alpha2.HeldStatefulSet) {
	for _, former := range in.FormerSources {
		_, isHeld := held[former.Name]
		_, isInIndex := in.StatefulSetsInIndex[former.Name]
		if !former.IsStatefulSet || isHeld || isInIndex || !out.IsDue(apply.PruningSettlesAt(former.UnusedSince)) {
			continue
		}
		out.DoLater(effect.ReleaseStatefulSet{Name: former.Name, Generation: former.Generation, Resume: former.MayRunAlone})
		if !former.MayRunAlone {
			out.RecordWarningEvent(effect.EventRiskDetected, "StatefulSet "+former.Name+" has left the Release, and a policy denies "+
				"the Pods of its template. It keeps its present Pods, and starts no update")
		}
	}
}
