// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/approval/provenance"
	"pgregory.net/rapid"
)

const reviewer, manifests = "github:alice#1", v1alpha2.ManifestsSubject

var acceptsReviews = func() []approval.Policy {
	p := policy("k", "")
	p.ValidFor, p.Attestations.Manifests = time.Hour, true
	p.Rules = []approval.Rule{{Name: "peer", RequiredApprovals: 1, Groups: []string{"dev"}, CodeReviews: &v1alpha2.CodeReviewers{Accounts: []string{reviewer}}}}
	p.Persons = []approval.Person{{Name: "alice", Users: []string{reviewer}}, {Name: "dana", Users: []string{"github:dana#4"}}}
	return []approval.Policy{p}
}()

// history returns changes, latest first. A commit that ends with + is reviewed, and one that ends with * is a bot's update of the image.
func history(commits string) (changes []v1alpha2.Change) {
	for commit := range strings.FieldsSeq(commits) {
		c := v1alpha2.Change{Commit: strings.TrimRight(commit, "+*"), Authors: []string{"github:dana#4"}}
		if strings.HasSuffix(commit, "+") {
			c.Reviewers = []string{reviewer}
		} else if strings.HasSuffix(commit, "*") {
			c.ImageUpdate = &v1alpha2.ImageUpdate{Images: []string{api}}
		}
		changes = append(changes, c)
	}
	return changes
}

// release is a candidate with build 2. The active revision has build 1 from commit a, and manifests from commit m.
type release struct {
	provenance.Candidate
	code, config *attestation.Statement
	keys         []string
}

func newRelease(code, config string) *release {
	r := &release{code: signed("k").Statement, config: &attestation.Statement{}, keys: []string{"k"}}
	r.code.Predicate = attestation.Predicate{Repository: "code", Changes: history(code)}
	r.config.Predicate = attestation.Predicate{Repository: "config", Changes: history(config)}
	r.Subjects = []provenance.Subject{provenance.ImageSubject(build(2)), {
		Name: manifests, Repository: manifests, Required: func(*v1alpha2.Attestations) bool { return true },
		Matches: func(s *attestation.Statement) (bool, string) { return s == r.config, "" },
	}}
	r.Active = &v1alpha2.RevisionStatus{Commits: map[string]string{build(1): "a", manifests: "m"}, Origins: map[string]string{build(1): "code", manifests: "config"}}
	return r
}

func (r *release) reviews() *v1alpha2.CodeReviews {
	return provenance.Reviews(acceptsReviews, r.Candidate, provenance.Attestations{Found: []provenance.Found{{Statement: r.code, Keys: r.keys}, {Statement: r.config, Keys: []string{"k"}}}})
}

