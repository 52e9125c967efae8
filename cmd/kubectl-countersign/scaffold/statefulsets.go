// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// workloadOfStatefulSet returns a StatefulSet as the operator will see it.
func workloadOfStatefulSet(set *appsv1.StatefulSet) *v1alpha2.Workload {
	return &v1alpha2.Workload{Kind: v1alpha2.StatefulSetKind, Name: set.Name, Strategy: v1alpha2.InPlace, Template: set.Spec.Template}
}

func (a *application) newStatefulSetEntry(set *appsv1.StatefulSet) entry {
	e := entry{
		object:  set,
		fields:  "name: " + quoteName(set.Name) + ", kind: StatefulSet",
		comment: "The first promotion restarts its Pods one at a time, and so does each one that changes it.",
	}
	isClaim := func(volume corev1.Volume) bool { return volume.PersistentVolumeClaim != nil }
	switch {
	case a.existingWorkload(v1alpha2.StatefulSetKind, set.Name).ReversibleImages:
		e.fields += ", reversibleImages: true"
	case len(set.Spec.VolumeClaimTemplates) > 0 || slices.ContainsFunc(set.Spec.Template.Spec.Volumes, isClaim):
		e.comment += " A new image may upgrade its data, so it is not rolled back. " +
			"If the earlier image can always use that data, add reversibleImages: true."
	}
	return e
}

// describeUnlistable returns a further line of an error for each StatefulSet that the Release cannot list.
func (a *application) describeUnlistable() (lines string) {
	for _, set := range All[*appsv1.StatefulSet](a.manifests) {
		if why := a.whyUnlistable(set); why != "" {
			lines += "\nStatefulSet " + nameOf(set) + " " + why
		}
	}
	return lines
}

// explainRuntimeSelector is for a Service that selects no listed workload. It may select a label that a leader gives itself.
func (a *application) explainRuntimeSelector(service *corev1.Service) {
	selector := service.Spec.Selector
	isSelected := func(set *appsv1.StatefulSet) bool {
		return statefulset.Selects(selector, set.Name, set.Spec.Template.Labels)
	}
	if service.Spec.Type == corev1.ServiceTypeExternalName || slices.ContainsFunc(All[*appsv1.StatefulSet](a.manifests), isSelected) {
		return
	}
	for _, set := range a.statefulSets {
		if key := statefulset.RuntimeLabelIn(selector, set.Spec.Template.Labels); key != "" {
			a.leaveOutside(service, "selects the label "+key+", which the template of StatefulSet "+set.Name+" lacks. "+
				"A listed Service cannot follow a label that Pods get at run time.")
			return
		}
	}
}

// statefulSetCutOffBy names a StatefulSet that would lose its clients or the DNS names of its Pods if a Service routed only to target.
func (a *application) statefulSetCutOffBy(service *corev1.Service, target *v1alpha2.Workload) string {
	for _, set := range a.statefulSets {
		namesItsPods := set.Spec.ServiceName == service.Name && slices.ContainsFunc(a.selected[service], isNamed(set.Name))
		if set.Name != target.Name && (namesItsPods || slices.ContainsFunc(a.backendsOf(service), isNamed(set.Name))) {
			return set.Name
		}
	}
	return ""
}
