// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
)

// Roles of a color.
const (
	RoleActive    = "active"
	RoleCandidate = "candidate"
	RolePrevious  = "previous"
	RoleIdle      = "idle"
)

// Status is the report of kubectl countersign status.
type Status struct {
	Name       string         `json:"name"`
	Namespace  string         `json:"namespace"`
	Phase      v1alpha1.Phase `json:"phase,omitempty"`
	WaitingFor string         `json:"waitingFor,omitempty"`
	Approvals  string         `json:"approvals,omitempty"`
	// URL is the web page of the Release, or empty.
	URL string `json:"url,omitempty"`
	// Colors begins with the active revision.
	Colors []Color                `json:"colors"`
	Checks []v1alpha1.CheckStatus `json:"checks,omitempty"`
	// Ahead says what an approval of the candidate starts.
	Ahead []string    `json:"ahead,omitempty"`
	Steps []StepState `json:"steps,omitempty"`
	Parts []PartState `json:"parts,omitempty"`
	// Provenance has the latest commits of the candidate, and the problems of its attestations.
	Provenance []Part `json:"provenance,omitempty"`
	// Observation says how much of the observation is done, or is empty if none runs.
	Observation string `json:"observation,omitempty"`
	// Observed is when the checks after the switch ended, or empty if they still run.
	Observed string                `json:"observed,omitempty"`
	Votes    []v1alpha1.VoteStatus `json:"votes,omitempty"`
	// Because is the operator's reason for the phase.
	Because string `json:"because,omitempty"`
	// Wrong is true if people have to fix the problem in Because.
	Wrong bool      `json:"wrong,omitempty"`
	Next  []Command `json:"next,omitempty"`
	Notes []string  `json:"notes,omitempty"`
	now   time.Time
}

// Color is a color and its revision.
type Color struct {
	// Color is empty for a Release without Services.
	Color  v1alpha1.Color `json:"color,omitempty"`
	Role   string         `json:"role"`
	Digest string         `json:"digest,omitempty"`
	// RevisionNumber is the revision number.
	RevisionNumber int64    `json:"revisionNumber,omitempty"`
	Authors        []string `json:"authors,omitempty"`
	// Ready and Replicas count Pods. They are nil if the plugin cannot read the Deployment.
	Ready    *int32 `json:"ready,omitempty"`
	Replicas *int32 `json:"replicas,omitempty"`
	// Services whose selectors select this color.
	Services []string `json:"services,omitempty"`
	// About has the epoch and the times of the revision.
	About string `json:"about,omitempty"`
}

// Command is a suggestion for the next step. For is its purpose.
type Command struct {
	// Verb is the command of the plugin, and Line is the whole command line.
	Verb string `json:"-"`
	Line string `json:"line"`
	For  string `json:"for"`
}

func StatusOf(w *World) Status {
	st := w.status()
	s := Status{
		Name: w.Release.Name, Namespace: w.Release.Namespace, Phase: st.Phase, WaitingFor: st.WaitingFor, Approvals: st.Approvals, URL: st.URL,
		Colors: w.colors(), Checks: st.Checks, Votes: st.Votes, Next: w.next("status"), Notes: append(missingFields(&w.Release), w.Unread...),
		Observation: w.observation(), Ahead: Ahead(&w.Release), Steps: w.stepStates(), Parts: w.partStates(), Provenance: w.latestProvenance(), now: w.Now,
	}
	if a := st.Active; a != nil && a.CompletionTime != nil && len(a.AfterSwitch) > 0 {
		s.Observed = clock(a.CompletionTime.Time)
	}
	s.Because, s.Wrong = mainReason(&w.Release)
	s.Notes = slices.Concat(s.Notes, st.Warnings, w.pending(), w.undo())
	for _, r := range st.Reviews {
		s.Notes = append(s.Notes, Review(r))
	}
	for _, v := range st.Votes {
		if comment := w.Release.Annotations[v1alpha1.CommentPrefix+v.Slot]; comment != "" && v.Counted && v.Decision == "reject" {
			s.Notes = append(s.Notes, fmt.Sprintf("%s rejected the candidate with the comment %q", v.User, comment))
		}
	}
	return s
}

