// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// readParts reads the Deployments and CronJobs of the parts, and which copies they still use. pods are all Pods of the Release.
func (o *Observer) readParts(ctx context.Context, w *world.World, pods []corev1.Pod) error {
	labeled, err := o.listLabeledParts(ctx, &w.Release)
	if err != nil {
		return err
	}
	ids := slices.Concat(labeled, neededParts(w))
	slices.SortFunc(ids, func(a, b world.PartID) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind)) })
	for _, id := range slices.Compact(ids) {
		if err := o.readPart(ctx, w, id, pods); err != nil {
			return err
		}
	}

	for i := range pods {
		pod := &pods[i]
		if pod.Labels[v1alpha1.PartLabel] != "" && !hasEnded(pod) {
			addPartCopies(w, pod, pod.Spec)
		}
	}
	return o.readPartJobs(ctx, w)
}

// neededParts returns the parts of the spec, and those that are active or can become active in this decision.
func neededParts(w *world.World) (ids []world.PartID) {
	for _, part := range w.Spec.Parts() {
		ids = append(ids, world.IDOf(part.Workload))
	}
	status := &w.Release.Status
	for _, promoted := range status.PromotedRevisions() {
		stored := w.StoredRevision(promoted.Digest)
		if stored == nil {
			continue
		}
		if promoted.Digest == status.RollbackTarget() && !status.Switch.IsPatchingServices() {
			continue // the previous revision becomes active only after a switch
		}
		for _, part := range stored.Parts() {
			ids = append(ids, world.IDOf(part))
		}
	}
	return ids
}

// listLabeledParts finds the parts that have an object, whether or not a revision still has them.
func (o *Observer) listLabeledParts(ctx context.Context, rel *v1alpha1.Release) (ids []world.PartID, err error) {
	var deployments appsv1.DeploymentList
	var cronJobs batchv1.CronJobList
	if err := cmp.Or(o.listLabeled(ctx, rel, &deployments), o.listLabeled(ctx, rel, &cronJobs)); err != nil {
		return nil, err
	}
	addIfPart := func(kind v1alpha1.PartKind, metadata *metav1.ObjectMeta) {
		if name := metadata.Labels[v1alpha1.PartLabel]; name != "" && metadata.Name == v1alpha1.PartName(rel.Name, name) {
			ids = append(ids, world.PartID{Kind: kind, Name: name})
		}
	}
	for i := range deployments.Items {
		addIfPart(v1alpha1.PartWorker, &deployments.Items[i].ObjectMeta)
	}
	for i := range cronJobs.Items {
		addIfPart(v1alpha1.PartCronJob, &cronJobs.Items[i].ObjectMeta)
	}
	return ids, nil
}

// listLabeled lists objects with the label of a Release. They share their memory with the cache.
func (o *Observer) listLabeled(ctx context.Context, rel *v1alpha1.Release, list client.ObjectList) error {
	ofRelease := client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name}
	if err := o.Client.List(ctx, list, client.InNamespace(rel.Namespace), ofRelease, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("read %T of Release %s/%s: %w", list, rel.Namespace, rel.Name, err)
	}
	return nil
}

// getCachedOrLive reads an object. The cache has only objects with a label, so it asks the API server about the others. Of a
// very large object, it reads only the metadata.
func (o *Observer) getCachedOrLive(ctx context.Context, key client.ObjectKey, object client.Object) (exists bool, err error) {
	err = o.Client.Get(ctx, key, object)
	if apierrors.IsNotFound(err) {
		err = o.Live.Get(ctx, key, object)
	}
	if client.IgnoreNotFound(err) != nil && !apierrors.IsRequestEntityTooLargeError(err) {
		return false, fmt.Errorf("get %T %s: %w", object, key, err)
	}
	return !apierrors.IsNotFound(err), nil
}

