// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/paging"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/chart/application"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// The list of other workloads is only for the summary, so it gets little memory and time. All Releases of a namespace share it.
const workloadsMemory = 5 * time.Second

// workloadLimits applies to each kind of workload.
var workloadLimits = paging.Limits{PageSize: 32, MaxPages: 4}

// workloadList has the workloads of a namespace that belong to no Release.
type workloadList struct {
	workloads []world.OtherWorkload
	listError error
}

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

	memoryKey := objectKey{namespace: w.Release.Namespace}
	period := w.Now.Truncate(workloadsMemory).String()
	contents, isKnown := o.Memory.otherWorkloads.get(memoryKey, period)
	if !isKnown {
		workloads, err := o.listOtherWorkloads(ctx, w.Release.Namespace)
		contents = workloadList{workloads: workloads, listError: err}
		o.Memory.otherWorkloads.put(memoryKey, period, contents)
	}

	w.Application.IsIncomplete = errors.Is(contents.listError, paging.ErrIncomplete)
	w.Application.IsRead = contents.listError == nil || w.Application.IsIncomplete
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

// listOtherWorkloads returns paging.ErrIncomplete together with the workloads that it has read, if a kind has too many.
func (o *Observer) listOtherWorkloads(ctx context.Context, namespace string) (all []world.OtherWorkload, err error) {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	selector, err := labels.Parse("!" + v1alpha1.ReleaseLabel + ",!" + v1alpha1.TemplateOfLabel)
	if err != nil {
		return nil, err
	}
	filter := &client.ListOptions{Namespace: namespace, LabelSelector: selector}

	var incomplete error
	kinds := []client.ObjectList{&appsv1.StatefulSetList{}, &appsv1.DaemonSetList{}, &appsv1.DeploymentList{}, &batchv1.CronJobList{}}
	for _, kind := range kinds {
		for object, err := range paging.List[client.Object](ctx, o.Live, kind, workloadLimits, filter, firstPageOfAnyVersion()) {
			if errors.Is(err, paging.ErrIncomplete) {
				incomplete = err
				break
			}
			if err != nil {
				return nil, fmt.Errorf("list %T: %w", kind, err)
			}
			if workload := describeOtherWorkload(object); workload.Application != "" || metav1.GetControllerOf(object) == nil {
				all = append(all, workload)
			}
		}
	}
	return all, incomplete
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
