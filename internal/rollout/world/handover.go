// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// A team can take a workload and its Service out of the Release, and keep both in its chart. The Service then continues as it would in a
// rolling update, because the selector of its manifest also matches the Pods that have served so far:
//
//	what happens                   Service api selects  api-blue     the team's Deployment api
//	the candidate lacks api        api-blue             serves       is paused
//	the promotion                  app=api              serves       resumes
//	the team's Pods are available  app=api              has no Pods  serves
//	a rollback is due              app=api              starts       serves
//	the rollback                   api-blue             serves       gets no traffic

// FormerWorkload is a workload that has served traffic and that the spec no longer names, although its source still exists.
type FormerWorkload struct {
	// Slot has its promoted Pods.
	Slot v1alpha2.Slot
	// Source is the name of the team's Deployment, and PodLabels are the labels of its template.
	Source    string
	PodLabels map[string]string
	// WhyStopped says why the source will run no Pods without the Release. It is empty if the source runs, or resumes at the promotion.
	WhyStopped string
	// UsesRecreate is true if the source's Pods must not run beside the promoted ones.
	UsesRecreate bool
	// IsAvailable is true if the source has all its own Pods.
	IsAvailable bool
	// Services are those of its Services with a revision Service that have returned to the team, by name.
	Services map[string]TeamService
}

// TeamService is what a Service reaches that has returned to its team.
type TeamService struct {
	Selector map[string]string
	Ports    []corev1.ServicePort
}

// IsCopiedBy reports whether a revision Service reaches the same Pods and ports. Both can be nil.
func (t *TeamService) IsCopiedBy(stored *StoredRevisionService) bool {
	return t != nil && stored != nil && maps.Equal(stored.Selector, t.Selector) &&
		servicespec.Hash(stored.Ports) == servicespec.Hash(t.Ports)
}

// TeamServiceFor returns the Service that a revision Service of the rollback target has to copy, or nil. The team's Service would reach
// the target's backend too, so that backend has no Pods after the handover. Its callers then reach the team's Pods, as in plain Kubernetes.
func (w *World) TeamServiceFor(needed RevisionService) *TeamService {
	status := &w.Release.Status
	target := status.RollbackRevision()
	if target == nil || target.Label() != needed.Label || !slices.Contains(w.HandedOverSlots(status.Active), needed.Slot) {
		return nil
	}
	isCandidate := status.Candidate != nil && status.Candidate.RevisionHash == needed.Label
	isRestored := status.Switch.IsPatchingServices() && status.Switch.To.Label() == needed.Label
	former := Find(w.FormerWorkloads, func(former *FormerWorkload) bool { return former.Slot == needed.Slot })
	team, hasReturned := former.Services[needed.Listed]
	if !hasReturned || isCandidate || isRestored {
		return nil
	}
	return &team
}

// CallersReachTeam reports whether the revision Services of a slot lead to the team's Pods, so that no caller needs the slot's own.
func (w *World) CallersReachTeam(of *v1alpha2.RevisionStatus, slot v1alpha2.Slot) (reach bool) {
	for _, needed := range w.RevisionServicesOf(of) {
		team := w.TeamServiceFor(needed)
		if needed.Slot != slot || team == nil {
			continue
		}
		if !team.IsCopiedBy(w.StoredRevisionService(needed)) {
			return false
		}
		reach = true
	}
	return reach
}

// LosesItsBackend reports whether the next promotion removes a Service together with its workload, and the selector of its manifest
// reaches no other workload of the Release. active can be nil.
func (w *World) LosesItsBackend(active *v1alpha2.ActiveStatus, svc *Service) bool {
	if !active.Routes(svc.Name) || svc.Owner != w.Release.Name || v1alpha2.HasService(w.Release.Spec.Services, svc.Name) {
		return false
	}
	return w.Spec.Workload(w.NewestBackendOf(svc).Workload) == nil && w.HasSafeManifestSelector(svc)
}

// HasSafeManifestSelector reports whether the manifest of a Service has a selector, and that selector matches no Pod of a candidate.
func (w *World) HasSafeManifestSelector(svc *Service) bool {
	return len(svc.Manifest.Selector) > 0 && w.CandidateBehind(svc.Manifest.Selector).Workload == ""
}

// FormerWorkloadBehind returns the former workload whose source the manifest of a Service selects, or nil.
func (w *World) FormerWorkloadBehind(svc *Service) *FormerWorkload {
	return Find(w.FormerWorkloads, func(former *FormerWorkload) bool { return SelectorMatches(svc.Manifest.Selector, former.PodLabels) })
}

// staysWithTeam reports whether the team keeps the Deployment behind a Service, so that no new workload is that one under another name.
func (w *World) staysWithTeam(svc *Service, backend v1alpha2.Backend) bool {
	former := w.FormerWorkloadBehind(svc)
	isRemoved := w.Spec.Workload(backend.Workload) == nil
	return isRemoved && former != nil && former.Slot.Workload == backend.Workload && former.WhyStopped == ""
}

// HasPodsOfTeam reports whether a Service that loses its backend has other Pods, or gets them with the promotion.
func (w *World) HasPodsOfTeam(active *v1alpha2.ActiveStatus, svc *Service) bool {
	former := w.FormerWorkloadBehind(svc)
	willResume := former != nil && former.WhyStopped == ""
	keepsItsPods := w.Instance(svc.Slot()).StatefulSet != nil
	return w.LosesItsBackend(active, svc) && (willResume || keepsItsPods || svc.UnmanagedWorkload != "")
}

// ReturnsToTeam reports whether the promotion that removes a Service returns it to its team, instead of switching it.
func (w *World) ReturnsToTeam(active *v1alpha2.ActiveStatus, svc *Service) bool {
	return w.HasPodsOfTeam(active, svc) && !w.IsLeftByFlux(active, svc)
}

// SlotsAwaitingHandover returns the slots of removed workloads whose Pods keep serving, because their team's Pods are still starting.
// That ends at HandoverDeadline. active can be nil.
func (w *World) SlotsAwaitingHandover(active *v1alpha2.ActiveStatus) []v1alpha2.Slot {
	if active == nil || w.HasPassed(HandoverDeadline(active)) {
		return nil
	}
	return w.slotsOfRemoved(active, func(former FormerWorkload) bool { return !w.hasTakenOver(former) })
}

// HandedOverSlots returns the slots of removed workloads whose team's Pods have taken over. Their Services would reach a standby too, so
// these slots have Pods only for a rollback. active can be nil.
func (w *World) HandedOverSlots(active *v1alpha2.ActiveStatus) []v1alpha2.Slot {
	return w.slotsOfRemoved(active, w.hasTakenOver)
}

// hasTakenOver stays true if the team's Deployment loses a Pod later, because the promoted Pods have ended by then.
func (w *World) hasTakenOver(former FormerWorkload) bool {
	return former.IsAvailable || former.UsesRecreate || w.Instance(former.Slot).Replicas == 0
}

func (w *World) slotsOfRemoved(active *v1alpha2.ActiveStatus, matches func(FormerWorkload) bool) (slots []v1alpha2.Slot) {
	for _, former := range w.FormerWorkloads {
		if former.WhyStopped == "" && !HasPromoted(active, former.Source) && matches(former) {
			slots = append(slots, former.Slot)
		}
	}
	return slots
}

// HandoverDeadline is how long the Pods of a removed workload wait for those of its team: as long as a candidate may take to start.
func HandoverDeadline(active *v1alpha2.ActiveStatus) time.Time {
	return active.StartTime.Add(Seconds(active.ProgressDeadlineSeconds))
}