func TestWhatIsAStandardChange(t *testing.T) {
	const tag = api + ":v2"
	pinned, proxy := strings.Replace(build(2), api, tag, 1), "example.com/proxy:1@sha256:"+strings.Repeat("7", 64)
	sameImage := func(r *release) { r.Subjects[0] = provenance.ImageSubject(build(1)) }
	failed := func(code, config string) func(*release) {
		return func(r *release) {
			r.RolledBack = &v1alpha2.RevisionStatus{Commits: map[string]string{build(3): code, manifests: config}}
		}
	}
	for name, c := range map[string]struct {
		code, config string
		change       func(*release)
		problem      string
	}{
		"reviewed code and manifests":          {"b+ a", "n+ m", nil, ""},
		"a bot's update":                       {"c+ b+ a", "o* n* m", nil, ""},
		"only the manifests change":            {"a", "n+ m", sameImage, ""},
		"the first unreviewed change":          {"d c b+ a", "n* m", nil, "commit c "},
		"a bot changes the code":               {"b* a", "n* m", nil, "commit b "},
		"a bot updates a vendor image":         {"b+ a", "n* m", func(r *release) { r.config.Predicate.Changes[0].ImageUpdate.Images[0] = "example.com/proxy" }, "vendor image example.com/proxy"},
		"a bot with an unknown author":         {"b+ a", "n* m", func(r *release) { r.config.Predicate.Changes[0].Authors = nil }, "unknown author"},
		"a bot changes nothing":                {"a", "n* m", sameImage, "no change that people could have reviewed"},
		"another build of the active commit":   {"a", "n+ m", nil, "lists no new change"},
		"no new commit of the manifests":       {"b+ a", "m", nil, "the manifests lists no new change"},
		"an older image":                       {"z+", "n* m", nil, "does not list the commit of the active revision"},
		"older manifests":                      {"b+ a", "l+", nil, "does not list the commit of the active revision"},
		"an image from a fork":                 {"b+ a", "n* m", func(r *release) { r.code.Predicate.Repository = "fork" }, `is for "fork"`},
		"other paths":                          {"b+ a", "n+ m", func(r *release) { r.config.Predicate.Paths = []string{"docs"} }, `is for "config docs"`},
		"the image bot reviews the code":       {"b+ a", "n* m", func(r *release) { r.config.Predicate.Bots = []string{"github:renamed#1"} }, "is a bot"},
		"that bot is named by its login":       {"b+ a", "n* m", func(r *release) { r.config.Predicate.Bots = []string{"github:Alice"} }, "is a bot"},
		"another account is the bot":           {"b+ a", "n* m", func(r *release) { r.config.Predicate.Bots = []string{"github:alice#9"} }, ""},
		"a foreign key":                        {"b+ a", "n* m", func(r *release) { r.keys = []string{"l"} }, "no key of policy"},
		"the active revision was edited":       {"b+ a", "n+ m", func(r *release) { delete(r.Active.Origins, manifests) }, "had no attestation of manifests"},
		"two active commits of the image":      {"c+ b+ a", "n* m", func(r *release) { r.Active.Commits[build(3)], r.Active.Origins[build(3)] = "b", "code" }, "several commits"},
		"an attested tag":                      {"b+ a", "n* m", func(r *release) { r.Tags, r.code.Subject[0].Name = []string{pinned}, tag }, ""},
		"a tag that no attestation names":      {"b+ a", "n* m", func(r *release) { r.Tags = []string{pinned} }, "no attestation names the tag"},
		"a vendor's tag":                       {"b+ a", "n+ m", func(r *release) { r.Tags = []string{proxy} }, "no attestation names the tag"},
		"a vendor's tag that has not moved":    {"b+ a", "n+ m", func(r *release) { r.Tags, r.Active.Images = []string{proxy}, []string{proxy} }, ""},
		"a tag that no Pod resolves":           {"b+ a", "n+ m", func(r *release) { r.Tags, r.Active.Images = []string{"proxy:1"}, []string{"proxy:1"} }, "no attestation names the tag"},
		"the commits that were rolled back":    {"b+ a", "o* n* m", failed("b", "n"), "were rolled back"},
		"earlier ones than were rolled back":   {"b+ a", "n+ m", failed("c", "o"), "were rolled back"},
		"a reviewed fix after a rollback":      {"c+ b+ a", "o* n* m", failed("b", "n"), ""},
		"attestations that no record can keep": {"b+ a", "n* m", func(r *release) { r.code.Payload = make([]byte, 1<<20+1) }, "more than 1 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRelease(c.code, c.config)
			if c.change != nil {
				c.change(r)
			}
			if got := r.reviews(); (len(got.Rules) == 1) != (c.problem == "") || !strings.Contains(got.Problem, c.problem) {
				t.Errorf("the reviews meet %v: %s", got.Rules, got.Problem)
			}
		})
	}
}

