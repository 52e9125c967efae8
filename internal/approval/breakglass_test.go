// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
)

// withBreakGlass is a policy that lets members of sre use break-glass. It lists dev and dev2 as one
// person, and erin and erin-admin as another.
func withBreakGlass(name string) approval.Policy {
	return with(policy(name, group("qa", 1, "qa")), same("erin", "erin", "erin-admin"), same("dev", "dev", "dev2"), func(p *approval.Policy) {
		p.BreakGlass = &approval.BreakGlass{Groups: []string{"sre", "lead"}, ReviewWithin: 48 * time.Hour}
	})
}

func breakGlass() approval.BreakGlassRequest {
	return approval.BreakGlassRequest{Suffix: "erin", Digest: candidate, Ticket: "INC-1", Reason: "checkout is down", User: "erin", Groups: []string{"sre"}, At: noon().Add(-time.Minute)}
}

func byDev() approval.Subject {
	return approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}
}

func TestInvalidBreakGlass(t *testing.T) {
	for name, tc := range map[string]struct {
		breakGlass func(*approval.BreakGlassRequest)
		subject    func(*approval.Subject)
		policies   []approval.Policy // nil: only withBreakGlass("a")
		says       string            // empty: the request is valid
	}{
		"Stands":           {},
		"OtherGroup":       {breakGlass: func(g *approval.BreakGlassRequest) { g.Groups = []string{"x", "lead"} }},
		"TwoPolicies":      {policies: []approval.Policy{withBreakGlass("a"), withBreakGlass("b")}},
		"OnlyRequirements": {policies: []approval.Policy{withBreakGlass("a"), with(policy("b"), func(p *approval.Policy) { p.RequireImageDigests = true })}},
		"OnlyWindows":      {policies: []approval.Policy{withBreakGlass("a"), with(policy("b"), func(p *approval.Policy) { p.Windows = nightly() })}, says: "policy b has no breakGlass"},
		"FewerPeople": {policies: []approval.Policy{withBreakGlass("a"), with(policy("b"), func(p *approval.Policy) { p.BreakGlass = &approval.BreakGlass{Groups: []string{"lead"}} })},
			says: "only members of lead can use break-glass under policy b"},
		"NoRules":         {policies: []approval.Policy{with(withBreakGlass("a"), func(p *approval.Policy) { p.Rules = nil })}, says: "no ApprovalPolicy with rules covers"},
		"NoPolicy":        {policies: []approval.Policy{}, says: "no ApprovalPolicy with rules covers"},
		"Unsigned":        {breakGlass: func(g *approval.BreakGlassRequest) { g.Invalid = "it has no receipt" }, says: "it has no receipt"},
		"Nobody":          {breakGlass: func(g *approval.BreakGlassRequest) { g.User = "" }, says: "names no user"},
		"NoTicket":        {breakGlass: func(g *approval.BreakGlassRequest) { g.Ticket = "" }, says: "names no user, ticket or reason"},
		"NoReason":        {breakGlass: func(g *approval.BreakGlassRequest) { g.Reason = "" }, says: "names no user, ticket or reason"},
		"OtherDigest":     {breakGlass: func(g *approval.BreakGlassRequest) { g.Digest = another }, says: "it is for sha256:aaaaaaaaaaaa..."},
		"NoDigest":        {breakGlass: func(g *approval.BreakGlassRequest) { g.Digest = "" }, subject: func(s *approval.Subject) { s.Digest = "" }, says: "no digest"},
		"Author":          {breakGlass: func(g *approval.BreakGlassRequest) { g.User = "dev" }, says: "dev changed this release, so they cannot use break-glass"},
		"AuthorElsewhere": {breakGlass: func(g *approval.BreakGlassRequest) { g.User = "dev2" }, says: "dev2 changed this release as dev, so they cannot"},
		"AuthorsUnknown":  {subject: func(s *approval.Subject) { s.AuthorsKnown = false }, says: "it is unknown who changed this release"},
		"Program":         {breakGlass: func(g *approval.BreakGlassRequest) { g.User = "system:serviceaccount:ci:bot" }, says: "is not a person"},
		"NotOnCall":       {breakGlass: func(g *approval.BreakGlassRequest) { g.Groups = []string{"qa"} }, says: "only members of lead, sre can use break-glass"},
		"NoGroup":         {breakGlass: func(g *approval.BreakGlassRequest) { g.Groups = nil }, says: "only members of"},
		"NotAllowed":      {policies: []approval.Policy{withBreakGlass("a"), policy("b", group("qa", 1, "qa"))}, says: "policy b has no breakGlass"},
		"EmptyGroups": {policies: []approval.Policy{with(withBreakGlass("a"), func(p *approval.Policy) { p.BreakGlass = &approval.BreakGlass{Groups: []string{""}} })},
			breakGlass: func(g *approval.BreakGlassRequest) { g.Groups = []string{""} }, says: "policy a has no breakGlass"},
		"Fresh":       {breakGlass: func(g *approval.BreakGlassRequest) { g.At = noon().Add(-time.Hour + time.Second) }},
		"Expired":     {breakGlass: func(g *approval.BreakGlassRequest) { g.At = noon().Add(-time.Hour) }, says: "it has expired"},
		"ShortPolicy": {breakGlass: func(g *approval.BreakGlassRequest) { g.At = noon().Add(-2 * time.Minute) }, policies: []approval.Policy{with(withBreakGlass("a"), validFor(2*time.Minute))}, says: "it has expired"},
		"NoValidFor":  {policies: []approval.Policy{with(withBreakGlass("a"), validFor(0))}, says: "it has expired"},
		"Future":      {breakGlass: func(g *approval.BreakGlassRequest) { g.At = noon().Add(2 * time.Minute) }, says: "in the future"},
	} {
		t.Run("sec/61 "+name, func(t *testing.T) {
			g, s, policies := breakGlass(), byDev(), tc.policies
			if tc.breakGlass != nil {
				tc.breakGlass(&g)
			}
			if tc.subject != nil {
				tc.subject(&s)
			}
			if policies == nil {
				policies = []approval.Policy{withBreakGlass("a")}
			}
			why := approval.BreakGlassInvalid(policies, s, g, noon())
			if (why == "") != (tc.says == "") || !strings.Contains(why, tc.says) || strings.HasSuffix(why, ".") {
				t.Errorf("got %q, want %q", why, tc.says)
			}
		})
	}
}

