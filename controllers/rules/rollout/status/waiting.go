// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// waitingFor is a short phrase for the column WAITING-FOR. The next step is in the
// conditions.
func (r *report) waitingFor() string {
	switch r.st.Phase {
	case v1alpha1.PhaseDeleting:
		return phrases(r.stepPhrase(), "cleanup (the application runs as long as its Services exist)")
	case v1alpha1.PhaseRollingBack, v1alpha1.PhaseSwitching:
		if why := r.rollbackRefused(); why != "" {
			return "the API server to accept the rollback: " + why
		}
		if r.in.HasNoServices() {
			return "the workers and CronJobs to change"
		}
		return "the Services to select " + string(r.st.Switch.To.Color)
	}
	if a := r.st.Active; r.unavailable() { // an outage comes first
		if r.in.HasNoServices() {
			return phrases("an available Pod of worker "+r.stoppedWorker(), r.nextStep())
		}
		outage := fmt.Sprintf("a ready Pod of %s%s", a.Color, r.in.TroubleSuffix(a.Color))
		return phrases(outage, r.nextStep(), r.stepPhrase())
	}
	return phrases(r.nextStep(), r.stepPhrase(), r.stepsRan())
}

// phrases joins those that are not empty.
func phrases(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), "; ")
}

// draining says which Pods of a revision that was rolled back still run. A rollback ends only when they have ended,
// because their clients can keep connections open.
func (r *report) draining() string {
	back := r.st.RolledBack
	if back == nil || r.st.Candidate != nil && r.st.Candidate.RevisionHash == back.RevisionHash && r.st.Candidate.Halted == nil ||
		!slices.ContainsFunc(r.in.Deployment(back.Color).Pods, func(pod world.Pod) bool { return pod.RevisionHash == back.RevisionHash && !pod.Ended }) {
		return ""
	}
	return fmt.Sprintf("The failed Pods of %s have not ended yet, and open connections still reach them (abortScaleDownDelaySeconds: %d)", back.Color, r.in.AbortDelaySeconds())
}

// observation says what the observation waits for.
func (r *report) observation() string {
	a := r.st.Active
	unclear := r.serving.Checks.First(a.Digest, v1alpha1.CheckInconclusive)
	switch {
	case r.in.IsScaledToZero():
		return "the Release to be scaled up, because time without Pods does not count as observation"
	case a.FailureTime != nil:
		return fmt.Sprintf("the failing revision%s to recover, or a rollback", r.in.InColorPhrase(a.Color))
	case unclear != nil:
		return fmt.Sprintf("a result of check %s to continue the observation", unclear.Name)
	case r.serving.Parts.WaitingFor != "":
		return r.serving.Parts.WaitingFor
	case r.in.Deployment(a.Color).Ready > 0 && r.in.TroubleSuffix(a.Color) != "":
		return fmt.Sprintf("%d seconds of observation, and more Pods of %s%s", a.ObservationSeconds, a.Color, r.in.TroubleSuffix(a.Color))
	case a.ObservedSeconds == a.ObservationSeconds && r.serving.JobCheckInState(v1alpha1.CheckRunning) != "":
		return "the Job of check " + r.serving.JobCheckInState(v1alpha1.CheckRunning)
	case a.ObservedSeconds == a.ObservationSeconds && r.serving.StartingPod() != "":
		return fmt.Sprintf("Pod %s to become ready", r.serving.StartingPod())
	}
	return fmt.Sprintf("%d seconds of observation", a.ObservationSeconds)
}

