// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/explain/wording"
)

// Text prints the report.
func (r Report) Text(style Style) string {
	p := &page{Style: style}
	p.printLine(cell{fmt.Sprintf("Release %s in namespace %s:", r.Name, r.Namespace), strong}, cell{string(r.Phase), r.Level()})
	p.printOutcome(r.Outcome)
	p.printUnlessEmpty(r.URL, "In the browser: %s")
	p.printLine()

	p.printColors(r.Colors)
	p.printUnlessEmpty(r.Observation, "  %s.")
	p.printObstacles(r.Obstacles)
	p.printParts(append([]Part{{Name: "After the approval", Level: doubtful, Says: r.Ahead}}, r.Provenance...))
	printList(p, "Steps", r.Steps, func(s StepState) []cell {
		return newRow(cell{string(s.State), s.Level()}, s.Name, p.Digest(s.Digest), formatUnlessEmpty(s.JobName, "Job %s"), s.Message)
	})
	printList(p, "Workers and CronJobs of the active revision", r.Parts, func(s PartState) []cell {
		return newRow(s.Kind, s.Name, s.Object, cell{s.State, s.Level()}, s.Message)
	})
	p.printChecks(r.Checks, r.now)
	p.printUnlessEmpty(r.Observed, "  The checks after the switch ended at %s, with the observation. They do not run any more.")
	printList(p, "Preconditions", r.Preconditions, func(precondition v1alpha1.PreconditionStatus) []cell {
		level := doubtful // a no only delays the candidate
		if precondition.State == v1alpha1.CheckPassed {
			level = good
		}
		return newRow(cell{precondition.Describe(), level}, "since "+formatTime(precondition.Time.Time))
	})

	if r.Candidate.Halted == "" || len(r.Votes) > 0 {
		p.printVotes(r.Votes, r.Approvals)
	}
	printList(p, "Missing approvals", r.Missing, func(m Missing) []cell {
		return newRow(m.Rule, cell{fmt.Sprintf("%d more", m.Count), doubtful}, m.People())
	})
	p.printExclusions(r.Excluded)
	if r.You != nil {
		p.printParts([]Part{r.You.asPart()})
	}
	p.printPolicies("Policies", r.Policies)

	reason := Part{Name: "Reason", Says: []string{r.Because}}
	if r.Wrong {
		reason.Level = bad
	}
	if r.Because != r.Outcome.Detail {
		p.printParts([]Part{reason})
	}
	printList(p, "Next steps", r.Next, func(c Command) []cell { return newRow("To "+c.For+":", c.Line) })
	p.printNotes(r.Notes)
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

// Versions names the active version and that of the candidate, such as "1.4 → 1.5".
func (s Summary) Versions() string {
	return strings.Join(nonEmpty(s.Version, s.Candidate.Version), " → ")
}

// CheckLevel is the weight of the result of a check.
func CheckLevel(c v1alpha1.CheckStatus) Level {
	switch c.State {
	case v1alpha1.CheckPassed:
		return good
	case v1alpha1.CheckFailed:
		return bad
	}
	return doubtful
}

// printObstacles leaves out a single obstacle without advice, because the outcome has already named it.
func (p *page) printObstacles(obstacles v1alpha1.Obstacles) {
	if len(obstacles) == 1 && obstacles[0].Advice == "" {
		return
	}
	printList(p, "The candidate waits for, in this order", obstacles, func(obstacle v1alpha1.Obstacle) []cell {
		level := doubtful
		if obstacle.Actor == v1alpha1.ActorOperator {
			level = plain
		}
		return newRow(cell{WhoActs(obstacle), level}, strings.Join(nonEmpty(obstacle.WaitingFor, obstacle.Advice), ". "))
	})
}

func (p *page) printChecks(checks []v1alpha1.CheckStatus, now time.Time) {
	stages := map[v1alpha1.CheckStage]string{v1alpha1.StageBeforeSwitch: "before the switch", v1alpha1.StageAfterSwitch: "after the switch"}
	printList(p, "Checks", checks, func(c v1alpha1.CheckStatus) []cell {
		state := cell{string(c.State), CheckLevel(c)}
		return newRow(state, wording.Ago(c.Time.Time, now), c.Name, stages[c.Stage], p.Digest(c.Digest), c.Message)
	})
}

func (p *page) printColors(colors []Color) {
	if len(colors) == 0 {
		p.printLine(plainCell("  No revision is active, and there is no candidate yet."))
	}
	var rows [][]cell
	for _, c := range colors {
		version := formatUnlessEmpty(c.Version, "version %s")
		number := formatUnlessEmpty(c.RevisionNumber, "revision %d")
		authors := formatUnlessEmpty(strings.Join(c.Authors, ", "), "by %s")
		color := cell{formatUnlessEmpty(c.Color, "[%s]"), strong}
		role := cell{c.Role, levelOfRole[c.Role]}
		rows = append(rows, newRow(color, role, p.digestOf(c)))
		for _, line := range nonEmpty(strings.Join(nonEmpty(version, number, authors, c.About), ", "), describePods(c)) {
			rows = append(rows, newRow("", "", line))
		}
	}
	p.printTable(rows)
}

var levelOfRole = map[string]Level{RoleActive: good, RoleCandidate: doubtful}

func (p *page) digestOf(c Color) string {
	switch {
	case c.Role == RoleIdle || c.Color == v1alpha1.Adopted:
		return "-"
	case c.Role == RoleCandidate && c.Digest != "":
		return c.Digest // approve --digest takes only the whole digest
	}
	return p.Digest(c.Digest)
}

func describePods(c Color) string {
	pods := ""
	if c.Replicas != nil {
		pods = fmt.Sprintf("%d/%d Pods ready", *c.Ready, *c.Replicas)
	}
	return strings.Join(nonEmpty(pods, formatUnlessEmpty(strings.Join(c.Services, ", "), "behind Service %s")), ", ")
}

func (p *page) printVotes(votes []Vote, approvals string) {
	if len(votes) == 0 && approvals == "" {
		return
	}
	p.printHeading(cmp.Or(formatUnlessEmpty(approvals, "Approvals: %s"), "Votes"))
	var rows [][]cell
	for _, vote := range votes {
		rows = append(rows, voteRow(vote))
		if vote.Comment != "" {
			rows = append(rows, newRow("", "", "", "", plainCell("comment: %q", vote.Comment)))
		}
	}
	p.printTable(rows)
	if len(rows) == 0 {
		p.printLine(plainCell("  No votes yet."))
	}
}

// maxExclusions is how many authors the report lists. A candidate can have the commits of a thousand people.
const maxExclusions = 16

func (p *page) printExclusions(all []approval.Exclusion) {
	shown := all[:min(len(all), maxExclusions)]
	printList(p, "Cannot approve", shown, func(e approval.Exclusion) []cell { return newRow(e.User, e.Why) })
	if len(all) > len(shown) {
		p.printLine(plainCell("  and %d more", len(all)-len(shown)))
	}
}

func voteRow(vote Vote) []cell {
	isRejection := vote.Decision == string(approval.Reject)
	counts := cell{"does not count", doubtful}
	if vote.Counted {
		counts = cell{"counts", good}
		if isRejection {
			counts.level = bad
		}
	}
	at := "-"
	if vote.Time != nil {
		at = formatTime(vote.Time.Time)
	}
	why := vote.Why
	if isRejection { // the explanation of an approval already names its rule
		why += formatUnlessEmpty(vote.Rule, " (%s)")
	}
	voter := cmp.Or(vote.User, "slot "+vote.Slot)
	verb := cmp.Or(formatUnlessEmpty(vote.Decision, "%ss"), "-") // approves or rejects
	return newRow(counts, voter, verb, at, why)
}

func (y *You) asPart() Part {
	part := Part{Name: "You (" + y.User + ")", Says: nonEmpty(y.Why, formatUnlessEmpty(y.Effect, "You can approve this candidate. %s"))}
	if y.Own != nil && len(part.Says) == 0 {
		part.Says = []string{"You have approved this candidate"}
	}
	if y.MayReject && !y.MayApprove {
		part.Says = append(part.Says, "You can reject this candidate")
	}
	return part
}

func (p *page) printNotes(notes []string) {
	p.printParts([]Part{{Name: "Notes", Says: notes, Level: doubtful}})
}

// printParts prints the parts that have content.
func (p *page) printParts(all []Part) {
	for _, part := range withoutEmptyParts(all) {
		p.printHeading(part.Name)
		for _, c := range part.Commits {
			p.printCommit(c)
		}
		for _, c := range part.Changes {
			p.printChange(c)
		}
		for _, says := range part.Says {
			p.printMessage(says, part.Level)
		}
	}
}

// Text prints the list.
func (o Overview) Text(style Style) string {
	p := &page{Style: style}
	if len(o.Releases) == 0 {
		p.printLine(plainCell("No Releases found%s.", formatUnlessEmpty(o.Namespace, " in namespace %s")))
		if o.Namespace != "" {
			p.printLine(plainCell("Search all namespaces: kubectl get releases -A"))
		}
		return p.String()
	}
	rows := [][]cell{newRow("NAME", "VERSION", "PHASE", "APPROVALS", "WAITING FOR")}
	for _, r := range o.Releases {
		if o.Namespace == "" {
			r.Name = r.Namespace + "/" + r.Name
		}
		if steps := r.Obstacles.Find(v1alpha1.ObstacleSteps); steps != nil && r.Phase == v1alpha1.PhaseAwaitingApproval {
			r.WaitingFor += ", then " + steps.WaitingFor
		}
		rows = append(rows, newRow(cell{r.Name, strong}, r.Versions(), cell{string(r.Phase), r.Level()}, r.Approvals, r.WaitingFor))
	}
	p.printTable(rows)
	return p.String()
}
