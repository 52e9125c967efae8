// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"pgregory.net/rapid"
)

const aliceGit, bobGit, danaGit, eve = "github:alice#1", "github:bob#2", "github:dana#4", "github:eve#5"

func reviewedBy(r approval.Rule, accounts ...string) approval.Rule {
	r.CodeReviews = &v1alpha2.CodeReviewers{Accounts: accounts, Teams: []string{"github:acme/" + r.Name}}
	return r
}

func commit(author string, reviewers ...string) v1alpha2.Change {
	return v1alpha2.Change{Commit: "9f2c", Authors: strings.Fields(author), Reviewers: reviewers}
}

// withReviews judges changes and votes as the operator does.
func withReviews(p approval.Policy, changes []v1alpha2.Change, votes []approval.Vote) approval.Verdict {
	policies, s := []approval.Policy{p}, byDev()
	bots := []string{"github:updater#7"}
	s.CodeReviews = approval.CountReviews(policies, changes, map[string][]string{"github:acme/peer": {danaGit}}, bots)
	s.CodeReviews.UnlistedAuthor = approval.FirstUnlistedAuthor(policies, changes, bots)
	for _, c := range changes {
		for _, author := range c.Authors {
			s.Contributors = append(s.Contributors, v1alpha2.Contributor{Account: author})
		}
	}
	return approval.Evaluate(policies, s, votes, noon())
}

