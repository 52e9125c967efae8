// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/server/paging"
)

// The webhook has to find the Release that lists an object in spec.workloads, but a field selector cannot look into a list. So the Release
// has a label for each such object, such as cronjobs.countersign.dev/shop-invoices. referenceLabel returns the key of that
// label. The result is empty if the name is too long for a label.
func referenceLabel(ref v1alpha2.ConfigRef) string {
	key := v1alpha2.WorkloadSpec{Kind: ref.Kind}.Resource() + ".countersign.dev/" + ref.Name
	if len(validation.IsQualifiedName(key)) > 0 {
		return ""
	}
	return key
}

// labelReferences returns the patch that gives a Release the labels for its workloads and hooks, and removes the outdated ones.
func labelReferences(r *request) []jsonpatch.Operation {
	labels := editableCopy(r.new.Labels)
	maps.DeleteFunc(labels, func(key, _ string) bool {
		resource, _, _ := strings.Cut(key, ".countersign.dev/")
		return resource != key && slices.Contains([]string{"deployments", "statefulsets", "cronjobs"}, resource)
	})
	for _, ref := range r.new.References() {
		if key := referenceLabel(ref.SourceRef()); key != "" {
			labels[key] = "true"
		}
	}
	delete(labels, v1alpha2.HookLabel)
	if len(r.new.Spec.HookUses()) > 0 {
		labels[v1alpha2.HookLabel] = "true"
	}
	maps.DeleteFunc(labels, func(key, _ string) bool { return strings.HasPrefix(key, hookLabelPrefix) })
	for position, use := range r.new.Spec.HookUses() {
		labels[hookLabelKey(position)] = hookLabelValue(use.JobRef.Name)
	}

	if maps.Equal(labels, r.new.Labels) {
		return nil
	}
	return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/metadata/labels", labels)}
}

// releaseOf returns the Release that lists an object in spec.workloads, or an empty string.
func releaseOf(ctx context.Context, live client.Reader, namespace string, ref v1alpha2.ConfigRef) (string, error) {
	key := referenceLabel(ref)
	if key == "" {
		return "", nil
	}
	ctx, cancel := forRequiredReads(ctx)
	defer cancel()
	for rel, err := range releaseMetadataIn(ctx, live, namespace, client.MatchingLabels{key: "true"}) {
		if err != nil {
			return "", fmt.Errorf("find the Release of %s %s/%s: %w", ref.Kind, namespace, ref.Name, err)
		}
		if rel.GetDeletionTimestamp() == nil {
			return rel.GetName(), nil
		}
	}
	return "", nil
}

// releaseMetadataIn yields the metadata of the Releases of a namespace.
func releaseMetadataIn(
	ctx context.Context, live client.Reader, namespace string, options ...client.ListOption,
) iter.Seq2[client.Object, error] {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(v1alpha2.GroupVersion.WithKind("ReleaseList"))
	limits := paging.Limits{PageSize: releasesAtOnce}
	return paging.List[client.Object](ctx, live, list, limits, append(options, client.InNamespace(namespace))...)
}

// newReferences returns the objects in spec.workloads that the previous spec does not name.
func (r *request) newReferences() []v1alpha2.WorkloadSpec {
	if r.old == nil {
		return r.new.References()
	}
	return referencesOnlyIn(r.new, r.old)
}

// referencesOnlyIn returns the objects in spec.workloads of a Release that another version of it does not name.
func referencesOnlyIn(rel, other *v1alpha2.Release) []v1alpha2.WorkloadSpec {
	otherRefs := other.References()
	return slices.DeleteFunc(rel.References(), func(ref v1alpha2.WorkloadSpec) bool {
		return slices.ContainsFunc(otherRefs, func(otherRef v1alpha2.WorkloadSpec) bool { return otherRef.SourceRef() == ref.SourceRef() })
	})
}

// checkWorkloads denies a new workload whose objects belong to others. Without an answer from the API server, it allows
// the workload, and the status shows any problem later.
func (w *Webhook) checkWorkloads(ctx context.Context, r *request) error {
	if !r.revisionChanged || w.Live == nil {
		return nil
	}
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()

	for _, ref := range r.newReferences() {
		if err := w.checkReference(ctx, r, ref); err != nil {
			return err
		}
	}

	for _, workload := range r.newWorkloads() {
		// The operator would create an object with this kind and name.
		kind := workload.Kind
		name := workload.Slot(v1alpha2.Blue).ObjectName()
		object := blankSource(kind)
		if err := w.Live.Get(ctx, client.ObjectKey{Namespace: r.new.Namespace, Name: name}, object); err != nil {
			continue
		}
		if owner := object.GetLabels()[v1alpha2.ReleaseLabel]; owner != "" && owner != r.new.Name {
			return deny("Named", "You cannot add %s to Release %s, because its %s %s belongs to Release %s.\n"+
				"Give it another name.", workload.Name, r.new.Name, kind, name, owner)
		}
	}
	return nil
}

