// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/fingerprint"
)

// Destination is the revision to which a command can move the traffic.
type Destination string

// Values of Destination. The zero value means that no traffic moves.
const (
	ToPrevious   Destination = "previous"
	ToRolledBack Destination = "rolledBack"
	ToCandidate  Destination = "candidate"
	// ToActive is for an abort in the middle of a promotion.
	ToActive Destination = "active"
)

// Digests returns the revisions between which the traffic would move. A digest is empty if the status lacks that revision.
func (d Destination) Digests(status *v1alpha2.ReleaseStatus) (from, to string) {
	active := cmp.Or(status.Active, &v1alpha2.ActiveStatus{}).Digest
	candidate := cmp.Or(status.Candidate, &v1alpha2.CandidateStatus{}).Digest
	switch d {
	case ToPrevious:
		return active, status.RollbackTarget()
	case ToRolledBack:
		return active, cmp.Or(status.RolledBack, &v1alpha2.RolledBackStatus{}).Digest
	case ToCandidate:
		return active, candidate
	case ToActive:
		return candidate, active
	}
	return "", ""
}

// Move has the consequences of moving the traffic, which the plugin and the web UI show before they ask.
type Move struct {
	// Step names the versions. Its From is empty for a first version.
	summary.Step
	Warnings []string
	// Answers say whether the target is warm, and what stays as it is.
	Answers []summary.Answer
	// Diff has the changes from From to To. Its Summary is nil if they are unknown.
	Diff Diff
}

// MoveOf needs only the Release. It says more if the World also has the PodCounts and both revisions.
func MoveOf(w *World, destination Destination) Move {
	status := w.status()
	versions := summary.VersionsOf(status)
	from, to := destination.Digests(status)
	move := Move{Diff: ChangesOf(w, from, to)}
	var target Color
	switch destination {
	case ToPrevious:
		move.Step = versions.Rollback
		move.Warnings = append(w.warnOfRollback(), w.WarnOfRestarts(from, to)...)
		if status.Previous != nil {
			target = w.describePrevious()
		}
	case ToRolledBack:
		move.Step = versions.Reinstatement
		move.Warnings = append([]string{summary.DescribeRollback(status, w.Now)}, w.WarnOfRestarts(from, to)...)
		target = w.describeColor(RoleIdle, EnvironmentOf(&status.RolledBack.RevisionStatus))
	case ToCandidate:
		move.Step = versions.ToCandidate()
		move.Diff = DiffOf(w)
		move.Warnings = summary.BadNews(status)
		if move.Diff.Summary != nil {
			move.Warnings = move.Diff.Summary.Warnings
		}
		if w.Release.HasPendingRollback() {
			move.Warnings = append([]string{w.describePendingRollback() + ". The candidate waits for that"}, move.Warnings...)
		}
		target = w.describeCandidate()
	case ToActive:
		move.Step = versions.ToCandidate().Reverse()
		target = w.describeActive()
	}

	move.addAnswer("Target", w.describeWarmth(move.To, target))
	move.addAnswer("In place", w.describeInPlaceUpdate(from, to))
	if destination == ToPrevious || destination == ToActive {
		move.addAnswer("Not reverted", w.describeWhatStays(from, to))
	} else if jobs := w.jobsAhead(); destination == ToCandidate && len(jobs) > 0 {
		move.addAnswer("Jobs", describeJobsAhead(jobs))
	}
	if from != "" && w.Revision(from) == nil { // Everything would appear as new.
		move.Diff.Summary = nil
	}
	switch {
	case move.Diff.Summary != nil:
	case destination == ToCandidate && status.Candidate.Digest == "":
		move.addAnswer("Changes", "Shown before the approval. The candidate is not prepared yet")
	default:
		move.addAnswer("Changes", "Unknown, because the stored revisions could not be read")
	}
	return move
}

func (m *Move) addAnswer(label, text string) {
	if text != "" {
		m.Answers = append(m.Answers, summary.Answer{Question: label, Text: text})
	}
}

func (w *World) warnOfRollback() (warnings []string) {
	status := w.status()
	versions := summary.VersionsOf(status)
	if status.Active.Irreversible {
		warnings = append(warnings, w.whyIrreversible(versions.Active)+", so a rollback can cause damage")
	}
	if previous := status.Previous; previous != nil && previous.Unhealthy != "" {
		warnings = append(warnings, "The target, "+versions.Previous+", is not healthy. "+previous.Unhealthy)
	}
	if candidate := status.Candidate; candidate != nil && candidate.Halted == nil && status.Previous == nil && candidate.Color != "" {
		warnings = append(warnings, "The target needs the idle color, so the candidate, "+versions.Candidate+", loses its Pods")
	}
	for _, object := range status.RequiredObjects {
		if object.Missing && object.OnlyForRollback {
			warnings = append(warnings, summary.DescribeMissingObject(object))
		}
	}
	return warnings
}

