// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// SelectorLimit is how many labels of a selector the status can hold.
const SelectorLimit = 64

// rolloutPoll is how often the operator reads a Deployment that it cannot adopt yet. No watch reports its changes.
const rolloutPoll = 2 * time.Second

// pauseSources pauses the Deployments and suspends the CronJobs in the workloadRefs. Before the first promotion, it waits
// for a rollout of the blue/green workload to end, because the Services can keep only the Pods of one template.
//
//guard:i1
func (s *State) pauseSources() {
	for _, former := range s.in.FormerSources {
		s.releaseFormerSource(former)
	}
	for _, source := range s.in.Sources {
		if source.PausedByRelease() {
			continue
		}
		isMissing := source.Name == ""
		mayHaveTraffic := source.Workload == s.in.SourceOfColors().Workload && s.Active == nil
		// The webhook refuses the first ReplicaSet of a chart's Deployment, and its status then stays behind.
		mayBeRollingOut := !source.Paused && len(source.ReplicaSets) > 0 && (!source.StatusIsCurrent || source.RollingOut)
		switch {
		case isMissing:
			s.out.WakeBy(s.in.Now.Add(world.PollInterval))
		case s.in.RefusesRecreate():
			// The team keeps its Deployment as it is.
		case mayHaveTraffic && mayBeRollingOut:
			s.out.WakeBy(s.in.Now.Add(rolloutPoll))
		default:
			s.out.DoLater(effect.PauseSource{Name: source.Name, CronJob: source.CronJob, Generation: source.Generation})
		}
	}
}

// releaseFormerSource gives back a Deployment or CronJob that the spec no longer names. If the policies allow it, a Deployment then
// runs as in plain Kubernetes. It must not run beside its own copy, or start just before the same apply deletes it.
//
//guard:i19
func (s *State) releaseFormerSource(former world.Source) {
	settlesAt := apply.PruningSettlesAt(former.UnusedSince)
	switch {
	case former.MayResume(s.Active) || !former.MayRunAlone:
		s.out.DoLater(effect.NewOrphanSource(former, former.MayResume(s.Active)))
	case s.isSwitching() || (s.Active != nil && s.activeHasSource(former.Name)):
		// Wait for the promotion.
	case !s.in.HasPassed(settlesAt):
		s.out.WakeBy(settlesAt)
	default:
		s.out.DoLater(effect.NewOrphanSource(former, true))
	}
}

// updateAdoptedStatus sets status.adopted while the Deployment in spec.workloadRef may have old Pods. Until the first
// promotion, that field also says which of these Pods serve.
//
//guard:i1
func (s *State) updateAdoptedStatus() {
	if s.isSwitching() {
		return
	}
	source := s.in.SourceOfColors()
	if source.Workload == "" {
		s.Adopted = nil
		return
	}
	if source.Name == "" || s.in.AwaitsAdoption() {
		return
	}

	before := s.Adopted
	if before != nil && before.Name != source.Name {
		before = nil // the spec names another Deployment now
	}
	if s.Active == nil {
		s.adoptServingPods(before)
		return
	}
	s.Adopted = before
	mayHaveOldPods := !source.PausedByRelease() || len(source.ReplicaSets) > 0
	if before == nil && mayHaveOldPods {
		s.Adopted = &v1alpha1.AdoptedStatus{Name: source.Name, Services: []v1alpha1.AdoptedService{}}
	}
}