// TestBreakGlassHelps checks that break-glass replaces approvals and open windows, and nothing else.
func TestBreakGlassHelps(t *testing.T) {
	qa := policy("a", veto(group("qa", 1, "qa")))
	closed := with(qa, func(p *approval.Policy) {
		p.Windows = approval.Windows{Exclude: []approval.Window{{From: noon().Add(-time.Hour), To: noon().Add(time.Hour)}}}
	})
	frozen := policy("freeze")
	frozen.ChangeFreeze = "INC-7"
	for name, tc := range map[string]struct {
		policies []approval.Policy
		subject  func(*approval.Subject)
		votes    []approval.Vote
		because  string
		helps    bool
	}{
		"Waits":          {policies: []approval.Policy{qa}, because: v1alpha2.ReasonAwaitingApproval, helps: true},
		"Unsatisfiable":  {policies: []approval.Policy{policy("a", group("qa", 0, "qa"))}, because: v1alpha2.ReasonUnsatisfiable, helps: true},
		"Closed":         {policies: []approval.Policy{closed}, votes: []approval.Vote{yes("quinn", "qa")}, because: v1alpha2.ReasonOutsideWindow, helps: true},
		"Approved":       {policies: []approval.Policy{qa}, votes: []approval.Vote{yes("quinn", "qa")}, because: v1alpha2.ReasonQuorumMet, helps: true},
		"Vetoed":         {policies: []approval.Policy{qa}, votes: []approval.Vote{no("quinn", "qa")}, because: v1alpha2.ReasonRejected},
		"ChangeFreeze":   {policies: []approval.Policy{qa, frozen}, because: v1alpha2.ReasonChangeFreeze},
		"HeldAndVetoed":  {policies: []approval.Policy{qa, frozen}, votes: []approval.Vote{no("quinn", "qa")}, because: v1alpha2.ReasonRejected},
		"NoPolicy":       {because: v1alpha2.ReasonNoPolicy},
		"AuthorsUnknown": {policies: []approval.Policy{qa}, subject: func(s *approval.Subject) { s.AuthorsKnown = false }, because: v1alpha2.ReasonAuthorsUnknown},
	} {
		t.Run("sec/61 "+name, func(t *testing.T) {
			s := byDev()
			if tc.subject != nil {
				tc.subject(&s)
			}
			v := approval.Evaluate(tc.policies, s, tc.votes, noon())
			if v.Reason != tc.because || v.BreakGlassHelps() != tc.helps {
				t.Errorf("%s: BreakGlassHelps returns %v, want %s: %v", v.Reason, v.BreakGlassHelps(), tc.because, tc.helps)
			}
		})
	}
	if (approval.Verdict{}).BreakGlassHelps() || (approval.Verdict{Outcome: approval.Approved, Vetoes: []string{"quinn"}}).BreakGlassHelps() {
		t.Error("BreakGlassHelps returns true without a verdict or for a veto")
	}
}

