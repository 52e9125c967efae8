// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func attesting(changes ...func(*approval.Policy)) []approval.Policy {
	p := approval.Policy{
		Name: "p", ValidFor: 24 * time.Hour, Rules: []approval.Rule{{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}, CanVeto: true}},
		Persons:      []approval.Person{{Name: "alice", Users: []string{"alice", "github:Alice"}}, {Name: "bob", Users: []string{"bob"}}},
		Attestations: &v1alpha2.Attestations{PublicKeys: []string{"k", "l"}, Images: []string{"shop/*"}, TicketPattern: "A"},
		BreakGlass:   &approval.BreakGlass{Groups: []string{"sre"}},
	}
	for _, change := range changes {
		change(&p)
	}
	return []approval.Policy{p}
}

func writtenBy(p v1alpha2.Provenance, accounts ...string) approval.Subject {
	s := approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true, Provenance: []v1alpha2.Provenance{p}}
	for _, account := range accounts {
		s.Contributors = append(s.Contributors, v1alpha2.Contributor{Account: account, Commit: "9f2c", Title: "Add tax"})
	}
	return s
}

func TestAttestationsDecideWhoCounts(t *testing.T) {
	var fine v1alpha2.Provenance
	missing, uncut := v1alpha2.Provenance{Problem: "none"}, v1alpha2.Provenance{Uncut: true}
	refuses := func(p *approval.Policy) { p.DenyUnknownAuthor = true }
	for name, c := range map[string]struct {
		policies []approval.Policy
		subject  approval.Subject
		voters   []string
		want     string
	}{
		"another person":                {attesting(), writtenBy(fine, "github:alice"), []string{"carol"}, v1alpha2.ReasonQuorumMet},
		"an author, through people":     {attesting(), writtenBy(fine, "github:alice"), []string{"alice"}, v1alpha2.ReasonAwaitingApproval},
		"an author with a prefix":       {attesting(func(p *approval.Policy) { p.Persons[1].Users = []string{"oidc:Bob@x"} }), writtenBy(fine, "bob@x"), []string{"oidc:Bob@x"}, v1alpha2.ReasonAwaitingApproval},
		"both are not in people":        {attesting(), writtenBy(fine, "github:dana"), []string{"carol"}, v1alpha2.ReasonAwaitingApproval},
		"only the author is not listed": {attesting(), writtenBy(fine, "github:dana"), []string{"bob"}, v1alpha2.ReasonQuorumMet},
		"the listed people wrote it":    {attesting(), writtenBy(fine, "github:dana", "github:alice", "bob"), nil, v1alpha2.ReasonUnsatisfiable},
		"too few are listed":            {attesting(), writtenBy(uncut, "github:dana", "github:alice"), []string{"bob"}, v1alpha2.ReasonUnsatisfiable},
		"just enough are listed":        {attesting(), writtenBy(uncut, "github:dana"), []string{"bob"}, v1alpha2.ReasonAwaitingApproval},
		"no substitute":                 {attesting(), writtenBy(missing), []string{"alice", "bob", "carol"}, v1alpha2.ReasonAttestationMissing},
		"nothing was read":              {attesting(), approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}, []string{"bob"}, v1alpha2.ReasonAttestationMissing},
		"a policy without approvals":    {attesting(func(p *approval.Policy) { p.Rules, p.WithoutApproval = nil, true }), writtenBy(missing), nil, v1alpha2.ReasonAttestationMissing},
		"too many authors":              {attesting(), writtenBy(fine, slices.Repeat([]string{"github:eve"}, approval.MaxContributors+1)...), []string{"bob"}, v1alpha2.ReasonAttestationMissing},
		"uncut":                         {attesting(), writtenBy(uncut), []string{"bob"}, v1alpha2.ReasonAwaitingApproval},
		"uncut is never refused":        {attesting(refuses), writtenBy(uncut), []string{"bob", "carol"}, v1alpha2.ReasonQuorumMet},
		"an unknown author":             {attesting(), writtenBy(fine, "unknown"), []string{"bob"}, v1alpha2.ReasonAwaitingApproval},
		"an unknown author, and two":    {attesting(), writtenBy(fine, "unknown"), []string{"bob", "carol"}, v1alpha2.ReasonQuorumMet},
		"an unknown author is refused":  {attesting(refuses), writtenBy(fine, "unknown"), []string{"bob", "carol"}, v1alpha2.ReasonAuthorsUnknown},
	} {
		var votes []approval.Vote
		for _, user := range c.voters {
			votes = append(votes, yes(user, "qa"))
		}
		if v := approval.Evaluate(c.policies, c.subject, votes, noon()); v.Reason != c.want || (v.Outcome == approval.Approved) != (c.want == v1alpha2.ReasonQuorumMet) {
			t.Errorf("%s: %s (%s), want %s", name, v.Reason, v.Message, c.want)
		}
	}
	if v := approval.Evaluate(attesting(), writtenBy(fine, "github:dana", "github:alice", "bob"), nil, noon()); !strings.Contains(v.Message, "ask the owners of policy p to add people") {
		t.Errorf("all listed people are authors, and the message is %q", v.Message)
	}
	veto := yes("bob", "qa")
	veto.Decision = approval.Reject
	if approval.Evaluate(attesting(), writtenBy(missing), []approval.Vote{veto}, noon()).BreakGlassHelps() {
		t.Error("a missing attestation lets break-glass override a veto")
	}
	for user, want := range map[string]bool{"alice": false, "erin": true} {
		if may, why := approval.MayBreakGlass(attesting(), writtenBy(uncut, "github:alice", "unknown"), user, []string{"sre"}); may != want {
			t.Errorf("%s may use break-glass: %t (%s)", user, may, why)
		}
	}
}