// readPart adds the object of one part to the World, if it exists.
//
//guard:i19
func (o *Observer) readPart(ctx context.Context, w *world.World, id world.PartID, pods []corev1.Pod) error {
	object := caches.BlankPart(&w.Release, id)
	exists, err := o.getCachedOrLive(ctx, client.ObjectKeyFromObject(object), object)
	if !exists {
		return err
	}

	annotations := object.GetAnnotations()
	part := world.Part{ID: id, Epoch: annotations[v1alpha1.EpochAnnotation], Hash: annotations[v1alpha1.PartHashAnnotation]}
	part.Name = object.GetName()
	part.UID = string(object.GetUID())
	part.Foreign = isForeignPart(object, w.Release.Name, id.Name)
	if part.Foreign {
		w.Parts = append(w.Parts, part)
		return nil
	}

	switch object := object.(type) {
	case *appsv1.Deployment:
		fillDeployment(&part.Deployment, object)
		part.RevisionHash = object.Spec.Template.Labels[v1alpha1.ContentLabel]
		part.Pods = podsOfWorker(pods, id.Name)
	case *batchv1.CronJob:
		part.Exists = object.DeletionTimestamp == nil
		part.Inherited = annotations[propagation.Annotation]
		part.LastRunFailed = lastRunFailed(&object.Status)
		part.ResourceVersion = object.ResourceVersion
		part.Generation = object.Generation
		part.Template = object.Spec.JobTemplate.Spec.Template
		part.HasJob = len(object.Status.Active) > 0
		part.Suspended = object.Spec.Suspend != nil && *object.Spec.Suspend
	}
	part.Labeled = object.GetLabels()[v1alpha1.ReleaseLabel] == w.Release.Name
	part.Content = resolved.ContentOf(object)
	part.TemplateHash, _ = o.Memory.partHashes.load(object, func() (string, error) {
		return world.StoredHash(object), nil
	})
	addPartCopies(w, object, part.Template.Spec)
	w.Parts = append(w.Parts, part)
	return nil
}

// isForeignPart reports whether an object has the name of a part, but the Release cannot use it. An object that a deleted
// Release has left is not foreign, so that the next Release with this name can take it over.
//
//guard:i19
func isForeignPart(object client.Object, release, part string) bool {
	owner := object.GetLabels()[v1alpha1.ReleaseLabel]
	belongsToOtherRelease := owner != "" && owner != release
	if object.GetLabels()[v1alpha1.PartLabel] != part || belongsToOtherRelease || memsize.Of(object) > 2*maxTemplateBytes {
		return true
	}
	deployment, isDeployment := object.(*appsv1.Deployment)
	if !isDeployment {
		return false
	}
	// Nobody can change the selector of a Deployment, so it has to be right already.
	selector := deployment.Spec.Selector
	wanted := map[string]string{v1alpha1.ReleaseLabel: release, v1alpha1.PartLabel: part}
	return selector == nil || len(selector.MatchExpressions) > 0 || !maps.Equal(selector.MatchLabels, wanted)
}

// podsOfWorker returns the Pods of a worker. Those of a CronJob with the same name have no ContentLabel.
func podsOfWorker(pods []corev1.Pod, name string) (ofWorker []world.Pod) {
	for i := range pods {
		object := &pods[i]
		contentHash := object.Labels[v1alpha1.ContentLabel]
		if object.Labels[v1alpha1.PartLabel] == name && contentHash != "" && metav1.GetControllerOf(object) != nil {
			pod := podOf(object)
			pod.RevisionHash = contentHash
			ofWorker = append(ofWorker, pod)
		}
	}
	slices.SortFunc(ofWorker, func(a, b world.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return ofWorker
}

// addPartCopies adds the copies that a Pod, a Job or the object of a part uses to the World. pod is its Pod spec.
func addPartCopies(w *world.World, object metav1.Object, pod corev1.PodSpec) {
	for _, ref := range caches.Copies(object, pod) {
		if !slices.Contains(w.PartCopies, ref) {
			w.PartCopies = append(w.PartCopies, ref)
		}
	}
}

// readPartJobs reads the unfinished Jobs of the CronJobs. They can start more Pods, with the copies of an earlier revision.
//
//guard:i19
func (o *Observer) readPartJobs(ctx context.Context, w *world.World) error {
	var jobs batchv1.JobList
	if err := o.listLabeled(ctx, &w.Release, &jobs); err != nil {
		return err
	}
	for i := range jobs.Items {
		job := &jobs.Items[i]
		id := world.PartID{Kind: v1alpha1.PartCronJob, Name: job.Labels[v1alpha1.PartLabel]}
		if id.Name == "" || jobOf(&w.Release, job, nil).Done {
			continue
		}
		addPartCopies(w, job, job.Spec.Template.Spec)
		if k := slices.IndexFunc(w.Parts, func(part world.Part) bool { return part.ID == id }); k >= 0 {
			w.Parts[k].HasJob = true
		}
	}
	return nil
}

func lastRunFailed(status *batchv1.CronJobStatus) bool {
	if status.LastScheduleTime == nil || len(status.Active) > 0 {
		return false
	}
	return status.LastSuccessfulTime == nil || status.LastSuccessfulTime.Before(status.LastScheduleTime)
}
