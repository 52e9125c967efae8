// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/livetemplate"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/podstatus"
	"github.com/countersign/countersign/internal/workload/restart"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// fillSourceOfStatefulSet copies the fields that depend on the kind.
func fillSourceOfStatefulSet(source *world.Source, set *appsv1.StatefulSet) {
	source.IsStatefulSet = true
	source.Paused = statefulset.IsHeld(set)
	source.StatusIsCurrent = set.Status.ObservedGeneration >= set.Generation
	source.RestartRequest = restart.Parse(set.Annotations)
	source.Replicas = ptr.Deref(set.Spec.Replicas, 1)
	source.MirroredPods = mirror.Parse(set.Annotations)
	source.StatusMatchesMirror = equality.Semantic.DeepEqual(set.Status, mirror.StatusOfStatefulSet(set))
}

// readAdoptedTemplate reads what a StatefulSet ran before the Release listed it. Users can replace a ControllerRevision of Kubernetes, so
// a Pod has the last word, as it has for a ReplicaSet.
func (o *Observer) readAdoptedTemplate(
	ctx context.Context, w *world.World, set *appsv1.StatefulSet, source *world.Source,
) (problem string, err error) {
	name := w.Release.Status.HeldStatefulSets[set.Name].AdoptedRevision
	if name == "" {
		return "", nil
	}
	revision := &appsv1.ControllerRevision{}
	err = o.Live.Get(ctx, client.ObjectKey{Namespace: set.Namespace, Name: name}, revision)
	if apierrors.IsNotFound(err) || isPermanentError(err) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("get ControllerRevision %s/%s: %w", set.Namespace, name, err)
	}

	const unusable = "The operator cannot use ControllerRevision %s of StatefulSet %s: %v"
	content := resolved.ContentOf(set)
	content.Template, err = statefulset.DecodeTemplate(revision)
	if err := cmp.Or(err, checkSize(content)); err != nil {
		return fmt.Sprintf(unusable, name, set.Name, err), nil
	}
	source.InitialPodsAreMissing = true
	for pod, err := range o.liveMembers(ctx, set) {
		if err != nil {
			return "", err
		}
		if pod.Labels[appsv1.ControllerRevisionHashLabelKey] != name || podstatus.HasEnded(pod) {
			continue
		}
		source.InitialPodsAreMissing = false
		actual, differs, err := livetemplate.Template(content.Template, statefulset.WithoutIdentity(pod, set, &content.Template))
		if err != nil {
			return fmt.Sprintf(unusable, name, set.Name, err), nil
		}
		if differs {
			content.Template = actual
			break
		}
	}
	source.InitialHash, err = boundedSourceHash(content)
	if err != nil {
		return fmt.Sprintf(unusable, name, set.Name, err), nil
	}
	source.InitialContent = &content
	return "", nil
}

// liveMembers yields the Pods of a StatefulSet from the API server.
func (o *Observer) liveMembers(ctx context.Context, set *appsv1.StatefulSet) iter.Seq2[*corev1.Pod, error] {
	return func(yield func(*corev1.Pod, error) bool) {
		selector, err := metav1.LabelSelectorAsSelector(set.Spec.Selector)
		if err != nil {
			yield(nil, fmt.Errorf("selector of StatefulSet %s/%s: %w", set.Namespace, set.Name, err))
			return
		}
		for pod, err := range livePods(ctx, o.Live, set.Namespace, selector) {
			if err != nil {
				yield(nil, fmt.Errorf("list the Pods of StatefulSet %s/%s: %w", set.Namespace, set.Name, err))
				return
			}
			_, isMember := statefulset.OrdinalOf(set.Name, pod.Name)
			if isMember && metav1.IsControlledBy(pod, set) && !yield(pod, nil) {
				return
			}
		}
	}
}

// readStatefulSet is readInstance for that kind.
func (o *Observer) readStatefulSet(ctx context.Context, w *world.World, instance *world.Instance) error {
	instance.Ready = countReadyPods(instance.Pods)
	set := &appsv1.StatefulSet{}
	key := client.ObjectKey{Namespace: w.Release.Namespace, Name: instance.Name}
	err := o.sourceReader().Get(ctx, key, set)
	if apierrors.IsNotFound(err) { // the cache has it once it has the label
		err = o.Live.Get(ctx, key, set)
	}
	if apierrors.IsNotFound(err) || isPermanentError(err) || set.DeletionTimestamp != nil {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get StatefulSet %s: %w", key, err)
	}

	instance.UID = string(set.UID)
	instance.ResourceVersion = set.ResourceVersion
	instance.Generation = set.Generation
	instance.Replicas = ptr.Deref(set.Spec.Replicas, 1)
	instance.Epoch = set.Annotations[v1alpha2.EpochAnnotation]
	instance.Hash = set.Annotations[v1alpha2.ContentHashAnnotation]
	instance.Digest = set.Annotations[v1alpha2.DigestAnnotation]
	instance.StatefulSet = &world.StatefulSet{
		Owner:           set.Labels[v1alpha2.TemplateOfLabel],
		IsHeld:          statefulset.IsHeld(set),
		CreationTime:    set.CreationTimestamp.Time,
		FirstOrdinal:    ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start,
		CurrentRevision: set.Status.CurrentRevision,
		UpdateRevision:  set.Status.UpdateRevision,
		IsUpdating:      set.Status.ObservedGeneration < set.Generation || set.Status.UpdatedReplicas != set.Status.Replicas,
		CountsPods:      set.Status.Replicas > 0,
	}
	if err := cmp.Or(o.readOwnRevisions(ctx, w, instance), o.readUnlabeledPods(ctx, set, instance)); err != nil {
		return err
	}
	countMembers(instance, set)
	return nil
}

