// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/attestation"
)

// Commit is a change in a Git repository. Developers write its texts, so each URL is an https address, or empty.
type Commit v1alpha1.Change

// ID returns the short ID of the commit.
func (c Commit) ID() string { return fmt.Sprintf("%.12s", c.Commit) }

// People names the authors and reviewers.
func (c Commit) People() string {
	by := cmp.Or(unlessEmpty(strings.Join(c.Authors, ", "), "by %s"), "no known author")
	if c.ImageUpdate != nil {
		return by + "; it only updates images"
	}
	return by + "; " + cmp.Or(unlessEmpty(strings.Join(c.Reviewers, ", "), "reviewed by %s"), "no known reviewer")
}

// link matches https addresses of visible ASCII characters. It refuses a username, which can look like a host.
var link = regexp.MustCompile(`^https://([A-Za-z0-9.-]+(?::[0-9]+)?)(?:[/?#][!-~]*)?$`)

// LinkHost returns the host of an address. It is empty if the address must not become a link.
func LinkHost(address string) string {
	if found := link.FindStringSubmatch(address); found != nil {
		return found[1]
	}
	return ""
}

func commitOf(change v1alpha1.Change) Commit {
	c := Commit(*change.DeepCopy())
	if LinkHost(c.URL) == "" {
		c.URL = ""
	}
	for i, t := range c.Tickets {
		if LinkHost(t.URL) == "" {
			c.Tickets[i].URL = ""
		}
	}
	return c
}

// provenanceParts shows the content of attestations. Problems come first.
func provenanceParts(all []v1alpha1.Provenance) []Part {
	missing, uncut, vendor := Part{Name: "Missing attestations", Level: bad}, Part{Name: "Unknown authors", Level: doubtful}, Part{Name: "Vendor images"}
	var lists []Part
	for _, p := range all {
		subject := approval.ShortSubject(p.Subject)
		if p.Vendor {
			vendor.Says = append(vendor.Says, "The policies require no attestation of "+subject+", so its authors are unknown")
			continue
		}
		if p.Problem != "" {
			missing.Says = append(missing.Says, "There is no valid attestation of "+subject+": "+strings.TrimSuffix(p.Problem, "."))
		}
		if p.Uncut {
			uncut.Says = append(uncut.Says, "The attestation of "+subject+" does not list the commit of an active revision. Authors can be missing, so one more approval is required")
		}
		if p.Problem == "" || len(p.Changes) > 0 {
			lists = append(lists, commitsOf(p))
		}
	}
	return slices.DeleteFunc(slices.Concat([]Part{missing, uncut}, lists, []Part{vendor}), Part.empty)
}

func commitsOf(p v1alpha1.Provenance) Part {
	part := Part{Name: "Commits of " + approval.ShortSubject(p.Subject)}
	for _, c := range p.Changes {
		part.Commits = append(part.Commits, commitOf(c))
	}
	switch {
	case p.Omitted > 0:
		part.Says = []string{"The list omits " + Plural(int(p.Omitted), "earlier commit") + ", which an approval also covers. To see them, run in that repository: git log " + p.Commit}
	case len(p.Changes) == 0:
		part.Says = []string{"There are no new commits"}
	}
	part.Says = append(part.Says, fmt.Sprintf("The pipeline built commit %.12s", p.Commit)+unlessEmpty(p.Repository, " of %s"))
	return part
}

// ProvenanceSummary is the content of attestations in a few words, for lists.
type ProvenanceSummary struct {
	// Latest is the title of the latest commit of the first subject that has one.
	Latest string
	// More is true if there are further commits.
	More bool
	// Missing is true if a required attestation is missing.
	Missing bool
}

// summarize shortens the provenance of a candidate.
func summarize(all []v1alpha1.Provenance) (s ProvenanceSummary) {
	latest := ""
	for _, p := range all {
		s.Missing, s.More = s.Missing || p.Problem != "", s.More || p.Omitted > 0
		for _, c := range p.Changes {
			if latest == "" {
				latest, s.Latest = c.Commit, fmt.Sprintf("%.120s", c.Title)
			}
			s.More = s.More || c.Commit != latest
		}
	}
	return s
}

func (w *World) provenance() []Part {
	c := w.status().Candidate
	if c == nil {
		return nil
	}
	// The lists can omit some of these people, and an attestation can disappear.
	var accounts []string
	for _, who := range c.Contributors {
		if who.Account != attestation.UnknownAuthor {
			accounts = append(accounts, cmp.Or(who.Account, "others that the status cannot hold"))
		}
	}
	parts := append(codeReviews(c.CodeReviews), provenanceParts(c.Provenance)...)
	if len(accounts) > 0 {
		parts = append(parts, Part{Name: "Authors of commits", Says: []string{"These people cannot approve: " + strings.Join(accounts, ", ")}})
	}
	return parts
}

// codeReviews shows which rules the code reviews meet, and the first change that needs votes.
func codeReviews(r *v1alpha1.CodeReviews) []Part {
	if r == nil {
		return nil
	}
	part := Part{Name: "Code reviews"}
	if len(r.Rules) > 0 {
		part.Says = []string{"Each commit has the reviews for " + strings.Join(r.Rules, ", ")}
	}
	if r.Problem != "" {
		part.Level, part.Says = doubtful, append(part.Says, "This is not a standard change, because "+strings.TrimSuffix(r.Problem, "."))
	}
	if r.Change != nil {
		part.Commits = []Commit{commitOf(*r.Change)}
	}
	return []Part{part}
}

// commitsInStatus is the number of commits that the command status shows for each subject.
const commitsInStatus = 3

// latest keeps only the latest commits.
func latest(rel *v1alpha1.Release, parts []Part) []Part {
	for i, part := range parts {
		if more := len(part.Commits) - commitsInStatus; more > 0 {
			parts[i].Commits = part.Commits[:commitsInStatus]
			parts[i].Says = slices.Insert(part.Says, 0, "To see "+Plural(more, "more commit")+": "+Line(rel, "diff"))
		}
	}
	return parts
}

// commit prints whole addresses, which terminals turn into links. A link with another text could hide its target.
func (p *page) commit(c Commit) {
	p.line(cell{"  " + c.ID(), doubtful}, text("%q", c.Title))
	p.line(text("    %s", c.People()))
	p.lineIf(c.URL, "    %s")
	for _, t := range c.Tickets {
		p.line(text("    ticket %s", strings.TrimSpace(t.ID+" "+t.URL)))
	}
}
