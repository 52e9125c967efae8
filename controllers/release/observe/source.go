// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/mirror"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/restart"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// readBlueGreenSource reads the Deployment in spec.workloadRef with its old Pods, and adds it to objects. The Release of the
// World inherits its labels. problem says why the Release cannot use it.
//
//guard:i1
func (o *Observer) readBlueGreenSource(
	ctx context.Context, w *world.World, ref v1alpha1.Reference, objects *resolved.Objects,
) (problem string, err error) {
	rel := &w.Release
	d := &appsv1.Deployment{}
	source, changes, problem, err := o.reference(ctx, rel, ref, d)
	w.Source = source
	if problem != "" || err != nil {
		return problem, err
	}
	objects.AddSource(d)
	w.Source.Hash = digest.TemplateOfSource(source.Hash)
	w.Config.Changes[ref.ConfigRef] = ofTemplate(changes)
	rel.Labels = labels.Merge(d.Labels, rel.Labels)

	if st := rel.Status; st.Active != nil && st.Adopted == nil && w.Source.PausedByRelease() && mirror.OwnPods(d) == 0 {
		return "", nil
	}
	serving, err := o.replicaSets(ctx, d, &w.Source, rel.Status.Adopted)
	if err != nil || serving == nil || rel.Status.Active != nil {
		return "", err
	}
	a := &w.AdoptedDeployment
	a.Name, a.Exists, a.PodTemplateHash = d.Name, true, serving.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
	a.Replicas, a.Total, a.Ready = ptr.Deref(serving.Spec.Replicas, 1), serving.Status.Replicas, serving.Status.ReadyReplicas
	if a.TemplateHash, err = boundedHash(serving.Spec.Template); err != nil {
		return fmt.Sprintf("The operator cannot use ReplicaSet %s of Deployment %s: %v", serving.Name, d.Name, err), nil
	}
	a.Template = serving.Spec.Template
	return "", nil
}

// reference reads the Deployment or CronJob in a workloadRef into object, and verifies who changed it. problem says
// why the Release cannot use it.
//
//guard:i1
func (o *Observer) reference(ctx context.Context, rel *v1alpha1.Release, ref v1alpha1.Reference, object client.Object) (source world.Source, changes []configcopy.Change, problem string, err error) {
	key, what := client.ObjectKey{Namespace: rel.Namespace, Name: ref.Name}, fmt.Sprintf("%s %s in %s", ref.Kind, ref.Name, ref.Field())
	if err = o.sources().Get(ctx, key, object); apierrors.IsNotFound(err) { // the cache has it once it has the label
		err = o.Live.Get(ctx, key, object)
	}
	has := object.GetLabels()
	switch owner := cmp.Or(has[v1alpha1.ReleaseLabel], has[v1alpha1.TemplateOfLabel]); {
	case apierrors.IsNotFound(err), err == nil && object.GetDeletionTimestamp() != nil:
		advice := "name another one"
		if ref.Part != "" {
			advice = "remove this entry from the Release if a rollback or an upgrade has deleted it"
		}
		return world.Source{Gone: true}, nil, fmt.Sprintf("%s does not exist. Create it in namespace %s, or %s", what, rel.Namespace, advice), nil
	case unreadable(err):
		return source, nil, fmt.Sprintf("The operator cannot read %s: %v", what, err), nil
	case err != nil:
		return source, nil, "", fmt.Errorf("get %s %s: %w", ref.Kind, key, err)
	case has[v1alpha1.ReleaseLabel] != "" || owner != "" && owner != rel.Name:
		return source, nil, fmt.Sprintf("%s belongs to Release %s. Name another one", what, owner), nil
	}
	remembered := v1alpha1.ConfigRef{Kind: sourceKind + ref.Kind, Name: ref.Name}
	contents, known := o.Memory.get(object, remembered, nil)
	if !known {
		content := resolved.ContentOf(object)
		if err = bounded(content); err == nil {
			contents.hash, err = digest.SourceHash(content)
		}
		if err != nil {
			return source, nil, fmt.Sprintf("The operator cannot use %s: %v", what, err), nil
		}
		// Without changes, the author is unknown. The keys may not be loaded yet, so the next reading tries again.
		if contents.changes = o.Verifier.ConfigChanges(o.scope, ref.Kind, object, contents.hash); len(contents.changes) > 0 {
			o.Memory.put(object, remembered, contents)
		}
	}
	return sourceOf(object, rel, contents.hash), contents.changes, "", nil
}

