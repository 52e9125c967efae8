// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package promotedtest runs the tables of package stagetest on the stages for the promoted revisions. Only tests import it.
package promotedtest

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/adoption"
	"github.com/countersign/countersign/internal/rollout/candidate"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/observation"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/rollback"
	"github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Stages has the values that rollout.Decide passes from one of these stages to the next.
type Stages struct {
	promoted.Revisions
	In            *world.World
	Out           effect.Output
	Traffic       traffic.Services
	InPlace       inplace.Workloads
	Adoption      adoption.Deployments
	Observed      observation.Result
	RollingBack   rollback.Progress
	SwitchRequest *effect.SwitchRequest
}

// Tables builds the Stages for a Case.
var Tables = stagetest.Tables[*Stages](func(p *stagetest.Case) *Stages {
	s := &Stages{Revisions: promoted.Load(p.World), In: p.World, Out: effect.NewOutput(p.World), InPlace: inplace.FromStatus(p.World)}
	s.Traffic = traffic.FromStatus(p.World)
	s.Adoption = adoption.FromStatus(p.World, s.Active)
	s.Checks = p.PostPromotion
	s.TargetIsRedeploying = p.Restoring
	s.Request(p.Move)
	return s
})

// Output returns the effects so far.
func (s *Stages) Output() effect.Output { return s.Out }

// FillStatus sets the fields that these stages own.
func (s *Stages) FillStatus(status *v1alpha2.ReleaseStatus) {
	s.Revisions.FillStatus(status)
	s.Adoption.FillStatus(status)
}

// Request asks for a switch. request can be nil.
func (s *Stages) Request(request *effect.SwitchRequest) {
	s.Traffic = traffic.RequestSwitch(s.Traffic, request)
	s.SwitchRequest = s.Traffic.Request
}

// OnRequest handles the requests for a rollback.
func (s *Stages) OnRequest() {
	s.Revisions, s.RollingBack = rollback.OnRequest(s.In, &s.Out, s.Revisions, s.Traffic)
	s.Request(s.RollingBack.Switch)
}

// OnFailure handles a verdict.
func (s *Stages) OnFailure(verdict health.Verdict) {
	s.Revisions, s.RollingBack = rollback.OnFailure(s.In, &s.Out, s.Revisions, s.Traffic, verdict, s.RollingBack)
	s.Request(s.RollingBack.Switch)
}

// Observe takes one step of the observation, with the rollbacks before and after it.
func (s *Stages) Observe() {
	s.OnRequest()
	s.Revisions, s.Observed = observation.Step(s.In, &s.Out, s.Revisions, s.Traffic, s.InPlace)
	s.OnFailure(s.Observed.Verdict)
}

// Candidate returns the candidate in the status.
func (s *Stages) Candidate() candidate.Candidate {
	return candidate.FromStatus(s.In, s.Traffic, s.Revisions)
}

// Write adds the writes that fulfill some claims.
func (s *Stages) Write(claims ...colors.Claim) {
	writes := colors.Write(s.In, &s.Out, s.Traffic, claims)
	s.Out.Actions = slices.Concat(writes.OfRollback, s.Out.Actions, writes.Usual, writes.OfCandidate)
}