// newWorkloads returns the workloads for which the operator would create other objects than for the previous spec.
func (r *request) newWorkloads() []resolved.Workload {
	if !r.revisionChanged {
		return nil
	}
	oldSpec := inlineSpec(r.old)
	return slices.DeleteFunc(inlineSpec(r.new).Workloads, func(workload resolved.Workload) bool {
		old := oldSpec.Workload(workload.Name)
		return old != nil && old.Slot(v1alpha2.Blue) == workload.Slot(v1alpha2.Blue)
	})
}

// checkTakeovers requires the permission to update an object that an earlier Release has left to its team. The operator would overwrite it,
// and no diff shows that.
func (w *Webhook) checkTakeovers(ctx context.Context, r *request) error {
	if w.Live == nil || r.user == w.OperatorUser {
		return nil
	}
	var steps []reviewStep
	for _, workload := range r.newWorkloads() {
		slot := workload.Slot(v1alpha2.Blue)
		steps = append(steps, func(ctx context.Context, r *request) error { return w.checkTakeover(ctx, r, slot) })
	}
	return concurrently(steps...)(ctx, r)
}

// checkTakeover asks RBAC first, because most users may update any such object. It then needs no read.
func (w *Webhook) checkTakeover(ctx context.Context, r *request, slot v1alpha2.Slot) error {
	forbidden := w.checkUpdateOfWorkload(ctx, r, v1alpha2.WorkloadSpec{Kind: slot.Kind, Source: slot.ObjectName()})
	if _, isDenial := errors.AsType[*denial](forbidden); !isDenial {
		return forbidden
	}

	object := &metav1.PartialObjectMetadata{}
	object.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(string(slot.Kind)))
	if slot.Kind == v1alpha2.CronJobKind {
		object.SetGroupVersionKind(batchv1.SchemeGroupVersion.WithKind(string(slot.Kind)))
	}
	if err := w.Live.Get(ctx, client.ObjectKey{Namespace: r.new.Namespace, Name: slot.ObjectName()}, object); err != nil {
		return client.IgnoreNotFound(err)
	}
	if isAbandoned := object.Labels[v1alpha2.ReleaseLabel] == "" && v1alpha2.SlotOf(slot.Kind, object.Labels) == slot; isAbandoned {
		return forbidden
	}
	return nil
}

// checkReference denies an object of another Release. It warns about a missing one, and about runs that a CronJob will miss.
func (w *Webhook) checkReference(ctx context.Context, r *request, ref v1alpha2.WorkloadSpec) error {
	object := blankSource(ref.Kind)
	getErr := w.Live.Get(ctx, client.ObjectKey{Namespace: r.new.Namespace, Name: ref.Source}, object)

	// The operator may have created the object for a Release, or another Release may list it.
	createdFor := object.GetLabels()[v1alpha2.ReleaseLabel]
	namedBy, _ := releaseOf(ctx, w.Live, r.new.Namespace, ref.SourceRef())
	isNamedByOther := namedBy != "" && namedBy != r.new.Name
	if createdFor != "" || isNamedByOther {
		return deny("Named", "You cannot list %s %s in spec.workloads, because it belongs to Release %s.\n"+
			"Name another one, or remove it from that Release first.",
			ref.Kind, ref.Source, cmp.Or(createdFor, namedBy))
	}

	if set, ok := object.(*appsv1.StatefulSet); ok && describeUnsupported(set, r.new.Name) != "" {
		return deny("Spec", "%s.", describeUnsupported(set, r.new.Name))
	}
	if apierrors.IsNotFound(getErr) && !ref.Optional {
		r.missing = append(r.missing, fmt.Sprint(ref.Kind, " ", ref.Source))
	}
	if cronJob, ok := object.(*batchv1.CronJob); ok {
		startsJobs := cronJob.Status.LastScheduleTime != nil && !ptr.Deref(cronJob.Spec.Suspend, false)
		hasActiveRevision := r.old != nil && r.old.Status.Active != nil
		if startsJobs && hasActiveRevision {
			r.warn("The operator suspends CronJob %s now. It starts no Job until the first promotion", ref.Source)
		}
	}
	return nil
}
