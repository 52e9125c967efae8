// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/fault"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// SelectorLimit is how many labels of a selector the status can hold.
const SelectorLimit = 64

// adopt records the adopted Deployment in the status until the first promotion.
//
//guard:i1
func (s *State) adopt() {
	ref := s.Spec().AdoptedDeploymentRef
	if s.Active != nil || s.busy() {
		return
	}
	if ref == nil {
		s.Adopted = nil
		return
	}
	w, before := s.AdoptedDeployment, s.Adopted
	if before != nil && before.Name != ref.Name {
		before = nil
	}
	// The first reading counts, even if the Deployment does not exist or cannot be copied yet.
	adopted := &v1alpha1.AdoptedStatus{Name: ref.Name, UID: w.UID, RevisionHash: w.RevisionHash, Services: []v1alpha1.AdoptedService{}}
	if before != nil {
		adopted.Services, adopted.Changed = before.Services, before.Changed || before.RevisionHash != w.RevisionHash
		if before.RevisionHash == w.RevisionHash {
			adopted.Images, adopted.CopyTemplateHash = before.Images, before.CopyTemplateHash
		}
	}
	s.Adopted = adopted
	s.WakeBy(s.Now.Add(world.PollInterval)) // no watch reports its changes
	if !w.Exists {
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedMissing})
		return
	}
	if w.Foreign {
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedByOther})
		return
	}
	if w.Paused || !w.Settled || w.Updated != w.Total {
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedRollsOut})
		return
	}
	if i := slices.IndexFunc(s.Services, func(svc world.Service) bool { return len(svc.Selector) > SelectorLimit }); i >= 0 {
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedSelectorTooLong, Detail: s.Services[i].Name})
		return
	}
	adopted.Services = []v1alpha1.AdoptedService{}
	for _, named := range s.Spec().Services {
		if svc := s.Service(named.Name); svc != nil && s.Usable(svc) {
			if selector := s.selectorBefore(svc, before); selector != nil {
				adopted.Services = append(adopted.Services, v1alpha1.AdoptedService{Name: svc.Name, Selector: selector})
			}
		}
	}
	switch {
	case len(adopted.Services) == 0:
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedNotSelected})
	case w.Ready > s.Replicas():
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedTooLarge})
	}
}

// selectorBefore is the selector with which a Service selects the adopted Deployment, or did so
// before the operator changed it. It is nil if the Service does not.
func (s *State) selectorBefore(svc *world.Service, before *v1alpha1.AdoptedStatus) map[string]string {
	if svc.Color != "" && svc.Color != v1alpha1.Adopted || svc.Unrouted {
		return before.Selector(svc.Name)
	}
	selector := maps.Clone(svc.Selector)
	if delete(selector, servicespec.HashLabel); world.Matches(selector, s.AdoptedDeployment.Template.Labels) {
		return selector
	}
	return nil
}

// AdoptedServes reports whether the adopted Deployment still serves traffic.
func (s *State) AdoptedServes() bool {
	return s.Active == nil && s.Adopted != nil && s.AdoptedDeployment.Ready > 0
}

// CopyAdopted runs a copy of the adopted Deployment in the color that the candidate does
// not use. The first promotion is rolled back to this copy, and not to the Deployment.
// Anybody can start a Pod with the labels that the Services selected before, but only the
// operator writes the labels of a color.
//
//guard:i1
func CopyAdopted(s State, slot effect.Slot) State {
	if color := slot.Candidate.Other(); s.AdoptedServes() && slot.Workable && !s.traffic.Reachable(color) {
		s.unshare()
		s.deployCopy(color)
	}
	return s
}

// deployCopy takes the next step for the copy of the adopted Deployment.
//
//guard:i1
func (s *State) deployCopy(color v1alpha1.Color) {
	o := s.AdoptedDeployment
	w := s.Workload(color)
	template := o.Template.DeepCopy()
	template.Labels = maps.Clone(s.Spec().Template.Labels) // the Services select its own labels, so the copy must not have them
	withoutMarks(template)
	tagged, problems := speccheck.TaggedVolumes(template.Spec), speccheck.CommonProblems("its template", *template)
	switch {
	case w.Foreign:
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedNameTaken, Detail: w.Name})
	case len(o.Missing) > 0:
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedNotCopyable, Detail: o.Missing[0]})
	case len(o.Config) > speccheck.MaxCopies:
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedTooManyCopies})
	case len(problems) > 0:
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedNotCopyable, Detail: problems[0]})
	case len(tagged) > 0:
		s.Block(fault.AdoptedUnusable{Cause: fault.AdoptedTaggedVolume, Detail: tagged[0].Image.Reference})
	case w.Leaving() || !s.CopyConfig(o.Config):
	case !w.Exists || w.RevisionHash != o.RevisionHash || s.Adopted.CopyTemplateHash != "" && s.Adopted.CopyTemplateHash != w.TemplateHash || s.Undetermined():
		m := effect.ApplyDeployment{
			Color: color, RevisionHash: o.RevisionHash, Config: o.Config, Template: template, EndOld: true,
			MinReadySeconds: s.Spec().MinReadySeconds, ProgressDeadlineSeconds: s.Spec().ProgressDeadlineSeconds,
		}
		if len(s.Adopted.Images) == 0 {
			images, known := s.ResolveTags(template.Spec, w, m)
			if !known {
				return
			}
			s.Adopted.Images = images
		}
		m.Generation, m.Replicas, m.Images = w.Generation, s.Replicas(), s.Adopted.Images
		s.Adopted.CopyTemplateHash = ""
		s.Do(m)
	default:
		s.Adopted.CopyTemplateHash = w.TemplateHash
		if w.Replicas != s.Replicas() {
			s.Scale(color, s.Replicas())
		}
	}
}

