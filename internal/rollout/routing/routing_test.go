// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package routing_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/routing"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/stagetest/promotedtest"
)

func TestForgettingDeletedServices(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) {
		s.Revisions = routing.UpdateServices(s.In, &s.Out, s.Revisions, s.Traffic)
	}
	promotedtest.Tables.Step(t, All(WithAdminService, func(p *Case) { p.SpecHash = "newer" }, func(p *Case) { p.Status.Active.RemovedServices = []string{"shop"} }), step, []Row{
		{"it still exists", AsIs, NoEffect},
		{"deleted with approval", ServiceGone, "-active.removedServices, -active.services.shop"},
		{"deleted without approval", All(ServiceGone, func(p *Case) { p.Status.Active.RemovedServices = nil }), NoEffect},
		{"not read", ServiceNotRead, "-active.removedServices, -active.services.shop"},
		{"created again", NoOwner, "-active.removedServices, -active.services.shop"},
		{"no active revision", NoActive, NoEffect},
	})
}

func TestEndingAnOverlap(t *testing.T) {
	step := func(p *Case, s *promotedtest.Stages) {
		_, request := routing.RequestSwitch(s.In, &s.Out, s.Revisions, s.Traffic)
		s.Request(request)
	}
	promotedtest.Tables.Step(t, All(EndpointsLag, SelectsBoth), step, []Row{
		{"its time is over", AsIs, "switch EndOverlap blue"},
		{"its time is not over", func(p *Case) { p.Status.Switch.OverlapSeconds = 20 }, "wake 18s"},
		{"another switch comes first", All(SwitchRequested, func(p *Case) { p.Status.Switch.OverlapSeconds = 20 }), NoEffect},
		{"no active revision", NoActive, NoEffect},
		{"without a switch, it is repaired", func(p *Case) { p.Status.Switch = nil }, "switch Repair blue"},
		{"a canceled switch", Canceled, NoEffect},
		{"the Service selects one color", func(p *Case) { p.Services[0].SelectsBothColors = false }, NoEffect},
	})
}

func TestServiceThatReturnsAfterARollback(t *testing.T) {
	approvedWithPort80 := func(p *Case) {
		p.Revisions[0].Stored.Services = []revision.Service{{Name: "shop", Ports: []corev1.ServicePort{{Port: 80}}}}
		p.Services[0].Selector = map[string]string{"app": "shop"}
		p.Services[0].Ports = []corev1.ServicePort{{Port: 80}}
	}
	joins := func(p *Case, s *promotedtest.Stages) any { return p.JoinsActiveRevision(s.Active, &p.Services[0]) }
	promotedtest.Tables.Answer(t, All(NewService, ActiveStored, approvedWithPort80), joins, []Row{
		{"with the approved port", AsIs, "true"},
		{"with another port", PortChanged, "false"},
	})
}