// ofTemplate keeps the changes of the Pod template. The colors use nothing else of a Deployment.
//
//guard:i6
func ofTemplate(changes []configcopy.Change) []configcopy.Change {
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Hash = digest.TemplateOfSource(changes[i].Hash)
	}
	return slices.CompactFunc(changes, func(a, b configcopy.Change) bool { return a.Hash == b.Hash })
}

// sourceKind keeps a source apart from the Deployment of a color in Memory.
const sourceKind = "Source"

// sources returns the reader of the Deployments and CronJobs with v1alpha1.TemplateOfLabel.
func (o *Observer) sources() client.Reader { return cmp.Or(o.Sources, o.Client) }

func sourceOf(object client.Object, rel *v1alpha1.Release, hash string) world.Source {
	s := world.Source{
		Name: object.GetName(), Hash: hash, UID: string(object.GetUID()), Generation: object.GetGeneration(), CreationTime: object.GetCreationTimestamp().Time,
		Labeled: object.GetLabels()[v1alpha1.TemplateOfLabel] == rel.Name,
	}
	switch o := object.(type) {
	case *appsv1.Deployment:
		s.Paused, s.StatusIsCurrent, s.RollingOut = o.Spec.Paused, o.Status.ObservedGeneration >= o.Generation, o.Status.UpdatedReplicas != o.Status.Replicas
		s.UsesRecreate, s.RestartRequest = o.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType, restart.Parse(o.Annotations)
		s.Replicas, s.MirroredPods = ptr.Deref(o.Spec.Replicas, 1), mirror.Parse(o.Annotations)
		s.StatusMatchesMirror = equality.Semantic.DeepEqual(o.Status, mirror.Status(o, o.Status, time.Time{}))
	case *batchv1.CronJob:
		s.CronJob, s.Paused, s.StatusIsCurrent, s.HasJob = true, ptr.Deref(o.Spec.Suspend, false), true, len(o.Status.Active) > 0
		s.RunRequest = v1alpha1.ParseNumber(o.Annotations[v1alpha1.RunAnnotation])
		s.Unchanged = o.Annotations[v1alpha1.ScheduledAnnotation] != "" && v1alpha1.ParseNumber(o.Annotations[v1alpha1.SuspendedAtAnnotation]) == o.Generation
	}
	return s
}

// bounded fails for content that is too large to hash.
//
//guard:i18
func bounded(content any) error {
	if n := footprint.Of(content); n > maxTemplate {
		return fmt.Errorf("its template takes %d KiB of memory, and the limit is %d KiB", n>>10, maxTemplate>>10)
	}
	return nil
}

// boundedHash returns the hash of a template that people wrote, unless it is too large.
//
//guard:i18
func boundedHash(template corev1.PodTemplateSpec) (string, error) {
	if err := bounded(template); err != nil {
		return "", err
	}
	return digest.TemplateHash(template)
}

// replicaSetsAtOnce is how many ReplicaSets the operator reads with one request. People can make each of them large.
const replicaSetsAtOnce = 16

