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
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// listSlots returns the slots that a decision can need, and all that have an object or a Pod. A fixed order makes the requests repeatable.
func (o *Observer) listSlots(ctx context.Context, w *world.World, pods podsBySlot) ([]v1alpha2.Slot, error) {
	rel := &w.Release
	var deployments appsv1.DeploymentList
	var cronJobs batchv1.CronJobList
	if err := cmp.Or(o.listLabeled(ctx, rel, &deployments), o.listLabeled(ctx, rel, &cronJobs)); err != nil {
		return nil, err
	}
	slots := sets.KeySet(pods)
	addObject := func(kind v1alpha2.ConfigKind, metadata *metav1.ObjectMeta) {
		if slot := v1alpha2.SlotOf(kind, metadata.Labels); slot.Workload != "" && metadata.Name == slot.ObjectName() {
			slots.Insert(slot)
		}
	}
	for i := range deployments.Items {
		addObject(v1alpha2.Deployment, &deployments.Items[i].ObjectMeta)
	}
	for i := range cronJobs.Items {
		addObject(v1alpha2.CronJobKind, &cronJobs.Items[i].ObjectMeta)
	}

	for name := range rel.Status.HeldStatefulSets {
		slots.Insert(v1alpha2.Slot{Kind: v1alpha2.StatefulSetKind, Workload: name})
	}

	workloads := w.Spec.Contents()
	for _, promoted := range rel.Status.PromotedRevisions() {
		// The previous revision becomes active only after a switch.
		if promoted.Digest != rel.Status.RollbackTarget() || rel.Status.Switch.IsPatchingServices() {
			workloads = append(workloads, w.WorkloadsOf(promoted)...)
		}
	}
	for i := range workloads {
		slots.Insert(workloads[i].Slot(v1alpha2.Blue), workloads[i].Slot(v1alpha2.Green))
	}
	return slices.SortedFunc(maps.Keys(slots), func(a, b v1alpha2.Slot) int {
		return cmp.Or(cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Color, b.Color))
	}), nil
}

// readInstance reads the object of an instance, which already has its slot, its name and its Pods.
func (o *Observer) readInstance(ctx context.Context, w *world.World, instance *world.Instance) error {
	if instance.Slot.Kind == v1alpha2.StatefulSetKind {
		return o.readStatefulSet(ctx, w, instance)
	}
	object, err := o.getInstance(ctx, w, instance)
	if object == nil {
		return err
	}
	annotations := object.GetAnnotations()
	instance.Exists = object.GetDeletionTimestamp() == nil
	instance.UID = string(object.GetUID())
	instance.ResourceVersion = object.GetResourceVersion()
	instance.Generation = object.GetGeneration()
	instance.Inherited = annotations[propagation.Annotation]
	instance.Epoch = annotations[v1alpha2.EpochAnnotation]
	instance.Hash = annotations[v1alpha2.ContentHashAnnotation]
	instance.Digest = annotations[v1alpha2.DigestAnnotation]
	instance.Foreign = isForeign(object, w.Release.Name, instance.Slot)
	instance.Abandoned = !instance.Foreign && object.GetLabels()[v1alpha2.ReleaseLabel] == ""

	switch object := object.(type) {
	case *appsv1.Deployment:
		fillDeployment(instance, object)
	case *batchv1.CronJob:
		instance.LastRunFailed = lastRunFailed(&object.Status)
		instance.HasJob = len(object.Status.Active) > 0
		instance.Suspended = ptr.Deref(object.Spec.Suspend, false)
	}

	// Tenants can write an object with this name, and make it very large. It then gets no hash, and matches no revision.
	content := resolved.ContentOf(object)
	instance.TemplateHash, err = o.Memory.instanceHashes.load(object, func() (string, error) {
		if memsize.Of(content) > 2*maxTemplateBytes {
			return "", nil
		}
		return world.StoredHash(instance.Slot, object), nil
	})
	if instance.TemplateHash != "" {
		instance.Content = content
		instance.Template = *content.Pod()
	}
	return err
}

