// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"
)

// Roles of a color.
const (
	RoleActive    = "active"
	RoleCandidate = "candidate"
	RolePrevious  = "previous"
	RoleIdle      = "idle"
)

// Report is the state of a Release, and what people can do next. The commands status and explain print it, and the
// web page of a Release renders it. They differ only in how much of the World they read.
type Report struct {
	Summary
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
	Observed string `json:"observed,omitempty"`
	Votes    []Vote `json:"votes,omitempty"`
	// Missing, You and Policies need the Person and the policies of the World.
	Missing  []Missing       `json:"missing,omitempty"`
	You      *You            `json:"you,omitempty"`
	Policies []PolicySummary `json:"policies,omitempty"`
	// Because is the operator's reason for the phase.
	Because string    `json:"because,omitempty"`
	Next    []Command `json:"next,omitempty"`
	Notes   []string  `json:"notes,omitempty"`
	now     time.Time
}

// Summary is the part of a Report that lists show.
type Summary struct {
	Name       string         `json:"name"`
	Namespace  string         `json:"namespace"`
	Phase      v1alpha1.Phase `json:"phase,omitempty"`
	WaitingFor string         `json:"waitingFor,omitempty"`
	Approvals  string         `json:"approvals,omitempty"`
	// Wrong is true if people have to fix a problem.
	Wrong     bool      `json:"wrong,omitempty"`
	Candidate Candidate `json:"candidate,omitzero"`
}