// age says how old a statement is, as kubectl does.
func age(at, now time.Time) string { return duration.HumanDuration(max(0, now.Sub(at))) }

func (w *World) observation() string {
	a := w.status().Active
	if a == nil || a.CompletionTime != nil {
		return ""
	}
	observed := fmt.Sprintf("The operator has observed %d of %d seconds", a.ObservedSeconds, a.ObservationSeconds)
	if a.ObservedTime == nil {
		return observed + ". The time does not count at the moment"
	}
	return observed + ", as of " + age(a.ObservedTime.Time, w.Now) + " ago"
}

// undoing reports whether the operator works on a request to undo the last rollback.
func undoing(st *v1alpha1.ReleaseStatus) bool {
	return st.RolledBack != nil && st.RolledBack.AskedBy != "" && st.Candidate != nil && st.Candidate.Halted == nil
}

// undo says whether people can undo the last rollback.
func (w *World) undo() []string {
	st := w.status()
	switch r := st.RolledBack; {
	case undoing(st):
		return []string{r.AskedBy + " requested to undo the rollback. The operator has not finished that yet"}
	case !r.Undoable(w.Now):
		return nil
	}
	return []string{strings.TrimSpace(fmt.Sprintf("Until %s, a person can undo the rollback of %s without new votes. %s",
		clock(st.RolledBack.UndoDeadline.Time), Style{}.Digest(st.RolledBack.Digest), st.WhyNoUndo(w.Now)))}
}

// pending describes an unhealthy previous revision, a rollback that has not happened yet, and a candidate that waits
// for an observation.
func (w *World) pending() (notes []string) {
	rel := &w.Release
	st, a := &rel.Status, rel.Status.Active
	if a == nil || st.Previous == nil {
		return nil
	}
	if why := st.Previous.Unhealthy; why != "" {
		notes = append(notes, "The operator would not roll back automatically, because the previous revision is not healthy: "+why)
	}
	if rel.Annotations[v1alpha1.RollbackAnnotation] == a.RollbackRequest() {
		by := cmp.Or(rel.Annotations[v1alpha1.RollbackAnnotation+v1alpha1.RequesterSuffix], "Somebody")
		notes = append(notes, by+" requested a rollback. The operator has not finished it yet")
	}
	if a.CompletionTime == nil && st.Candidate != nil {
		counted := w.Now
		if a.ObservedTime != nil {
			counted = a.ObservedTime.Time
		}
		end := counted.Add(time.Duration(a.ObservationSeconds-a.ObservedSeconds) * time.Second)
		notes = append(notes, "The candidate starts after the observation, at "+clock(end)+" at the earliest. After a rollback, it starts at once")
	}
	return notes
}

// Review describes a use of break-glass that needs a review.
func Review(r v1alpha1.PendingReview) string {
	return fmt.Sprintf("%s used break-glass for %s (%q: %q). The review of this use (ID %s) is due at %s. The next release waits for that review.",
		r.By, Style{}.Digest(r.Digest), r.Ticket, r.Reason, r.ID, clock(r.DueTime.Time))
}

func (w *World) colors() (all []Color) {
	st := w.status()
	if o := st.Adopted; o != nil && st.Active == nil {
		all = append(all, Color{Color: v1alpha1.Adopted, Role: RoleActive, About: "adopted Deployment " + o.Name})
	}
	if a := st.Active; a != nil {
		about := fmt.Sprintf("epoch %d, since %s", a.Epoch, clock(a.StartTime.Time))
		if a.CompletionTime == nil {
			about += ", under observation"
		}
		all = append(all, w.color(RoleActive, a.Color, a.Digest, a.RevisionNumber, a.Authors, about))
	}
	if f := st.Previous; f != nil {
		about := "available for a rollback during the observation"
		if f.ScaleDownTime != nil {
			about = "available for a rollback until " + clock(f.ScaleDownTime.Time)
		}
		if f.Unhealthy != "" {
			about += ", but not healthy"
		}
		all = append(all, w.color(RolePrevious, f.Color, f.Digest, f.RevisionNumber, f.Authors, about))
	}
	if c := st.Candidate; c != nil {
		about := "since " + clock(c.StartTime.Time)
		queued := st.Previous != nil && st.Previous.Color == c.Color
		if c.Halted != nil {
			about = fmt.Sprintf("halted at %s (%s)", clock(c.Halted.Time.Time), c.Halted.Reason)
		} else if queued {
			about += ", starts when " + w.nameOf(c.Color, "the previous revision") + " is no longer needed for a rollback"
		}
		candidate := w.color(RoleCandidate, c.Color, c.Digest, c.RevisionNumber, c.Authors, about)
		if d := w.Deployments[c.Color]; d != nil { // the color can still have Pods of an earlier candidate
			candidate.Ready = new(max(0, d.Status.ReadyReplicas-(d.Status.Replicas-d.Status.UpdatedReplicas)))
		}
		if queued { // the Pods of its color run the previous revision
			candidate.Ready, candidate.Replicas, candidate.Services = nil, nil, nil
		}
		all = append(all, candidate)
	}
	if st.Active != nil && len(all) == 1 && !w.Release.Spec.Colorless() {
		all = append(all, w.color(RoleIdle, st.Active.Color.Other(), "", 0, nil, ""))
	}
	return all
}

