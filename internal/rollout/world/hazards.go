// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/workload/hazard"
)

// StartsAfterApproval reports whether a candidate may have Pods and Jobs only while the gate is open. Without
// colors, a candidate has no Pods at all. cand can be nil.
func (w *World) StartsAfterApproval(cand *v1alpha2.CandidateStatus) bool {
	if !w.HasColors() {
		return false
	}
	hasHazard := cand != nil && (cand.StartHazard != "" || cand.AwaitedDecision != "")
	return hasHazard || w.HasNoPreviews() || approval.RequiresApprovalBeforeStart(w.Policies) != ""
}

// HasNoPreviews reports whether spec.previewReplicas is 0.
func (w *World) HasNoPreviews() bool { return ptr.Deref(w.Spec.Written.PreviewReplicas, 1) == 0 }

// DefaultBlueGreen returns the workloads that are blue/green only because the Release states no strategy for them.
func (w *World) DefaultBlueGreen() []resolved.Workload {
	return slices.DeleteFunc(w.Spec.BlueGreen(), func(workload resolved.Workload) bool { return !workload.Declared.HasDefaultStrategy })
}

// BlueGreenHazard is hazard.OfBlueGreen for a workload of the spec. listed is SpecServices.
func (w *World) BlueGreenHazard(workload *resolved.Workload, listed []v1alpha2.RoutedService) string {
	subject := hazard.Workload{Name: workload.Name, Template: &workload.Template, AccessModes: w.AccessModes}
	for _, ref := range listed {
		if svc := w.Service(ref.Name); svc != nil && ref.Workload == workload.Name {
			subject.Services = append(subject.Services,
				hazard.Service{Name: svc.Name, Ports: svc.ManifestPorts(), PublishNotReadyAddresses: svc.Settings.PublishNotReadyAddresses})
		}
	}
	for _, name := range w.PeerServices {
		if SelectorMatches(w.OtherServices[name], workload.Template.Labels) {
			subject.Services = append(subject.Services, hazard.Service{Name: name, PublishNotReadyAddresses: true})
		}
	}
	return hazard.OfBlueGreen(subject)
}