// getInstance returns the object with the name of an instance, or nil.
func (o *Observer) getInstance(ctx context.Context, w *world.World, instance *world.Instance) (client.Object, error) {
	status := &w.Release.Status
	slot := instance.Slot
	object := caches.BlankInstance(&w.Release, slot)
	key := client.ObjectKeyFromObject(object)
	err := o.Client.Get(ctx, key, object)
	runsActive := status.Active != nil && status.Active.Color == slot.Color
	runsCandidate := status.Candidate != nil && status.Candidate.Color == slot.Color

	// The cache has only objects with the Release's label, but another object can have this name.
	isInUse := slot.IsInPlace() || runsActive || runsCandidate
	isNeededLater := runsCandidate && !runsActive && awaitsRestOfApply(w)
	mayLackLabel := apierrors.IsNotFound(err) && ((isInUse && !isNeededLater) || len(instance.Pods) > 0)

	// The cached Deployment can be from an earlier Release with this name, which has left it to serve traffic. Only its current
	// labels show whether this Release may replace it.
	_, isOwnWrite := o.Written[slot]
	mayBeOrphaned := err == nil && !isOwnWrite && status.Active == nil && !isInUse

	if mayLackLabel || mayBeOrphaned {
		object = caches.BlankInstance(&w.Release, slot)
		err = o.Live.Get(ctx, key, object)
	}
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil
	case err != nil && !apierrors.IsRequestEntityTooLargeError(err): // Of a very large object, the reader returns the metadata.
		return nil, fmt.Errorf("get %s %s: %w", slot.Kind, key, err)
	}
	return object, nil
}

// awaitsRestOfApply reports whether the candidate gets no objects yet. Each write of an apply causes a reconcile, which then does not
// have to ask the API server for each missing one.
func awaitsRestOfApply(w *world.World) bool {
	status := &w.Release.Status
	isNew := status.Candidate != nil && status.Candidate.Digest == "" && status.Candidate.Halted == nil
	return isNew && !w.HasPassed(apply.CandidateSettlesAt(status.Candidate, status.Active, status.Previous))
}

// isForeign reports whether an object has the name of a slot, but the Release cannot use it.
func isForeign(object client.Object, release string, slot v1alpha2.Slot) bool {
	owner := object.GetLabels()[v1alpha2.ReleaseLabel]
	if v1alpha2.SlotOf(slot.Kind, object.GetLabels()) != slot || cmp.Or(owner, release) != release {
		return true
	}
	deployment, isDeployment := object.(*appsv1.Deployment)
	if !isDeployment || owner == release {
		return false
	}
	// The selector of a Deployment is immutable, so that of an abandoned one has to be right already.
	selector := deployment.Spec.Selector
	return selector == nil || len(selector.MatchExpressions) > 0 || !maps.Equal(selector.MatchLabels, slot.Labels(release))
}

// addCopiesInUse adds the copies that a Pod or Job of an in-place workload uses. It can outlive the revision that has them.
func addCopiesInUse(w *world.World, object metav1.Object, pod corev1.PodSpec) {
	if !v1alpha2.HasInPlaceLabel(object.GetLabels()) {
		return
	}
	for _, ref := range caches.Copies(object, pod) {
		if !slices.Contains(w.CopiesInUse, ref) {
			w.CopiesInUse = append(w.CopiesInUse, ref)
		}
	}
}

// readJobsOfCronJobs reads their unfinished Jobs, which can start more Pods with the copies of an earlier revision.
func (o *Observer) readJobsOfCronJobs(ctx context.Context, w *world.World) error {
	var jobs batchv1.JobList
	if err := o.listLabeled(ctx, &w.Release, &jobs); err != nil {
		return err
	}
	for i := range jobs.Items {
		job := &jobs.Items[i]
		if slot := v1alpha2.SlotOf(v1alpha2.CronJobKind, job.Labels); slot.Workload != "" && !jobOf(&w.Release, job, nil).Done {
			addCopiesInUse(w, job, job.Spec.Template.Spec)
			w.Instance(slot).HasJob = true
		}
	}
	return nil
}

// listLabeled lists objects with the label of a Release. They share their memory with the cache.
func (o *Observer) listLabeled(ctx context.Context, rel *v1alpha2.Release, list client.ObjectList) error {
	ofRelease := client.MatchingLabels{v1alpha2.ReleaseLabel: rel.Name}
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

func lastRunFailed(status *batchv1.CronJobStatus) bool {
	if status.LastScheduleTime == nil || len(status.Active) > 0 {
		return false
	}
	return status.LastSuccessfulTime == nil || status.LastSuccessfulTime.Before(status.LastScheduleTime)
}