// readOwnRevisions gives an instance the template of the current revision, or else of the operator's newest one.
func (o *Observer) readOwnRevisions(ctx context.Context, w *world.World, instance *world.Instance) error {
	var list appsv1.ControllerRevisionList
	if err := o.listLabeled(ctx, &w.Release, &list); err != nil {
		return err
	}
	set := instance.StatefulSet
	var chosen *appsv1.ControllerRevision
	for i := range list.Items {
		listed := &list.Items[i]
		if listed.Labels[v1alpha2.StatefulSetLabel] != instance.Name || !statefulset.IsOwnRevision(listed.Name) {
			continue
		}
		revision := &appsv1.ControllerRevision{}
		exists, err := o.getCachedOrLive(ctx, client.ObjectKeyFromObject(listed), revision)
		if err != nil {
			return err
		}
		if !exists || revision.DeletionTimestamp != nil {
			continue
		}
		template, isGenuine := statefulset.DecodeOwnTemplate(revision)
		owner := cmp.Or(metav1.GetControllerOfNoCopy(revision), &metav1.OwnerReference{UID: types.UID(instance.UID)})
		isOfEarlierObject := string(owner.UID) != instance.UID
		isValid := isGenuine && checkSize(template) == nil
		object := world.RevisionObject{Name: revision.Name, UID: string(revision.UID), Invalid: !isValid || isOfEarlierObject}
		set.OwnRevisions = append(set.OwnRevisions, object)

		isNewer := chosen == nil || (chosen.Name != set.CurrentRevision && chosen.CreationTimestamp.Before(&revision.CreationTimestamp))
		if set.IsHeld && !object.Invalid && (isNewer || revision.Name == set.CurrentRevision) {
			chosen = revision
			instance.Template = template
		}
	}
	slices.SortFunc(set.OwnRevisions, func(a, b world.RevisionObject) int { return cmp.Compare(a.Name, b.Name) })
	if chosen == nil {
		return nil
	}
	set.OwnRevision = chosen.Name
	instance.Exists = true
	instance.TemplateHash = chosen.Name
	instance.Content = v1alpha2.Workload{Kind: v1alpha2.StatefulSetKind, Template: instance.Template}
	instance.RevisionHash = v1alpha2.ContentHashOf(instance.Template.Labels)
	instance.Restarts = v1alpha2.ParseNumber(instance.Template.Annotations[v1alpha2.RestartsAnnotation])
	return nil
}

// readUnlabeledPods asks the API server only while Kubernetes counts more Pods than the cache has.
func (o *Observer) readUnlabeledPods(ctx context.Context, set *appsv1.StatefulSet, instance *world.Instance) error {
	if statefulset.IsHeld(set) && int(set.Status.Replicas) <= len(instance.Pods) {
		return nil
	}
	for pod, err := range o.liveMembers(ctx, set) {
		if err != nil {
			return err
		}
		isCached := slices.ContainsFunc(instance.Pods, func(cached world.Pod) bool { return cached.Name == pod.Name })
		if !isCached && pod.Labels[v1alpha2.StatefulSetLabel] == "" {
			instance.StatefulSet.UnlabeledPods = append(instance.StatefulSet.UnlabeledPods, podOf(pod))
		}
	}
	return nil
}

// countMembers counts the Pods itself, because Kubernetes compares them with the team's template.
func countMembers(instance *world.Instance, set *appsv1.StatefulSet) {
	members := instance.Members()
	instance.StatusIsCurrent = true
	instance.Total = int32(len(members))
	instance.Available = min(set.Status.AvailableReplicas, countReadyPods(members))
	for _, pod := range members {
		if pod.ControllerRevision == instance.StatefulSet.OwnRevision && !pod.Terminating {
			instance.Updated++
		}
	}
	// A StatefulSet has no condition for a denied Pod. With OrderedReady, it also waits for unready ones.
	if instance.Exists && instance.Total < instance.Replicas && countReadyPods(members) == instance.Total {
		instance.Trouble = fmt.Sprintf("a Pod is missing. If that lasts, see why: kubectl describe statefulset %s -n %s",
			set.Name, set.Namespace)
	}
}
