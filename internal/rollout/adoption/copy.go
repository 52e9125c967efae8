// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package adoption

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// needsCopy reports whether the adopted Pods serve, and run another revision than the candidate. If one of their workloads is down, no
// rollback could switch to them.
func (s *Deployments) needsCopy() bool {
	isDown := func(source *world.Source) bool { return source.Adopted.Replicas > 0 && source.Adopted.Ready == 0 }
	return s.Serves() && s.firstRollbackTarget != nil && !slices.ContainsFunc(s.in.BlueGreenSources(), isDown)
}

// workloadsOfCopy returns the workloads of the revision that the copy runs, or nil.
func (s *Deployments) workloadsOfCopy() []v1alpha2.Workload {
	if s.firstRollbackTarget == nil {
		return nil
	}
	return s.firstRollbackTarget.Workloads
}

// Allowance is how far the candidate has got. People have not approved the template and the configuration of the copy yet, so the copy
// gets no further.
type Allowance int

const (
	// Unchanged is for a candidate that is halted, blocked or waiting for its color.
	Unchanged Allowance = iota
	// WithoutPods is for a candidate that waits for an approval to start, or to get its full size.
	WithoutPods
	// FullSize is for any other candidate.
	FullSize
)

// ClaimCopy runs a copy of the adopted Pods in the color that the first candidate does not use. The first promotion is rolled back
// to this copy, and not to the adopted Deployment. Any user can start a Pod with the labels that the Services selected
// before, but only the operator writes the labels of a color. The claim has no Replicas if the color stays as it is.
func ClaimCopy(
	s Deployments, out *effect.Output, color v1alpha2.Color, allowance Allowance, isUnapproved bool,
) (Deployments, colors.Claim) {
	claim := colors.Claim{Role: colors.AdoptedCopy, Color: color, Because: "the copy of the adopted Pods needs a different replica count"}
	occupants := s.in.InColors(color)
	hasPods := occupants.Any(func(d *world.Instance) bool { return d.IsManaged() && d.Replicas > 0 })
	switch {
	case isUnapproved && hasPods:
		claim.Replicas = colors.Sizes(occupants, world.Uniform(0))
	case allowance == Unchanged || s.in.AwaitsAdoption():
		// Wait.
	case s.needsCopy():
		return deployCopy(s, out, claim, allowance)
	case s.Status.RevisionHash == "" || s.in.IsScaledToZero(): // No rollback needs the copy.
		claim.Replicas = colors.Sizes(occupants, world.Uniform(0))
	}
	return s, claim
}

func deployCopy(s Deployments, out *effect.Output, claim colors.Claim, allowance Allowance) (Deployments, colors.Claim) {
	environment := s.in.EnvironmentFor(s.workloadsOfCopy(), claim.Color)
	content := colors.Content{Revision: &s.firstRollbackTarget.Revision, Label: s.Status.RevisionHash}
	services := content.RevisionServices(claim.Color)
	obstacle := colors.Prepare(s.in, out, environment, content.Config, services)
	if obstacle == colors.Foreign {
		out.Block(v1alpha2.ReasonAdoptedUnusable,
			"Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release",
			environment.Foreign().Name, environment.Foreign().Slot.Workload).
			Advise("Delete it, or rename the workload")
	}
	if obstacle != colors.None || s.DeploymentWithoutImages() != "" {
		return s, claim
	}

	claim.Replicas = colors.Sizes(environment, s.in.Replicas)
	if allowance == WithoutPods {
		claim.Replicas = colors.Sizes(environment, world.Uniform(0))
	}
	wasChanged := s.Status.CopyTemplateHash != "" && s.Status.CopyTemplateHash != environment.TemplateHash()
	s.Status = s.Status.DeepCopy()
	s.Status.CopyTemplateHash = environment.TemplateHash()
	if !environment.Runs(s.Status.RevisionHash) || wasChanged {
		s.Status.CopyTemplateHash = ""
		claim.Outdated = environment
		claim.Content = content
	} else if !s.in.HasCurrentAliases(environment, services) {
		out.UpdateHostAliases(environment, services)
		claim.Replicas = nil // a Deployment gets one write in a decision
	}
	return s, claim
}

// DeploymentWithoutImages names a source whose adopted Pods have yet to show which images their tags stand for, or is empty. Approvals
// cover these images, so the candidate waits.
func (s *Deployments) DeploymentWithoutImages() string {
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
func (s *Deployments) WaitsForCopy(color v1alpha2.Color) bool {
	hasTargetWithoutPods := !s.in.HasColors() && s.firstRollbackTarget != nil
	return (s.needsCopy() || hasTargetWithoutPods) && !s.copyIsReady(color)
}

// copyIsReady reports whether the initial revision is stored, and a color runs all its Pods and no others.
func (s *Deployments) copyIsReady(color v1alpha2.Color) bool {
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
func (s *Deployments) CopyAsPrevious(color v1alpha2.Color) *v1alpha2.PreviousStatus {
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