// nextStep says what the Release waits for while no traffic moves.
func (r *report) nextStep() string {
	c := r.st.Candidate
	switch r.st.Phase {
	case v1alpha1.PhaseObserving:
		if sw := r.st.Switch; sw != nil && r.traffic.IsOverlapping() {
			return fmt.Sprintf("%d seconds in which the Services select both colors", sw.OverlapSeconds)
		}
		observation := r.observation()
		if r.candidate.MayContinue() && r.serving.RollbackTarget() != nil && !r.st.Active.Irreversible {
			return observation + " (the next revision starts afterward, or after a rollback)"
		}
		return observation
	case v1alpha1.PhaseHalted:
		if c.Halted != nil && c.Halted.Retryable() && len(r.gate.Verdict.Vetoes) == 0 {
			why := haltedBy[c.Halted.Reason]
			if c.Halted.Reason == v1alpha1.ReasonProgressDeadlineExceeded {
				why += r.in.TroubleSuffix(c.Color)
			}
			return "a new version or a retry (" + why + ")"
		}
		if c.Halted != nil && !c.Halted.Retryable() {
			return "a new version (" + haltedBy[c.Halted.Reason] + ")"
		}
		return "a new version, or " + text.List(r.gate.Verdict.Vetoes) + " to withdraw the veto"
	}
	if idle := r.candidate.IdleColor(); r.serving.RedeployingPrevious {
		if w := r.in.Deployment(idle); w.Total == w.Updated && effect.WaitForOutdatedPod(r.in.Deployment(idle)) != nil {
			return effect.WaitForOutdatedPod(r.in.Deployment(idle)).Problem
		}
		instead := ""
		if c != nil && c.Halted == nil && !r.serving.SpecIsRollbackTarget {
			instead = " (to start the candidate instead, withdraw the request)"
		}
		return fmt.Sprintf("the Pods of %s for the rollback to %s%s%s", idle, text.Short(r.serving.Active.Replaced), instead, r.in.TroubleSuffix(idle))
	}
	if r.candidate.RequestsRollback() {
		return "the rollback to the previous revision, which somebody applied"
	}
	if r.in.Audit.StartFailed && r.candidate.MayContinue() {
		return text.Sentences("the audit record of its start", r.in.Audit.Failure)
	}
	if r.in.RefusedWrite != "" {
		return "the API server to accept a write: " + r.in.RefusedWrite
	}
	if blocker := r.blocker(); blocker != nil {
		return blocker.Problem
	}
	switch r.st.Phase {
	case v1alpha1.PhasePaused:
		return "spec.paused to be set to false"
	case v1alpha1.PhasePreparing:
		if c != nil && r.candidate.HasScaledUp() && c.ReadyTime == nil {
			return r.candidate.WaitForScaleUp().Problem
		}
		if delay := r.candidate.WaitBeforeDeploying(); delay != nil {
			return delay.Problem
		}
		if c != nil && r.in.Deployment(c.Color).IsComplete(r.candidate.DesiredReplicas()) {
			return cmp.Or(r.candidate.WaitForApprovedImages().Phrase(), effect.WaitForOutdatedPod(r.in.Deployment(c.Color)).Phrase(), "the Pods of "+string(c.Color))
		}
		if c != nil {
			return "the Pods of " + string(c.Color) + r.in.TroubleOrInitSuffix(c.Color)
		}
	case v1alpha1.PhaseTesting:
		if alarm := r.candidate.Output().FirstWait(effect.Alarm); alarm != nil {
			return alarm.Problem
		}
		if c.TestTime != nil {
			return r.missing() // a rollback is being undone
		}
		return "the checks before the switch" + r.candidate.OnAllPodsPhrase()
	case v1alpha1.PhaseAwaitingApproval:
		return r.missing() + r.marked()
	case v1alpha1.PhaseStable, v1alpha1.PhaseUnavailable:
		switch a := r.st.Active; {
		case a.Failed != "":
			return "a fixed template, because the active revision failed"
		case a.Restart.InProgress():
			return fmt.Sprintf("the Pods of %s to restart", a.Color)
		case r.in.Deployment(a.Color).Ready > 0 && r.in.TroubleSuffix(a.Color) != "":
			return fmt.Sprintf("more Pods of %s%s", a.Color, r.in.TroubleSuffix(a.Color))
		case len(r.st.Reviews) > 0:
			return r.gate.WaitForPeople().Problem
		case r.firstFault() != nil:
			return r.firstFault().Problem
		case r.serving.Parts.WorkerOutage != "" && !r.unavailable():
			return r.serving.Parts.WaitingFor
		}
	}
	return ""
}

