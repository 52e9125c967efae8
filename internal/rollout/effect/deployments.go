// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Scale sets the replicas of a color.
func (o *Output) Scale(c v1alpha1.Color, replicas int32, because string) {
	deployment := o.in.Deployment(c)
	o.Do(Scale{
		Color:           c,
		Generation:      deployment.Generation,
		ResourceVersion: deployment.ResourceVersion,
		Replicas:        replicas,
		Resume:          deployment.Paused,
		Because:         because,
	})
}

// EnsureConfigCopies creates missing copies. It returns false if another object has to be deleted
// first.
func (o *Output) EnsureConfigCopies(config []v1alpha1.ConfigCopy) bool {
	free := true
	for _, c := range config {
		switch have := o.in.CopyOf(c); {
		case o.in.CopyIsUsable(c):
		case have == nil:
			o.Do(CopyConfig{ConfigCopy: c})
		case have.Unused && have.Hash == c.Hash && c.Hash != "":
			o.Do(MarkConfig{ConfigRef: have.ConfigRef, ResourceVersion: have.ResourceVersion})
		case !have.Foreign && !have.Unread:
			free = false
			o.Do(Delete{Ref: CopyRef(*have), Because: "this copy has other data than the revision needs"})
		default:
			free = false
		}
	}
	return free
}

// NewApplyDeployment returns the write that deploys a revision to a color. A candidate, a rollback, a deleted Deployment and the
// copy of adopted Pods all get their Deployment from here.
//
//guard:i1
func NewApplyDeployment(in *world.World, r *revision.Revision, hash string, c v1alpha1.Color, replicas int32) ApplyDeployment {
	return ApplyDeployment{
		Color:                   c,
		Generation:              in.Deployment(c).Generation,
		RevisionHash:            hash,
		Replicas:                replicas,
		Template:                r.Render(r.Workload(v1alpha1.BlueGreen, "")).Template,
		MinReadySeconds:         r.Spec.MinReadySeconds,
		ProgressDeadlineSeconds: r.Spec.ProgressDeadlineSeconds,
		EndOld:                  true,
		Metadata:                in.Source.Metadata,
		ChangesMetadata:         in.Source.Metadata.Stamp() != in.Deployment(c).Inherited,
	}
}

// EnsureRevisionIsStored creates the ControllerRevision of a revision if it is missing, and reports whether it exists.
//
//guard:i1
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

// ReplaceLostPods deletes the Pods of a color whose node does not answer, because a switch needs them. Kubernetes would
// replace them only after five minutes, while a rolling update or its undo would start new Pods at once.
func (o *Output) ReplaceLostPods(color v1alpha1.Color) {
	for _, pod := range o.in.Deployment(color).Pods {
		if pod.OnLostNode {
			o.Delete(Pod, pod.Name, pod.UID, "a switch needs this Pod, and its node does not answer")
		}
	}
}
