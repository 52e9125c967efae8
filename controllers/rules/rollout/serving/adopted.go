// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// SelectorLimit is how many labels of a selector the status can hold.
const SelectorLimit = 64

// rolloutPoll is how often the operator reads a Deployment that it cannot adopt yet. No watch reports its changes.
const rolloutPoll = 2 * time.Second

// holdSources pauses the Deployments and suspends the CronJobs in the workloadRefs. Before the first promotion, it waits
// for a rollout of the blue/green workload to end, because the Services can keep only the Pods of one template.
//
//guard:i1
func (s *State) holdSources() {
	if s.in.Source.UsesRecreate {
		s.out.Warn("Deployment %s has the strategy Recreate, but a candidate runs beside the active Pods, with the same volumes and before its approval", s.in.Source.Name).
			Advise("If two versions must not share their data, delete the Release. Otherwise, set the strategy RollingUpdate")
	}
	for _, former := range s.in.FormerSources {
		s.out.DoLater(effect.NewOrphanSource(former, s.Active))
	}
	for _, source := range s.in.AllSources() {
		switch {
		case source.PausedByRelease():
		case source.Name == "":
			s.out.WakeBy(s.in.Now.Add(world.PollInterval))
		case source.Part == "" && s.Active == nil && !source.Paused && (!source.StatusIsCurrent || source.RollingOut):
			s.out.WakeBy(s.in.Now.Add(rolloutPoll))
		default:
			s.out.DoLater(effect.PauseSource{Name: source.Name, CronJob: source.CronJob, Generation: source.Generation})
		}
	}
}

// endOldPods deletes the ReplicaSets of a source. Those without Pods are first, or Kubernetes would scale one of them up.
//
//guard:i2
func (s *State) endOldPods(source world.Source, foreground bool) {
	for _, set := range source.ReplicaSets {
		s.out.DoLater(effect.Delete{Ref: effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID}, Foreground: foreground, Because: "the Release has taken over from these old Pods"})
	}
	s.out.WakeBy(s.in.Now.Add(rolloutPoll)) // no watch reports ReplicaSets
}

// adopt records that the Deployment in spec.workloadRef may have old Pods and, until the first promotion, which of them serve.
//
//guard:i1
func (s *State) adopt() {
	source, before := s.in.Source, s.Adopted
	if before != nil && before.Name != source.Name {
		before = nil
	}
	switch {
	case s.busy():
		return
	case s.in.Spec.BlueGreenSource() == "":
		s.Adopted = nil
		return
	case source.Name == "" || s.in.AwaitsAdoption():
		return
	case s.Active != nil:
		if s.Adopted = before; before == nil && (!source.PausedByRelease() || len(source.ReplicaSets) > 0) {
			s.Adopted = &v1alpha1.AdoptedStatus{Name: source.Name, Services: []v1alpha1.AdoptedService{}}
		}
		return
	}
	adopted := &v1alpha1.AdoptedStatus{Name: source.Name, PodTemplateHash: s.in.AdoptedDeployment.PodTemplateHash, Services: []v1alpha1.AdoptedService{}}
	if before != nil {
		adopted.Services, adopted.RevisionHash, adopted.CopyTemplateHash = before.Services, before.RevisionHash, before.CopyTemplateHash
	}
	s.Adopted = adopted
	if i := slices.IndexFunc(s.in.Services, func(svc world.Service) bool { return len(svc.Selector) > SelectorLimit }); i >= 0 {
		s.out.Block(v1alpha1.ReasonAdoptedUnusable, "The selector of Service %s has more than %d labels, which is the limit", s.in.Services[i].Name, SelectorLimit).Advise("Remove some")
		return
	}
	adopted.Services = []v1alpha1.AdoptedService{}
	for _, named := range s.in.Spec.Written.Services {
		if svc := s.in.Service(named.Name); svc != nil && s.in.MayWriteSelector(svc) {
			if selector := s.selectorBefore(svc, before); selector != nil {
				adopted.Services = append(adopted.Services, v1alpha1.AdoptedService{Name: svc.Name, Selector: selector})
			}
		}
	}
	if other := s.in.AdoptedDeployment.OtherWorkload; other != "" {
		s.out.WakeBy(s.in.Now.Add(world.PollInterval))
		s.out.Block(v1alpha1.ReasonAdoptedUnusable, "A Service of the Release selects both Deployment %s and %s, which would lose its traffic", source.Name, other).
			Advise("Give %s a Service of its own, or labels that the Services of the Release do not select", other)
	}
}

// selectorBefore is the selector with which a Service selects the adopted Deployment, or did so
// before the operator changed it. It is nil if the Service does not.
func (s *State) selectorBefore(svc *world.Service, before *v1alpha1.AdoptedStatus) map[string]string {
	if svc.Color != "" && svc.Color != v1alpha1.Adopted || svc.Unrouted {
		return before.Selector(svc.Name)
	}
	selector := maps.Clone(svc.Selector)
	if delete(selector, servicespec.HashLabel); world.SelectorMatches(selector, s.in.AdoptedDeployment.Template.Labels) {
		return selector
	}
	return nil
}

// AdoptedServes reports whether the adopted Deployment still serves traffic.
func (s *State) AdoptedServes() bool {
	return s.Active == nil && s.Adopted != nil && len(s.Adopted.Services) > 0 && s.in.AdoptedDeployment.Ready > 0
}

// needsCopy reports whether the old Pods serve, and run another revision than the candidate.
func (s *State) needsCopy() bool { return s.AdoptedServes() && s.firstTarget != nil }