// Candidate describes the newest revision in a few words. It needs only the Release.
type Candidate struct {
	Digest string `json:"digest,omitempty"`
	// Halted is the reason if the candidate is halted.
	Halted string `json:"halted,omitempty"`
	// From and To are the images of the first container, in the active revision and in the candidate.
	From    string    `json:"-"`
	To      string    `json:"-"`
	Authors []string  `json:"authors,omitempty"`
	Since   time.Time `json:"-"`
	Tested  bool      `json:"tested"`
	// Unstarted is true if its Pods start only after the approval.
	Unstarted bool `json:"unstarted,omitempty"`
	// Steps have yet to run. Parts says which Deployments and CronJobs it adds, changes or removes.
	Steps   []string          `json:"steps,omitempty"`
	Parts   string            `json:"-"`
	Commits ProvenanceSummary `json:"-"`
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

// Vote is the operator's record of a vote, with the voter's comment.
type Vote struct {
	v1alpha1.VoteStatus
	Comment string `json:"comment,omitempty"`
}

// Missing is a rule that needs more approvals, and the people who can give them.
type Missing struct {
	Rule   string   `json:"rule"`
	Count  int      `json:"count"`
	Users  []string `json:"users,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// ByRBAC has the names of the approvalrules on which RBAC must allow approve.
	ByRBAC []string `json:"byRBAC,omitempty"`
	// Broken explains why nobody can satisfy the rule.
	Broken string `json:"broken,omitempty"`
}

// ReportOf describes the Release of a World.
func ReportOf(w *World) Report {
	rel, st := &w.Release, w.status()
	r := Report{
		Summary: SummaryOf(w), URL: st.URL, Colors: w.colors(), Checks: st.Checks, Observation: w.observation(), Ahead: w.Ahead(),
		Steps: w.stepStates(), Parts: w.partStates(), Provenance: w.provenance(), now: w.Now,
		Notes: slices.Concat(unprocessedSpec(rel), w.Unread, st.Warnings, w.pending(), w.undo()),
	}
	r.Because, _ = mainReason(rel)
	if a := st.Active; a != nil && a.CompletionTime != nil && len(a.AfterSwitch) > 0 {
		r.Observed = clock(a.CompletionTime.Time)
	}
	for _, review := range st.Reviews {
		r.Notes = append(r.Notes, Review(review))
	}
	for _, v := range st.Votes {
		r.Votes = append(r.Votes, Vote{v, rel.Annotations[v1alpha1.CommentPrefix+v.Slot]})
	}
	if w.Person == nil {
		r.Provenance = latest(rel, r.Provenance)
	} else {
		w.explain(&r)
	}
	r.Next = w.next(&r)
	return r
}

// explain adds whose votes count. It uses only votes that the operator verified.
func (w *World) explain(r *Report) {
	c := w.status().Candidate
	if r.You = YouOf(w); c == nil {
		return
	}
	r.Policies = summaries(w.Policies, r.Namespace, w.Now)
	if what := c.UnknownAuthor; what != nil && !what.Is(v1alpha1.CauseNotCopied) && !what.Is(v1alpha1.CauseProgram) {
		r.Notes = append(r.Notes, fmt.Sprintf("It is unknown who changed %s. Countersign knows an author only if a policy covered namespace %s at the time of the change, and the namespace had the label %s",
			what, r.Namespace, v1alpha1.GovernedLabel))
	}
	if r.Notes = append(r.Notes, rotationNotes(c.Config)...); c.Halted != nil || w.PoliciesHidden {
		return
	}
	for _, m := range approval.Evaluate(w.Applicable(), w.subject(), verifiedVotes(&w.Release), w.Now).Missing {
		r.Missing = append(r.Missing, Missing{strings.TrimSuffix(m.Policy+"/"+m.Rule, "/"), m.Count, m.Users, m.Groups, m.ByRBAC, m.Broken})
	}
}

// People lists the people who can approve.
func (m Missing) People() string {
	if m.Broken != "" {
		return "nobody: " + m.Broken
	}
	return cmp.Or(people(m.Users, m.Groups, m.ByRBAC), "nobody: ask the owners of the policy to add people")
}

func people(users, groups, byRBAC []string) string {
	who := slices.Clone(users)
	for _, g := range groups {
		who = append(who, "members of "+g)
	}
	for _, id := range byRBAC {
		who = append(who, "users with RBAC verb approve on approvalrules/"+id)
	}
	return strings.Join(who, ", ")
}

// SummaryOf describes a Release for a list.
func SummaryOf(w *World) Summary {
	rel, st, c := &w.Release, w.status(), w.status().Candidate
	s := Summary{Name: rel.Name, Namespace: rel.Namespace, Phase: st.Phase, WaitingFor: st.WaitingFor, Approvals: st.Approvals}
	if _, s.Wrong = mainReason(rel); c == nil {
		return s
	}
	s.Candidate = Candidate{
		Digest: c.Digest, Halted: ptr.Deref(c.Halted, v1alpha1.HaltedStatus{}).Reason, Authors: c.Authors, Since: c.StartTime.Time,
		Tested: c.TestTime != nil && !w.Unstarted(), Unstarted: w.Unstarted(), Parts: sourceChanges(st), Commits: summarize(c.Provenance),
	}
	if c.Halted == nil {
		s.Candidate.Steps = w.stepsAhead()
	}
	s.Candidate.From, s.Candidate.To = w.imageChange()
	return s
}

// imageChange removes the registry of the two images if it is the same, and the digest if a tag shows the change.
func (w *World) imageChange() (from, to string) {
	st := w.status()
	if len(st.History) > 0 {
		from = st.History[0].Image
	}
	to = w.candidateImage(from)
	if to == "" {
		return "", fmt.Sprintf("Revision %d", st.Candidate.RevisionNumber)
	}
	if short := (Style{}).Image; from == "" || path.Dir(from) == path.Dir(to) && (short(from) != short(to) || strings.HasPrefix(from, to)) {
		from, to = short(from), short(to)
	}
	return fmt.Sprintf("%.160s", from), fmt.Sprintf("%.160s", to)
}

// candidateImage returns the image of the first container in the colors of the candidate. It is empty if that is unknown.
//
// A list reads neither the stored revision nor the Deployment in spec.workloadRef. It has only the tags in the status, which
// include those of sidecars and init containers. So it takes the one tag from the repository of the active image. If there
// is no active image, the candidate must have only one tag.
func (w *World) candidateImage(activeImage string) string {
	spec := w.spec()
	if spec.BlueGreen() == nil {
		return ""
	}
	pinned := w.status().Candidate.Images
	if containers := spec.BlueGreenTemplate().Spec.Containers; len(containers) > 0 {
		if image := containers[0].Image; !slices.Contains(pinned, image) {
			return image
		}
		tag, _, _ := strings.Cut(containers[0].Image, "@") // the operator has added the digest
		return tag
	}

	var tags []string
	for _, image := range pinned {
		if activeImage == "" || speccheck.ParseImage(image).Name == speccheck.ParseImage(activeImage).Name {
			tag, _, _ := strings.Cut(image, "@")
			tags = append(tags, tag)
		}
	}
	if len(tags) != 1 {
		return ""
	}
	return tags[0]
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
	says := fmt.Sprintf("Until %s, a person can undo the rollback of %s without new votes.",
		clock(st.RolledBack.UndoDeadline.Time), Style{}.Digest(st.RolledBack.Digest))
	if st.WhyNoUndo(w.Now) != "" {
		says += " They have to apply that revision again first."
	}
	return []string{says}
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
		end := ptr.Deref(a.ObservedTime, metav1.NewMicroTime(w.Now)).Add(time.Duration(a.ObservationSeconds-a.ObservedSeconds) * time.Second)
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
	if st.Active != nil && len(all) == 1 && w.Release.Spec.HasServices() {
		all = append(all, w.color(RoleIdle, st.Active.Color.Other(), "", 0, nil, ""))
	}
	return all
}

// nameOf returns the name of a color, or another text for a Release without colors.
func (w *World) nameOf(c v1alpha1.Color, otherwise string) string {
	if !w.Release.Spec.HasServices() {
		return otherwise
	}
	return string(c)
}

func (w *World) color(role string, c v1alpha1.Color, digest string, revisionNumber int64, authors []string, about string) Color {
	out := Color{Color: v1alpha1.Color(w.nameOf(c, "")), Role: role, Digest: digest, RevisionNumber: revisionNumber, Authors: authors, About: about}
	if d := w.Deployments[c]; d != nil {
		out.Ready, out.Replicas = &d.Status.ReadyReplicas, new(ptr.Deref(d.Spec.Replicas, 1))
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
	st := &rel.Status
	find := func(kind string) metav1.Condition {
		return ptr.Deref(meta.FindStatusCondition(st.Conditions, kind), metav1.Condition{})
	}
	stalled, available, ready, approved := find(v1alpha1.ConditionStalled), find(v1alpha1.ConditionAvailable), find(v1alpha1.ConditionReady), find(v1alpha1.ConditionApproved)
	switch {
	case stalled.Status == metav1.ConditionTrue:
		return stalled.Message, true
	case available.Status == metav1.ConditionFalse && st.Active != nil && available.Reason != v1alpha1.ReasonScaledToZero:
		return available.Message, true
	case ready.Status == metav1.ConditionFalse && st.Phase != v1alpha1.PhaseAwaitingApproval:
		return ready.Message, false
	case approved.Type != "" && st.Candidate != nil && st.Phase != v1alpha1.PhaseObserving:
		return approved.Message, false
	case ready.Type != "":
		return ready.Message, false
	}
	return "The operator has not processed this Release yet. Check that the operator is running: kubectl get deployments -n countersign-system", true
}

// approvedIs reports whether the condition Approved has one of the reasons.
func approvedIs(rel *v1alpha1.Release, reasons ...string) bool {
	c := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved)
	return c != nil && slices.Contains(reasons, c.Reason)
}

// Line returns a command of the plugin for a Release.
func Line(rel *v1alpha1.Release, verb string, more ...string) string {
	return strings.Join(append([]string{"kubectl countersign", verb, rel.Name, "-n", rel.Namespace}, more...), " ")
}

// next suggests commands for the current state. If the user is known, it leaves out the votes that they cannot cast.
func (w *World) next(r *Report) (commands []Command) {
	rel, st, c := &w.Release, w.status(), r.Candidate
	add := func(applies bool, verb, why string, flags ...string) {
		if applies {
			commands = append(commands, Command{verb, Line(rel, verb, flags...), why})
		}
	}
	stalled := meta.FindStatusCondition(st.Conditions, v1alpha1.ConditionStalled)
	open, vetoed := c.Digest != "" && c.Halted == "", stalled != nil && stalled.Reason == v1alpha1.ReasonRejected
	votes := open && !vetoed && !approvedIs(rel, v1alpha1.ReasonGateBroken, v1alpha1.ReasonQuorumMet)
	you := ptr.Deref(r.You, You{MayApprove: true, MayReject: true})
	add(approvedIs(rel, v1alpha1.ReasonGateBroken), "doctor", "find the broken part of the approval gate")
	add(c.Digest != "" && !open, "diff", "compare the halted candidate with the active revision")
	add(open, "diff", "review the changes")
	add(open && r.You == nil, "explain", "see why each vote counts or not, and who can still approve")
	add(open && vetoed, "withdraw", "withdraw the rejection (only its voter can)")
	add(votes && you.MayApprove, "approve", "approve the candidate")
	add(votes && you.MayReject, "reject", "reject the candidate")
	add(len(st.Reviews) > 0, "review", "review the use of break-glass")
	add(c.Halted != "" && st.Candidate.Halted.Retryable(), "retry", "retry the candidate without changes")
	add(rel.Spec.Paused, "resume", "resume the Release")
	add(st.RollbackTarget() != "", "rollback", "roll back to the previous revision")
	add(st.WhyNoUndo(w.Now) == "" && !undoing(st), "undo", "undo the rollback, if it was a mistake")
	add(you.MayBreakGlass && !approvedIs(rel, v1alpha1.ReasonRejected) && (len(r.Missing) > 0 || approvedIs(rel, v1alpha1.ReasonOutsideWindow, v1alpha1.ReasonAttestationMissing)),
		"break-glass", "promote in an emergency, without the missing approvals", "--ticket", "TICKET", "--reason", "REASON")
	return commands
}

// unprocessedSpec returns a note if the status does not describe the latest spec yet.
func unprocessedSpec(rel *v1alpha1.Release) []string {
	if seen := rel.Status.ObservedGeneration; seen == 0 || seen >= rel.Generation {
		return nil
	}
	return []string{"The operator has not processed the latest spec yet. If this does not change, check that the operator is running: kubectl get deployments -n countersign-system"}
}

// Overview is the output of kubectl countersign status without a name. It lists the
// Releases of a namespace, and begins with those that cannot continue.
type Overview struct {
	Namespace string   `json:"namespace"`
	Releases  []Report `json:"releases"`
}

// OverviewOf needs only the Releases, so the command reads no other objects.
func OverviewOf(namespace string, releases []v1alpha1.Release) Overview {
	byWrong := map[bool][]Report{}
	for i := range releases {
		r := ReportOf(&World{Release: releases[i]})
		byWrong[r.Wrong] = append(byWrong[r.Wrong], r)
	}
	return Overview{namespace, append(byWrong[true], byWrong[false]...)}
}