// Undetermined reports whether a copy of the adopted Deployment has yet to show which images
// its tags stand for. Approvals cover them, so the candidate waits.
func (s *State) Undetermined() bool {
	return s.AdoptedServes() && len(s.Adopted.Images) == 0 && len(speccheck.Tagged(s.AdoptedDeployment.Template.Spec)) > 0
}

// WaitsForCopy reports whether the copy of the adopted Deployment in a color cannot take traffic yet. It is
// false when that Deployment has no ready Pod: then a promotion loses nothing that a rollback could restore.
func (s *State) WaitsForCopy(c v1alpha1.Color) bool { return s.AdoptedServes() && !s.copyReady(c) }

//guard:i1
func (s *State) copyReady(c v1alpha1.Color) bool {
	w := s.Workload(c)
	return s.Adopted != nil && w.RevisionHash == s.Adopted.RevisionHash && w.TemplateHash == s.Adopted.CopyTemplateHash &&
		w.Complete(s.Replicas()) && w.Leftover() == nil
}

// copyOfAdopted is what the first promotion can be rolled back to. It is nil when nothing was
// adopted.
func (s *State) copyOfAdopted(c v1alpha1.Color) *v1alpha1.PreviousStatus {
	w, spec := s.Workload(c), s.Spec()
	if !s.copyReady(c) {
		return nil
	}
	services := slices.DeleteFunc(slices.Clone(spec.Services), func(ref v1alpha1.ServiceRef) bool { return s.Adopted.Selector(ref.Name) == nil })
	return &v1alpha1.PreviousStatus{Revision: WithSettings(spec, v1alpha1.Revision{
		Color: c, Digest: w.TemplateHash, TemplateHash: w.TemplateHash, RevisionHash: w.RevisionHash, Config: slices.Clone(s.AdoptedDeployment.Config),
		Services: services, PortHashes: s.PortHashes(services),
	})}
}

// scaleDownAdopted scales the adopted Deployment to zero after scaleDownDelaySeconds. It does so once:
// people may scale it up again.
//
//guard:i1
func (s *State) scaleDownAdopted() {
	adopted := s.Adopted
	if adopted == nil || adopted.DrainTime != nil || s.Active == nil || !s.settled() || s.Observing() {
		return
	}
	if adopted.ScaleDownTime == nil {
		adopted.ScaleDownTime = s.scaleDownTime()
	}
	if !s.Passed(adopted.ScaleDownTime.Time) {
		s.WakeBy(adopted.ScaleDownTime.Time)
		return
	}
	w := s.AdoptedDeployment
	switch {
	case !w.Exists || w.Foreign || w.Replicas == 0: // another Release may own it now
		adopted.DrainTime, adopted.UsedBy = s.TimePtr(), ""
		s.Note(false, effect.NoticeAdoptedScaledDown, fmt.Sprintf("The adopted Deployment %s is scaled to zero, and the operator no longer manages it. Delete it when you no longer need it", adopted.Name))
	case len(w.UsedBy) > 0:
		if adopted.UsedBy != w.UsedBy[0] {
			adopted.UsedBy = w.UsedBy[0]
			s.Note(true, effect.NoticeAdoptedInUse, fmt.Sprintf("The operator does not scale the adopted Deployment %s to zero, because Service %s selects its Pods. Add the Service to spec.services, or delete it", adopted.Name, adopted.UsedBy))
		}
		s.WakeBy(s.Now.Add(world.PollInterval))
	case s.InUse(v1alpha1.Adopted): // the endpoints follow a selector later
		s.WakeBy(s.Now.Add(world.PollInterval))
	default:
		s.Do(effect.ScaleDownAdopted{Name: adopted.Name, ResourceVersion: w.ResourceVersion})
	}
}
