// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/chart/application"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// The list of other workloads is only for the summary, so it gets little memory and time. All Releases of a namespace share it.
const (
	workloadsAtOnce  = 32
	maxWorkloadPages = 4
	workloadsMemory  = 5 * time.Second
)

// findWorkloadsOfApplication finds the workloads that come from the same chart or application as the Release, but belong to no Release.
// A watch would keep the workloads of all tenants in memory. So the operator lists them, and only while people can vote.
//
//guard:i18
func (o *Observer) findWorkloadsOfApplication(ctx context.Context, w *world.World) {
	status := &w.Release.Status
	isPromoted := func(promoted *v1alpha1.RevisionStatus) bool { return promoted.RevisionHash == w.RevisionHash }
	hasCandidate := !slices.ContainsFunc(status.PromotedRevisions(), isPromoted)
	isObserved := status.Active != nil && status.Active.CompletionTime == nil
	mayRollBack := status.Switch.InFlight() || (status.Previous != nil && isObserved)
	if !hasCandidate || mayRollBack || !approval.AcceptsVotes(w.Policies) || w.IsDeleting() {
		return
	}

	memoryKey := objectKey{w.Release.Namespace, v1alpha1.ConfigRef{Kind: "OtherWorkloads"}}
	period := w.Now.Truncate(workloadsMemory).String()
	contents, isKnown := o.Memory.getVersion(memoryKey, period)
	if !isKnown {
		workloads, err := o.listOtherWorkloads(ctx, w.Release.Namespace)
		contents = Contents{workloads: workloads, listHasFailed: err != nil}
		o.Memory.putVersion(memoryKey, period, contents)
	}

	w.Application.IsRead = !contents.listHasFailed
	for _, workload := range contents.workloads {
		// The operator gives the objects in workloadRefs their label only later.
		isNamed := func(ref v1alpha1.Reference) bool {
			return string(ref.Kind) == workload.Kind && ref.Name == workload.Name
		}
		if workload.Application == w.Application.Name && !slices.ContainsFunc(w.Release.Spec.References(), isNamed) {
			w.Application.Workloads = append(w.Application.Workloads, workload)
		}
	}
}

func (o *Observer) listOtherWorkloads(ctx context.Context, namespace string) (all []world.OtherWorkload, err error) {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	selector, err := labels.Parse("!" + v1alpha1.ReleaseLabel + ",!" + v1alpha1.TemplateOfLabel)
	if err != nil {
		return nil, err
	}
	add := func(object runtime.Object) error {
		if workload := describeOtherWorkload(object); workload.Application != "" || metav1.GetControllerOf(object.(client.Object)) == nil {
			all = append(all, workload)
		}
		return nil
	}

	kinds := []client.ObjectList{&appsv1.StatefulSetList{}, &appsv1.DaemonSetList{}, &appsv1.DeploymentList{}, &batchv1.CronJobList{}}
	for _, kind := range kinds {
		position := firstPageOfAnyVersion()
		for range maxWorkloadPages {
			page := kind.DeepCopyObject().(client.ObjectList)
			err := o.Live.List(ctx, page,
				client.InNamespace(namespace),
				client.MatchingLabelsSelector{Selector: selector},
				client.Limit(workloadsAtOnce),
				position,
			)
			if err == nil {
				err = meta.EachListItem(page, add)
			}
			if err != nil {
				return nil, fmt.Errorf("list %T: %w", kind, err)
			}
			if page.GetContinue() == "" {
				break
			}
			position = client.Continue(page.GetContinue())
		}
	}
	return all, nil
}

// firstPageOfAnyVersion lets the API server answer from its cache at once. A current list can take 100 ms longer, which
// would delay a promotion. The usual version "0" would also mean any version, but the API server then ignores the limit.
func firstPageOfAnyVersion() client.ListOption {
	anyVersion := &metav1.ListOptions{ResourceVersion: "1", ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan}
	return &client.ListOptions{Raw: anyVersion}
}

func describeOtherWorkload(object runtime.Object) world.OtherWorkload {
	metadata := object.(client.Object)
	workload := world.OtherWorkload{
		Name:         metadata.GetName(),
		Application:  application.Of(metadata),
		CreationTime: metadata.GetCreationTimestamp().Time,
	}
	var template corev1.PodTemplateSpec
	switch object := object.(type) {
	case *appsv1.StatefulSet:
		workload.Kind = "StatefulSet"
		template = object.Spec.Template
	case *appsv1.DaemonSet:
		workload.Kind = "DaemonSet"
		template = object.Spec.Template
	case *appsv1.Deployment:
		workload.Kind = "Deployment"
		template = object.Spec.Template
	case *batchv1.CronJob:
		workload.Kind = "CronJob"
		template = object.Spec.JobTemplate.Spec.Template
	}

	hash, err := boundedHash(template)
	if err != nil { // each change of such a template has to count
		hash = fmt.Sprint(metadata.GetUID(), metadata.GetGeneration())
	}
	workload.TemplateHash = hash[max(0, len(hash)-shortHashLength):]
	return workload
}

// shortHashLength is enough that nobody can find a changed template with the same hash.
const shortHashLength = 32