func TestWhichAuthorIsUnlisted(t *testing.T) {
	const agent = "github:ai-coder#8"
	byAgent := func(s *attestation.Statement) { s.Predicate.Changes[0].Authors = []string{agent} }
	for name, c := range map[string]struct {
		code, config string
		change       func(*release)
		want         string
	}{
		"a listed person":          {"b+ a", "n+ m", func(*release) {}, ""},
		"an agent writes code":     {"b+ a", "n* m", func(r *release) { byAgent(r.code) }, agent},
		"an agent edits manifests": {"b+ a", "n+ m", func(r *release) { byAgent(r.config) }, agent},
		"without a review":         {"b a", "n* m", func(r *release) { byAgent(r.code) }, agent},
		"with a gap":               {"b+ a", "n* m", func(r *release) { byAgent(r.code); r.Tags = []string{"proxy:1"} }, agent},
		"its change is active":     {"b+ a", "n* m", func(r *release) { r.code.Predicate.Changes[1].Authors = []string{agent} }, ""},
		"an image update":          {"b+ a", "n* m", func(r *release) { byAgent(r.config) }, ""},
		"a vendor image update": {"b+ a", "n* m", func(r *release) {
			byAgent(r.config)
			r.config.Predicate.Changes[0].ImageUpdate.Images[0] = "example.com/proxy"
		}, agent},
		"a trusted bot": {"b+ a", "n* m", func(r *release) { byAgent(r.code); r.code.Predicate.Bots = []string{agent} }, ""},
	} {
		r := newRelease(c.code, c.config)
		c.change(r)
		if got := r.reviews().UnlistedAuthor; got != c.want {
			t.Errorf("%s: the unlisted author is %q, want %q", name, got, c.want)
		}
	}
}

// The suite test/e2e/pipelines checks the same property with real merges, squashes and reverts.
func TestNoHistoryWithAnUnreviewedChangeIsStandard(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Both repositories have a line of commits. The active and the attested one can be anywhere on it, and the list can be cut.
		draw := func(prefix string, kinds ...string) (list, active string, between []string) {
			line := rapid.SliceOfN(rapid.SampledFrom(kinds), 2, 6).Draw(t, prefix)
			for i := range line {
				line[i] = fmt.Sprint(prefix, i, line[i])
			}
			was, now := rapid.IntRange(0, len(line)-1).Draw(t, "active"), rapid.IntRange(0, len(line)-1).Draw(t, "attested")
			end := min(len(line), now+rapid.IntRange(1, 12).Draw(t, "length"))
			if now < was && was < end {
				between = line[now:was]
			}
			return strings.Join(line[now:end], " "), strings.TrimRight(line[was], "+*"), between
		}
		code, activeCode, newCode := draw("code", "+", "+", "+", "", "*")
		config, activeConfig, newConfig := draw("config", "+", "+", "*", "")
		r := newRelease(code, config)
		r.Active.Commits = map[string]string{build(1): activeCode, manifests: activeConfig}
		reviewed := len(newCode) > 0 && len(newConfig) > 0 &&
			!slices.ContainsFunc(newCode, func(c string) bool { return !strings.HasSuffix(c, "+") }) &&
			!slices.ContainsFunc(newConfig, func(c string) bool { return !strings.ContainsAny(c, "+*") })
		if got := r.reviews(); (len(got.Rules) > 0) != reviewed {
			t.Fatalf("%v and %v meet %v: %s", newCode, newConfig, got.Rules, got.Problem)
		}
	})
}

func TestAnAttestationPinsATag(t *testing.T) {
	const tag = api + ":v2"
	at := func(n int) string { return strings.Replace(build(n), api, tag, 1) }
	naming := func(key, name string, n int) provenance.Found {
		subject := attestation.Subject{Name: name, Digest: map[string]string{"sha256": fmt.Sprintf("%064d", n)}}
		return provenance.Found{Keys: []string{key}, Statement: &attestation.Statement{Subject: []attestation.Subject{subject}}}
	}
	for name, c := range map[string]struct {
		found        []provenance.Found
		pinned, want []string
	}{
		"before the first Pod":       {[]provenance.Found{naming("k", tag, 2)}, nil, []string{at(2)}},
		"somebody has moved the tag": {[]provenance.Found{naming("k", tag, 2)}, []string{at(9)}, []string{at(2)}},
		"the newest of two":          {[]provenance.Found{naming("k", tag, 3), naming("k", tag, 2)}, nil, []string{at(3)}},
		"an attested digest stays":   {[]provenance.Found{naming("k", tag, 3), naming("k", tag, 2)}, []string{at(2)}, []string{at(2)}},
		"another tag":                {[]provenance.Found{naming("k", api+":v3", 2), naming("k", api, 2)}, nil, nil},
		"a foreign key":              {[]provenance.Found{naming("l", tag, 2)}, nil, nil},
	} {
		if got := provenance.PinAttestedTags(acceptsReviews, []string{tag, api}, c.pinned, provenance.Attestations{Found: c.found}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