func TestCodeReviewsMeetARule(t *testing.T) {
	peer, security := reviewedBy(veto(group("peer", 1, "dev")), aliceGit, bobGit), group("security", 1, "security")
	people := func(p *approval.Policy) {
		p.Persons = []approval.Person{
			{Name: "alice", Users: []string{"alice", aliceGit, "Alice@example.com"}}, {Name: "bob", Users: []string{"bob", bobGit}}, {Name: "carol", Users: []string{"carol"}},
			{Name: "eve", Users: []string{eve}},
		}
	}
	one, two := with(policy("p", peer), people), with(policy("p", peer, security), people)
	lenient := peer
	lenient.CodeReviews = peer.CodeReviews.DeepCopy()
	lenient.CodeReviews.AllowUnlistedReviewers = true
	lenientOne, lenientTwo := with(policy("p", lenient), people), with(policy("p", lenient, security), people)
	listsDana := func(account string) approval.Policy {
		return with(policy("p", peer), func(p *approval.Policy) {
			p.Persons = []approval.Person{{Name: "dana", Users: []string{account}}, {Name: "eve", Users: []string{eve}}}
		})
	}
	frozen := with(one, func(p *approval.Policy) { p.ChangeFreeze = "an incident" })
	const standard, agent = "this is a standard change", "github:ai-coder#8"
	const namesAgent = "the commit author " + agent + " is neither a listed person nor a trusted bot"
	type changes = []v1alpha2.Change
	type votes = []approval.Vote
	for name, c := range map[string]struct {
		policy   approval.Policy
		changes  changes
		votes    votes
		approved bool
		says     string
	}{
		"a reviewed change":                      {one, changes{commit(eve, aliceGit)}, nil, true, standard},
		"colleagues review each other":           {one, changes{commit(bobGit, aliceGit), commit(aliceGit, bobGit)}, nil, true, standard},
		"a member of the team":                   {listsDana(danaGit), changes{commit(eve, danaGit)}, nil, true, standard},
		"a member who is not in people":          {one, changes{commit(eve, danaGit)}, nil, false, "no policy lists its reviewer " + danaGit + " in spec.people"},
		"people has only that login":             {listsDana("github:dana"), changes{commit(eve, danaGit)}, nil, false, "no policy lists its reviewer"},
		"the rule allows unlisted reviewers":     {lenientOne, changes{commit(eve, danaGit)}, nil, true, standard},
		"a reviewer has renamed her login":       {one, changes{commit(eve, "github:other#1")}, nil, true, standard},
		"somebody has taken a reviewer's login":  {lenientOne, changes{commit(eve, "github:alice#9")}, nil, false, "does not name its reviewer"},
		"a reviewer without an ID":               {one, changes{commit(eve, "github:alice")}, nil, false, "too few reviews"},
		"the same ID on another host":            {one, changes{commit(eve, "gitlab:alice#1")}, nil, false, "too few reviews"},
		"the author under an earlier login":      {one, changes{commit("github:old#4", danaGit)}, nil, false, "is one of its authors"},
		"a co-author by her address":             {one, changes{commit(eve+" alice@example.com", aliceGit)}, nil, false, "is one of its authors"},
		"an unknown author":                      {one, changes{commit("unknown", aliceGit)}, nil, false, "has an unknown author"},
		"one of two changes lacks a review":      {one, changes{commit(eve, aliceGit), commit(eve)}, nil, false, "too few reviews for rule p/peer"},
		"a vote approves that":                   {one, changes{commit(eve, aliceGit), commit(eve)}, votes{yes("bob", "dev")}, true, "bob"},
		"the author of a reviewed change votes":  {one, changes{commit("github:renamed#2", aliceGit), commit(eve)}, votes{yes("bob", "dev")}, false, "needs 1 more"},
		"a veto":                                 {one, changes{commit(eve, aliceGit)}, votes{no("bob", "dev")}, false, "rejected by"},
		"the reviewer rejects without a veto":    {one, changes{commit(eve, aliceGit)}, votes{no("alice")}, false, "needs 1 more"},
		"a change freeze":                        {frozen, changes{commit(eve, aliceGit)}, nil, false, "an incident"},
		"another rule still needs a vote":        {two, changes{commit(eve, aliceGit)}, nil, false, "p/security needs 1 more"},
		"another person gives that vote":         {two, changes{commit(eve, aliceGit)}, votes{yes("bob", "security")}, true, "bob, and the code reviews of " + aliceGit},
		"the reviewer gives that vote":           {two, changes{commit(eve, aliceGit)}, votes{yes("alice", "security")}, false, "needs 1 more"},
		"one of two reviewers gives that vote":   {two, changes{commit(eve, aliceGit, bobGit)}, votes{yes("alice", "security")}, true, "alice, and the code reviews of " + bobGit},
		"the voter could be the reviewer":        {lenientTwo, changes{commit(eve, danaGit)}, votes{yes("carol", "security")}, false, "needs 1 more"},
		"an agent and its reviewer":              {one, changes{commit(agent, aliceGit)}, nil, false, namesAgent},
		"that reviewer also votes":               {one, changes{commit(agent, aliceGit)}, votes{yes("alice", "dev")}, false, namesAgent},
		"she votes instead of reviewing":         {one, changes{commit(agent)}, votes{yes("alice", "dev")}, false, namesAgent},
		"the agent names a listed co-author":     {one, changes{commit(agent+" "+bobGit, aliceGit)}, nil, false, namesAgent},
		"the agent has the login of a person":    {one, changes{commit("github:eve#8", aliceGit)}, nil, false, "author github:eve#8 is neither"},
		"an unlisted address without an account": {one, changes{commit("agent@example.com", aliceGit)}, nil, false, "author agent@example.com is neither"},
		"a person with an unlisted address":      {one, changes{commit(eve+" eve@home.example", aliceGit)}, nil, true, standard},
		"an agent and two reviewers":             {one, changes{commit(agent, aliceGit, bobGit)}, nil, true, standard},
		"an agent, a reviewer and an approver":   {one, changes{commit(agent, aliceGit)}, votes{yes("bob", "dev")}, true, "bob, and the code reviews of " + aliceGit},
		"an agent and two approvers":             {one, changes{commit(agent)}, votes{yes("alice", "dev"), yes("bob", "dev")}, true, "all approvals"},
		"other changes need no extra reviewer":   {one, changes{commit(agent, aliceGit, bobGit), commit(eve, aliceGit)}, nil, true, standard},
		"a person's change hides no agent":       {one, changes{commit(eve, aliceGit), commit(agent, aliceGit)}, nil, false, namesAgent},
		"an agent under two rules":               {two, changes{commit(agent, aliceGit, bobGit)}, votes{yes("bob", "security")}, false, namesAgent},
		"a trusted bot":                          {one, changes{commit("github:updater#7 updater@example.com", aliceGit)}, nil, true, standard},
		"Dependabot":                             {one, changes{commit("github:dependabot[bot]#49699333", aliceGit)}, nil, true, standard},
		"Renovate":                               {one, changes{commit("github:renovate[bot]#29139614 bot@renovateapp.com", aliceGit)}, nil, true, standard},
		"another app with the name of Renovate":  {one, changes{commit("github:renovate[bot]#8", aliceGit)}, nil, false, "is neither"},
		"the voter has another ID":               {lenientTwo, changes{commit(eve, danaGit)}, votes{yes("bob", "security")}, true, "bob"},
	} {
		t.Run(name, func(t *testing.T) {
			v := withReviews(c.policy, c.changes, c.votes)
			if (v.Outcome == approval.Approved) != c.approved || !strings.Contains(v.Message, c.says) {
				t.Errorf("the outcome is %v: %s", v.Outcome, v.Message)
			}
			if len(v.Votes) != len(c.votes) || slices.ContainsFunc(v.Votes, func(v approval.ExplainedVote) bool { return v.Why == "" }) {
				t.Errorf("the votes are %+v", v.Votes)
			}
			if c.approved && v.ValidUntil.IsZero() != (len(c.votes) == 0) {
				t.Errorf("the approval ends at %v, but only votes expire", v.ValidUntil)
			}
		})
	}
}