// adoptServingPods sets status.adopted before the first promotion: which old Pods serve, and through which Services.
// before is the last value of that field for the same Deployment, or nil.
//
//guard:i1
func (s *State) adoptServingPods(before *v1alpha1.AdoptedStatus) {
	adopted := &v1alpha1.AdoptedStatus{
		Name:            s.in.SourceOfColors().Name,
		PodTemplateHash: s.in.SourceOfColors().Adopted.PodTemplateHash,
		Services:        []v1alpha1.AdoptedService{},
	}
	if before != nil {
		adopted.Services = before.Services
		adopted.RevisionHash = before.RevisionHash
		adopted.CopyTemplateHash = before.CopyTemplateHash
	}
	s.Adopted = adopted

	hasTooManyLabels := func(svc world.Service) bool { return len(svc.Selector) > SelectorLimit }
	if i := slices.IndexFunc(s.in.Services, hasTooManyLabels); i >= 0 {
		s.out.Block(v1alpha1.ReasonAdoptedUnusable,
			"The selector of Service %s has more than %d labels, which is the limit", s.in.Services[i].Name, SelectorLimit).
			Advise("Remove some")
		return
	}

	adopted.Services = []v1alpha1.AdoptedService{}
	for _, ref := range s.in.Spec.Written.Services {
		svc := s.in.Service(ref.Name)
		if svc == nil || !s.in.MayWriteSelector(svc) {
			continue
		}
		if selector := s.originalSelector(svc, before); selector != nil {
			adopted.Services = append(adopted.Services, v1alpha1.AdoptedService{Name: svc.Name, Selector: selector})
		}
	}

	if other := s.in.WorkloadBesideAdopted; other != "" {
		s.out.WakeBy(s.in.Now.Add(world.PollInterval))
		s.out.Block(v1alpha1.ReasonAdoptedUnusable,
			"A Service of the Release selects both Deployment %s and %s, which would lose its traffic", adopted.Name, other).
			Advise("Give %s a Service of its own, or labels that the Services of the Release do not select", other)
	}
}

// originalSelector returns the selector with which a Service selects the adopted Deployment, or did so before the
// operator changed it. It is nil if the Service selects other Pods.
func (s *State) originalSelector(svc *world.Service, before *v1alpha1.AdoptedStatus) map[string]string {
	selectsAColor := svc.Color != "" && svc.Color != v1alpha1.Adopted
	if selectsAColor || svc.Unrouted {
		return before.Selector(svc.Name)
	}
	selector := maps.Clone(svc.Selector)
	delete(selector, servicespec.HashLabel)
	if world.SelectorMatches(selector, s.in.SourceOfColors().Adopted.Template.Labels) {
		return selector
	}
	return nil
}

// AdoptedServes reports whether the adopted Deployment still serves traffic.
func (s *State) AdoptedServes() bool {
	return s.Active == nil && s.Adopted != nil && len(s.Adopted.Services) > 0 && s.in.SourceOfColors().Adopted.Ready > 0
}

// needsCopy reports whether the old Pods serve, and run another revision than the candidate.
func (s *State) needsCopy() bool { return s.AdoptedServes() && s.firstRollbackTarget != nil }

// CopyAdopted runs a copy of the old Pods in the color that the candidate does not use. The first promotion is rolled back
// to this copy, and not to the adopted Deployment. Anybody can start a Pod with the labels that the Services selected
// before, but only the operator writes the labels of a color.
//
//guard:i1
func CopyAdopted(s State, idleUse effect.IdleColorUse) State {
	color := idleUse.Candidate.Other()
	if s.Active != nil || s.Adopted == nil || s.traffic.CanReach(color) {
		return s
	}
	environment := s.in.Environment(color)
	copyHasPods := environment.Any(func(d *world.Instance) bool { return d.IsManaged() && d.Replicas > 0 })
	copyIsUseless := s.Adopted.RevisionHash == "" || s.in.IsScaledToZero()
	switch {
	case idleUse.Unapproved && copyHasPods:
		s.out.ScaleTo(environment, world.Uniform(0), "the copy of the old Pods may run only while the gate is open")
	case !idleUse.MayChange || s.in.AwaitsAdoption():
		// Wait.
	case s.needsCopy():
		s.copyStatusFields()
		s.deployCopy(color, idleUse.WaitsForApprovalToStart || idleUse.IsPreview)
	case copyIsUseless:
		s.out.ScaleTo(environment, world.Uniform(0), "no rollback needs the copy of the old Pods")
	}
	return s
}

