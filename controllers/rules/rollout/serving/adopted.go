// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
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

// holdSource pauses the Deployment in spec.workloadRef. Before the first promotion, it waits for a rollout to end,
// because the Services can keep only the Pods of one template.
//
//guard:i1
func (s *State) holdSource() {
	if s.Source.Recreates {
		s.Warn("Deployment %s has the strategy Recreate, but a candidate runs beside the active Pods, with the same volumes and before its approval", s.Source.Name).
			Advise("If two versions must not share their data, delete the Release. Otherwise, set the strategy RollingUpdate")
	}
	for _, former := range s.FormerSources {
		s.DoLater(effect.EndSource(former, s.Active))
	}
	switch source := s.Source; {
	case s.Spec().WorkloadRef == nil || source.Held():
	case source.Name == "":
		s.WakeBy(s.Now.Add(world.PollInterval))
	case s.Active == nil && !source.Paused && (!source.Settled || source.RollsOut):
		s.WakeBy(s.Now.Add(rolloutPoll))
	default:
		s.DoLater(effect.PauseSource{Name: source.Name, Generation: source.Generation})
	}
}

// adopt records that the Deployment in spec.workloadRef may have old Pods and, until the first promotion, which of them serve.
//
//guard:i1
func (s *State) adopt() {
	source, before := s.Source, s.Adopted
	if before != nil && before.Name != source.Name {
		before = nil
	}
	switch {
	case s.busy():
		return
	case s.Spec().WorkloadRef == nil:
		s.Adopted = nil
		return
	case source.Name == "" || s.AwaitsAdoption():
		return
	case s.Active != nil:
		if s.Adopted = before; before == nil && (!source.Held() || len(source.ReplicaSets) > 0) {
			s.Adopted = &v1alpha1.AdoptedStatus{Name: source.Name, Services: []v1alpha1.AdoptedService{}}
		}
		return
	}
	w := s.AdoptedDeployment
	adopted := &v1alpha1.AdoptedStatus{Name: source.Name, PodTemplateHash: w.PodTemplateHash, Services: []v1alpha1.AdoptedService{}}
	if w.Exists && w.TemplateHash != source.Hash {
		adopted.RevisionHash = cmp.Or(w.RevisionHash, "unreadable")
		s.WakeBy(s.Now.Add(world.PollInterval)) // no watch reports changes of the ConfigMaps and Secrets of the copy
	}
	if before != nil {
		adopted.Services = before.Services
		if before.RevisionHash == adopted.RevisionHash {
			adopted.Images, adopted.CopyTemplateHash = before.Images, before.CopyTemplateHash
		}
	}
	s.Adopted = adopted
	if i := slices.IndexFunc(s.Services, func(svc world.Service) bool { return len(svc.Selector) > SelectorLimit }); i >= 0 {
		s.Block(v1alpha1.ReasonAdoptedUnusable, "The selector of Service %s has more than %d labels, which the status cannot record", s.Services[i].Name, SelectorLimit).Advise("Remove some")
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
	if len(adopted.Services) == 0 { // the old Pods get no traffic, so a rollback needs no copy of them
		adopted.RevisionHash, adopted.Images, adopted.CopyTemplateHash = "", nil, ""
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
	return s.Active == nil && s.Adopted != nil && len(s.Adopted.Services) > 0 && s.AdoptedDeployment.Ready > 0
}

// needsCopy reports whether the old Pods serve, and run another template than the candidate.
func (s *State) needsCopy() bool { return s.AdoptedServes() && s.Adopted.RevisionHash != "" }

// CopyAdopted runs a copy of the old Pods in the color that the candidate does
// not use. The first promotion is rolled back to this copy, and not to the Deployment.
// Anybody can start a Pod with the labels that the Services selected before, but only the
// operator writes the labels of a color.
//
//guard:i1
func CopyAdopted(s State, slot effect.Slot) State {
	color := slot.Candidate.Other()
	switch w := s.Workload(color); {
	case s.Active != nil || s.Adopted == nil || s.traffic.Reachable(color):
	case slot.Unapproved && w.Exists && !w.Foreign && w.Replicas > 0:
		s.Scale(color, 0)
	case !slot.Workable || s.AwaitsAdoption():
	case s.needsCopy():
		s.unshare()
		s.deployCopy(color, slot.Held)
	case (s.Adopted.RevisionHash == "" || s.ScaledToZero()) && w.Exists && !w.Foreign && w.Replicas > 0:
		s.Scale(color, 0)
	}
	return s
}

// deployCopy takes the next step for the copy of the adopted Deployment. People have not approved its template and
// its configuration yet, so it has no Pods while the candidate is held. Approvers read that template from its Deployment.
//
//guard:i1
func (s *State) deployCopy(color v1alpha1.Color, held bool) {
	o := s.AdoptedDeployment
	w := s.Workload(color)
	template := o.Template.DeepCopy()
	withoutMarks(template)
	replicas := s.Replicas()
	if held {
		replicas = 0
	}
	tagged, problems := speccheck.TaggedVolumes(template.Spec), speccheck.CommonProblems("its template", *template)
	switch name := s.Adopted.Name; {
	case w.Foreign:
		s.Block(v1alpha1.ReasonAdoptedUnusable, "Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release", w.Name, name).
			Advise("Delete it, or give the Release another name")
	case len(o.Missing) > 0:
		s.Block(v1alpha1.ReasonAdoptedUnusable, "The operator cannot copy the adopted Deployment %s for a rollback: %s", name, o.Missing[0])
	case len(o.Config) > speccheck.MaxCopies:
		s.Block(v1alpha1.ReasonAdoptedUnusable, "The adopted Deployment %s uses %d ConfigMaps and Secrets, but the operator can copy only %d", name, len(o.Config), speccheck.MaxCopies).
			Advise("Combine some of them")
	case len(problems) > 0:
		s.Block(v1alpha1.ReasonAdoptedUnusable, "The operator cannot copy the adopted Deployment %s for a rollback: %s", name, problems[0])
	case len(tagged) > 0:
		s.Block(v1alpha1.ReasonAdoptedUnusable, "The adopted Deployment %s mounts image %s by a tag, which can change", name, tagged[0].Image.Reference).
			Advise("Use a digest instead: kubectl edit deployment %s -n %s", name, s.Release.Namespace)
	case (held || s.StartsAfterApproval()) && s.Undetermined(): // the images change the digest
		s.Adopted.Images = o.Images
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
		m.Generation, m.Replicas, m.Images = w.Generation, replicas, s.Adopted.Images
		s.Adopted.CopyTemplateHash = ""
		s.Do(m)
	default:
		s.Adopted.CopyTemplateHash = w.TemplateHash
		if w.Replicas != replicas {
			s.Scale(color, replicas)
		}
	}
}

// Undetermined reports whether a copy of the adopted Deployment has yet to show which images
// its tags stand for. Approvals cover them, so the candidate waits.
func (s *State) Undetermined() bool {
	return s.needsCopy() && len(s.Adopted.Images) == 0 && len(speccheck.Tagged(s.AdoptedDeployment.Template.Spec)) > 0
}

// WaitsForCopy reports whether the copy of the adopted Deployment in a color cannot take traffic yet. It is
// false when that Deployment has no ready Pod: then a promotion loses nothing that a rollback could restore.
func (s *State) WaitsForCopy(c v1alpha1.Color) bool { return s.needsCopy() && !s.copyReady(c) }

//guard:i1
func (s *State) copyReady(c v1alpha1.Color) bool {
	w := s.Workload(c)
	return s.Adopted != nil && s.Adopted.RevisionHash != "" && w.RevisionHash == s.Adopted.RevisionHash && w.TemplateHash == s.Adopted.CopyTemplateHash &&
		w.Complete(s.Replicas()) && w.Leftover() == nil
}

// copyOfAdopted is what the first promotion can be rolled back to. It is nil without a copy.
func (s *State) copyOfAdopted(c v1alpha1.Color) *v1alpha1.PreviousStatus {
	w, spec := s.Workload(c), s.Spec()
	if !s.copyReady(c) {
		return nil
	}
	services := slices.DeleteFunc(v1alpha1.Routed(spec.Services), func(ref v1alpha1.RoutedService) bool { return s.Adopted.Selector(ref.Name) == nil })
	return &v1alpha1.PreviousStatus{Revision: WithSettings(spec, v1alpha1.Revision{
		Color: c, Digest: w.TemplateHash, TemplateHash: w.TemplateHash, RevisionHash: w.RevisionHash, Config: slices.Clone(s.AdoptedDeployment.Config),
		SpecHash: s.SpecHash, Source: v1alpha1.TemplateSource{Name: s.Adopted.Name, Hash: s.AdoptedDeployment.TemplateHash},
		Images: s.Adopted.Images, Services: services, PortHashes: s.PortHashes(services),
	})}
}

// keepFirstParts gives the copy of the adopted Deployment the parts of the first promotion. They have no earlier content,
// so a rollback would otherwise stop their work. It does remove a worker whose old Pods can continue that work.
//
//guard:i19
func (s *State) keepFirstParts() {
	first, copied := s.Active, s.Previous
	if first == nil || first.Replaced != "" || len(first.Parts) == 0 || copied == nil || copied.Source.Name == "" {
		return
	}
	copied.Parts = nil
	for _, p := range first.Parts {
		if !s.OldPodsRemain(p) || s.SourceOfPart(p.Name).Recreates {
			copied.Parts = append(copied.Parts, p)
		}
	}
	for _, image := range first.Images {
		if !slices.Contains(copied.Images, image) {
			copied.Images = append(copied.Images, image)
		}
	}
}

// scaleDownAdopted deletes the ReplicaSets of the Deployment in spec.workloadRef, once a revision from that
// Deployment has passed its observation. So a wrong name in the spec stops no Pod without an approval.
//
//guard:i2
func (s *State) scaleDownAdopted() {
	source := s.Source
	switch {
	case s.Adopted == nil || s.Active == nil || s.Active.Source.Name != s.Adopted.Name || !s.settled() || s.Observing():
	case !source.Held() || !source.Settled: // Kubernetes may still create one
	case len(source.ReplicaSets) == 0:
		s.Adopted = nil
		s.Note(false, effect.NoticeAdoptedScaledDown, fmt.Sprintf("Deployment %s runs no Pods any more. It stays paused, and only has the template of the Release", source.Name))
	case s.InUse(v1alpha1.Adopted): // the endpoints follow a selector later
		s.WakeBy(s.Now.Add(world.PollInterval))
	default:
		for _, set := range source.ReplicaSets { // empty ones first, or Kubernetes would scale one of them up
			s.DoLater(effect.Delete{Ref: effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID}})
		}
		s.WakeBy(s.Now.Add(rolloutPoll))
	}
}
