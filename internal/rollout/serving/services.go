// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// completeListedServices is for revisions that version 0.4.0 has promoted, or that come from a backup. A ControllerRevision lacks the
// Services of absent workloads, but the spec has them for as long as it is unchanged.
func (s *State) completeListedServices() {
	promoted := v1alpha2.ReleaseStatus{Active: s.Active, Previous: s.Previous}
	for _, revision := range promoted.PromotedRevisions() {
		stored := s.in.StoredRevision(revision.Digest)
		switch {
		case revision.SpecHash == s.in.SpecHash:
			revision.ListedServices = v1alpha2.ServiceNames(s.in.Release.Spec.Services)
		case revision.ListedServices == nil && stored != nil:
			revision.ListedServices = v1alpha2.ServiceNames(stored.Spec.Services)
		}
	}
}

// forgetDeletedServices removes a Service from the active revision if people deleted it with approval, or created it again
// with other ports. Only the approval frees the name. Without it, the status keeps the hash of the approved ports, and the
// Service selects nothing.
func (s *State) forgetDeletedServices() {
	active := s.Active
	if active == nil {
		return
	}
	isGone := func(ref v1alpha2.RoutedService) bool {
		svc := s.in.Service(ref.Name)
		if svc == nil || !svc.Exists {
			return slices.Contains(active.RemovedServices, ref.Name)
		}
		// Stage traffic then returns it to its team, unless it prunes the Service.
		isUnneeded := s.in.MayPrune(active, svc) && len(svc.Marks.Added) == 0
		if s.in.HasLostItsBackend(active, svc) {
			s.out.WakeBy(s.in.Now.Add(world.FastPollInterval)) // no watch reports the Pods of other workloads
			return !s.isSwitching() && (isUnneeded || svc.UnmanagedWorkload != "")
		}
		if isUnneeded && svc.Manifest.Ports != nil { // No promotion would give it these ports.
			return !s.isSwitching()
		}
		return !s.in.MayRoute(active, svc)
	}
	active.Services = slices.DeleteFunc(slices.Clone(active.Services), isGone)

	maps.DeleteFunc(active.PortHashes, func(name, _ string) bool {
		return !active.Routes(name) && slices.Contains(active.RemovedServices, name)
	})
	active.RemovedServices = slices.DeleteFunc(slices.Clone(active.RemovedServices), func(name string) bool {
		return !active.Routes(name)
	})
}

// routeNewServices routes new Services of the spec to the active revision. Users rely on such a Service from this moment on, so it
// gets the same protection as an approved one, until a promotion removes it. So does a Service that a promotion has removed, and
// that the spec lists again.
func (s *State) routeNewServices() {
	active := s.Active
	if active == nil {
		return
	}
	if reclaimed := s.reclaimServices(); len(reclaimed) > 0 {
		message := "The operator reclaims Service " + text.List(reclaimed) + " for the restored revision"
		s.out.RecordWarningEvent(effect.EventSelectorRepaired, message)
		s.requestSwitch(effect.SwitchRequest{Reason: v1alpha2.SwitchJoin, To: active.RevisionStatus, Message: message})
	}
	if !s.mayRouteNewServices() {
		return
	}
	var names []string
	for _, ref := range s.in.Spec.Written.Services {
		svc := s.in.Service(ref.Name)
		if svc == nil || !svc.InIndex {
			continue
		}
		isListedAgain := svc.Owner == s.in.Release.Name && slices.Contains(active.RemovedServices, ref.Name)
		hasRoom := active.Routes(ref.Name) || max(len(active.Services), len(active.PortHashes)) < world.ServiceLimit
		switch {
		case isListedAgain:
			s.protectService(ref, svc)
		case hasRoom && s.in.JoinsActiveRevision(active, svc):
			s.protectService(ref, svc)
			names = append(names, ref.Name)
		}
	}
	if len(names) > 0 {
		s.requestSwitch(effect.SwitchRequest{
			Reason:  v1alpha2.SwitchJoin,
			To:      active.RevisionStatus,
			Message: "The spec lists the new Service " + text.List(names),
		})
	}
}

// protectService adds a Service with its current ports to the active revision. Package evidence then adds an AuditRecord.
func (s *State) protectService(ref v1alpha2.ServiceRef, svc *world.Service) {
	active := s.Active
	if !active.Routes(ref.Name) {
		joined := s.in.WorkloadToJoin(active, svc)
		active.Services = append(active.Services, v1alpha2.RoutedService{ServiceRef: ref, Backend: joined.Backend()})
	}
	active.RemovedServices = slices.DeleteFunc(slices.Clone(active.RemovedServices), func(name string) bool { return name == ref.Name })

	hashes := map[string]string{}
	maps.Copy(hashes, active.PortHashes)
	hashes[ref.Name] = digest.PortsHash(svc.Ports)
	active.PortHashes = hashes
}