func TestAPolicyThatDeniesUnknownAuthorsWithAttestations(t *testing.T) {
	policies := attesting(func(p *approval.Policy) { p.DenyUnknownAuthor = true })
	first := writtenBy(v1alpha2.Provenance{Commit: "9f2c", Uncut: true}, "unknown")
	later := first
	later.Provenance = append([]v1alpha2.Provenance{{Commit: "41d0"}}, first.Provenance...)
	synced := writtenBy(v1alpha2.Provenance{Subject: v1alpha2.ManifestsSubject, Problem: "there is none"})
	synced.Authors = []string{"system:serviceaccount:argocd:app"}
	one := []approval.Vote{yes("bob", "qa")}
	two := []approval.Vote{yes("alice", "qa"), yes("bob", "qa")}

	for name, c := range map[string]struct {
		subject approval.Subject
		votes   []approval.Vote
		outcome approval.Outcome
		reason  string
	}{
		"an unknown author in the history costs an approval": {first, one, approval.Pending, v1alpha2.ReasonAwaitingApproval},
		"but does not block the first release":               {first, two, approval.Approved, v1alpha2.ReasonQuorumMet},
		"a new image does not excuse a later release":        {later, two, approval.Blocked, v1alpha2.ReasonAuthorsUnknown},
		"a sync waits for its attestation":                   {synced, two, approval.Pending, v1alpha2.ReasonAttestationMissing},
	} {
		v := approval.Evaluate(policies, c.subject, c.votes, noon())
		if v.Outcome != c.outcome || v.Reason != c.reason || v.QuorumMet != (c.outcome == approval.Approved) {
			t.Errorf("%s: %+v", name, v)
		}
	}
	if approval.DescribeDeniableAuthor(first) == "" {
		t.Error("one person can use break-glass, although they could be the unknown author")
	}
}

func TestTheMessageSaysWhichAttestationIsMissing(t *testing.T) {
	subject := writtenBy(v1alpha2.Provenance{Subject: "shop/api", Problem: "no key has signed it"})
	if got := approval.Evaluate(attesting(), subject, nil, noon()).Message; !strings.Contains(got, "no key has signed it") {
		t.Errorf("the message is %q", got)
	}
}

func TestCodeReviewsDoNotCountWithAnUnknownAuthor(t *testing.T) {
	policies := attesting(func(p *approval.Policy) {
		p.Attestations.Manifests = true
		p.Rules[0].CodeReviews = &v1alpha2.CodeReviewers{Accounts: []string{"github:carol#3"}, AllowUnlistedReviewers: true}
	})
	subject := writtenBy(v1alpha2.Provenance{})
	subject.CodeReviews = approval.CountReviews(policies, []v1alpha2.Change{{Reviewers: []string{"github:carol#3"}}}, nil, nil)
	if got := approval.Evaluate(policies, subject, nil, noon()).Filled; got != 1 {
		t.Fatalf("with known authors, the review fills %d seats, want 1", got)
	}
	subject.UnknownAuthors = v1alpha2.UnknownAuthors{{Kind: v1alpha2.ConfigMap, Name: "settings"}}
	if got := approval.Evaluate(policies, subject, nil, noon()).Filled; got != 0 {
		t.Errorf("with an unknown author, the review fills %d seats, want 0", got)
	}
}
