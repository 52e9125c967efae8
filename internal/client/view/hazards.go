// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/workload/hazard"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Manifests are the objects of a namespace that show whether blue/green is safe, as far as the user may read them.
type Manifests struct {
	resolved.Objects
	Services []corev1.Service
	// Hooks has the metadata of the pre-upgrade hook Jobs that exist.
	Hooks []metav1.ObjectMeta
	// AccessModes are those of the PersistentVolumeClaims, by name.
	AccessModes map[string][]corev1.PersistentVolumeAccessMode
}

// checkHazards says what the next candidate of each Release will wait for. The status says that only once the candidate exists.
func (c *Checkup) checkHazards(installed *Installation) {
	for i := range installed.Releases {
		rel := &installed.Releases[i]
		spec := resolved.From(rel, installed.Manifests.Objects)
		hasPreviews := ptr.Deref(rel.Spec.PreviewReplicas, 1) > 0 && approval.RequiresApprovalBeforeStart(installed.Policies) == ""
		for _, workload := range spec.BlueGreen() {
			why := hazard.OfBlueGreen(installed.Manifests.around(&workload, spec))
			if why != "" && workload.Declared.HasDefaultStrategy {
				c.addFinding(GuardRelease, StateWarn, "Release %s: workload %s needs a strategy before its next release, because it %s",
					rel.Name, workload.Name, why)
				c.advise(hazard.StrategyAdvice(workload.Declared.Field), "")
			}
			if _, risk := hazard.DelayingStart([]v1alpha2.Workload{workload.Workload}); risk != "" && hasPreviews {
				c.addFinding(GuardRelease, StateInfo,
					"Release %s: candidates start after the approval, because workload %s may change data through %s. "+
						"If that is harmless, set startBeforeApproval: true in %s", rel.Name, workload.Name, risk, workload.Declared.Field)
			}
		}
	}
}

// around adds the Services and claims to a workload of a spec. A listed Service reaches only its first workload.
func (m *Manifests) around(workload *resolved.Workload, spec resolved.Spec) hazard.Workload {
	subject := hazard.Workload{Name: workload.Name, Template: &workload.Template, AccessModes: m.AccessModes}
	for i := range m.Services {
		svc := &m.Services[i]
		service := hazard.ServiceOf(svc)
		selected := servicespec.Selected(servicespec.Selector(svc), svc.Spec.Ports, spec.Contents())
		switch {
		case v1alpha2.HasService(spec.Written.Services, svc.Name):
			if len(selected) == 0 {
				selected = []*v1alpha2.Workload{&spec.Workloads[0].Workload}
			}
			selected = selected[:1]
		case svc.Labels[v1alpha2.ReleaseLabel] != "":
			continue
		default:
			service.Ports = nil
		}
		for _, backend := range selected {
			if backend.Name == workload.Name {
				subject.Services = append(subject.Services, service)
			}
		}
	}
	return subject
}