// nameOf returns the name of a color, or another text for a Release without colors.
func (w *World) nameOf(c v1alpha1.Color, otherwise string) string {
	if w.Release.Spec.Colorless() {
		return otherwise
	}
	return string(c)
}

func (w *World) color(role string, c v1alpha1.Color, digest string, revisionNumber int64, authors []string, about string) Color {
	out := Color{Color: v1alpha1.Color(w.nameOf(c, "")), Role: role, Digest: digest, RevisionNumber: revisionNumber, Authors: authors, About: about}
	if d := w.Deployments[c]; d != nil {
		replicas := int32(1)
		if d.Spec.Replicas != nil {
			replicas = *d.Spec.Replicas
		}
		out.Ready, out.Replicas = &d.Status.ReadyReplicas, &replicas
	}
	for _, ref := range w.Release.Spec.Services {
		for _, name := range []string{ref.Name, ref.PreviewServiceName()} {
			if svc := w.Services[name]; svc != nil && svc.Spec.Selector[v1alpha1.ReleaseLabel] == w.Release.Name &&
				(svc.Spec.Selector[v1alpha1.ColorLabel] == string(c) || svc.Spec.Selector[v1alpha1.RoutableLabel] != "") {
				out.Services = append(out.Services, name)
			}
		}
	}
	return out
}

// mainReason returns the message of the most important condition. Problems come first.
func mainReason(rel *v1alpha1.Release) (message string, wrong bool) {
	is := func(kind string, status metav1.ConditionStatus) *metav1.Condition {
		if c := meta.FindStatusCondition(rel.Status.Conditions, kind); c != nil && c.Status == status {
			return c
		}
		return nil
	}
	if c := is(v1alpha1.ConditionStalled, metav1.ConditionTrue); c != nil {
		return c.Message, true
	}
	available := is(v1alpha1.ConditionAvailable, metav1.ConditionFalse)
	if available != nil && rel.Status.Active != nil && available.Reason != v1alpha1.ReasonScaledToZero {
		return available.Message, true
	}
	if c := is(v1alpha1.ConditionReady, metav1.ConditionFalse); c != nil && rel.Status.Phase != v1alpha1.PhaseAwaitingApproval {
		return c.Message, false
	}
	if rel.Status.Candidate != nil && rel.Status.Phase != v1alpha1.PhaseObserving {
		if c := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved); c != nil {
			return c.Message, false
		}
	}
	if c := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionReady); c != nil {
		return c.Message, false
	}
	return "The operator has not processed this Release yet. Check that the operator is running: kubectl get deployments -n countersign-system", true
}

func condition(rel *v1alpha1.Release, kind, reason string) bool {
	c := meta.FindStatusCondition(rel.Status.Conditions, kind)
	return c != nil && c.Reason == reason
}

// Line returns a command of the plugin for a Release.
func Line(rel *v1alpha1.Release, verb string, more ...string) string {
	return strings.Join(append([]string{"kubectl countersign", verb, rel.Name, "-n", rel.Namespace}, more...), " ")
}