func TestAnUnlistedAuthorCostsNothingInOtherPolicies(t *testing.T) {
	policies := []approval.Policy{policy("reviews", reviewedBy(group("peer", 1, "dev"))), policy("votes", group("qa", 1, "qa"))}
	policies[0].DenyUnknownAuthor = true
	s := byDev()
	s.CodeReviews = &v1alpha2.CodeReviews{UnlistedAuthor: "github:ai-coder#8"}
	var missing []string
	for _, m := range approval.Evaluate(policies, s, nil, noon()).Missing {
		missing = append(missing, m.Policy+"/"+m.Rule)
	}
	if want := []string{"reviews/peer", "reviews/" + approval.RuleUnknownAuthor, "votes/qa"}; !slices.Equal(missing, want) {
		t.Errorf("the missing approvals are %v, want %v", missing, want)
	}
}

// The AuditRecord stores Total, and its verification requires that many people for each change.
func TestEachChangeReachesTheTotal(t *testing.T) {
	p := policy("p", reviewedBy(group("peer", 1, "dev"), aliceGit, bobGit))
	p.Persons = []approval.Person{{Users: []string{aliceGit}}, {Users: []string{bobGit}}}
	byAgent, byBob := commit("github:ai-coder#8", aliceGit, bobGit), commit(bobGit, aliceGit)
	for _, c := range []struct {
		changes []v1alpha2.Change
		total   int
	}{{[]v1alpha2.Change{byAgent}, 2}, {[]v1alpha2.Change{byAgent, byBob}, 1}, {[]v1alpha2.Change{byBob, byAgent}, 1}} {
		if v := withReviews(p, c.changes, nil); !v.QuorumMet || v.Total != c.total {
			t.Errorf("%v: the total is %d, want %d: %s", c.changes, v.Total, c.total, v.Message)
		}
	}
}

func TestReviewsNeedTheKeyOfEachPolicyThatAcceptsThem(t *testing.T) {
	keyed := func(rule approval.Rule, keys ...string) approval.Policy {
		return with(policy("p", rule), func(p *approval.Policy) { p.Attestations = &v1alpha2.Attestations{PublicKeys: keys} })
	}
	peer := reviewedBy(group("peer", 1, "dev"))
	got := approval.TrustedForReviews([]approval.Policy{keyed(peer, "a", "b"), keyed(peer, "b", "c"), keyed(group("qa", 1, "qa"), "d")})
	if keys := got.Attestations.PublicKeys; !slices.Equal(keys, []string{"b"}) {
		t.Errorf("the keys are %v", keys)
	}
}

