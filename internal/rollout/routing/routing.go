// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package routing keeps the Services of the active revision routed to it. It requests the switches that keep that revision: for a new
// Service, for a modified one, and at the end of an overlap. Package traffic carries them out.
package routing

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// UpdateServices brings the Services in the promoted revisions up to date.
func UpdateServices(in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services) promoted.Revisions {
	r = r.Clone()
	// Version 0.4.0 and backups lack ListedServices. A ControllerRevision lacks the Services of absent workloads, but the spec has them
	// for as long as it is unchanged.
	for _, revision := range (&v1alpha2.ReleaseStatus{Active: r.Active, Previous: r.Previous}).PromotedRevisions() {
		stored := in.StoredRevision(revision.Digest)
		switch {
		case revision.SpecHash == in.SpecHash:
			revision.ListedServices = v1alpha2.ServiceNames(in.Release.Spec.Services)
		case revision.ListedServices == nil && stored != nil:
			revision.ListedServices = v1alpha2.ServiceNames(stored.Spec.Services)
		}
	}

	active := r.Active
	if active == nil {
		return r
	}
	// Only an approval frees the name of a Service. Without it, the status keeps the hash of its ports, and it selects nothing.
	active.Services = slices.DeleteFunc(slices.Clone(active.Services), func(ref v1alpha2.RoutedService) bool {
		return isGone(in, out, active, ref.Name, services.IsSwitching())
	})
	maps.DeleteFunc(active.PortHashes, func(name, _ string) bool {
		return !active.Routes(name) && slices.Contains(active.RemovedServices, name)
	})
	active.RemovedServices = slices.DeleteFunc(active.RemovedServices, func(name string) bool { return !active.Routes(name) })
	return r
}

// isGone reports whether people have deleted a Service with approval, or created it again with other ports.
func isGone(in *world.World, out *effect.Output, active *v1alpha2.ActiveStatus, name string, isSwitching bool) bool {
	svc := in.Service(name)
	if svc == nil || !svc.Exists {
		return slices.Contains(active.RemovedServices, name)
	}
	// Stage traffic then returns it to its team, unless it prunes the Service.
	isUnneeded := in.MayPrune(active, svc) && len(svc.Marks.Added) == 0
	if in.HasLostItsBackend(active, svc) {
		out.WakeBy(in.Now.Add(world.FastPollInterval)) // no watch reports the Pods of other workloads
		return !isSwitching && (isUnneeded || svc.UnmanagedWorkload != "")
	}
	if isUnneeded && svc.Manifest.Ports != nil { // No promotion would give it these ports.
		return !isSwitching
	}
	return !in.MayRoute(active, svc)
}

// RequestSwitch returns the switch that the Services of the active revision need, or nil. It adds new Services to that revision.
func RequestSwitch(
	in *world.World, out *effect.Output, r promoted.Revisions, services traffic.Services,
) (promoted.Revisions, *effect.SwitchRequest) {
	if r.Active == nil {
		return r, nil
	}
	mayRoute := mayRouteNewServices(in, r, services)
	var message string
	r.Active, message = reclaimServices(in, out, r.Active, mayRoute)
	if message == "" && mayRoute {
		r.Active, message = routeNewServices(in, r.Active)
	}
	if message != "" {
		return r, &effect.SwitchRequest{Reason: v1alpha2.SwitchJoin, To: r.Active.RevisionStatus, Message: message}
	}
	if repair := requestRepair(in, out, r.Active, services); repair != nil {
		return r, repair
	}
	return r, requestEndOfOverlap(in, out, r.Active, services)
}

// mayRouteNewServices reports whether the last switch is over, so that a switch for new Services can begin.
func mayRouteNewServices(in *world.World, r promoted.Revisions, services traffic.Services) bool {
	if services.IsSwitching() || !services.AllCanceledSwitchesAreFenced() {
		return false
	}
	// Without a ready Pod, the endpoints never follow the last switch.
	awaitsEndpoints := !services.IsSettled() && r.HasReadyPods(in)
	return !awaitsEndpoints && !services.IsOverlapping() && !services.HasJustLeft(r.Active.Color.Other())
}