// missing says which approvals are missing, or what else blocks the promotion.
func (r *report) missing() string {
	switch {
	case r.gate.PromotionReason() != "" && r.candidate.WaitForTrafficToLeave() != nil:
		return r.candidate.WaitForTrafficToLeave().Problem
	case r.gateUnverified() && r.in.SelfTest.Untested:
		return "the gate to be verified (" + v1alpha1.ReasonGateNotVerified + ")"
	case r.gateUnverified():
		return "the gate to be fixed (" + v1alpha1.ReasonGateBroken + ")"
	case r.gate.AwaitsAttestations():
		return "the operator to read the ConfigMaps with the label " + v1alpha1.AttestationLabel
	case r.gate.PromotionReason() != "" || r.gate.Verdict.Outcome == approval.Approved:
		return r.gate.Obstacle().Phrase()
	case r.gate.Verdict.Reason == v1alpha1.ReasonNoPolicy:
		return "an ApprovalPolicy with rules for this namespace"
	case r.gate.Verdict.Outcome == approval.Blocked:
		return "a change with known authors"
	case r.gate.Verdict.Reason == v1alpha1.ReasonAttestationMissing:
		return r.attestation()
	case r.gate.Verdict.Reason == v1alpha1.ReasonChangeFreeze:
		return "the end of " + r.changeFreeze()
	case r.gate.Verdict.Reason == v1alpha1.ReasonOutsideWindow && r.gate.Verdict.OpensAt.IsZero():
		return "the change windows of the policies to be fixed"
	case r.gate.Verdict.Reason == v1alpha1.ReasonOutsideWindow:
		if at := approval.FormatOpeningTime(r.in.Policies, r.gate.Verdict.OpensAt); at != "" {
			return "the next change window at " + at
		}
		return "the next change window"
	case r.gate.Verdict.Reason == v1alpha1.ReasonUnsatisfiable:
		return "more people who may approve: " + r.seats()
	}
	if len(r.st.Reviews) > 0 {
		return r.seats() + "; " + r.gate.WaitForPeople().Problem
	}
	return r.seats()
}

// attestation names the first subject without a valid attestation.
func (r *report) attestation() string {
	for _, p := range r.st.Candidate.Provenance {
		if p.Problem != "" && !p.VotesSuffice {
			return "a valid attestation of " + approval.ShortSubject(p.Subject)
		}
	}
	return "valid attestations"
}

// seats lists the missing approvals, with the people who can give them.
func (r *report) seats() string {
	seats := make([]string, 0, len(r.gate.Verdict.Missing))
	for _, m := range r.gate.Verdict.Missing {
		noun, why := "approval", ""
		if m.Rule == approval.RuleUnknownAuthor {
			noun, why = "extra approval", " (an author is unknown)"
		}
		seat := fmt.Sprintf("%d %s", m.Count, noun)
		if m.Count != 1 {
			seat += "s"
		}
		if who := slices.Concat(m.Groups, m.Users); len(who) > 0 {
			seat += " from " + strings.Join(who, " or ")
		} else {
			seat += " for rule " + cmp.Or(m.Rule, m.Policy)
		}
		seats = append(seats, seat+why)
	}
	return strings.Join(seats, "; ")
}

// changeFreeze names the policy that forbids promotions now, and its reason. With several
// it is the first by name, as in the condition.
func (r *report) changeFreeze() string {
	policies := slices.DeleteFunc(slices.Clone(r.in.Policies), func(a approval.Policy) bool { return a.ChangeFreeze == "" })
	slices.SortStableFunc(policies, func(a, b approval.Policy) int { return cmp.Compare(a.Name, b.Name) })
	if len(policies) == 0 {
		return "the change freeze"
	}
	return fmt.Sprintf("the change freeze of policy %s (%s)", policies[0].Name, policies[0].ChangeFreeze)
}

// haltedBy has the reasons why the operator halts a candidate, in words.
var haltedBy = map[string]string{
	v1alpha1.ReasonRolledBack:               "rolled back",
	v1alpha1.ReasonAborted:                  "aborted",
	v1alpha1.ReasonCheckFailed:              "check failed",
	v1alpha1.ReasonProgressDeadlineExceeded: "not ready in time",
	v1alpha1.ReasonStepFailed:               "step failed",
	v1alpha1.ReasonImageDigestLost:          "admission removed an image digest",
}

// marked warns about a candidate that was rolled back, or cannot be.
func (r *report) marked() string {
	switch {
	case r.rolledBackNote() != "":
		return " (the same spec was rolled back)"
	case r.in.Spec.Written.Irreversible:
		return " (irreversible)"
	case r.st.Active == nil && r.st.Adopted == nil && slices.ContainsFunc(r.in.Services, func(svc world.Service) bool { return svc.Endpoints.Other > 0 }):
		return " (no rollback is possible: name the Deployment that serves now in spec.workloadRef)"
	}
	return ""
}
