// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/world"
)

// A promotion that removes a Service returns it to its team, for example for a StatefulSet that replaces the workload. If a rollback
// then restores the earlier revision, admission reserves the name again, and the operator takes the Service back:
//
//	the Service                                 the operator
//	does not exist                              routes the Service when it is created
//	has the approved ports                      makes it select the restored Pods (traffic.takeBackServices), and routes it
//	has other ports, or cannot select Pods      makes it select nothing, restores it, and routes it
//	has no workload in the restored revision    makes it select nothing
//	was promoted by another Release             leaves it, and warns

// servicesMissingFrom returns the Services that the target of a rollback lists, and that the rollback has not switched.
func (s *State) servicesMissingFrom(restored *v1alpha2.ActiveStatus) (missing []v1alpha2.RoutedService) {
	stored := cmp.Or(s.in.StoredRevision(restored.Digest), &revision.Stored{})
	for _, name := range restored.ListedServices {
		if restored.Routes(name) {
			continue
		}
		service := v1alpha2.RoutedService{ServiceRef: v1alpha2.ServiceRef{Name: name}}
		if ref := world.Find(stored.Spec.Services, func(ref *v1alpha2.ServiceRef) bool { return ref.Name == name }); ref != nil {
			service.ServiceRef = *ref
		}
		approved := world.Find(stored.Services, func(approved *revision.Service) bool { return approved.Name == name })
		if approved != nil {
			service.Backend = stored.Workload(approved.Workload).Backend()
			service.SwitchedPorts = v1alpha2.PortsOf(approved.Ports)
		}
		missing = append(missing, service)
	}
	return missing
}

// reclaimServices routes each Service in status.active.servicesToReclaim that is ready for it. It returns the names of those.
func (s *State) reclaimServices() (routed []string) {
	active := s.Active
	for _, service := range active.ServicesToReclaim {
		svc := s.in.Service(service.Name)
		switch {
		case svc == nil:
			s.out.WakeBy(s.in.Now.Add(time.Millisecond)) // The next decision reads it.
		case active.Routes(svc.Name):
		case s.in.BelongsToOtherRelease(svc):
			s.out.WakeBy(s.in.Now.Add(world.PollInterval))
			s.out.Warn("Service %s does not reach the restored revision, because it now belongs to Release %s", svc.Name, svc.Owner).
				Advise("If its clients need this revision, remove the Service from that Release")
		case svc.Owner == "" || service.Workload == "" || world.PortsDiffer(active.ServicesToReclaim, svc):
		case s.mayRouteNewServices():
			active.Services = append(active.Services, service)
			s.protectService(service.ServiceRef, svc)
			routed = append(routed, svc.Name)
		}
	}
	return routed
}