func TestMistakesInCodeReviewsSayWhatToWrite(t *testing.T) {
	rule := reviewedBy(group("Peer", 1, "dev"), "github:alice")
	got := strings.Join(approval.Problems(policy("p", rule), noon()), "\n")
	for _, want := range []string{"manifests: true", "add the numeric ID", "in lower case"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

// reviewJudge checks I6 for code reviews. It knows which accounts belong to one person, also if no policy says so, and
// tries each way to assign people. Person i votes as "user-i", and has the Git account with ID i.
type reviewJudge struct {
	needed           []approval.Rule // each rule once for each of its required approvals
	authors, readers [][]int         // by change
	voters, listed   []int
}

func (j reviewJudge) approved() bool {
	for change := range j.authors {
		needed := j.needed
		if slices.ContainsFunc(j.authors[change], func(person int) bool { return !slices.Contains(j.listed, person) }) {
			needed = append(slices.Clip(needed), approval.Rule{Name: approval.RuleUnknownAuthor})
		}
		if !j.assignable(change, needed, nil) {
			return false
		}
	}
	return true
}

func (j reviewJudge) assignable(change int, needed []approval.Rule, taken []int) bool {
	if len(needed) == 0 {
		return true
	}
	for person := range 5 {
		votes := slices.Contains(j.voters, person) && !slices.Contains(slices.Concat(j.authors...), person)
		accepts := func(rule approval.Rule) bool {
			return rule.CodeReviews != nil && slices.Contains(rule.CodeReviews.Accounts, gitAccount("listed", person)) &&
				(rule.CodeReviews.AllowUnlistedReviewers || slices.Contains(j.listed, person))
		}
		fits := accepts(needed[0]) || (needed[0].Name == approval.RuleUnknownAuthor && slices.ContainsFunc(j.needed, accepts))
		reviews := fits && slices.Contains(j.readers[change], person) && !slices.Contains(j.authors[change], person)
		if (votes || reviews) && !slices.Contains(taken, person) && j.assignable(change, needed[1:], append(slices.Clip(taken), person)) {
			return true
		}
	}
	return false
}

func gitAccount(login string, person int) string {
	return fmt.Sprint("github:", login, person, "#", person)
}

func TestEachChangeHasEnoughOtherPeople(t *testing.T) {
	some := func(t *rapid.T, least, most int) []int {
		return rapid.SliceOfN(rapid.IntRange(0, 4), least, most).Draw(t, "people")
	}
	accounts := func(t *rapid.T, people []int) (all []string) {
		for _, person := range people {
			all = append(all, gitAccount(rapid.SampledFrom([]string{"listed", "renamed"}).Draw(t, "login"), person))
		}
		return all
	}
	rapid.Check(t, func(t *rapid.T) {
		p, j := approval.Policy{Name: "p", ValidFor: time.Hour}, reviewJudge{voters: some(t, 0, 3), listed: some(t, 0, 8)}
		for i := range rapid.IntRange(1, 2).Draw(t, "rules") {
			rule := group(fmt.Sprint("rule-", i), rapid.IntRange(1, 2).Draw(t, "seats"), "all")
			if i == 0 || rapid.Bool().Draw(t, "reviews") {
				rule.CodeReviews = &v1alpha2.CodeReviewers{AllowUnlistedReviewers: rapid.Bool().Draw(t, "unlisted")}
				for _, person := range some(t, 3, 8) {
					rule.CodeReviews.Accounts = append(rule.CodeReviews.Accounts, gitAccount("listed", person))
				}
			}
			p.Rules, j.needed = append(p.Rules, rule), append(j.needed, slices.Repeat([]approval.Rule{rule}, rule.RequiredApprovals)...)
		}
		for _, person := range j.listed {
			p.Persons = append(p.Persons, approval.Person{Name: fmt.Sprint(person), Users: []string{fmt.Sprint("user-", person), gitAccount("listed", person)}})
		}
		var changes []v1alpha2.Change
		var votes []approval.Vote
		for i := range rapid.IntRange(1, 3).Draw(t, "changes") {
			j.authors, j.readers = append(j.authors, some(t, 1, 2)), append(j.readers, some(t, 0, 5))
			changes = append(changes, v1alpha2.Change{Authors: accounts(t, j.authors[i]), Reviewers: accounts(t, j.readers[i])})
		}
		for _, person := range j.voters {
			votes = append(votes, yes(fmt.Sprint("user-", person), "all"))
		}
		// With votes, Evaluate may refuse more: it mixes reviews and votes only for rules that the reviews meet alone.
		if v := withReviews(p, changes, votes); v.QuorumMet && !j.approved() || len(votes) == 0 && v.QuorumMet != j.approved() {
			t.Fatalf("the quorum is met: %t; the judge says %t: %s", v.QuorumMet, j.approved(), v.Message)
		}
	})
}