// mayRouteNewServices reports whether the last switch is over, so that a switch for new Services can begin.
func (s *State) mayRouteNewServices() bool {
	if s.isSwitching() || !s.traffic.AllCanceledSwitchesAreFenced() {
		return false
	}
	if s.traffic.IsOverlapping() || s.traffic.HasJustLeft(s.Active.Color.Other()) {
		return false
	}
	// Without a ready Pod, the endpoints never follow the last switch.
	awaitsEndpoints := !s.trafficIsSettled() && s.HasReadyPods()
	return !awaitsEndpoints
}

// repairLimit is how many repairs there are within traffic.RepairWindow before the operator stops and
// reports the Service. Otherwise it would fight another controller forever.
const repairLimit = 3

// repairDriftedServices restores modified selectors and ports, and routes recreated Services.
func (s *State) repairDriftedServices() {
	if s.Active == nil || !s.trafficIsSettled() || !s.traffic.AllCanceledSwitchesAreFenced() {
		return
	}
	drifted := s.driftedServices()
	if len(drifted) == 0 {
		return
	}
	if repairs, firstExpiry := s.countRecentRepairs(); repairs >= repairLimit {
		s.out.WakeBy(firstExpiry)
		s.out.Block(v1alpha2.ReasonSelectorConflict, "Something keeps changing the selector or the ports of Service %s", drifted[0].Name).
			Advise("Check that the webhook and the admission policies of Countersign are installed")
		return
	}
	s.requestSwitch(effect.SwitchRequest{
		Reason:  v1alpha2.SwitchRepair,
		To:      s.Active.RevisionStatus,
		Message: s.describeRepair(drifted[0]),
	})
}

// describeRepair says what a repair restores, and who changed it. That can also be a slow process of the operator, which
// still carried out a canceled switch.
func (s *State) describeRepair(svc *world.Service) string {
	if svc.Selects(&s.Active.RevisionStatus) && world.PortsDiffer(s.Active.Services, svc) {
		return fmt.Sprintf("The ports of Service %s were changed. The operator restores the approved ports", svc.Name)
	}
	who := "A client"
	sw := s.traffic.Switch
	wasCanceled := sw != nil && sw.CancelTime != nil
	if wasCanceled && svc.Epoch == sw.Epoch && svc.Selects(&sw.To) {
		who = fmt.Sprintf("The canceled switch of epoch %d", sw.Epoch)
	}
	target := s.Active.SlotBehind(svc.Name)
	return fmt.Sprintf("%s changed the selector of Service %s. The operator restores it to %s", who, svc.Name, target)
}

// driftedServices returns the active revision's Services that were modified, or deleted and recreated.
func (s *State) driftedServices() []*world.Service {
	var drifted []*world.Service
	for i := range s.in.Services {
		svc := &s.in.Services[i]
		if s.Active.Routes(svc.Name) && s.serviceHasDrifted(svc) {
			drifted = append(drifted, svc)
		}
	}
	return drifted
}

// serviceHasDrifted reports whether another client changed what the last switch wrote to a Service.
func (s *State) serviceHasDrifted(svc *world.Service) bool {
	if !s.in.MayWriteSelector(svc) {
		return false
	}
	selectsOtherPods := !svc.Selects(&s.Active.RevisionStatus) && !s.traffic.ServiceOverlaps(svc)
	recreatedOrReset := svc.Owner == "" || svc.Epoch < s.Active.Epoch
	if selectsOtherPods || recreatedOrReset {
		return true
	}
	slot := s.Active.SlotBehind(svc.Name)
	missesPods := slot.Color != "" && s.in.SelectorMissesPods(svc.Selector, slot)
	return missesPods || world.PortsDiffer(s.Active.Services, svc)
}

// countRecentRepairs counts the repairs within traffic.RepairWindow, and says when the oldest of them stops counting.
func (s *State) countRecentRepairs() (repairs int, firstExpiry time.Time) {
	for _, entry := range s.traffic.History {
		expiry := entry.Time.Add(traffic.RepairWindow)
		if entry.Reason == v1alpha2.SwitchRepair && expiry.After(s.in.Now) {
			repairs++
			firstExpiry = expiry
		}
	}
	return repairs, firstExpiry
}

// endOverlapIfDue makes the Services select only the active color, overlapSeconds after they began to select both.
func (s *State) endOverlapIfDue() {
	sw := s.traffic.Switch
	if s.Active == nil || sw == nil || sw.PatchTime == nil {
		return
	}
	if s.isSwitching() || !s.traffic.IsOverlapping() {
		return
	}
	if end := sw.PatchTime.Add(world.Seconds(sw.OverlapSeconds)); !s.in.HasPassed(end) {
		s.out.WakeBy(end)
		return
	}
	s.requestSwitch(effect.SwitchRequest{
		Reason:  v1alpha2.SwitchEndOverlap,
		To:      s.Active.RevisionStatus,
		Message: fmt.Sprintf("The Services selected both colors for %s (spec.overlapSeconds)", wording.Seconds(sw.OverlapSeconds)),
	})
}