// replicaSets reads the ReplicaSets of a Deployment into source, from the API server. It returns the one whose Pods serve: the
// recorded one while it has Pods, or else the one with the most ready Pods. It returns nil if there is none.
func (o *Observer) replicaSets(ctx context.Context, d *appsv1.Deployment, source *world.Source, recorded *v1alpha1.AdoptedStatus) (serving *appsv1.ReplicaSet, err error) {
	selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector)
	if err != nil {
		return nil, fmt.Errorf("selector of Deployment %s/%s: %w", d.Namespace, d.Name, err)
	}
	rank := func(set *appsv1.ReplicaSet) []int64 {
		is := int64(0)
		if recorded != nil && recorded.PodTemplateHash == set.Labels[appsv1.DefaultDeploymentUniqueLabelKey] {
			is = 1
		}
		runs := int64(min(1, ptr.Deref(set.Spec.Replicas, 1)))
		return []int64{runs, is, int64(set.Status.ReadyReplicas), set.CreationTimestamp.Unix()}
	}
	for next, more := "", true; more; more = next != "" {
		var list appsv1.ReplicaSetList
		err := o.Live.List(ctx, &list, client.InNamespace(d.Namespace), client.MatchingLabelsSelector{Selector: selector}, client.Limit(replicaSetsAtOnce), client.Continue(next))
		if err != nil {
			return nil, fmt.Errorf("list the ReplicaSets of Deployment %s/%s: %w", d.Namespace, d.Name, err)
		}
		for _, set := range list.Items {
			if own := metav1.IsControlledBy(&set, d); !own || set.DeletionTimestamp != nil {
				source.HasTerminatingReplicaSet = source.HasTerminatingReplicaSet || own && slices.Contains(set.Finalizers, metav1.FinalizerDeleteDependents)
				continue
			}
			delete(set.Spec.Template.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
			found := world.ReplicaSet{Name: set.Name, UID: string(set.UID), Replicas: ptr.Deref(set.Spec.Replicas, 1)}
			found.OfColor = set.Labels[v1alpha1.ReleaseLabel] != ""
			if found.Replicas > 0 || ptr.Deref(d.Spec.Replicas, 1) == 0 {
				found.TemplateHash, _ = boundedHash(set.Spec.Template) // an empty hash matches no template
			}
			source.ReplicaSets = append(source.ReplicaSets, found)
			if serving == nil || slices.Compare(rank(&set), rank(serving)) > 0 {
				serving = &set
			}
		}
		next = list.Continue
	}
	slices.SortStableFunc(source.ReplicaSets, func(a, b world.ReplicaSet) int { return cmp.Compare(a.Replicas, b.Replicas) })
	return serving, nil
}

// formerSources reads the Deployments and CronJobs that have the label of the Release, although it no longer needs them.
func (o *Observer) formerSources(ctx context.Context, w *world.World) error {
	rel := &w.Release
	var refs []v1alpha1.ConfigRef
	var deployments appsv1.DeploymentList
	var cronJobs batchv1.CronJobList
	for _, list := range []client.ObjectList{&deployments, &cronJobs} {
		if err := o.sources().List(ctx, list, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha1.TemplateOfLabel: rel.Name}); err != nil {
			return fmt.Errorf("list the objects that Release %s/%s has paused: %w", rel.Namespace, rel.Name, err)
		}
	}
	for i := range deployments.Items {
		refs = append(refs, v1alpha1.ConfigRef{Kind: v1alpha1.Deployment, Name: deployments.Items[i].Name})
	}
	for i := range cronJobs.Items {
		refs = append(refs, v1alpha1.ConfigRef{Kind: v1alpha1.CronJobKind, Name: cronJobs.Items[i].Name})
	}
	for _, named := range rel.Spec.References() {
		if refs = slices.DeleteFunc(refs, func(ref v1alpha1.ConfigRef) bool { return ref == named.ConfigRef }); w.IsDeleting() {
			refs = append(refs, named.ConfigRef) // the cache may not have it yet
		}
	}
	for _, ref := range refs {
		object := blank(ref.Kind)
		if err := o.Live.Get(ctx, client.ObjectKey{Namespace: rel.Namespace, Name: ref.Name}, object); apierrors.IsNotFound(err) || unreadable(err) {
			continue
		} else if err != nil {
			return fmt.Errorf("get %s %s/%s: %w", ref.Kind, rel.Namespace, ref.Name, err)
		}
		former := sourceOf(object, rel, "unreadable")
		if !former.Labeled {
			continue
		}
		if d, is := object.(*appsv1.Deployment); is {
			hash, _ := boundedHash(d.Spec.Template)
			former.Hash = cmp.Or(hash, former.Hash)
			if _, err := o.replicaSets(ctx, d, &former, nil); err != nil {
				return err
			}
		}
		w.FormerSources = append(w.FormerSources, former)
	}
	return nil
}

// keepSize keeps the size of the active color while the Deployment that sizes it is missing.
//
//guard:i2
func keepSize(w *world.World) {
	active := w.Release.Status.Active
	sizeIsUnknown := w.Spec.BlueGreenSource() != "" && w.Spec.Replicas == nil
	if sizeIsUnknown && active != nil && w.Deployment(active.Color).Exists {
		w.Spec.Replicas = new(w.Deployment(active.Color).Replicas)
	}
}
