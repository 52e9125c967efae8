// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// election has a candidate by dev. Rule qa has no veto, and both rules name sam.
type election struct {
	*world.World
	digest   string
	verifier *receipt.Verifier
}

func newElection() *election {
	p := stagetest.Stable()
	stagetest.ActiveStored(p)
	digest := p.Status.Active.Digest
	p.Status.Active, p.Status.History, p.Status.Switch = nil, nil, nil
	p.Status.Candidate = &v1alpha2.CandidateStatus{Digest: digest, RevisionNumber: 2, Version: "v2", Authors: []string{"dev@x"}}
	p.Policies = []approval.Policy{{Name: "p", ValidFor: 1 << 50, Rules: []approval.Rule{
		{Name: "qa", RequiredApprovals: 1, Users: []string{"alice@x", "dev@x", "quinn@x", "sam@x"}},
		{Name: "security", RequiredApprovals: 1, Users: []string{"bob@x", "sam@x"}, CanVeto: true},
	}}}
	p.Commit()
	p.Authors.Known = true
	p.Release.Annotations = map[string]string{}
	return &election{World: p.World, digest: digest}
}

func (e *election) cast(suffix string, decision approval.Decision) *approval.Vote {
	e.Votes = append(e.Votes, approval.Vote{Suffix: suffix, User: suffix + "@x", Decision: decision, Digest: e.digest, At: e.Now})
	e.Release.Annotations[v1alpha2.ReceiptPrefix+suffix] = "receipt-of-" + suffix
	return &e.Votes[len(e.Votes)-1]
}

// decide commits a decision that changes the status, and returns its actions.
func (e *election) decide(change func(*v1alpha2.ReleaseStatus), actions ...effect.Action) []effect.Action {
	status := e.Release.Status.DeepCopy()
	change(status)
	decision := Track(e.World, effect.Decision{Status: *status, Actions: actions}, e.verifier)
	e.Release.Status = decision.Status
	return decision.Actions
}

func (e *election) waiting() []record.Record {
	missing, _ := Stored{}.Missing(&e.Release.Status)
	return missing
}

func replace(st *v1alpha2.ReleaseStatus) { st.Candidate.Digest += "x" }

func spellVotes(votes []record.Vote) string {
	var all []string
	for _, v := range votes {
		all = append(all, strings.TrimSpace(fmt.Sprintln(v.User, v.Decision, v.Rules, v.Receipt, v.Comment)))
	}
	return strings.Join(all, "; ")
}

func TestEvidenceHasTheVotesThatDidNotCount(t *testing.T) {
	evidenceOf := func(e *election) *record.Evidence {
		actions := e.decide(func(st *v1alpha2.ReleaseStatus) {
			st.Switch = &v1alpha2.SwitchStatus{Epoch: 1, Reason: v1alpha2.SwitchPromote, To: v1alpha2.RevisionStatus{Digest: e.digest}}
		})
		return actions[0].(effect.Append).Records[0].Switch.Evidence
	}
	e := newElection()
	e.cast("alice", approval.Reject)
	e.Release.Annotations[v1alpha2.CommentPrefix+"alice"] = "rounded wrongly"
	e.cast("bob", approval.Approve)
	e.cast("quinn", approval.Approve)
	e.cast("sam", approval.Approve)
	const want = "alice@x reject [p/qa] receipt-of-alice rounded wrongly; sam@x approve [p/qa p/security] receipt-of-sam"
	if got := evidenceOf(e); len(got.Approvals) != 2 || spellVotes(got.OtherVotes) != want {
		t.Errorf("the seats are %+v, and the other votes %q, want %q", got.Approvals, spellVotes(got.OtherVotes), want)
	}

	e = newElection()
	e.cast("bob", approval.Approve)
	if got := evidenceOf(e).OtherVotes; got == nil || len(got) > 0 {
		t.Errorf("the other votes are %#v, want an empty list, which old records lack", got)
	}
}