// next suggests commands for the current state, without the one that the user just ran.
func (w *World) next(just string) (commands []Command) {
	rel := &w.Release
	add := func(verb, why string) {
		if verb != just {
			commands = append(commands, Command{verb, Line(rel, verb), why})
		}
	}
	st := &rel.Status
	c := st.Candidate
	vetoed := condition(rel, v1alpha1.ConditionStalled, v1alpha1.ReasonRejected)
	broken := condition(rel, v1alpha1.ConditionApproved, v1alpha1.ReasonGateBroken)
	if broken {
		add("doctor", "find the broken part of the approval gate")
	}
	if c != nil && c.Digest != "" && c.Halted != nil {
		add("diff", "compare the halted candidate with the active revision")
	}
	if c != nil && c.Digest != "" && c.Halted == nil {
		add("diff", "review the changes")
		add("explain", "see why each vote counts or not, and who can still approve")
		if vetoed {
			add("withdraw", "withdraw the rejection (only its voter can)")
		}
		if !broken && !vetoed && !condition(rel, v1alpha1.ConditionApproved, v1alpha1.ReasonQuorumMet) {
			add("approve", "approve the candidate")
			add("reject", "reject the candidate")
		}
	}
	if len(st.Reviews) > 0 {
		add("review", "review the use of break-glass")
	}
	if c != nil && c.Halted != nil && c.Halted.Retryable() {
		add("retry", "retry the candidate without changes")
	}
	if rel.Spec.Paused {
		add("resume", "resume the Release")
	}
	if request, _ := RollbackOf(st); request != "" {
		add("rollback", "roll back to the previous revision")
	}
	if st.WhyNoUndo(w.Now) == "" && !undoing(st) {
		add("undo", "undo the rollback, if it was a mistake")
	}
	return commands
}

// missingFields returns a note for each status field that an older operator does not set.
func missingFields(rel *v1alpha1.Release) (notes []string) {
	missing := func(field string) {
		notes = append(notes, "status."+field+" is missing, so some details are not shown. The operator or its CustomResourceDefinition is older than this plugin. Update both: kubectl apply --server-side -k config/default")
	}
	st := &rel.Status
	switch c := st.Candidate; {
	case st.ObservedGeneration == 0 && len(st.Conditions) > 0:
		missing("observedGeneration")
	case c != nil && c.Digest != "" && c.Halted == nil && c.Size == "":
		missing("candidate.size")
	}
	if st.ObservedGeneration != 0 && st.ObservedGeneration < rel.Generation {
		notes = append(notes, "The operator has not processed the latest spec yet. If this does not change, check that the operator is running: kubectl get deployments -n countersign-system")
	}
	return notes
}

// Text prints the report.
func (s Status) Text(style Style) string {
	p := &page{Style: style}
	phase := cell{string(s.Phase), good}
	switch {
	case s.Wrong:
		phase.tone = bad
	case s.WaitingFor != "":
		phase.tone = doubtful
	}
	p.line(cell{fmt.Sprintf("Release %s in namespace %s:", s.Name, s.Namespace), strong}, phase)
	if s.WaitingFor != "" {
		p.line(text("Waiting for %s.", s.WaitingFor))
	}
	if s.URL != "" {
		p.line(text("In the browser: %s", s.URL))
	}
	p.text.WriteByte('\n')
	p.colors(s.Colors)
	if s.Observation != "" {
		p.line(text("  %s.", s.Observation))
	}
	p.ahead(s.Ahead)
	for _, part := range s.Provenance {
		p.part(part)
	}
	p.stepStates(s.Steps)
	p.partStates(s.Parts)
	p.checks(s.Checks, s.now)
	if s.Observed != "" {
		p.line(text("  The checks after the switch ended at %s, with the observation. They do not run any more.", s.Observed))
	}
	p.votes(s.Votes, s.Approvals)
	p.section("Reason")
	reason := plain
	if s.Wrong {
		reason = bad
	}
	p.message(s.Because, reason)
	p.commands(s.Next)
	p.notes(s.Notes)
	return p.String()
}

