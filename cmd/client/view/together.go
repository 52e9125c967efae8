// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Member is one of several Releases on which a person decides at once.
type Member struct {
	// Context is the context of the kubeconfig, or empty for the current one.
	Context, Namespace, Name string
	// Digest is that of the candidate, and Active that of the active revision.
	Digest, Active string
	// Voted is true if the person has a vote on the candidate. Rejected is true if that is a rejection.
	Voted, Rejected bool
	// Diff is nil if there are no changes to review.
	Diff *Diff
	// State says whether the decision reaches the Release. Says has the effect or the reason.
	State State
	Says  string
}

// State says how far a decision has reached one Release.
type State string

// The states of a Member.
const (
	// StateReady means that nothing is known against the decision.
	StateReady State = "ready"
	// StateSkipped means that the Release needs no write, for example because it already has the vote.
	StateSkipped State = "skipped"
	// StateFailed means that the Release cannot get the decision.
	StateFailed State = "failed"
	// StateDone means that the API server has stored the decision.
	StateDone State = "done"
)

// Label names the Release, for example prod/shop/web. A Member for a whole cluster has only a context.
func (m Member) Label() string {
	return cmp.Or(strings.Join(nonEmpty(m.Context, m.Namespace, m.Name), "/"), "-")
}

// Members lists what a decision does to each Release.
type Members []Member

// Text prints the list.
func (all Members) Text(style Style) string {
	p := &page{Style: style}
	levels := map[State]Level{StateReady: doubtful, StateFailed: bad, StateDone: good}
	list(p, "", all, func(m Member) []cell {
		return cells(cell{string(m.State), levels[m.State]}, cell{m.Label(), strong}, m.Says)
	})
	return p.String()
}

// Together has the changes of several Releases, and each distinct change only once.
type Together struct {
	// Absent names the Releases that only some of the clusters have.
	Absent []string
	// Differences are the changes that a Release has in one cluster, but not in another. Changes are all others.
	Differences, Changes []Group
	reviewed             []Member
}

// Group has the changes that exactly the same Releases have.
type Group struct {
	Releases []string
	Parts    []Part
}

// TogetherOf groups the changes of the members.
func TogetherOf(members []Member) (t Together) {
	members = slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Name == "" })
	// A fact is a part with one commit, change or note. Equal facts are shown once.
	var facts []Part
	owners := map[string][]int{}
	key := func(fact Part) string { return fmt.Sprintf("%#v", fact) }
	for i, m := range members {
		if m.Diff == nil {
			continue
		}
		t.reviewed = append(t.reviewed, m)
		for _, fact := range factsOf(m.Diff) {
			if k := key(fact); owners[k] == nil {
				facts, owners[k] = append(facts, fact), []int{i}
			} else if !slices.Contains(owners[k], i) {
				owners[k] = append(owners[k], i)
			}
		}
	}
	var twins, sets [][]int
	twins, t.Absent = twinsOf(members)
	parts := map[string][]Part{}
	for _, fact := range facts {
		set := owners[key(fact)]
		if parts[fmt.Sprint(set)] == nil {
			sets = append(sets, set)
		}
		parts[fmt.Sprint(set)] = merge(parts[fmt.Sprint(set)], fact)
	}
	slices.SortStableFunc(sets, func(a, b []int) int { return len(b) - len(a) })
	for _, set := range sets {
		g, differs := Group{Parts: parts[fmt.Sprint(set)]}, false
		for _, i := range set {
			g.Releases = append(g.Releases, members[i].Label())
			differs = differs || slices.ContainsFunc(twins[i], func(twin int) bool { return !slices.Contains(set, twin) })
		}
		if differs {
			t.Differences = append(t.Differences, g)
		} else {
			t.Changes = append(t.Changes, g)
		}
	}
	return t
}

// factsOf returns everything that a diff tells an approver.
func factsOf(d *Diff) (all []Part) {
	for _, p := range append([]Part{{Name: "Authors", Says: d.Authors}}, d.Parts...) {
		for _, c := range p.Commits {
			all = append(all, Part{Name: p.Name, Level: p.Level, Commits: []Commit{c}})
		}
		for _, c := range p.Changes {
			all = append(all, Part{Name: p.Name, Level: p.Level, Changes: []Change{c}})
		}
		for _, says := range p.Says {
			all = append(all, Part{Name: p.Name, Level: p.Level, Says: []string{says}})
		}
	}
	return all
}

// merge adds the content of a part to the one with the same name.
func merge(parts []Part, more Part) []Part {
	i := slices.IndexFunc(parts, func(p Part) bool { return p.Name == more.Name })
	if i < 0 {
		return append(parts, more)
	}
	p := &parts[i]
	p.Commits, p.Changes, p.Says = append(p.Commits, more.Commits...), append(p.Changes, more.Changes...), append(p.Says, more.Says...)
	return parts
}

// twinsOf finds, for each member, the same Release in all clusters. It also names the Releases that a cluster lacks.
func twinsOf(members []Member) (twins [][]int, absent []string) {
	// Each context can have its own namespace. So namespaces count only if one cluster has several.
	var contexts []string
	namespaces, several := map[string]string{}, false
	for _, m := range members {
		if namespaces[m.Context] == "" {
			contexts, namespaces[m.Context] = append(contexts, m.Context), m.Namespace
		}
		several = several || namespaces[m.Context] != m.Namespace
	}
	twins = make([][]int, len(members))
	for i, m := range members {
		lacking := slices.Clone(contexts)
		for k, other := range members {
			if other.Name == m.Name && (!several || other.Namespace == m.Namespace) {
				twins[i] = append(twins[i], k)
				lacking = slices.DeleteFunc(lacking, func(c string) bool { return c == other.Context })
			}
		}
		if len(lacking) > 0 {
			absent = append(absent, fmt.Sprintf("%s has no counterpart in %s", m.Label(), strings.Join(lacking, ", ")))
		}
	}
	return twins, absent
}

// Text prints the changes, and then the full digests that they belong to.
func (t Together) Text(style Style) string {
	if len(t.reviewed) == 0 {
		return ""
	}
	p := &page{Style: style}
	groups := func(title string, all []Group) {
		for _, g := range all {
			p.section("== " + title + " " + strings.Join(g.Releases, ", "))
			p.parts(g.Parts)
		}
	}
	if len(t.Absent)+len(t.Differences) > 0 {
		p.section("== Differences between clusters")
	}
	for _, says := range t.Absent {
		p.message(says, doubtful)
	}
	groups("Only in", t.Differences)
	groups("Changes of", t.Changes)
	list(p, "== Candidates", t.reviewed, func(m Member) []cell { return cells(m.Label(), m.Digest) })
	return p.String() + "\n"
}

// Clusters is the report of kubectl countersign status with --contexts.
type Clusters struct {
	Contexts []Cluster `json:"contexts"`
}

// Cluster has the Releases of one context.
type Cluster struct {
	Context string `json:"context"`
	Overview
	// Error says why Releases may be missing.
	Error string `json:"error,omitempty"`
}

// Text prints the report.
func (all Clusters) Text(style Style) string {
	p := &page{Style: style}
	for _, c := range all.Contexts {
		p.section("Context " + c.Context)
		if c.Error != "" {
			p.message(c.Error, bad)
		}
		if c.Error == "" || len(c.Releases) > 0 {
			p.text.WriteString(c.Text(style))
		}
	}
	return p.String()
}
