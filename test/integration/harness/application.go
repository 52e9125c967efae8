// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"maps"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

func ListsBlueGreen(names ...string) func(*unstructured.Unstructured) {
	return listsWorkloads(nil, names)
}

func ListsInPlace(names ...string) func(*unstructured.Unstructured) {
	return listsWorkloads(FieldsOf{"strategy": "InPlace"}, names)
}

func ListsCronJobs(names ...string) func(*unstructured.Unstructured) {
	return listsWorkloads(FieldsOf{"kind": "CronJob"}, names)
}

// listsWorkloads appends to spec.workloads.
func listsWorkloads(fields FieldsOf, names []string) func(*unstructured.Unstructured) {
	return func(release *unstructured.Unstructured) {
		workloads := WorkloadsOf(release)
		for _, name := range names {
			workload := FieldsOf{"name": name}
			maps.Copy(workload, fields)
			workloads = append(workloads, workload)
		}
		Set("spec.workloads", workloads)(release)
	}
}

func WorkloadsOf(release *unstructured.Unstructured) []any {
	workloads, _, _ := unstructured.NestedSlice(release.Object, "spec", "workloads")
	return workloads
}

// ExtractDeployment moves spec.template into Deployment shop, and lists that as the first workload. The Deployment is paused, so that
// it has no Pods to adopt.
func ExtractDeployment(t *testing.T, release *unstructured.Unstructured) *unstructured.Unstructured {
	template, _, _ := unstructured.NestedMap(release.Object, "spec", "template")
	deployment := Object(t, strings.ReplaceAll(ReferencedText, "NAME", "shop, labels: {team: shop}, namespace: "+release.GetNamespace()))
	All(Set("spec.template", template), Set("spec.paused", true))(deployment)
	WorkloadsAre(slices.Insert(WorkloadsOf(release), 0, any(WorkloadWith(ShopName)))...)(release)
	return deployment
}

// ApplyApplication applies the manifest of a Release. A Release cannot have both spec.template and spec.workloads, so such a template
// becomes a Deployment.
func (s *Shop) ApplyApplication(t *testing.T, user string, release *unstructured.Unstructured) {
	t.Helper()
	_, hasTemplate, _ := unstructured.NestedMap(release.Object, "spec", "template")
	if hasTemplate && len(WorkloadsOf(release)) > 0 {
		s.Apply(t, user, ExtractDeployment(t, release))
	}
	s.Apply(t, user, release)
	s.AwaitSources(t)
}

// AwaitSources waits until the status describes the current objects in spec.workloads. Their changes keep the Release's generation.
func (s *Shop) AwaitSources(t *testing.T) {
	t.Helper()
	s.Await(t, "the operator has seen the workloads", func(r *v1alpha2.Release) bool {
		var generations int64
		for _, workload := range r.References() {
			source, err := s.Admin.Resource(workload.Resource(), s.Namespace).Get(framework.Context(), workload.Source, metav1.GetOptions{})
			if err == nil {
				generations += source.GetGeneration()
			}
		}
		return r.Status.ObservedGeneration == r.Generation && r.Status.WorkloadObservedGeneration == generations
	})
}
