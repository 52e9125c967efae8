// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package inspection

import (
	"testing"

	"github.com/countersign/countersign/internal/rollout/effect"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	corev1 "k8s.io/api/core/v1"
)

func TestFaultsOfAService(t *testing.T) {
	step := func(p *Case, s *stage) { findServiceFaults(p.World, &s.out, p.SpecServices(), &p.Services[0]) }
	tables.Step(t, WithAdminService, step, []Row{
		{"none", AsIs, NoEffect},
		{"no owner yet", NoOwner, NoEffect},
		{"another owner", OtherOwner, "block NameTaken"},
		{"missing", ServiceGone, "block ObjectMissing"},
		{"its preview is an active Service", func(p *Case) { p.Services[0].Preview.Name = "admin" }, "block InvalidSpec"},
		{"its preview is shared", func(p *Case) { p.Services[0].Preview.Name = "admin-preview" }, "block InvalidSpec"},
		{"its preview is foreign", func(p *Case) { p.Services[0].Preview.Foreign = true }, "block NameTaken"},
		{"foreign endpoints", func(p *Case) { p.Services[0].ForeignEndpoints = "endpointslice/x" }, "block ForeignEndpoints"},
		{"foreign endpoints of the preview", func(p *Case) { p.Services[0].Preview.ForeignEndpoints = "endpointslice/x" }, "block ForeignEndpoints"},
		{"not listed yet", func(p *Case) { p.Services[0].InIndex = false }, NoEffect},
		{"listed in a full index", func(p *Case) { p.IndexFull = true }, NoEffect},
		{"no room in the index", func(p *Case) { p.Services[0].InIndex, p.IndexFull = false, true }, "block NamespaceNotGoverned"},
		{"unsupported", func(p *Case) { p.Services[0].Unsupported = "has no ports" }, "block ServiceUnsupported"},
		{"other ports than its manifest", PortsInManifest, NoEffect},
		{"too many other ports", All(PortsInManifest, func(p *Case) { p.Services[0].Ports = make([]corev1.ServicePort, 17) }), "block ServiceUnsupported"},
		{"many ports that stay", func(p *Case) { p.Services[0].Ports = make([]corev1.ServicePort, 17) }, NoEffect},
		{"its manifest has the same ports", PortChanged, NoEffect},
	})
}

func TestFaultsOfListedPorts(t *testing.T) {
	step := func(p *Case, s *stage) { findPortFaults(&s.out, p.SpecServices()[0], &p.Services[0]) }
	tables.Step(t, func(p *Case) { p.Release.Spec.Services[0].Ports = []int32{81} }, step, []Row{
		{"the Service has the port", PortChanged, NoEffect},
		{"the Service lacks the port", AsIs, "block InvalidSpec"},
		{"its manifest removes the port", All(PortChanged, PortsInManifest), "block InvalidSpec"},
		{"the Service is missing", ServiceGone, NoEffect},
	})
}

func TestFaultsOfATemplate(t *testing.T) {
	step := func(p *Case, s *stage) { Inspect(p.World, &s.out) }
	tables.Step(t, func(p *Case) {
		p.Release.Spec.Template.Spec.HostPID, p.Release.Spec.Template.Spec.Containers[0].Image = true, "app:1"
	}, step, []Row{
		{"no requirements", NewSpec, NoEffect},
		{"digests are required", All(NewSpec, func(p *Case) { p.Policies[0].RequireImageDigests = true }), "block RequirementNotMet"},
		{"Pod security is required", All(NewSpec, func(p *Case) { p.Policies[0].PodSecurity = "baseline" }), "block RequirementNotMet"},
	})
}

type stage struct{ out effect.Output }

var tables = Tables[*stage](func(p *Case) *stage { return &stage{effect.NewOutput(p.World)} })

// Output lets the tables read the effects of the inspection.
func (s *stage) Output() effect.Output { return s.out }