// A promotion that removes a Service returns it to its team, for example for a StatefulSet that replaces the workload. If a rollback
// then restores the earlier revision, admission reserves the name again, and the operator takes the Service back:
//
//	the Service                                 the operator
//	does not exist                              routes the Service when it is created
//	has the approved ports                      makes it select the restored Pods (traffic.takeBackServices), and routes it
//	has other ports, or cannot select Pods      makes it select nothing, restores it, and routes it
//	has no workload in the restored revision    makes it select nothing
//	was promoted by another Release             leaves it, and warns

// reclaimServices routes each Service in status.active.servicesToReclaim that is ready for it. message is empty if there is none.
func reclaimServices(
	in *world.World, out *effect.Output, active *v1alpha2.ActiveStatus, mayRoute bool,
) (next *v1alpha2.ActiveStatus, message string) {
	var routed []string
	for _, service := range active.ServicesToReclaim {
		svc := in.Service(service.Name)
		switch {
		case svc == nil:
			out.WakeBy(in.Now.Add(time.Millisecond)) // The next decision reads it.
		case active.Routes(svc.Name):
		case in.BelongsToOtherRelease(svc):
			out.WakeBy(in.Now.Add(world.PollInterval))
			out.Warn("Service %s does not reach the restored revision, because it now belongs to Release %s", svc.Name, svc.Owner).
				Advise("If its clients need this revision, remove the Service from that Release")
		case svc.Owner == "" || service.Workload == "" || world.PortsDiffer(active.ServicesToReclaim, svc):
		case mayRoute:
			active = withProtectedService(active, service, svc)
			routed = append(routed, svc.Name)
		}
	}
	if len(routed) > 0 {
		message = "The operator reclaims Service " + text.List(routed) + " for the restored revision"
		out.RecordWarningEvent(effect.EventSelectorRepaired, message)
	}
	return active, message
}

// routeNewServices routes new Services of the spec to the active revision. Users rely on such a Service from this moment on, so it
// gets the same protection as an approved one, until a promotion removes it. So does a Service that a promotion has removed, and
// that the spec lists again.
func routeNewServices(in *world.World, active *v1alpha2.ActiveStatus) (next *v1alpha2.ActiveStatus, message string) {
	var names []string
	for _, ref := range in.Spec.Written.Services {
		svc := in.Service(ref.Name)
		if svc == nil || !svc.InIndex {
			continue
		}
		isListedAgain := svc.Owner == in.Release.Name && slices.Contains(active.RemovedServices, ref.Name)
		fitsInStatus := active.Routes(ref.Name) || max(len(active.Services), len(active.PortHashes)) < world.ServiceLimit
		joins := !isListedAgain && fitsInStatus && in.JoinsActiveRevision(active, svc)
		if isListedAgain || joins {
			routed := v1alpha2.RoutedService{ServiceRef: ref, Backend: in.WorkloadToJoin(active, svc).Backend()}
			active = withProtectedService(active, routed, svc)
		}
		if joins {
			names = append(names, ref.Name)
		}
	}
	if len(names) > 0 {
		message = "The spec lists the new Service " + text.List(names)
	}
	return active, message
}

// withProtectedService adds a Service with its current ports to the active revision. Package evidence then adds an AuditRecord.
func withProtectedService(active *v1alpha2.ActiveStatus, route v1alpha2.RoutedService, svc *world.Service) *v1alpha2.ActiveStatus {
	active = active.DeepCopy()
	if !active.Routes(route.Name) {
		active.Services = append(active.Services, route)
	}
	active.RemovedServices = slices.DeleteFunc(active.RemovedServices, func(name string) bool { return name == route.Name })
	active.PortHashes = labels.Merge(active.PortHashes, labels.Set{route.Name: digest.PortsHash(svc.Ports)})
	return active
}

// repairLimit is how many repairs there are within traffic.RepairWindow before the operator stops and
// reports the Service. Otherwise it would fight another controller forever.
const repairLimit = 3