func TestMayReview(t *testing.T) {
	byRBAC := policy("b", approval.Rule{Name: "owner", RequiredApprovals: 1, RBAC: true})
	for name, tc := range map[string]struct {
		user      string
		groups    []string
		permitted []string
		policies  []approval.Policy
		says      string
	}{
		"Permitted":        {user: "quinn", permitted: []string{"b.owner"}, policies: []approval.Policy{withBreakGlass("a"), byRBAC}},
		"PermittedNot":     {user: "quinn", permitted: []string{"b.other"}, policies: []approval.Policy{withBreakGlass("a"), byRBAC}, says: "quinn"},
		"NotByRBAC":        {user: "quinn", permitted: []string{"a.qa"}, says: "no rule names quinn"},
		"RequesterByRBAC":  {user: "erin", permitted: []string{"b.owner"}, policies: []approval.Policy{byRBAC}, says: "erin used break-glass"},
		"Eligible":         {user: "quinn", groups: []string{"qa"}},
		"Unnamed":          {user: "quinn", groups: []string{"sre"}, says: "no rule names quinn"},
		"Requester":        {user: "erin", groups: []string{"qa"}, says: "erin used break-glass; ask another person to review it"},
		"RequesterToo":     {user: "erin-admin", groups: []string{"qa"}, says: "erin-admin used break-glass as erin"},
		"Author":           {user: "dev", groups: []string{"qa"}, says: "dev changed this release; ask another person to review it"},
		"AuthorToo":        {user: "dev2", groups: []string{"qa"}, says: "dev2 changed this release as dev"},
		"Program":          {user: "system:node:x", groups: []string{"qa"}, says: "is not a person"},
		"Nobody":           {groups: []string{"qa"}, says: "has no name"},
		"NoPolicy":         {user: "quinn", groups: []string{"qa"}, policies: []approval.Policy{}, says: "no ApprovalPolicy"},
		"BrokenRule":       {user: "quinn", groups: []string{"qa"}, policies: []approval.Policy{policy("a", group("qa", 0, "qa"))}, says: "no user can satisfy any rule"},
		"NoRules":          {user: "quinn", policies: []approval.Policy{{Name: "staging", WithoutApproval: true}}},
		"OnlyRestrictions": {user: "quinn", policies: []approval.Policy{policy("a")}, says: "no ApprovalPolicy"},
		"NoRulesSame":      {user: "erin", policies: []approval.Policy{{Name: "staging", WithoutApproval: true}}, says: "erin used break-glass"},
		"SecondPolicy":     {user: "quinn", groups: []string{"po"}, policies: []approval.Policy{withBreakGlass("a"), policy("b", group("po", 1, "po"))}},
	} {
		t.Run("sec/61 "+name, func(t *testing.T) {
			policies := tc.policies
			if policies == nil {
				policies = []approval.Policy{withBreakGlass("a")}
			}
			ok, explanation := approval.MayReview(policies, approval.Subject{Authors: []string{"dev"}}, []string{"erin"}, tc.user, tc.groups, tc.permitted...)
			why := explanation.String()
			if ok != (tc.says == "") || ok != (why == "") || !strings.Contains(why, tc.says) {
				t.Errorf("got %v, %q, want %q", ok, why, tc.says)
			}
		})
	}
}

