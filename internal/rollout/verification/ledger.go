// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package verification

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/world"
)

func (v *Verifier) stateOf(instance *world.Instance, pod *world.Pod) v1alpha2.ContentState {
	return v1alpha2.StateOfContent(v.status.PodContent, instance.Slot.Workload, pod.ContentHash)
}

// record sets the state of some content. Promoted content stays promoted, also if a candidate has it again.
func (v *Verifier) record(workload, hash string, state v1alpha2.ContentState) {
	entry := world.Find(v.status.PodContent, func(c *v1alpha2.PodContent) bool { return c.Workload == workload && c.Hash == hash })
	switch {
	case hash == "":
	case entry == nil:
		v.status.PodContent = append(v.status.PodContent, v1alpha2.PodContent{Workload: workload, Hash: hash, State: state})
	case entry.State != v1alpha2.ContentPromoted:
		entry.State = state
	}
}

func (v *Verifier) recordIfNew(workload, hash string, state v1alpha2.ContentState) {
	if v1alpha2.StateOfContent(v.status.PodContent, workload, hash) == "" {
		v.record(workload, hash, state)
	}
}

// recordPromotedContent adds what the active revision runs, and the color of the previous one.
func (v *Verifier) recordPromotedContent() {
	active := v.status.Active
	if active == nil {
		return
	}
	revisions := []v1alpha2.RevisionStatus{active.RevisionStatus}
	if previous := v.status.Previous; previous != nil {
		revisions = append(revisions, previous.RevisionStatus)
	}
	for _, promoted := range revisions {
		for _, deployment := range v.in.EnvironmentOf(&promoted) {
			v.record(deployment.Slot.Workload, promoted.Label(), v1alpha2.ContentPromoted)
		}
	}
	v.activeContent = map[string]string{}
	if content := v.in.ContentOf(&active.RevisionStatus); content != nil {
		for _, workload := range content.InPlace() {
			v.activeContent[workload.Name] = inplace.ContentHash(content, &workload)
			v.record(workload.Name, v.activeContent[workload.Name], v1alpha2.ContentPromoted)
			isAdopted := func(pod world.Pod) bool { return pod.ContentHash == v1alpha2.AdoptedContent }
			if slices.ContainsFunc(v.in.StatefulSetNamed(workload.Name).Pods, isAdopted) { // They serve until the operator replaces them.
				v.record(workload.Name, v1alpha2.AdoptedContent, v1alpha2.ContentPromoted)
			}
		}
	}
}

// recordInheritedMembers adds the Pods that an earlier Release has left to a StatefulSet which a promotion adopts. They lack
// v1alpha2.AdoptedContent, but also have to serve until the operator replaces them one at a time.
func (v *Verifier) recordInheritedMembers(completed *v1alpha2.SwitchStatus) {
	if !completed.Reason.Promotes() {
		return
	}
	for _, instance := range v.in.InstancesOf(&completed.To) {
		if instance.StatefulSet == nil || world.HasPromotedStatefulSet(v.in.Release.Status.Active, instance.Name) {
			continue
		}
		for _, pod := range instance.Pods {
			v.recordIfNew(instance.Slot.Workload, pod.ContentHash, v1alpha2.ContentPromoted)
		}
	}
}

// recordApprovedContent revokes all approvals but those of the Pods that the candidate has been permitted to start.
func (v *Verifier) recordApprovedContent(gateIsClosed bool) {
	for i := range v.status.PodContent {
		if entry := &v.status.PodContent[i]; entry.State == v1alpha2.ContentApproved {
			entry.State = v1alpha2.ContentRevoked
		}
	}
	cand := v.status.Candidate
	if cand == nil || cand.Digest == "" || cand.Halted != nil || gateIsClosed {
		return
	}
	if v.in.StartsAfterApproval(cand) && cand.Size == v1alpha2.FullSize {
		for _, deployment := range v.in.NewestEnvironment(cand.Color) {
			v.record(deployment.Slot.Workload, cand.RevisionHash, v1alpha2.ContentApproved)
		}
	}
	content := cmp.Or(v.in.StoredRevision(cand.Digest), &revision.Stored{})
	for _, name := range cand.StartedWorkloads {
		if workload := content.Workload(name); workload != nil {
			v.record(name, inplace.ContentHash(&content.Revision, workload), v1alpha2.ContentApproved)
		}
	}
}

// recordAdoptedContent adds the Pods of the Deployments that an earlier Release has left, and that an in-place update will replace.
func (v *Verifier) recordAdoptedContent() {
	for i := range v.in.Instances {
		if instance := &v.in.Instances[i]; instance.Abandoned || (instance.Digest != "" && v.in.IsFromBackup(instance)) {
			v.adoptPodsOf(instance)
		}
	}
}

// recordRestoredContent continues the ledger of a deleted Release. For a backup, an administrator has vouched for the Pods that serve.
func (v *Verifier) recordRestoredContent(completed *v1alpha2.SwitchStatus) {
	if completed.Reason != v1alpha2.SwitchRestore {
		return
	}
	v.status.PodContent = nil
	if memory := v.in.MemoryOfDeletedRelease(&completed.To); memory != nil {
		v.status.PodContent = slices.Clone(memory.PodContent)
		return
	}
	for _, instance := range v.in.InstancesOf(&completed.To) {
		v.adoptPodsOf(instance)
	}
}

func (v *Verifier) adoptPodsOf(instance *world.Instance) {
	v.recordIfNew(instance.Slot.Workload, instance.RevisionHash, v1alpha2.ContentPromoted)
	for _, pod := range instance.Pods {
		v.recordIfNew(instance.Slot.Workload, pod.ContentHash, v1alpha2.ContentPromoted)
	}
}

// forgetContentWithoutPods drops the entries that no Pod has, and that no Deployment can start again. It runs only with a switch, which
// writes the status anyway.
func (v *Verifier) forgetContentWithoutPods() {
	v.status.PodContent = slices.DeleteFunc(v.status.PodContent, func(content v1alpha2.PodContent) bool {
		mayRunIt := func(instance *world.Instance) bool {
			if instance.Slot.Workload != content.Workload || !instance.Slot.Kind.KeepsPods() {
				return false
			}
			isUpdating := instance.Exists && (!instance.HasRolledOut() || instance.WantsExtraPods)
			hasPod := slices.ContainsFunc(instance.Pods, func(pod world.Pod) bool { return pod.ContentHash == content.Hash })
			return isUpdating || hasPod || instance.RevisionHash == content.Hash
		}
		return world.Find(v.in.Instances, mayRunIt) == nil
	})
}
