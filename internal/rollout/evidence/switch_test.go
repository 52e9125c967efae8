// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/stagetest"
)

func TestCodeThatStartsWithoutVotesHasItsRecordFirst(t *testing.T) {
	p := stagetest.Stable()
	stagetest.ActiveStored(p)
	p.Status.Candidate = &v1alpha2.CandidateStatus{Digest: p.Status.Active.Digest, GateTime: stagetest.Ago(60)}
	p.Policies = []approval.Policy{{Name: "prod"}}
	p.PrePromotion.Set(v1alpha2.CheckStatus{Stage: v1alpha2.StagePrePromotion, Name: "smoke", Digest: p.Status.Active.Digest})
	p.Commit()
	start := effect.VerifyGate{Reason: v1alpha2.SwitchBreakGlass, BreakGlass: &approval.BreakGlassRequest{ID: "use"}}

	actions := Track(p.World, effect.Decision{Status: p.Status, Actions: []effect.Action{start}}, receipt.NewVerifier()).Actions

	store, isFirst := actions[0].(effect.Append)
	if !isFirst || store.Err != nil || len(store.Records) != 1 {
		t.Fatalf("the actions are %+v, want one record before the start", actions)
	}
	r := store.Records[0]
	if r.Type != record.TypeStart || r.BreakGlassID != "use" {
		t.Fatalf("the record is %+v, want the start by break-glass", r)
	}
	if got := r.Switch.Evidence.GateTime; !got.Equal(p.Now.Add(-time.Minute)) {
		t.Errorf("the candidate has waited for people since %s, want one minute ago", got)
	}
	if e := r.Switch.Evidence; len(e.PolicyContents) != 1 || len(e.Checks) != 1 {
		t.Errorf("the evidence has the policies %+v and the checks %+v, want one of each", e.PolicyContents, e.Checks)
	}
}

func TestTheRecordOfALeaveNamesThePerson(t *testing.T) {
	p := stagetest.Stable()
	stagetest.ReleaseDeleted(p)
	p.Release.Annotations = map[string]string{v1alpha2.LeaveAnnotation: "true", v1alpha2.LeaveAnnotation + v1alpha2.RequesterSuffix: "dana"}
	p.Commit()

	actions := Track(p.World, effect.Decision{Status: p.Status, Actions: []effect.Action{effect.RemoveFinalizer{}}}, nil).Actions

	r := actions[0].(effect.Append).Records[0]
	if !r.Deletion.Unprotected || len(r.By) != 1 || r.By[0] != "dana" {
		t.Errorf("the record is %+v by %q, want the end of the protection by dana", r.Deletion, r.By)
	}
}