// CopyAdopted runs a copy of the old Pods in the color that the candidate does
// not use. The first promotion is rolled back to this copy, and not to the Deployment.
// Anybody can start a Pod with the labels that the Services selected before, but only the
// operator writes the labels of a color.
//
//guard:i1
func CopyAdopted(s State, slot effect.IdleColorUse) State {
	color := slot.Candidate.Other()
	switch w := s.in.Deployment(color); {
	case s.Active != nil || s.Adopted == nil || s.traffic.CanReach(color):
	case slot.Unapproved && w.Exists && !w.Foreign && w.Replicas > 0:
		s.out.Scale(color, 0, "the copy of the old Pods may run only while the gate is open")
	case !slot.MayChange || s.in.AwaitsAdoption():
	case s.needsCopy():
		s.unshare()
		s.deployCopy(color, slot.WaitsForApprovalToStart)
	case (s.Adopted.RevisionHash == "" || s.in.IsScaledToZero()) && w.Exists && !w.Foreign && w.Replicas > 0:
		s.out.Scale(color, 0, "no rollback needs the copy of the old Pods")
	}
	return s
}

// deployCopy takes the next step for the copy of the adopted Deployment. People have not approved its template and
// its configuration yet, so it has no Pods while the candidate is held.
//
//guard:i1
func (s *State) deployCopy(color v1alpha1.Color, held bool) {
	w, target, replicas := s.in.Deployment(color), s.firstTarget, s.in.Replicas()
	if held {
		replicas = 0
	}
	switch recorded := s.Adopted; {
	case w.Foreign:
		s.out.Block(v1alpha1.ReasonAdoptedUnusable, "Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release", w.Name, recorded.Name).
			Advise("Delete it, or give the Release another name")
	case w.IsTerminating() || s.AwaitsAdoptedImages() || !s.in.CopiesAreUsable(target.Config):
	case !w.Exists || w.RevisionHash != recorded.RevisionHash || recorded.CopyTemplateHash != "" && recorded.CopyTemplateHash != w.TemplateHash:
		recorded.CopyTemplateHash = ""
		s.out.Do(effect.NewApplyDeployment(s.in, &target.Revision, recorded.RevisionHash, color, replicas))
	default:
		recorded.CopyTemplateHash = w.TemplateHash
		if w.Replicas != replicas {
			s.out.Scale(color, replicas, "the copy of the old Pods needs another number of Pods")
		}
	}
}

// AwaitsAdoptedImages reports whether the old Pods have yet to show which images their tags stand for. Approvals cover these images,
// so the candidate waits.
func (s *State) AwaitsAdoptedImages() bool {
	return s.needsCopy() && len(s.firstTarget.Images) == 0 && len(speccheck.Tagged(s.in.AdoptedDeployment.Template.Spec)) > 0
}

// WaitsForCopy reports whether the copy of the adopted Deployment in a color cannot take traffic yet. It is
// false when that Deployment has no ready Pod: then a promotion loses nothing that a rollback could restore.
func (s *State) WaitsForCopy(c v1alpha1.Color) bool {
	return (s.needsCopy() || s.in.HasNoServices() && s.firstTarget != nil) && !s.copyReady(c)
}

//guard:i1
func (s *State) copyReady(c v1alpha1.Color) bool {
	w := s.in.Deployment(c)
	return s.firstTarget != nil && s.arrived == s.firstTarget.Digest && w.IsComplete(s.in.Replicas()) && w.RunningOutdatedPod() == nil &&
		(w.NotNeeded || w.RevisionHash == s.Adopted.RevisionHash && w.TemplateHash == s.Adopted.CopyTemplateHash)
}

// copyOfAdopted is what the first promotion can be rolled back to. It is nil without a copy.
func (s *State) copyOfAdopted(c v1alpha1.Color) *v1alpha1.PreviousStatus {
	if !s.copyReady(c) {
		return nil
	}
	to := s.firstTarget.Status()
	to.Color, to.TemplateHash = c, s.in.Deployment(c).TemplateHash
	to.Services = slices.DeleteFunc(v1alpha1.Routed(s.in.Spec.Written.Services), func(ref v1alpha1.RoutedService) bool { return s.Adopted.Selector(ref.Name) == nil })
	to.PortHashes = s.in.PortHashes(to.Services)
	return &v1alpha1.PreviousStatus{RevisionStatus: to}
}

// scaleDownAdopted deletes the ReplicaSets of the Deployment in spec.workloadRef, once a revision from that
// Deployment has passed its observation. So a wrong name in the spec stops no Pod without an approval.
//
//guard:i2
func (s *State) scaleDownAdopted() {
	source := s.in.Source
	switch {
	case s.Adopted == nil || s.Active == nil || !s.runsFrom(s.Adopted.Name) || !s.settled() || s.IsObserving():
	case !source.PausedByRelease() || !source.StatusIsCurrent: // Kubernetes may still create one
	case len(source.ReplicaSets) == 0:
		s.Adopted = nil
		s.out.RecordEvent(effect.EventAdoptedScaledDown, fmt.Sprintf("Deployment %s runs no Pods any more. It stays paused, and only has the template of the Release", source.Name))
	case s.in.ColorIsInUse(v1alpha1.Adopted): // the endpoints follow a selector later
		s.out.WakeBy(s.in.Now.Add(world.PollInterval))
	default:
		s.endOldPods(source, false)
	}
}

// runsFrom reports whether the active revision takes a workload from a Deployment.
func (s *State) runsFrom(deployment string) bool {
	return slices.ContainsFunc(s.Active.Sources, func(source v1alpha1.Source) bool {
		return source.Kind == v1alpha1.Deployment && source.Name == deployment
	})
}
