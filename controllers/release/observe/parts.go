// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// parts reads the Deployments and CronJobs of the parts. These are the parts of the spec, and those that are active or can become active in this decision.
func (o *Observer) parts(ctx context.Context, w *world.World, pods []corev1.Pod) error {
	ids, err := o.labeledParts(ctx, &w.Release)
	if err != nil {
		return err
	}
	for _, part := range w.Spec.Parts() {
		ids = append(ids, world.IDOf(part.Workload))
	}
	var needed []v1alpha1.Workload
	for _, r := range w.Release.Status.PromotedRevisions() {
		if stored := w.StoredRevision(r.Digest); stored != nil && (r.Digest != w.Release.Status.RollbackTarget() || w.Release.Status.Switch.IsPatchingServices()) {
			needed = append(needed, stored.Parts()...)
		}
	}
	for _, p := range needed {
		ids = append(ids, world.IDOf(p))
	}
	slices.SortFunc(ids, func(a, b world.PartID) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind)) })
	for _, id := range slices.Compact(ids) {
		if err := o.part(ctx, w, id, pods); err != nil {
			return err
		}
	}
	for i := range pods {
		if p := &pods[i]; p.Labels[v1alpha1.PartLabel] != "" && p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed {
			useCopies(w, p, p.Spec)
		}
	}
	return o.partJobs(ctx, w)
}

// labeledParts finds the parts that have an object, whether or not a revision still has them.
func (o *Observer) labeledParts(ctx context.Context, rel *v1alpha1.Release) (ids []world.PartID, err error) {
	var deployments appsv1.DeploymentList
	var cronJobs batchv1.CronJobList
	if err := cmp.Or(o.listOwn(ctx, rel, &deployments), o.listOwn(ctx, rel, &cronJobs)); err != nil {
		return nil, err
	}
	add := func(kind v1alpha1.PartKind, m *metav1.ObjectMeta) {
		if name := m.Labels[v1alpha1.PartLabel]; name != "" && m.Name == v1alpha1.PartName(rel.Name, name) {
			ids = append(ids, world.PartID{Kind: kind, Name: name})
		}
	}
	for i := range deployments.Items {
		add(v1alpha1.PartWorker, &deployments.Items[i].ObjectMeta)
	}
	for i := range cronJobs.Items {
		add(v1alpha1.PartCronJob, &cronJobs.Items[i].ObjectMeta)
	}
	return ids, nil
}

// listOwn lists objects with the label of a Release. They share their memory with the cache.
func (o *Observer) listOwn(ctx context.Context, rel *v1alpha1.Release, list client.ObjectList) error {
	if err := o.Client.List(ctx, list, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name}, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("read %T of Release %s/%s: %w", list, rel.Namespace, rel.Name, err)
	}
	return nil
}

// getAny reads an object, also if it lacks the label by which the cache would have it. Of a very large one, it
// reads only the metadata.
func (o *Observer) getAny(ctx context.Context, key client.ObjectKey, object client.Object) (exists bool, err error) {
	if err = o.Client.Get(ctx, key, object); apierrors.IsNotFound(err) {
		err = o.Live.Get(ctx, key, object)
	}
	if client.IgnoreNotFound(err) != nil && !apierrors.IsRequestEntityTooLargeError(err) {
		return false, fmt.Errorf("get %T %s: %w", object, key, err)
	}
	return !apierrors.IsNotFound(err), nil
}

// part reads the object of one part. An object that a deleted Release has left is not foreign, so that the next
// Release with this name can take it over.
//
//guard:i19
func (o *Observer) part(ctx context.Context, w *world.World, id world.PartID, pods []corev1.Pod) error {
	release, object := w.Release.Name, caches.BlankPart(&w.Release, id)
	if exists, err := o.getAny(ctx, client.ObjectKeyFromObject(object), object); !exists {
		return err
	}
	owner, notes := object.GetLabels()[v1alpha1.ReleaseLabel], object.GetAnnotations()
	p := world.Part{ID: id, Epoch: notes[v1alpha1.EpochAnnotation], Hash: notes[v1alpha1.PartHashAnnotation]}
	p.Foreign = object.GetLabels()[v1alpha1.PartLabel] != id.Name || owner != "" && owner != release || footprint.Of(object) > 2*maxTemplate
	if d, is := object.(*appsv1.Deployment); is { // nobody can change a selector
		selector := d.Spec.Selector
		p.Foreign = p.Foreign || selector == nil || len(selector.MatchExpressions) > 0 ||
			!maps.Equal(selector.MatchLabels, map[string]string{v1alpha1.ReleaseLabel: release, v1alpha1.PartLabel: id.Name})
	}
	if p.Name, p.UID = object.GetName(), string(object.GetUID()); p.Foreign {
		w.Parts = append(w.Parts, p)
		return nil
	}
	switch object := object.(type) {
	case *appsv1.Deployment:
		fill(&p.Deployment, object)
		p.RevisionHash, p.Pods = object.Spec.Template.Labels[v1alpha1.ContentLabel], podsOfWorker(pods, id.Name)
	case *batchv1.CronJob:
		p.Exists, p.ResourceVersion, p.Generation = object.DeletionTimestamp == nil, object.ResourceVersion, object.Generation
		p.Template, p.HasJob = object.Spec.JobTemplate.Spec.Template, len(object.Status.Active) > 0
		p.Suspended = object.Spec.Suspend != nil && *object.Spec.Suspend
	}
	p.Labeled, p.Content = owner == release, resolved.ContentOf(object)
	p.TemplateHash, _ = o.Memory.hash(v1alpha1.ConfigKind("Part"+id.Kind), object, func() (string, error) { return world.StoredHash(object), nil })
	useCopies(w, object, p.Template.Spec)
	w.Parts = append(w.Parts, p)
	return nil
}

// podsOfWorker returns the Pods of a worker. Those of a CronJob with the same name have no ContentLabel.
func podsOfWorker(pods []corev1.Pod, name string) (out []world.Pod) {
	for i := range pods {
		if p := &pods[i]; p.Labels[v1alpha1.PartLabel] == name && p.Labels[v1alpha1.ContentLabel] != "" && metav1.GetControllerOf(p) != nil {
			pod := podOf(p)
			pod.RevisionHash = p.Labels[v1alpha1.ContentLabel]

			out = append(out, pod)
		}
	}
	slices.SortFunc(out, func(a, b world.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func useCopies(w *world.World, user metav1.Object, pod corev1.PodSpec) {
	for _, ref := range caches.Copies(user, pod) {
		if !slices.Contains(w.PartCopies, ref) {
			w.PartCopies = append(w.PartCopies, ref)
		}
	}
}

// partJobs reads the unfinished Jobs of the CronJobs. They can start more Pods, with the copies of an earlier revision.
//
//guard:i19
func (o *Observer) partJobs(ctx context.Context, w *world.World) error {
	var jobs batchv1.JobList
	if err := o.listOwn(ctx, &w.Release, &jobs); err != nil {
		return err
	}
	for i := range jobs.Items {
		j := &jobs.Items[i]
		id := world.PartID{Kind: v1alpha1.PartCronJob, Name: j.Labels[v1alpha1.PartLabel]}
		if id.Name == "" || jobOf(&w.Release, j, nil).Done {
			continue
		}
		useCopies(w, j, j.Spec.Template.Spec)
		if k := slices.IndexFunc(w.Parts, func(p world.Part) bool { return p.ID == id }); k >= 0 {
			w.Parts[k].HasJob = true
		}
	}
	return nil
}
