// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"strconv"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// workerDeadline is Kubernetes' default for progressDeadlineSeconds, which must exceed minReadySeconds.
const workerDeadline = 600

// applyPart writes the Deployment or CronJob of a part, and records what admission made of it.
func (a *Actor) applyPart(ctx context.Context, rel *v1alpha1.Release, p effect.ApplyPart) error {
	owners, err := a.ownersOfRelease(ctx, rel)
	if err != nil {
		return err
	}
	if p.Content != nil {
		p.Content = p.Content.DeepCopy()
		listApprovedKeys(p.Content.Pod())
	}
	object := caches.BlankPart(rel, p.Seen.PartID)
	if p.Seen.UID != "" {
		err = a.patch(ctx, object, partPatch(rel, p, owners))
	} else if err = a.Client.Create(ctx, newPart(object, rel, p, owners)); err != nil {
		err = fmt.Errorf("create %s %s/%s: %w", p.Seen.ObjectKind(), rel.Namespace, object.GetName(), err)
	}
	if err != nil {
		return err
	}
	a.PartsWritten[p.Seen.PartID] = world.Fingerprint(p.Sent, world.StoredHash(object))
	return nil
}

func partLabels(rel *v1alpha1.Release, part string) map[string]string {
	return map[string]string{v1alpha1.ReleaseLabel: rel.Name, v1alpha1.PartLabel: part}
}

func partAnnotations(p effect.ApplyPart) map[string]string {
	return map[string]string{v1alpha1.EpochAnnotation: strconv.FormatInt(p.Epoch, 10), v1alpha1.PartHashAnnotation: p.Sent}
}

// newPart fills the blank object of a part.
func newPart(object client.Object, rel *v1alpha1.Release, p effect.ApplyPart, owners []metav1.OwnerReference) client.Object {
	object.SetLabels(inheritedLabels(rel, nil, partLabels(rel, p.Seen.Name)))
	object.SetAnnotations(partAnnotations(p))
	p.Metadata.WriteTo(object)
	object.SetOwnerReferences(owners)
	switch object := object.(type) {
	case *appsv1.Deployment:
		object.Spec = appsv1.DeploymentSpec{
			Replicas: p.Replicas, Selector: &metav1.LabelSelector{MatchLabels: partLabels(rel, p.Seen.Name)}, Template: p.Content.Template,
			Strategy: p.Content.Strategy, MinReadySeconds: p.Content.MinReadySeconds,
			ProgressDeadlineSeconds: new(p.Content.MinReadySeconds + workerDeadline), RevisionHistoryLimit: new(int32(keptReplicaSets)),
		}
	case *batchv1.CronJob:
		object.Spec = p.Content.CronJob
		object.Spec.Suspend = &p.Suspend
	}
	return object
}

// partPatch tests the epoch and not the generation, so that an autoscaler cannot delay a rollback. A patch that keeps
// the content tests both, because the operator trusts the result of its own write.
//
//guard:i19
func partPatch(rel *v1alpha1.Release, p effect.ApplyPart, owners []metav1.OwnerReference) Patch {
	patch := Patch{}.Test(p.Seen.UID, "metadata", "uid")
	if annotations := partAnnotations(p); p.Seen.Epoch == "" { // it may have no annotations at all
		patch = patch.Test(p.Seen.ResourceVersion, "metadata", "resourceVersion").Set(annotations, "metadata", "annotations")
	} else {
		patch = patch.Test(p.Seen.Epoch, "metadata", "annotations", v1alpha1.EpochAnnotation)
		for _, key := range []string{v1alpha1.EpochAnnotation, v1alpha1.PartHashAnnotation} {
			patch = patch.Set(annotations[key], "metadata", "annotations", key)
		}
	}
	c := p.Content
	switch {
	case c == nil:
		patch = patch.Test(p.Seen.Generation, "metadata", "generation")
	case c.Kind == v1alpha1.PartCronJob:
		patch = patch.Set(c.CronJob, "spec")
	default:
		patch = patch.Set(c.Template, "spec", "template").Set(c.Strategy, "spec", "strategy").Set(false, "spec", "paused").
			Set(c.MinReadySeconds, "spec", "minReadySeconds").Set(c.MinReadySeconds+workerDeadline, "spec", "progressDeadlineSeconds")
	}
	if c != nil && len(owners) > 0 { // a backup or a deleted Release may have left the object
		patch = patch.Set(owners, "metadata", "ownerReferences")
	}
	if c != nil {
		patch = patch.Set(rel.Name, "metadata", "labels", v1alpha1.ReleaseLabel)
	}
	if p.Seen.Kind == v1alpha1.PartCronJob {
		return patch.Set(p.Suspend, "spec", "suspend")
	}
	if p.Replicas != nil {
		return patch.Set(*p.Replicas, "spec", "replicas")
	}
	return patch
}

// runOnce creates the same Job as kubectl create job --from=cronjob.
//
//guard:i19
func (a *Actor) runOnce(ctx context.Context, rel *v1alpha1.Release, r effect.RunOnce) error {
	c := caches.BlankPart(rel, r.Seen.PartID).(*batchv1.CronJob)
	if err := a.Client.Get(ctx, client.ObjectKeyFromObject(c), c); err != nil {
		return fmt.Errorf("get CronJob %s/%s: %w", c.Namespace, c.Name, err)
	}
	if string(c.UID) != r.Seen.UID || c.Generation != r.Seen.Generation {
		return ChangedError("CronJob " + c.Name)
	}
	job := &batchv1.Job{ObjectMeta: c.Spec.JobTemplate.ObjectMeta, Spec: c.Spec.JobTemplate.Spec}
	job.Namespace = rel.Namespace
	job.Name = r.Job
	owner := metav1.OwnerReference{APIVersion: "batch/v1", Kind: effect.CronJob, Name: c.Name, UID: c.UID, Controller: new(true)}
	job.OwnerReferences = []metav1.OwnerReference{owner}
	metav1.SetMetaDataAnnotation(&job.ObjectMeta, "cronjob.kubernetes.io/instantiate", "manual")
	if err := a.Client.Create(ctx, job); client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("create Job %s/%s: %w", job.Namespace, job.Name, err)
	}
	return nil
}