func TestParseBreakGlass(t *testing.T) {
	got, err := approval.ParseBreakGlass(candidate + ";INC-1;checkout is down; so is search")
	if want := (approval.BreakGlassValue{Digest: candidate, Ticket: "INC-1", Reason: "checkout is down; so is search"}); err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
	for value, says := range map[string]string{
		"": "not have the form", candidate: "not have the form", candidate + ";INC-1": "not have the form",
		"sha256:1;INC-1;x": "64 hex digits", "reject:" + candidate + ";INC-1;x": "vote",
		candidate + ";;x": "no ticket", candidate + "; ;x": "no ticket", candidate + ";INC-1;": "no reason", candidate + ";INC-1; ": "no reason",
		candidate + ";" + strings.Repeat("t", 65) + ";x": "ticket has 65 bytes", candidate + ";INC-1;" + strings.Repeat("r", 513): "reason has 513 bytes",
		candidate + ";INC\n1;x": "ticket has control", candidate + ";INC-1;a\x1b[2J": "reason has control", candidate + ";INC-1;a\u202eb": "reason has control",
		candidate + ";INC-1;a\u2028b": "one line", candidate + ";INC-1;a\u2066b": "one line", candidate + ";INC-1;a\u0085b": "one line", candidate + ";INC-1;a\xffb": "one line",
	} {
		t.Run("sec/47 "+says, func(t *testing.T) {
			if got, err := approval.ParseBreakGlass(value); err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("%q: got %+v, %v, want %q", value, got, err, says)
			}
		})
	}
}

func FuzzParseBreakGlass(f *testing.F) {
	f.Add(candidate + ";INC-1;checkout is down")
	f.Fuzz(func(t *testing.T, value string) {
		got, err := approval.ParseBreakGlass(value)
		if err != nil {
			return
		}
		if got.Digest+";"+got.Ticket+";"+got.Reason != value || strings.ContainsAny(value, "\n\r\x1b") {
			t.Errorf("%q was read as %+v", value, got)
		}
	})
}

func TestReviewWithin(t *testing.T) {
	short := with(withBreakGlass("b"), func(p *approval.Policy) { p.BreakGlass.ReviewWithin = time.Hour })
	for want, policies := range map[time.Duration][]approval.Policy{
		48 * time.Hour: {withBreakGlass("a"), policy("b")}, time.Hour: {short, withBreakGlass("a")}, 720 * time.Hour: nil,
		0: {with(withBreakGlass("a"), func(p *approval.Policy) { p.BreakGlass = &approval.BreakGlass{ReviewWithin: -1} })},
	} {
		if got := approval.ReviewWithin(policies); got != want {
			t.Errorf("%v: got %s, want %s", policies, got, want)
		}
	}
}

// TestBreakGlassFromSpec checks that FromSpec copies the break-glass settings.
func TestBreakGlassFromSpec(t *testing.T) {
	spec := v1alpha2.ApprovalPolicySpec{
		BreakGlass: &v1alpha2.BreakGlass{Groups: []string{"sre", "", "sre"}, ReviewWithin: metav1.Duration{Duration: time.Hour}},
	}
	p := approval.FromSpec("a", spec)
	if !slices.Equal(p.BreakGlass.Groups, []string{"sre"}) || p.BreakGlass.ReviewWithin != time.Hour {
		t.Errorf("got %+v", p.BreakGlass)
	}
	if got := approval.GroupsNamed([]approval.Policy{p, policy("b", group("qa", 1, "qa"))}); !slices.Equal(got, []string{"qa", "sre"}) {
		t.Errorf("a receipt records %v", got)
	}
}

func TestARefusedReviewNamesTheCommit(t *testing.T) {
	subject := approval.Subject{Authors: []string{"dev", "alice"}, Contributors: []v1alpha2.Contributor{{Account: "alice", Commit: "9f2c41d077ab"}}}
	ok, why := approval.MayReview([]approval.Policy{withBreakGlass("shop")}, subject, []string{"erin"}, "alice", nil)
	if ok || why.Reason != "alice wrote commit 9f2c41d077ab" {
		t.Errorf("got %t, %+v", ok, why)
	}
}

func withUnknownAuthor() approval.Subject {
	s := byDev()
	s.UnknownAuthors = v1alpha2.UnknownAuthors{{Kind: v1alpha2.ConfigMap, Name: "settings"}}
	return s
}

func requestOf(user string, age time.Duration) approval.BreakGlassRequest {
	g := breakGlass()
	g.Suffix, g.User, g.ID, g.At = user, user, "id-of-"+user, noon().Add(-age)
	return g
}

