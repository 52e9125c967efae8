// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/world"
)

// NewScale returns the write that sets the replicas of a Deployment, and resumes it.
func NewScale(deployment *world.Instance, replicas int32, because string) Scale {
	return Scale{
		Slot:            deployment.Slot,
		Generation:      deployment.Generation,
		ResourceVersion: deployment.ResourceVersion,
		Replicas:        replicas,
		Resume:          deployment.Paused,
		Because:         because,
	}
}

// EnsureConfigCopies creates missing snapshots. It returns false if another object has to be deleted
// first.
func (o *Output) EnsureConfigCopies(config []v1alpha2.ConfigSnapshot) bool {
	free := true
	for _, c := range config {
		switch have := o.in.CopyOf(c); {
		case o.in.CopyIsUsable(c):
		case have == nil:
			o.Do(CopyConfig{ConfigSnapshot: c})
		case have.Unused && have.Hash == c.Hash && c.Hash != "":
			o.Do(MarkConfig{ConfigRef: have.ConfigRef, ResourceVersion: have.ResourceVersion})
		case !have.Foreign && !have.Unread:
			free = false
			o.Do(Delete{Ref: CopyRef(*have), Because: "this snapshot does not have the data that the revision needs"})
		default:
			free = false
		}
	}
	return free
}

// EnsureRevisionIsStored creates the ControllerRevision of a revision if it is missing, and reports whether it exists.
func (o *Output) EnsureRevisionIsStored(r *revision.Stored, label string) (exists bool) {
	have := o.in.RevisionObject(r.Digest)
	if have != nil && have.Invalid {
		o.WakeBy(o.in.Now.Add(world.PollInterval)) // stage retention deletes it, and it may lack the label for a watch
	} else if have == nil {
		o.DoLater(StoreRevision{Stored: r, Label: label})
	}
	return have != nil && !have.Invalid
}

// DeleteUnusedPreviews deletes preview Services that the spec no longer names.
func (o *Output) DeleteUnusedPreviews() {
	for _, pv := range o.in.UnusedPreviews {
		if pv.Exists && !pv.Foreign {
			o.Do(EndPreview(pv))
		}
	}
}

// ReplaceLostPods deletes the Pods of a color whose node is unreachable, because a switch needs them. Kubernetes would
// replace them only after five minutes, while a rolling update or its undo would start new Pods immediately.
func (o *Output) ReplaceLostPods(color v1alpha2.Color) {
	for _, pod := range o.in.InColors(color).Pods() {
		if pod.OnLostNode {
			o.Delete(Pod, pod.Name, pod.UID, "a switch needs this Pod, and its node is unreachable")
		}
	}
}

// ReportDrift announces the repair of a Deployment or CronJob of the active revision.
func (o *Output) ReportDrift(instance *world.Instance) {
	o.RecordWarningEvent(EventWorkloadRestored,
		fmt.Sprintf("%s %s was modified or deleted. The operator restores the approved content", instance.Slot.Kind, instance.Name))
}
