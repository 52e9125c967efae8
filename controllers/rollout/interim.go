// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"k8s.io/apimachinery/pkg/api/equality"
)

// Interim says that another decision will soon include this one. The operator can then skip this one, and save
// a write of the status, which is its most expensive request. With the zero value, it skips nothing.
type Interim struct {
	// Since is when the wait for the other decision began.
	Since time.Time
	// Calm and Busy are how long it may last for a calm and for a busy operator.
	Calm, Busy time.Duration
}

// The endpoints usually follow a switch within endpointsWait. Only a busy operator waits for anything else.
const (
	endpointsWait = 100 * time.Millisecond
	busyWait      = 30 * time.Second
)

// interim finds the decisions that only record progress:
//
//   - The Services of a promotion have moved, and their endpoints follow next.
//   - A new Release waits for the ReleaseIndex.
//   - A candidate gets its digest, but has no readyTime yet.
//
//guard:i12
func (p *plan) interim(d Decision) Interim {
	was, landed := p.Release.Status, p.traffic.landed
	switch {
	case len(p.faults()) > 0 || p.unavailable() || p.traffic.busy() || p.Release.DeletionTimestamp != nil:
	case landed != nil && landed.Reason.Promotes() && landed.SettleTime == nil:
		return Interim{Since: landed.StartTime.Time, Calm: endpointsWait, Busy: endpointsWait}
	case was.Writes == 0 && slices.ContainsFunc(p.Services, func(s Service) bool { return !s.Listed }):
		return Interim{Since: p.Release.CreationTimestamp.Time, Busy: busyWait}
	case len(d.Actions)+len(d.Notices)+len(d.Checks) == 0 && addsOnlyDigest(was, d.Status):
		return Interim{Since: was.Candidate.StartTime.Time, Busy: busyWait}
	}
	return Interim{}
}

// addsOnlyDigest reports whether a status differs from the previous one only by the digest of the candidate and
// by the budgets. It ignores the votes and the fields of stage report, because each decision computes them again.
//
//guard:i12
func addsOnlyDigest(was, now v1alpha1.ReleaseStatus) bool {
	if was.Candidate == nil || now.Candidate == nil || now.Candidate.Digest == "" {
		return false
	}
	c := *now.Candidate
	c.Digest, c.TemplateHash, c.Policies = "", was.Candidate.TemplateHash, was.Candidate.Policies
	now.Candidate, now.Budgets, now.Votes, now.Approvals = &c, was.Budgets, was.Votes, was.Approvals
	now.Phase, now.Conditions, now.WaitingFor = was.Phase, was.Conditions, was.WaitingFor
	return equality.Semantic.DeepEqual(was, now)
}