// A pending review has the commit authors among its authors.
func TestAnUnlistedCommitAuthorCannotReview(t *testing.T) {
	attesting := withBreakGlass("a")
	attesting.Attestations = &v1alpha2.Attestations{Images: []string{"*"}}
	for name, tc := range map[string]struct {
		author, reviewer string
		want             bool
	}{
		"neither is listed":      {"github:q#7", "quinn", false},
		"the reviewer is listed": {"github:q#7", "erin", true},
		"the author is listed":   {"dev", "quinn", true},
		"a program":              {"system:serviceaccount:argocd:sync", "quinn", true},
	} {
		subject := approval.Subject{Authors: []string{tc.author}}
		got, why := approval.MayReview([]approval.Policy{attesting}, subject, []string{"carol"}, tc.reviewer, []string{"qa"})
		if got != tc.want {
			t.Errorf("%s: MayReview returns %t (%s), want %t", name, got, why, tc.want)
		}
	}
}

// If an author is unknown, the requester could be that author.
func TestAnUnknownAuthorCostsASecondPerson(t *testing.T) {
	erin, carol := requestOf("erin", time.Minute), requestOf("carol", 30*time.Minute)
	byProgram, byUnknownCommit, uncut := byDev(), byDev(), byDev()
	byProgram.Authors = []string{"system:serviceaccount:argocd:sync"}
	byUnknownCommit.Contributors = []v1alpha2.Contributor{{Account: attestation.UnknownAuthor, Commit: "c1"}}
	uncut.Provenance = []v1alpha2.Provenance{{Subject: "shop", Uncut: true}}
	manifests := v1alpha2.Provenance{Subject: v1alpha2.ManifestsSubject, Commit: "c1"}
	attested, syncedWithoutAttestation, appliedWithoutAttestation, byUnlisted := byProgram, byProgram, byDev(), byDev()
	attested.Provenance = []v1alpha2.Provenance{manifests, {Subject: "shop", Commit: "c2"}, {Subject: "nginx", Vendor: true}}
	syncedWithoutAttestation.Provenance = []v1alpha2.Provenance{manifests, {Subject: "shop", Problem: "it has no attestation"}}
	appliedWithoutAttestation.Provenance = syncedWithoutAttestation.Provenance
	byUnlisted.Contributors = []v1alpha2.Contributor{{Account: "github:c#7", Commit: "c1"}}
	type requests = []approval.BreakGlassRequest
	for name, tc := range map[string]struct {
		subject    approval.Subject
		requests   requests
		use, alone string
	}{
		"all authors are known":                      {byDev(), requests{erin, carol}, "erin", ""},
		"an incomplete attestation":                  {uncut, requests{erin}, "erin", ""},
		"sec/123 one person":                         {withUnknownAuthor(), requests{erin}, "", "erin"},
		"one person, after a program":                {byProgram, requests{erin}, "", "erin"},
		"one person, and an unknown commit":          {byUnknownCommit, requests{erin}, "", "erin"},
		"a program, and all is attested":             {attested, requests{erin}, "erin", ""},
		"a program, and no attestation":              {syncedWithoutAttestation, requests{erin}, "", "erin"},
		"a person, and no attestation":               {appliedWithoutAttestation, requests{erin}, "erin", ""},
		"an unlisted author, and a listed person":    {byUnlisted, requests{erin}, "erin", ""},
		"an unlisted author, and an unlisted person": {byUnlisted, requests{carol}, "", "carol"},
		"an unlisted person, and then a listed one":  {byUnlisted, requests{carol, erin}, "erin", ""},
		"two people":                    {withUnknownAuthor(), requests{erin, carol}, "carol and erin", ""},
		"two accounts of one person":    {withUnknownAuthor(), requests{erin, requestOf("erin-admin", 0)}, "", "erin"},
		"the second is a known author":  {withUnknownAuthor(), requests{erin, requestOf("dev2", 0)}, "", "erin"},
		"the other request has expired": {withUnknownAuthor(), requests{requestOf("carol", time.Hour), erin}, "", "erin"},
	} {
		t.Run(name, func(t *testing.T) {
			got := approval.SelectBreakGlass([]approval.Policy{withBreakGlass("a")}, tc.subject, tc.requests, noon())
			var use, alone string
			if got.Use != nil {
				use = got.Use.Requesters()
			}
			if got.Alone != nil {
				alone = got.Alone.User
			}
			if use != tc.use || alone != tc.alone {
				t.Errorf("%q can promote and %q is alone, want %q and %q", use, alone, tc.use, tc.alone)
			}
		})
	}

	policies := []approval.Policy{withBreakGlass("a")}
	pair := approval.SelectBreakGlass(policies, withUnknownAuthor(), requests{erin, carol}, noon()).Use
	if pair.ID != approval.PairID(erin.ID, carol.ID) || pair.ID == approval.PairID(erin.ID, "id-of-olga") {
		t.Errorf("the ID %s does not depend on both requests", pair.ID)
	}
	if got := approval.BreakGlassExpiry(policies, *pair); !got.Equal(carol.At.Add(time.Hour)) {
		t.Errorf("the pair expires at %s, want with the earlier request", got)
	}
	if ok, _ := approval.MayReview(policies, byDev(), []string{"erin", "carol"}, "carol", []string{"qa"}); ok {
		t.Error("the second person may review the use")
	}
}

