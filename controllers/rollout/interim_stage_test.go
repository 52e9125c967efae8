// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
)

// interimAfter returns a question: for how long may the operator skip the decision that makes this change?
func interimAfter(change func(*plan)) func(*plan) any {
	return func(p *plan) any {
		st := p.Release.Status
		next := recordedPlan(p.World)
		next.traffic.landed, next.traffic.next, next.upkeep.alarms = p.traffic.landed, p.traffic.next, p.upkeep.alarms
		if st.Sequence > 0 { // testStep does not record it
			next.Release.Status.Writes = 1
		}
		change(next)
		next.st = next.status()
		var d Decision
		d.Status = next.st
		d.add(&next.candidate.stage)
		i := next.interim(d)
		if i == (Interim{}) {
			return ""
		}
		return fmt.Sprintf("since %s, %s or %s", noon.Sub(i.Since), i.Calm, i.Busy)
	}
}

func TestInterimSwitch(t *testing.T) {
	landed := func(p *plan) {
		promoting(p)
		p.traffic.current.PatchTime = microAgo(0)
		p.traffic.landed = p.traffic.current
	}
	testAnswer(t, landed, interimAfter(asIs), []row{
		{"the endpoints follow next", asIs, "since 1s, 100ms or 100ms"},
		{"they have followed", func(p *plan) { p.traffic.landed.SettleTime = microAgo(0) }, noEffect},
		{"a rollback has landed", asRollback, noEffect},
		{"a rollback begins", switchRequested, noEffect},
		{"an outage", blueDown, noEffect},
		{"a fault", func(p *plan) { p.upkeep.alarm("Reason", "message") }, noEffect},
		{"a deletion", releaseDeleted, noEffect},
	})
}

func TestInterimNewRelease(t *testing.T) {
	unlisted := func(p *plan) {
		p.serving.active, p.candidate.sequence, p.Services[0].Listed, p.Release.CreationTimestamp = nil, 0, false, *ago(2)
	}
	testAnswer(t, unlisted, interimAfter(asIs), []row{
		{"it waits for the index", asIs, "since 2s, 0s or 30s"},
		{"it is in the index", func(p *plan) { p.Services[0].Listed = true }, noEffect},
		{"it has a status", func(p *plan) { p.candidate.sequence = 1 }, noEffect},
	})
}

func TestInterimDigest(t *testing.T) {
	digest := func(p *plan) { p.candidate.status.Digest, p.candidate.status.TemplateHash = "d2", "other" }
	for name, tc := range map[string]struct {
		given, change func(*plan)
		want          string
	}{
		"only the digest":  {noDigest, digest, "since 30s, 0s or 30s"},
		"with a budget":    {noDigest, all(digest, func(p *plan) { p.upkeep.budgets = []v1alpha1.BudgetStatus{{Color: green}} }), "since 30s, 0s or 30s"},
		"with an author":   {noDigest, all(digest, func(p *plan) { p.candidate.status.Authors = []string{"eve"} }), noEffect},
		"with an action":   {noDigest, all(digest, func(p *plan) { p.candidate.do(AddFinalizer{}) }), noEffect},
		"with an event":    {noDigest, all(digest, func(p *plan) { p.candidate.note(false, "Reason", "") }), noEffect},
		"with a check":     {noDigest, all(digest, func(p *plan) { p.candidate.runs = []CheckRun{{}} }), noEffect},
		"with a condition": {noDigest, all(digest, func(p *plan) { p.Release.Status.WaitingFor = "the digest" }), "since 30s, 0s or 30s, -waitingFor"},
		"no digest yet":    {noDigest, asIs, noEffect},
		"another digest":   {func(p *plan) { p.candidate.status.Digest = "d1" }, digest, noEffect},
		"a new candidate":  {noCandidate, func(p *plan) { p.candidate.status = &v1alpha1.CandidateStatus{Digest: "d2"} }, noEffect},
		"no candidate":     {noDigest, noCandidate, noEffect},
	} {
		testAnswer(t, withCandidate, interimAfter(tc.change), []row{{name, tc.given, tc.want}})
	}
}
