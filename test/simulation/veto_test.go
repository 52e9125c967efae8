// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

// By chance, only one seed in 500 has a veto that lasts beyond the faults.
func TestVetoEndsThePods(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		if vetoRunningCandidate(t, seed+1) {
			return
		}
	}
	t.Error("no seed has a running candidate")
}

func vetoRunningCandidate(t *testing.T, seed uint64) (wasRunning bool) {
	s := newSim(seed)
	defer s.stopAll()
	defer func() {
		if p := recover(); p != nil {
			t.Fatal(asDefect(s, p))
		}
	}()
	s.begin()
	s.stopFaults()
	rel := s.release()
	if rel.Status.Phase != v1alpha2.PhaseAwaitingApproval || len(s.oracle.podsIn(rel.Status.Candidate.Color)) == 0 {
		return false
	}
	inStorage(s, policyKey("production"), func(p *v1alpha2.ApprovalPolicy) { p.Spec.Rules[0].CanVeto = new(true) })
	suffix, _ := s.suffixOf(rel, erin)
	s.cast(erin, suffix, v1alpha2.RejectPrefix+onOffer(rel))
	s.wait(2 * endWithin)
	if s.seen.events["Pods ended when vetoed"] == 0 {
		t.Errorf("seed %d: the judge has not seen the Pods end:\n%s", seed, s.trace(traceLines))
	}
	return true
}