// A policy can refuse an unknown author for votes, but not for break-glass. A veto and a change freeze still stop it.
func TestBreakGlassUnderAPolicyThatRefusesUnknownAuthors(t *testing.T) {
	refusing := with(withBreakGlass("a"), func(p *approval.Policy) { p.DenyUnknownAuthor = true })
	frozen := with(refusing, func(p *approval.Policy) { p.ChangeFreeze = "the audit" })
	approves := approval.Vote{Suffix: "alice", Decision: approval.Approve, Digest: candidate, User: "alice", Groups: []string{"qa"}, At: noon()}
	vetoes := approval.Vote{Suffix: "dev", Decision: approval.Reject, Digest: candidate, User: "dev", At: noon()}
	incomplete := withUnknownAuthor()
	incomplete.AuthorsKnown = false
	for name, tc := range map[string]struct {
		policy  approval.Policy
		subject approval.Subject
		votes   []approval.Vote
		outcome approval.Outcome
		helps   bool
	}{
		"only the refusal":              {refusing, withUnknownAuthor(), []approval.Vote{approves}, approval.Blocked, true},
		"a veto":                        {refusing, withUnknownAuthor(), []approval.Vote{approves, vetoes}, approval.Rejected, false},
		"a change freeze":               {frozen, withUnknownAuthor(), nil, approval.Blocked, false},
		"the list of authors is broken": {refusing, incomplete, nil, approval.Blocked, false},
	} {
		t.Run(name, func(t *testing.T) {
			got := approval.Evaluate([]approval.Policy{tc.policy}, tc.subject, tc.votes, noon())
			if got.Outcome != tc.outcome || got.BreakGlassHelps() != tc.helps {
				t.Errorf("break-glass helps: %t, with the verdict %q", got.BreakGlassHelps(), got.Message)
			}
			for _, vote := range got.Votes {
				if vote.Why == "" || vote.Counted && vote.Decision == approval.Approve {
					t.Errorf("the vote of %s is %+v", vote.User, vote)
				}
			}
		})
	}
}

func TestNobodyIsLeftToReview(t *testing.T) {
	for name, tc := range map[string]struct {
		rule   approval.Rule
		isLeft bool
	}{
		"an author and both requesters": {users("team", 1, "dev", "erin", "carol"), false},
		"one more person":               {users("team", 1, "dev", "erin", "carol", "alice"), true},
		"a group":                       {group("team", 1, "developers"), true},
	} {
		t.Run(name, func(t *testing.T) {
			why := approval.WhyNobodyCanReview([]approval.Policy{policy("shop", tc.rule)}, byDev(), []string{"erin", "carol"})
			if (why.Reason == "") != tc.isLeft || !tc.isLeft && !strings.Contains(why.Advice, "policy shop") {
				t.Errorf("got %q", why)
			}
		})
	}
}

// The way out is to begin again with one author, but only if that leaves enough approvers.
func TestTooFewApproversAreLeft(t *testing.T) {
	for required, resetHelps := range map[int]bool{2: true, 3: false} {
		subject := byDev()
		subject.Authors = []string{"dana", "mallory"}
		got := approval.Evaluate([]approval.Policy{policy("shop", users("team", required, "dev", "dana", "mallory"))}, subject, nil, noon())
		if got.Reason != v1alpha2.ReasonUnsatisfiable || strings.Contains(got.Message, approval.HowToResetAuthors) != resetHelps {
			t.Errorf("with %d approvals, the verdict is %s: %s", required, got.Reason, got.Message)
		}
	}
}