func (p *page) colors(colors []Color) {
	if len(colors) == 0 {
		p.line(text("  No revision is active, and there is no candidate yet."))
		return
	}
	var rows [][]cell
	for _, c := range colors {
		role := cell{c.Role, plain}
		switch c.Role {
		case RoleActive:
			role.tone = good
		case RoleCandidate:
			role.tone = doubtful
		}
		row := []cell{role, text("%s", p.revision(c))}
		if c.Color != "" {
			row = []cell{{"[" + string(c.Color) + "]", strong}, row[0], row[1], text("%s", pods(c)), text("%s", routed(c))}
		}
		rows = append(rows, row)
	}
	p.table(rows)
	for _, c := range colors {
		about := []string{}
		if c.RevisionNumber > 0 {
			about = append(about, fmt.Sprintf("revision %d", c.RevisionNumber))
		}
		if len(c.Authors) > 0 {
			about = append(about, "by "+strings.Join(c.Authors, ", "))
		}
		if c.About != "" {
			about = append(about, c.About)
		}
		if len(about) > 0 {
			p.line(text("  %s: %s", cmp.Or(string(c.Color), c.Role), strings.Join(about, ", ")))
		}
	}
}

func (p *page) revision(c Color) string {
	if c.Role == RoleIdle || c.Color == v1alpha1.Adopted {
		return "-"
	}
	return p.Digest(c.Digest)
}

func pods(c Color) string {
	if c.Replicas == nil {
		return "-"
	}
	return fmt.Sprintf("%d/%d Pods ready", *c.Ready, *c.Replicas)
}

func routed(c Color) string {
	if len(c.Services) == 0 {
		return ""
	}
	return "<-- Service " + strings.Join(c.Services, ", ")
}

func (p *page) checks(checks []v1alpha1.CheckStatus, now time.Time) {
	if len(checks) == 0 {
		return
	}
	p.section("Checks")
	tones := map[v1alpha1.CheckState]tone{v1alpha1.CheckPassed: good, v1alpha1.CheckFailed: bad, v1alpha1.CheckInconclusive: doubtful}
	stages := map[v1alpha1.CheckStage]string{v1alpha1.StageBeforeSwitch: "before the switch", v1alpha1.StageAfterSwitch: "after the switch"}
	var rows [][]cell
	for _, c := range checks {
		rows = append(rows, []cell{{string(c.State), tones[c.State]}, text("%s ago", age(c.Time.Time, now)), text("%s", c.Name), text("%s", stages[c.Stage]), text("%s", p.Digest(c.Digest)), text("%s", c.Message)})
	}
	p.table(rows)
}

func (p *page) votes(votes []v1alpha1.VoteStatus, approvals string) {
	if len(votes) == 0 && approvals == "" {
		return
	}
	p.section(votesTitle(approvals))
	if len(votes) == 0 {
		p.line(text("  No votes yet."))
	}
	var rows [][]cell
	for _, v := range votes {
		rows = append(rows, voteRow(v))
	}
	p.table(rows)
}

func votesTitle(approvals string) string {
	if approvals == "" {
		return "Votes"
	}
	return "Approvals: " + approvals
}

func voteRow(v v1alpha1.VoteStatus) []cell {
	counts := cell{"does not count", doubtful}
	if v.Counted {
		counts = cell{"counts", good}
	}
	if v.Counted && v.Decision == "reject" {
		counts.tone = bad
	}
	who, does := v.User, v.Decision+"s"
	if who == "" {
		who = "slot " + v.Slot
	}
	if v.Decision == "approve" {
		does = "approves"
	}
	if v.Decision == "" {
		does = "-"
	}
	return []cell{counts, text("%s", who), text("%s", does), text("%s", clocked(v.Time)), text("%s", v.Why)}
}

func clocked(t *metav1.Time) string {
	if t == nil {
		return "-"
	}
	return clock(t.Time)
}

func (p *page) commands(commands []Command) {
	if len(commands) == 0 {
		return
	}
	p.section("Next steps")
	var rows [][]cell
	for _, c := range commands {
		rows = append(rows, []cell{text("%s", c.Line), text("%s", c.For)})
	}
	p.table(rows)
}

func (p *page) notes(notes []string) {
	if len(notes) == 0 {
		return
	}
	p.section("Notes")
	for _, note := range notes {
		p.message(note, doubtful)
	}
}