// deployCopy creates, updates or scales the copy of the adopted Deployment. People have not approved its template and its
// configuration yet. So the copy has no Pods while the candidate waits for an approval to start. A team that sets
// previewReplicas has little room, so the copy also waits until the candidate gets its full size.
//
//guard:i1
func (s *State) deployCopy(color v1alpha1.Color, waitsForApproval bool) {
	adopted := s.Adopted
	target := s.firstRollbackTarget
	environment := s.in.Environment(color)
	if deployment := environment.Foreign(); deployment != nil {
		s.out.Block(v1alpha1.ReasonAdoptedUnusable,
			"Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release",
			deployment.Name, adopted.Name).
			Advise("Delete it, or give the Release another name")
		return
	}
	if environment.Any((*world.Instance).IsTerminating) || s.AwaitsAdoptedImages() || !s.in.CopiesAreUsable(target.Config) {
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
			s.out.Do(effect.NewApplyDeployment(s.in, &target.Revision, adopted.RevisionHash, deployment, size))
		}
		return
	}
	adopted.CopyTemplateHash = environment.TemplateHash()
	s.out.ScaleTo(environment, size, "the copy of the old Pods needs another number of Pods")
}

// AwaitsAdoptedImages reports whether the old Pods have yet to show which images their tags stand for. Approvals cover
// these images, so the candidate waits.
func (s *State) AwaitsAdoptedImages() bool {
	return s.needsCopy() && len(s.firstRollbackTarget.Images) == 0 &&
		len(imageref.TaggedContainers(s.in.SourceOfColors().Adopted.Template.Spec)) > 0
}

// WaitsForCopy reports whether the copy of the adopted Deployment in a color cannot take traffic yet. It is
// false when that Deployment has no ready Pod: then a promotion loses nothing that a rollback could restore.
func (s *State) WaitsForCopy(color v1alpha1.Color) bool {
	hasTargetWithoutPods := !s.in.HasColors() && s.firstRollbackTarget != nil
	return (s.needsCopy() || hasTargetWithoutPods) && !s.copyIsReady(color)
}

// copyIsReady reports whether the initial revision is stored, and a color runs all its Pods and no others.
//
//guard:i1
func (s *State) copyIsReady(color v1alpha1.Color) bool {
	if s.firstRollbackTarget == nil || s.initialDigest != s.firstRollbackTarget.Digest {
		return false
	}
	environment := s.in.Environment(color)
	if !environment.IsComplete(s.in.Replicas) || environment.RunningOutdatedPod() != nil {
		return false
	}
	adopted := cmp.Or(s.Adopted, &v1alpha1.AdoptedStatus{})
	return environment.Runs(adopted.RevisionHash) && environment.TemplateHash() == adopted.CopyTemplateHash
}

// adoptedCopyAsPrevious returns the revision to which the first promotion can be rolled back. It is nil without a ready copy.
func (s *State) adoptedCopyAsPrevious(color v1alpha1.Color) *v1alpha1.PreviousStatus {
	if !s.copyIsReady(color) {
		return nil
	}
	selectedOtherPods := func(ref v1alpha1.RoutedService) bool { return s.Adopted.Selector(ref.Name) == nil }
	target := s.firstRollbackTarget.Status()
	target.Color = color
	target.TemplateHash = s.in.Environment(color).TemplateHash()
	target.Services = slices.DeleteFunc(v1alpha1.Routed(s.in.Spec.Written.Services), selectedOtherPods)
	for i := range target.Services {
		target.Services[i].Backend = v1alpha1.Backend{Workload: s.in.SourceOfColors().Workload, Strategy: v1alpha1.BlueGreen}
	}
	target.PortHashes = s.in.PortHashes(target.Services)
	return &v1alpha1.PreviousStatus{RevisionStatus: target}
}

// activeHasSource reports whether the active revision takes a workload from a Deployment.
func (s *State) activeHasSource(deployment string) bool {
	return slices.ContainsFunc(s.Active.Sources, func(source v1alpha1.Source) bool {
		return source.Kind == v1alpha1.Deployment && source.Name == deployment
	})
}
