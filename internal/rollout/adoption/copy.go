// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package adoption

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// needsCopy reports whether the adopted Pods serve, and run another revision than the candidate. If one of their workloads is down, no
// rollback could switch to them.
func (s *State) needsCopy() bool {
	isDown := func(source *world.Source) bool { return source.Adopted.Replicas > 0 && source.Adopted.Ready == 0 }
	return s.Serves() && s.firstRollbackTarget != nil && !slices.ContainsFunc(s.in.BlueGreenSources(), isDown)
}

// workloadsOfCopy returns the workloads of the revision that the copy runs, or nil.
func (s *State) workloadsOfCopy() []v1alpha2.Workload {
	if s.firstRollbackTarget == nil {
		return nil
	}
	return s.firstRollbackTarget.Workloads
}

// SyncCopy runs a copy of the adopted Pods in the color that the candidate does not use. The first promotion is rolled back
// to this copy, and not to the adopted Deployment. Any user can start a Pod with the labels that the Services selected
// before, but only the operator writes the labels of a color. It is only for the time before the first promotion.
func SyncCopy(s State, out *effect.Output, idleUse effect.IdleColorUse) State {
	color := idleUse.Candidate.Other()
	if s.Status == nil {
		return s
	}
	environment := s.in.InColors(color)
	copyHasPods := environment.Any(func(d *world.Instance) bool { return d.IsManaged() && d.Replicas > 0 })
	copyIsUseless := s.Status.RevisionHash == "" || s.in.IsScaledToZero()
	switch {
	case idleUse.Unapproved && copyHasPods:
		out.ScaleTo(environment, world.Uniform(0), "the copy of the adopted Pods may run only while the gate is open")
	case !idleUse.MayChange || s.in.AwaitsAdoption():
		// Wait.
	case s.needsCopy():
		s.Status = s.Status.DeepCopy()
		s.deployCopy(out, color, idleUse.WaitsForApprovalToStart || idleUse.IsPreview)
	case copyIsUseless:
		out.ScaleTo(environment, world.Uniform(0), "no rollback needs the copy of the adopted Pods")
	}
	return s
}

// deployCopy creates, updates or scales the copy of the adopted Deployment. People have not approved its template and its
// configuration yet. So the copy has no Pods while the candidate waits for an approval to start. A team that sets
// previewReplicas has little spare capacity, so the copy also waits until the candidate gets its full size.
func (s *State) deployCopy(out *effect.Output, color v1alpha2.Color, waitsForApproval bool) {
	adopted := s.Status
	target := s.firstRollbackTarget
	environment := s.in.EnvironmentFor(s.workloadsOfCopy(), color)
	if deployment := environment.Foreign(); deployment != nil {
		out.Block(v1alpha2.ReasonAdoptedUnusable,
			"Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release",
			deployment.Name, deployment.Slot.Workload).
			Advise("Delete it, or rename the workload")
		return
	}
	if environment.Any((*world.Instance).IsTerminating) || s.DeploymentWithoutImages() != "" || !s.in.CopiesAreUsable(target.Config) {
		return
	}

	size := s.in.Replicas
	if waitsForApproval {
		size = world.Uniform(0)
	}
	wasChanged := adopted.CopyTemplateHash != "" && adopted.CopyTemplateHash != environment.TemplateHash()
	if !environment.Runs(adopted.RevisionHash) || wasChanged {
		adopted.CopyTemplateHash = ""
		for _, deployment := range environment {
			out.Do(effect.NewApplyDeployment(s.in, &target.Revision, adopted.RevisionHash, deployment, size))
		}
		return
	}
	adopted.CopyTemplateHash = environment.TemplateHash()
	out.ScaleTo(environment, size, "the copy of the adopted Pods needs a different replica count")
}

// DeploymentWithoutImages names a source whose adopted Pods have yet to show which images their tags stand for, or is empty. Approvals
// cover these images, so the candidate waits.
func (s *State) DeploymentWithoutImages() string {
	if !s.needsCopy() || len(s.firstRollbackTarget.Images) > 0 {
		return ""
	}
	for _, source := range s.in.BlueGreenSources() {
		if source.Adopted.Replicas > 0 && len(imageref.TaggedContainers(source.Adopted.Template.Spec)) > 0 {
			return source.Name
		}
	}
	return ""
}

// WaitsForCopy reports whether the copy of the adopted Deployment in a color cannot take traffic yet. It is
// false when that Deployment has no ready Pod: then a promotion loses nothing that a rollback could restore.
func (s *State) WaitsForCopy(color v1alpha2.Color) bool {
	hasTargetWithoutPods := !s.in.HasColors() && s.firstRollbackTarget != nil
	return (s.needsCopy() || hasTargetWithoutPods) && !s.copyIsReady(color)
}

// copyIsReady reports whether the initial revision is stored, and a color runs all its Pods and no others.
func (s *State) copyIsReady(color v1alpha2.Color) bool {
	if s.firstRollbackTarget == nil || s.InitialDigest != s.firstRollbackTarget.Digest {
		return false
	}
	environment := s.in.EnvironmentFor(s.workloadsOfCopy(), color)
	if !environment.IsComplete(s.in.Replicas) || environment.RunningOutdatedPod() != nil {
		return false
	}
	adopted := cmp.Or(s.Status, &v1alpha2.AdoptedStatus{})
	return environment.Runs(adopted.RevisionHash) && environment.TemplateHash() == adopted.CopyTemplateHash
}

// CopyAsPrevious returns the revision to which the first promotion can be rolled back. It is nil without a ready copy.
func (s *State) CopyAsPrevious(color v1alpha2.Color) *v1alpha2.PreviousStatus {
	if !s.copyIsReady(color) {
		return nil
	}
	selectedOtherPods := func(ref v1alpha2.RoutedService) bool { return s.Status.Selector(ref.Name) == nil }
	target := s.firstRollbackTarget.Status()
	target.Color = color
	target.TemplateHash = s.in.EnvironmentFor(s.workloadsOfCopy(), color).TemplateHash()
	target.Services = slices.DeleteFunc(v1alpha2.Routed(s.in.Spec.Written.Services), selectedOtherPods)
	for i := range target.Services {
		adopted := s.Status.Service(target.Services[i].Name)
		target.Services[i].Backend = v1alpha2.Backend{Workload: adopted.Deployment, Strategy: v1alpha2.BlueGreen}
	}
	target.PortHashes = s.in.PortHashes(target.Services)
	return &v1alpha2.PreviousStatus{RevisionStatus: target}
}