// requestRepair restores modified selectors and ports, and routes recreated Services.
func requestRepair(in *world.World, out *effect.Output, active *v1alpha2.ActiveStatus, services traffic.Services) *effect.SwitchRequest {
	drifted := DriftedService(in, active, services)
	if drifted == nil || !services.IsSettled() || !services.AllCanceledSwitchesAreFenced() {
		return nil
	}
	recent := slices.DeleteFunc(slices.Clone(services.History), func(entry v1alpha2.HistoryEntry) bool {
		return entry.Reason != v1alpha2.SwitchRepair || in.HasPassed(entry.Time.Add(traffic.RepairWindow))
	})
	if len(recent) >= repairLimit {
		out.WakeBy(recent[len(recent)-1].Time.Add(traffic.RepairWindow))
		out.Block(v1alpha2.ReasonSelectorConflict, "Something keeps changing the selector or the ports of Service %s", drifted.Name).
			Advise("Check that the webhook and the admission policies of Countersign are installed")
		return nil
	}
	message := describeRepair(active, services.Switch, drifted)
	return &effect.SwitchRequest{Reason: v1alpha2.SwitchRepair, To: active.RevisionStatus, Message: message}
}

// describeRepair says what a repair restores, and who changed it. That can also be a slow process of the operator, which
// still carried out a canceled switch.
func describeRepair(active *v1alpha2.ActiveStatus, last *v1alpha2.SwitchStatus, svc *world.Service) string {
	if svc.Selects(&active.RevisionStatus) && world.PortsDiffer(active.Services, svc) {
		return fmt.Sprintf("The ports of Service %s were changed. The operator restores the approved ports", svc.Name)
	}
	who := "A client"
	wasCanceled := last != nil && last.CancelTime != nil
	if wasCanceled && svc.Epoch == last.Epoch && svc.Selects(&last.To) {
		who = fmt.Sprintf("The canceled switch of epoch %d", last.Epoch)
	}
	return fmt.Sprintf("%s changed the selector of Service %s. The operator restores it to %s", who, svc.Name, active.SlotBehind(svc.Name))
}

// DriftedService returns a Service of the active revision in which another client has changed what the last switch wrote, or nil.
func DriftedService(in *world.World, active *v1alpha2.ActiveStatus, services traffic.Services) *world.Service {
	return world.Find(in.Services, func(svc *world.Service) bool {
		if !active.Routes(svc.Name) || !in.MayWriteSelector(svc) {
			return false
		}
		slot := active.SlotBehind(svc.Name)
		selectsOtherPods := !svc.Selects(&active.RevisionStatus) && !services.ServiceOverlaps(svc)
		recreatedOrReset := svc.Owner == "" || svc.Epoch < active.Epoch
		missesPods := slot.Color != "" && in.SelectorMissesPods(svc.Selector, slot)
		return selectsOtherPods || recreatedOrReset || missesPods || world.PortsDiffer(active.Services, svc)
	})
}

// ServiceWithoutActivePods names a Service of the active revision that is gone or selects no Pods, or is empty. The revision
// cannot get the requests of that Service, so its checks may pass only because it receives no traffic.
func ServiceWithoutActivePods(in *world.World, active *v1alpha2.ActiveStatus) string {
	for _, svc := range in.Services {
		belongsToRevision := active.SlotBehind(svc.Name).Workload != "" && v1alpha2.HasService(in.Spec.Written.Services, svc.Name)
		if belongsToRevision && (!svc.Exists || svc.Unrouted) {
			return svc.Name
		}
	}
	return ""
}

// requestEndOfOverlap makes the Services select only the active color, overlapSeconds after they began to select both.
func requestEndOfOverlap(
	in *world.World, out *effect.Output, active *v1alpha2.ActiveStatus, services traffic.Services,
) *effect.SwitchRequest {
	sw := services.Switch
	if sw == nil || sw.PatchTime == nil || services.IsSwitching() || !services.IsOverlapping() {
		return nil
	}
	if !out.IsDue(sw.PatchTime.Add(world.Seconds(sw.OverlapSeconds))) {
		return nil
	}
	message := fmt.Sprintf("The Services selected both colors for %s (spec.overlapSeconds)", wording.Seconds(sw.OverlapSeconds))
	return &effect.SwitchRequest{Reason: v1alpha2.SwitchEndOverlap, To: active.RevisionStatus, Message: message}
}
