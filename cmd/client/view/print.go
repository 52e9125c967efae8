// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

// Text prints the report.
func (r Report) Text(style Style) string {
	p := &page{Style: style}
	p.line(cell{fmt.Sprintf("Release %s in namespace %s:", r.Name, r.Namespace), strong}, cell{string(r.Phase), r.Level()})
	p.lineIf(r.WaitingFor, "Waiting for %s.")
	p.lineIf(r.URL, "In the browser: %s")
	p.line()
	p.colors(r.Colors)
	p.lineIf(r.Observation, "  %s.")
	p.parts(append([]Part{ahead(r.Ahead)}, r.Provenance...))
	list(p, "Steps", r.Steps, func(s StepState) []cell {
		return cells(cell{string(s.State), s.Level()}, s.Name, p.Digest(s.Digest), unlessEmpty(s.JobName, "Job %s"), s.Message)
	})
	list(p, "Workers and CronJobs of the active revision", r.Parts, func(s PartState) []cell {
		return cells(s.Kind, s.Name, s.Object, cell{s.State, s.Level()}, s.Message)
	})
	stages := map[v1alpha1.CheckStage]string{v1alpha1.StageBeforeSwitch: "before the switch", v1alpha1.StageAfterSwitch: "after the switch"}
	list(p, "Checks", r.Checks, func(c v1alpha1.CheckStatus) []cell {
		return cells(cell{string(c.State), CheckLevel(c)}, age(c.Time.Time, r.now)+" ago", c.Name, stages[c.Stage], p.Digest(c.Digest), c.Message)
	})
	p.lineIf(r.Observed, "  The checks after the switch ended at %s, with the observation. They do not run any more.")
	p.votes(r.Votes, r.Approvals)
	list(p, "Missing approvals", r.Missing, func(m Missing) []cell {
		return cells(m.Rule, cell{fmt.Sprintf("%d more", m.Count), doubtful}, m.People())
	})
	if r.You != nil {
		p.parts([]Part{r.You.part()})
	}
	p.requirements("Policies", r.Policies)
	p.parts([]Part{{Name: "Reason", Says: []string{r.Because}, Level: map[bool]Level{true: bad}[r.Wrong]}})
	list(p, "Next steps", r.Next, func(c Command) []cell { return cells(c.Line, c.For) })
	p.notes(r.Notes)
	return p.String()
}

// Level is the weight of the phase.
func (s Summary) Level() Level {
	switch {
	case s.Wrong:
		return bad
	case s.WaitingFor != "":
		return doubtful
	}
	return good
}

// CheckLevel is the weight of the result of a check.
func CheckLevel(c v1alpha1.CheckStatus) Level {
	return cmp.Or(map[v1alpha1.CheckState]Level{v1alpha1.CheckPassed: good, v1alpha1.CheckFailed: bad}[c.State], doubtful)
}

func (p *page) colors(colors []Color) {
	if len(colors) == 0 {
		p.line(text("  No revision is active, and there is no candidate yet."))
	}
	list(p, "", colors, func(c Color) []cell {
		role, digest, pods := cell{c.Role, map[string]Level{RoleActive: good, RoleCandidate: doubtful}[c.Role]}, "-", "-"
		if c.Role != RoleIdle && c.Color != v1alpha1.Adopted {
			digest = p.Digest(c.Digest)
		}
		if c.Color == "" {
			return cells(role, digest)
		}
		if c.Replicas != nil {
			pods = fmt.Sprintf("%d/%d Pods ready", *c.Ready, *c.Replicas)
		}
		return cells(cell{"[" + string(c.Color) + "]", strong}, role, digest, pods, unlessEmpty(strings.Join(c.Services, ", "), "<-- Service %s"))
	})
	for _, c := range colors {
		about := nonEmpty(unlessEmpty(c.RevisionNumber, "revision %d"), unlessEmpty(strings.Join(c.Authors, ", "), "by %s"), c.About)
		p.lineIf(strings.Join(about, ", "), "  "+cmp.Or(string(c.Color), c.Role)+": %s")
	}
}

func (p *page) votes(votes []Vote, approvals string) {
	if len(votes) == 0 && approvals == "" {
		return
	}
	p.section(cmp.Or(unlessEmpty(approvals, "Approvals: %s"), "Votes"))
	var rows [][]cell
	for _, v := range votes {
		counts, at, rejects := cell{"does not count", doubtful}, "-", v.Decision == string(approval.Reject)
		if v.Counted {
			counts = cell{"counts", map[bool]Level{false: good, true: bad}[rejects]}
		}
		if v.Time != nil {
			at = clock(v.Time.Time)
		}
		if rejects { // the explanation of an approval names its rule
			v.Why += unlessEmpty(v.Rule, " (%s)")
		}
		if rows = append(rows, cells(counts, cmp.Or(v.User, "slot "+v.Slot), cmp.Or(unlessEmpty(v.Decision, "%ss"), "-"), at, v.Why)); v.Comment != "" {
			rows = append(rows, cells("", "", "", "", text("comment: %q", v.Comment)))
		}
	}
	if p.table(rows); len(rows) == 0 {
		p.line(text("  No votes yet."))
	}
}

func (y *You) part() Part {
	part := Part{Name: "You (" + y.User + ")", Says: nonEmpty(y.Why, unlessEmpty(y.Effect, "You can approve this candidate. %s"))}
	if y.Own != nil && len(part.Says) == 0 {
		part.Says = []string{"You have approved this candidate"}
	}
	if y.MayReject && !y.MayApprove {
		part.Says = append(part.Says, "You can reject this candidate")
	}
	return part
}

func (p *page) notes(notes []string) { p.parts([]Part{{Name: "Notes", Says: notes, Level: doubtful}}) }

// parts prints the parts that have content.
func (p *page) parts(all []Part) {
	for _, part := range slices.DeleteFunc(slices.Clone(all), Part.empty) {
		p.section(part.Name)
		for _, c := range part.Commits {
			p.commit(c)
		}
		for _, c := range part.Changes {
			level := doubtful
			if c.Before == "" {
				level = good
			} else if c.After == "" {
				level = bad
			}
			p.message(c.String(), level)
		}
		for _, says := range part.Says {
			p.message(says, part.Level)
		}
	}
}

// Text prints the list.
func (o Overview) Text(style Style) string {
	p := &page{Style: style}
	if len(o.Releases) == 0 {
		p.line(text("No Releases found%s.", unlessEmpty(o.Namespace, " in namespace %s")))
		if o.Namespace != "" {
			p.line(text("Search all namespaces: kubectl get releases -A"))
		}
		return p.String()
	}
	rows := [][]cell{cells("NAME", "PHASE", "APPROVALS", "WAITING FOR")}
	for _, r := range o.Releases {
		if o.Namespace == "" {
			r.Name = r.Namespace + "/" + r.Name
		}
		if r.Phase == v1alpha1.PhaseAwaitingApproval {
			r.WaitingFor += unlessEmpty(strings.Join(r.Candidate.Steps, ", "), ", then step %s")
		}
		rows = append(rows, cells(cell{r.Name, strong}, cell{string(r.Phase), r.Level()}, r.Approvals, r.WaitingFor))
	}
	p.table(rows)
	return p.String()
}