func TestWhichVotesAnAbandonedCandidateHas(t *testing.T) {
	for name, tc := range map[string]struct {
		vote func(*election)
		want string
	}{
		"a rejection without a veto": {func(e *election) { e.cast("alice", approval.Reject) }, "alice@x reject [p/qa] receipt-of-alice"},
		"a veto":                     {func(e *election) { e.cast("bob", approval.Reject) }, "bob@x reject [p/security] receipt-of-bob"},
		"an expired approval": {
			func(e *election) { e.cast("quinn", approval.Approve).At = e.Now.AddDate(-1, 0, 0) }, "quinn@x approve [p/qa] receipt-of-quinn",
		},
		"the authors of the next spec are unknown": {func(e *election) {
			e.Authors.Known = false
			e.cast("alice", approval.Reject)
		}, "alice@x reject [p/qa] receipt-of-alice"},
		"no vote":               {func(*election) {}, ""},
		"the veto of an author": {func(e *election) { e.cast("dev", approval.Reject) }, ""},
		"an author's approval":  {func(e *election) { e.cast("dev", approval.Approve) }, ""},
		"a stranger":            {func(e *election) { e.cast("mallory", approval.Reject) }, ""},
		"an unsigned rejection": {func(e *election) { e.cast("alice", approval.Reject).Invalid = "no receipt" }, ""},
		"a rejection of an earlier digest": {func(e *election) {
			e.Release.Status.Rejected = map[string]string{"earlier": ""}
			e.cast("alice", approval.Reject).Digest = "earlier"
		}, ""},
		"a rejection with a retired key": {func(e *election) {
			signer := receipt.NewSigner(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
			s := receipt.Statement{Cluster: "c", Namespace: "n", Name: "n", UID: "u", Suffix: "s", Nonce: "n", User: "alice@x", Digest: "d"}
			s.Decision = receipt.Reject
			envelope, _ := signer.Sign(t.Context(), receipt.Vote, s)
			e.verifier = receipt.NewVerifier()
			e.verifier.Use(receipt.Keys{Retired: []ed25519.PublicKey{signer.Public()}})
			e.cast("alice", approval.Reject)
			e.Release.Annotations[v1alpha2.ReceiptPrefix+"alice"] = receipt.Format(s.User, s.Summary(), envelope)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			e := newElection()
			tc.vote(e)
			e.decide(replace)
			all := e.waiting()
			if tc.want == "" && len(all) == 0 {
				return
			}
			if len(all) != 1 || spellVotes(all[0].Votes()) != tc.want || tc.want == "" {
				t.Fatalf("the status has %s, want the votes %q", e.Release.Status.Unrecorded, tc.want)
			}
			r, c := all[0], all[0].Details.Candidate
			if r.Type != record.TypeAbandonment || r.Details.Digest != e.digest || r.UnknownPerson || c.Version != "v2" || c.Authors[0] != "dev@x" {
				t.Errorf("the record is %s", encode(r))
			}
		})
	}
}

func TestWhenACandidateIsAbandoned(t *testing.T) {
	remove := func(st *v1alpha2.ReleaseStatus) { st.Candidate = nil }
	for name, tc := range map[string]struct {
		change        func(*v1alpha2.ReleaseStatus)
		deletes, want bool
	}{
		"replaced":         {change: replace, want: true},
		"loses its digest": {change: func(st *v1alpha2.ReleaseStatus) { st.Candidate.Digest = "" }, want: true},
		"withdrawn":        {change: remove, want: true},
		"deleted":          {change: func(st *v1alpha2.ReleaseStatus) { st.Phase = v1alpha2.PhaseDeleting }, deletes: true, want: true},
		"only halted":      {change: func(st *v1alpha2.ReleaseStatus) { st.Candidate.Halted = &v1alpha2.HaltedStatus{} }},
		"promoted, or replaced after its rollback": {change: func(st *v1alpha2.ReleaseStatus) {
			st.History = []v1alpha2.HistoryEntry{{Digest: "other"}, {Digest: st.Candidate.Digest, Reason: v1alpha2.SwitchPromote}}
			remove(st)
		}},
		"deleted during its promotion": {deletes: true, change: func(st *v1alpha2.ReleaseStatus) {
			st.Switch = &v1alpha2.SwitchStatus{Reason: v1alpha2.SwitchPromote, To: v1alpha2.RevisionStatus{Digest: st.Candidate.Digest}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newElection()
			e.cast("alice", approval.Reject)
			if tc.deletes {
				e.Release.DeletionTimestamp = stagetest.Ago(0)
			}
			e.decide(tc.change)
			if got := len(e.waiting()) == 1; got != tc.want {
				t.Fatalf("the status has %s", e.Release.Status.Unrecorded)
			}

			e.Release.Status.Unrecorded = nil // a new leader does not know what its predecessor has stored
			e.decide(func(*v1alpha2.ReleaseStatus) {})
			if all := e.waiting(); len(all) > 0 {
				t.Errorf("the next decision adds %+v", all)
			}
		})
	}
}

func TestADeletionStoresTheAbandonedFirstCandidate(t *testing.T) {
	e := newElection()
	e.cast("alice", approval.Reject)
	e.Release.DeletionTimestamp = stagetest.Ago(0)
	actions := e.decide(func(*v1alpha2.ReleaseStatus) {}, effect.RemoveFinalizer{})
	if store, isFirst := actions[0].(effect.Append); !isFirst || store.Records[0].Type != record.TypeAbandonment {
		t.Errorf("the actions are %+v, want the record before the removal of the finalizer", actions)
	}
}

func TestARollbackDoesNotWaitForAnAbandonedCandidate(t *testing.T) {
	e := newElection()
	e.cast("alice", approval.Reject)
	actions := e.decide(func(st *v1alpha2.ReleaseStatus) {
		st.Candidate, st.Switch = nil, &v1alpha2.SwitchStatus{Epoch: 2, Reason: v1alpha2.SwitchRollback}
	}, effect.ShiftTraffic{})
	if len(actions) != 1 || len(e.waiting()) != 2 {
		t.Errorf("the actions are %+v, and the status has %s", actions, e.Release.Status.Unrecorded)
	}
}

func TestAbandonedCandidatesFitIntoTheStatus(t *testing.T) {
	e := newElection()
	for range 10 {
		e.Votes, e.digest = nil, e.Release.Status.Candidate.Digest
		e.cast("alice", approval.Reject)
		e.Release.Annotations[v1alpha2.ReceiptPrefix+"alice"] = strings.Repeat("x", maxWaitingBytes/4)
		e.decide(replace)
	}
	var overflows []bool
	for _, r := range e.waiting() {
		overflows = append(overflows, r.Details.Overflow)
	}
	if !slices.Equal(overflows, []bool{false, false, false, true}) {
		t.Errorf("the waiting records have the overflows %v, want three records and one overflow", overflows)
	}
}
