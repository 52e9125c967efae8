// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	corev1 "k8s.io/api/core/v1"
	"testing"
)

func TestFaultsOfAService(t *testing.T) {
	step := func(p *plan) { p.inspection.findServiceFaults(&p.Services[0]) }
	testStep(t, withAdminService, step, []row{
		{"none", asIs, noEffect},
		{"no owner yet", noOwner, noEffect},
		{"another owner", otherOwner, "block ServiceForeign"},
		{"missing", serviceGone, "block ServiceMissing"},
		{"its preview is an active Service", func(p *plan) { p.Services[0].Preview.Name = "admin" }, "block InvalidSpec"},
		{"its preview is shared", func(p *plan) { p.Services[0].Preview.Name = "admin-preview" }, "block InvalidSpec"},
		{"its preview is foreign", func(p *plan) { p.Services[0].Preview.Foreign = true }, "block ServiceForeign"},
		{"foreign endpoints", func(p *plan) { p.Services[0].ForeignEndpoints = "endpointslice/x" }, "block ForeignEndpoints"},
		{"foreign endpoints of the preview", func(p *plan) { p.Services[0].Preview.ForeignEndpoints = "endpointslice/x" }, "block ForeignEndpoints"},
		{"not listed yet", func(p *plan) { p.Services[0].Listed = false }, noEffect},
		{"listed in a full index", func(p *plan) { p.IndexFull = true }, noEffect},
		{"no room in the index", func(p *plan) { p.Services[0].Listed, p.IndexFull = false, true }, "block NamespaceFull"},
		{"unsupported", func(p *plan) { p.Services[0].Unsupported = "is headless" }, "block ServiceUnsupported"},
		{"other ports than the spec", portsInSpec, noEffect},
		{"too many other ports", all(portsInSpec, func(p *plan) { p.Services[0].Ports = make([]corev1.ServicePort, 17) }), "block ServicePortsDiffer"},
		{"the same ports as the spec", all(portsInSpec, func(p *plan) { p.Services[0].Ports = p.Release.Spec.Services[0].ServedPorts() }), noEffect},
		{"the spec has no ports", portChanged, noEffect},
	})
}

func TestFaultsOfATemplate(t *testing.T) {
	step := func(p *plan) { p.inspection.inspect() }
	testStep(t, func(p *plan) {
		p.Release.Spec.Template.Spec.HostPID, p.Release.Spec.Template.Spec.Containers[0].Image = true, "app:1"
	}, step, []row{
		{"no requirements", newSpec, noEffect},
		{"digests are required", all(newSpec, func(p *plan) { p.Policies[0].RequireImageDigests = true }), "block ImageNotPinned"},
		{"Pod security is required", all(newSpec, func(p *plan) { p.Policies[0].PodSecurity = "baseline" }), "block PodSecurity"},
	})
}
