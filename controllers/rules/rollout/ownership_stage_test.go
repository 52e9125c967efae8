// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
)

func TestRoutingARecreatedService(t *testing.T) {
	ask := func(p *plan) any { return p.mayRoute(p.serving.active, &p.Services[0]) }
	testAnswer(t, all(noOwner, func(p *plan) { p.serving.active.PortHashes = p.portHashes(p.serving.active.Services) }), ask, []row{
		{"the approved ports", asIs, "true"},
		{"other ports", portChanged, "false"},
		{"no active revision", noActive, "false"},
		{"its removal was approved", func(p *plan) { p.serving.active.RemovedServices = []string{"shop"} }, "false"},
	})
}

// newService makes shop a Service without a selector that the active revision does not have.
func newService(p *plan) {
	p.serving.active.Services, p.Services[0] = nil, Service{Name: "shop", Exists: true, Listed: true}
}

func owned(p *plan) { p.Services[0].Owner = "shop" }

func selectsApp(name string) func(*plan) {
	return func(p *plan) { p.Services[0].Selector = map[string]string{"app": name} }
}

func selectsColor(c v1alpha1.Color) func(*plan) {
	return func(p *plan) {
		p.Services[0].Color, p.Services[0].Selector = c, map[string]string{v1alpha1.ReleaseLabel: "shop", v1alpha1.ColorLabel: string(c)}
	}
}

func TestTakingOwnership(t *testing.T) {
	step := func(p *plan) { p.traffic.takeOwnership(p.serving.adopted) }
	testStep(t, newService, step, []row{
		{"no selector", asIs, "TakeOwnership(shop Unroute)"},
		{"somebody removed the selector", owned, "TakeOwnership(shop Unroute), epoch=2"},
		{"another owner", otherOwner, noEffect},
		{"not in the spec", func(p *plan) { p.Release.Spec.Services = nil }, noEffect},
		{"a Service of the active revision", func(p *plan) { p.serving.active.Services = serviceRefs("shop") }, noEffect},
		{"already unrouted", all(owned, func(p *plan) { p.Services[0].Unrouted = true }), noEffect},
		{"unrouted without an owner", func(p *plan) { p.Services[0].Unrouted = true }, "TakeOwnership(shop Unroute)"},
		{"not listed yet", func(p *plan) { p.Services[0].Listed = false }, noEffect},
		{"owned and no longer listed", all(owned, selectsColor(green), func(p *plan) { p.Services[0].Listed = false }),
			"TakeOwnership(shop Unroute), epoch=2"},
		{"foreign endpoints", func(p *plan) { p.Services[0].ForeignEndpoints = "endpointslice/x" }, noEffect},
		{"it selects other Pods", all(selectsApp("old"), func(p *plan) { p.Services[0].Endpoints.Other = 1 }), "TakeOwnership(shop)"},
		{"it selects other Pods and is owned", all(selectsApp("old"), owned), noEffect},
		{"it would select the candidate", selectsApp("shop"), "TakeOwnership(shop Unroute)"},
		{"it would select the candidate while orphaned Pods run", all(selectsApp("shop"), noActive, withCandidate, greenForeign),
			"TakeOwnership(shop Unroute)"},
		{"it would select the candidate and has other endpoints", all(selectsApp("shop"), func(p *plan) { p.Services[0].Endpoints.Other = 1 }),
			"block SelectorConflict, wake 30s"},
		{"the adopted selector would select the candidate", all(adopting, func(p *plan) {
			p.Release.Spec.Template.Labels, p.Services[0].Endpoints = p.Services[0].Selector, Endpoints{}
		}),
			"block SelectorConflict, wake 30s"},
		{"it selects the active color", all(selectsColor(blue), func(p *plan) { p.Services[0].Endpoints.Blue = 3 }), "TakeOwnership(shop)"},
		{"it selects the idle color", selectsColor(green), "TakeOwnership(shop Unroute), epoch=2"},
		{"it left the adopted Deployment for a color", all(adopting, selectsColor(green), func(p *plan) { p.Services[0].Endpoints.Other = 0 }),
			"TakeOwnership(shop Restore), epoch=2"},
		{"it left the adopted Deployment for no color", all(adopting, func(p *plan) { p.Services[0].Color, p.Services[0].Selector = "", nil }),
			"TakeOwnership(shop Unroute)"},
		{"it selects a Deployment that was adopted earlier", all(adopting, selectsApp("shop"), func(p *plan) { p.Services[0].Endpoints.Other = 0 }),
			"TakeOwnership(shop Unroute), epoch=2"},
	})
}

func TestAllowingTheDeletionOfAService(t *testing.T) {
	step := func(p *plan) { p.traffic.allowDeletion() }
	testStep(t, func(p *plan) { p.serving.active.RemovedServices = []string{"shop"} }, step, []row{
		{"its removal was approved", asIs, "MarkService(shop Deletable)"},
		{"already labeled", func(p *plan) { p.Services[0].Deletable = true }, noEffect},
		{"another owner", otherOwner, noEffect},
		{"no active revision", noActive, noEffect},
	})
}

func TestPortsOfACreatedService(t *testing.T) {
	ask := func(p *plan) any {
		for _, port := range p.portsToMake(p.serving.active, "shop") {
			return port.Port
		}
		return "none"
	}
	testAnswer(t, all(portsInSpec, approvedPorts), ask, []row{
		{"a Service of the active revision", asIs, "81"},
		{"a new Service", newService, "80"},
		{"not in the spec", func(p *plan) { p.Release.Spec.Services = nil }, "none"},
	})
}

func TestCreatingNewServices(t *testing.T) {
	step := func(p *plan) { p.traffic.createServices() }
	testStep(t, all(newService, serviceGone, portsInSpec), step, []row{
		{"missing", asIs, "CreateService(shop)"},
		{"it exists", newService, noEffect},
		{"not listed yet", func(p *plan) { p.Services[0].Listed = false }, noEffect},
		{"foreign endpoints", func(p *plan) { p.Services[0].ForeignEndpoints = "endpointslice/x" }, noEffect},
		{"a Service of the active revision", func(p *plan) { p.serving.active.Services = p.Release.Spec.Services }, noEffect},
	})
}

func TestForgettingDeletedServices(t *testing.T) {
	step := func(p *plan) { p.serving.forgetDeleted() }
	testStep(t, all(withAdminService, func(p *plan) { p.serving.active.RemovedServices = []string{"shop"} }), step, []row{
		{"it still exists", asIs, noEffect},
		{"deleted with approval", serviceGone, "-active.removedServices, -active.services.shop"},
		{"deleted without approval", all(serviceGone, func(p *plan) { p.serving.active.RemovedServices = nil }), noEffect},
		{"not read", serviceNotRead, "-active.removedServices, -active.services.shop"},
		{"created again", noOwner, "-active.removedServices, -active.services.shop"},
		{"no active revision", noActive, noEffect},
	})
}