// whyIrreversible does not blame the author if the operator may have marked the active revision.
func (w *World) whyIrreversible(version string) string {
	status := w.status()
	content := w.Revision(status.Active.Digest)
	isByAuthor := len(summary.StatefulSetsOf(status)) == 0
	if content != nil {
		isByAuthor = content.Spec.Irreversible
	}
	switch upgraded := summary.DescribeDataUpgrades(w.Revision(status.RollbackTarget()), content); {
	case isByAuthor:
		return "The author has marked " + version + " as irreversible"
	case upgraded != "":
		return upgraded + " has started a new image on its data"
	}
	return "The operator treats " + version + " as irreversible"
}

// describeWarmth compares the target's ready Pods with the size of the active revision, to which the operator scales it.
func (w *World) describeWarmth(version string, target Color) string {
	if target.Color != "" && len(w.PodCounts) == 0 {
		return "It is unknown whether " + version + " has ready Pods, because its Deployments could not be read"
	}
	if target.Ready == nil || *target.Ready == 0 {
		return "Cold: " + version + " has no ready Pods, so they have to start first"
	}
	needed := *target.Replicas
	if w.status().Active != nil {
		needed = max(needed, *cmp.Or(w.describeActive().Replicas, new(int32)))
	}
	if *target.Ready < needed {
		return fmt.Sprintf("Partly warm: %s has %d of %d Pods ready, and is scaled up", version, *target.Ready, needed)
	}
	return fmt.Sprintf("Warm: %s has %s ready", version, wording.Plural(int(*target.Ready), "Pod"))
}

// describeInPlaceUpdate leaves out a StatefulSet that is known to keep its Pods.
func (w *World) describeInPlaceUpdate(from, to string) string {
	isKnown := w.Revision(from) != nil && w.Revision(to) != nil
	restarted := summary.RestartedStatefulSets(w.Revision(from), w.Revision(to))
	var names []string
	for _, workload := range w.status().InPlaceWorkloads {
		if workload.Kind != v1alpha2.StatefulSetKind || !isKnown || slices.Contains(restarted, workload.Name) {
			names = append(names, string(workload.Kind)+" "+workload.Name)
		}
	}
	return formatUnlessEmpty(wording.Few(names, workloadsShown), "Updated after the switch: %s")
}

// describeWhatStays names the effects of a revision that leaving it for a target does not undo.
func (w *World) describeWhatStays(digest, target string) string {
	status := w.status()
	var jobs []string
	if content := w.Revision(digest); content != nil {
		for _, job := range content.PrePromotionJobs() {
			jobs = append(jobs, job.Name)
		}
	}
	for _, run := range status.PrePromotionJobs {
		if run.Digest == digest && !slices.Contains(jobs, run.Name) {
			jobs = append(jobs, run.Name)
		}
	}
	var others []string
	for _, workload := range status.UnmanagedWorkloads {
		kind := fingerprint.KindNamed(workload.Kind)
		exists := workload.State != v1alpha2.WorkloadUnread && workload.State != v1alpha2.WorkloadRemoved
		if exists && kind.HasPods() && !kind.IsMadeByControllers && workload.ChangedWith != digest {
			others = append(others, workload.Kind+" "+workload.Name)
		}
	}
	return strings.Join(nonEmpty(
		formatUnlessEmpty(wording.Few(jobs, workloadsShown), "The data that these pre-promotion Jobs have migrated: %s"),
		w.describeStatefulSetsThatStay(digest, target),
		summary.DescribeWhatRollbackLeaves(status.UnmanagedWorkloads, digest),
		formatUnlessEmpty(wording.Few(others, workloadsShown), "Workloads outside the Release: %s"),
	), ". ")
}

// Text prints the consequences.
func (m Move) Text(style Style) string {
	p := &page{Style: style}
	p.printHeading(m.String())
	p.printWarnings(m.Warnings)
	printList(p, "", m.Answers, func(a summary.Answer) []cell { return newRow(a.Question, a.Text) })
	p.printRows(m.Diff.Summary)
	if s := m.Diff.Summary; s != nil && s.LeftOut != "" {
		p.printMessage(s.LeftOut, doubtful)
	}
	return p.String()
}
