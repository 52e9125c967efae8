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
	"github.com/countersign/countersign/controllers/rules/explain/wording"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// waitingFor returns the text of the column WAITING-FOR. Each phrase in it completes the words "waiting for". The conditions say what
// people can do. For example, while no Pod of blue is ready and the candidate needs a vote, the text is:
//
//	a ready Pod of blue; 1 approval from sre
func (r *report) waitingFor() string {
	switch r.status.Phase {
	case v1alpha1.PhaseDeleting:
		return joinPhrases(r.stepPhrase(), "cleanup (the application runs as long as its Services exist)")
	case v1alpha1.PhaseRollingBack, v1alpha1.PhaseSwitching:
		if why := r.whyRollbackIsRefused(); why != "" {
			return "the API server to accept the rollback: " + why
		}
		if r.in.HasNoServices() {
			return "the workers and CronJobs to change"
		}
		return "the Services to select " + string(r.status.Switch.To.Color)
	}

	if r.isUnavailable() { // an outage comes first
		if r.in.HasNoServices() {
			return joinPhrases("an available Pod of worker "+r.stoppedWorker(), r.progressPhrase())
		}
		color := r.status.Active.Color
		outage := fmt.Sprintf("a ready Pod of %s%s", color, r.in.TroubleSuffix(color))
		return joinPhrases(outage, r.progressPhrase(), r.stepPhrase())
	}
	return joinPhrases(r.progressPhrase(), r.stepPhrase(), r.succeededStepsPhrase())
}

// joinPhrases joins the phrases that are not empty.
func joinPhrases(phrases ...string) string {
	return strings.Join(slices.DeleteFunc(phrases, func(phrase string) bool { return phrase == "" }), "; ")
}

// progressPhrase says what the Release waits for while no traffic moves.
func (r *report) progressPhrase() string {
	switch r.status.Phase {
	case v1alpha1.PhaseObserving:
		return r.observingPhrase()
	case v1alpha1.PhaseHalted:
		return r.haltedPhrase()
	}

	// In the other phases, a rollback or a fault comes first.
	if r.serving.RedeployingPrevious {
		return r.redeploymentPhrase()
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
	if blocker := r.firstBlocker(); blocker != nil {
		return blocker.Problem
	}

	switch r.status.Phase {
	case v1alpha1.PhasePaused:
		return "spec.paused to be set to false"
	case v1alpha1.PhasePreparing:
		return r.preparingPhrase()
	case v1alpha1.PhaseTesting:
		return r.testingPhrase()
	case v1alpha1.PhaseAwaitingApproval:
		return r.gatePhrase() + r.riskSuffix()
	case v1alpha1.PhaseStable, v1alpha1.PhaseUnavailable:
		return r.activeRevisionPhrase()
	}
	return ""
}

// observingPhrase says what the Release waits for in the phase Observing.
func (r *report) observingPhrase() string {
	if sw := r.status.Switch; sw != nil && r.traffic.IsOverlapping() {
		return fmt.Sprintf("%s in which the Services select both colors", wording.Seconds(sw.OverlapSeconds))
	}
	phrase := r.endOfObservationPhrase()
	if r.candidate.MayContinue() && r.serving.RollbackTarget() != nil && !r.status.Active.Irreversible {
		return phrase + " (the next revision starts afterward, or after a rollback)"
	}
	return phrase
}

// endOfObservationPhrase says what has to happen before the observation ends.
func (r *report) endOfObservationPhrase() string {
	active := r.status.Active
	inconclusive := r.serving.Checks.First(active.Digest, v1alpha1.CheckInconclusive)
	timeIsOver := active.ObservedSeconds == active.ObservationSeconds
	switch {
	case r.in.IsScaledToZero():
		return "the Release to be scaled up, because time without Pods does not count as observation"
	case r.serving.ServiceWithoutActivePods() != "":
		return "Service " + r.serving.ServiceWithoutActivePods() +
			" to select the active Pods, because time without requests does not count"
	case active.FailureTime != nil:
		return fmt.Sprintf("the failing revision%s to recover, or a rollback", r.in.InColorPhrase(active.Color))
	case inconclusive != nil:
		return fmt.Sprintf("a result of check %s to continue the observation", inconclusive.Name)
	case r.serving.Parts.WaitingFor != "":
		return r.serving.Parts.WaitingFor
	case r.lacksSomePods(active.Color):
		return fmt.Sprintf("%s of observation, and more Pods of %s%s",
			wording.Seconds(active.ObservationSeconds), active.Color, r.in.TroubleSuffix(active.Color))
	case timeIsOver && r.serving.JobCheckInState(v1alpha1.CheckRunning) != "":
		return "the Job of check " + r.serving.JobCheckInState(v1alpha1.CheckRunning)
	case timeIsOver && r.serving.StartingPod() != "":
		return fmt.Sprintf("Pod %s to become ready", r.serving.StartingPod())
	}
	return fmt.Sprintf("%s of observation", wording.Seconds(active.ObservationSeconds))
}

// lacksSomePods reports whether a color has a ready Pod, while other Pods have trouble.
func (r *report) lacksSomePods(color v1alpha1.Color) bool {
	return r.in.Deployment(color).Ready > 0 && r.in.TroubleSuffix(color) != ""
}

// haltedPhrase says how people can continue after a candidate was halted or vetoed.
func (r *report) haltedPhrase() string {
	cand := r.status.Candidate
	halted := cand.Halted
	vetoes := r.gate.Verdict.Vetoes
	if halted != nil && halted.Retryable() && len(vetoes) == 0 {
		why := haltReasonPhrases[halted.Reason]
		if halted.Reason == v1alpha1.ReasonProgressDeadlineExceeded {
			why += r.in.TroubleSuffix(cand.Color)
		}
		return "a new version or a retry (" + why + ")"
	}
	if halted != nil && !halted.Retryable() {
		return "a new version (" + haltReasonPhrases[halted.Reason] + ")"
	}
	return "a new version, or " + text.List(vetoes) + " to withdraw the veto"
}

// haltReasonPhrases has the reasons why the operator halts a candidate, in words.
var haltReasonPhrases = map[string]string{
	v1alpha1.ReasonRolledBack:               "rolled back",
	v1alpha1.ReasonAborted:                  "aborted",
	v1alpha1.ReasonCheckFailed:              "check failed",
	v1alpha1.ReasonProgressDeadlineExceeded: "not ready in time",
	v1alpha1.ReasonStepFailed:               "step failed",
	v1alpha1.ReasonImageDigestLost:          "admission removed an image digest",
}

// redeploymentPhrase says what a rollback waits for while the operator deploys the previous revision again.
func (r *report) redeploymentPhrase() string {
	idle := r.candidate.IdleColor()
	deployment := r.in.Deployment(idle)
	if deployment.Total == deployment.Updated {
		if wait := effect.WaitForOutdatedPod(deployment); wait != nil {
			return wait.Problem
		}
	}
	alternative := ""
	if cand := r.status.Candidate; cand != nil && cand.Halted == nil && !r.serving.SpecIsRollbackTarget {
		alternative = " (to start the candidate instead, withdraw the request)"
	}
	return fmt.Sprintf("the Pods of %s for the rollback to %s%s%s",
		idle, wording.ShortDigest(r.serving.Active.Replaced), alternative, r.in.TroubleSuffix(idle))
}

// preparingPhrase says what the Release waits for in the phase Preparing.
func (r *report) preparingPhrase() string {
	cand := r.status.Candidate
	if cand != nil && r.candidate.HasScaledUp() && cand.ReadyTime == nil {
		return r.candidate.WaitForScaleUp().Problem
	}
	if delay := cmp.Or(r.candidate.WaitBeforeDeploying(), r.candidate.WaitForPins()); delay != nil {
		return delay.Problem
	}
	if cand == nil {
		return ""
	}
	pods := "the Pods of " + string(cand.Color)
	deployment := r.in.Deployment(cand.Color)
	if deployment.IsComplete(r.candidate.DesiredReplicas()) {
		return cmp.Or(r.candidate.WaitForApprovedImages().Phrase(), effect.WaitForOutdatedPod(deployment).Phrase(), pods)
	}
	return pods + r.in.TroubleOrInitSuffix(cand.Color)
}

// testingPhrase says what the Release waits for in the phase Testing.
func (r *report) testingPhrase() string {
	if alarm := r.candidate.Output().FirstWait(effect.Alarm); alarm != nil {
		return alarm.Problem
	}
	if r.status.Candidate.TestTime != nil {
		return r.gatePhrase() // a rollback is being undone
	}
	return "the checks before the switch" + r.candidate.OnAllPodsPhrase()
}

// activeRevisionPhrase says what a Release without a candidate waits for. It is usually empty.
func (r *report) activeRevisionPhrase() string {
	active := r.status.Active
	switch {
	case active.Failed != "":
		return "a fixed template, because the active revision failed"
	case active.Restart.InProgress():
		return fmt.Sprintf("the Pods of %s to restart", active.Color)
	case r.lacksSomePods(active.Color):
		return fmt.Sprintf("more Pods of %s%s", active.Color, r.in.TroubleSuffix(active.Color))
	case len(r.status.Reviews) > 0:
		return r.gate.WaitForPeople().Problem
	case r.firstFault() != nil:
		return r.firstFault().Problem
	case r.serving.Parts.WorkerOutage != "" && !r.isUnavailable():
		return r.serving.Parts.WaitingFor
	}
	return ""
}

// gatePhrase says which approvals are missing, or what else blocks the promotion.
func (r *report) gatePhrase() string {
	verdict := r.gate.Verdict
	switch {
	case r.gate.PromotionReason() != "" && r.candidate.WaitForTrafficToLeave() != nil:
		return r.candidate.WaitForTrafficToLeave().Problem
	case r.waitsForSelfTest() && r.in.SelfTest.Untested:
		return "the gate to be verified (" + v1alpha1.ReasonGateNotVerified + ")"
	case r.waitsForSelfTest():
		return "the gate to be fixed (" + v1alpha1.ReasonGateBroken + ")"
	case r.gate.AwaitsAttestations():
		return "the operator to read the ConfigMaps with the label " + v1alpha1.AttestationLabel
	case r.gate.PromotionReason() != "" || verdict.Outcome == approval.Approved:
		return r.gate.Obstacle().Phrase()
	case r.gate.LoneRequest != nil && verdict.BreakGlassHelps():
		return "a second person to request break-glass (an author is unknown)"
	case verdict.Reason == v1alpha1.ReasonNoPolicy:
		return "an ApprovalPolicy with rules for this namespace"
	case verdict.Outcome == approval.Blocked:
		return "a change with known authors"
	case verdict.Reason == v1alpha1.ReasonAttestationMissing:
		return r.attestationPhrase()
	case verdict.Reason == v1alpha1.ReasonChangeFreeze:
		return "the end of " + r.changeFreezePhrase()
	case verdict.Reason == v1alpha1.ReasonOutsideWindow && verdict.OpensAt.IsZero():
		return "the change windows of the policies to be fixed"
	case verdict.Reason == v1alpha1.ReasonOutsideWindow:
		if at := approval.FormatOpeningTime(r.in.Policies, verdict.OpensAt); at != "" {
			return "the next change window at " + at
		}
		return "the next change window"
	case verdict.Reason == v1alpha1.ReasonPreconditionNotMet:
		if unmet := r.gate.UnmetPrecondition(); unmet != nil {
			return "a yes from precondition " + unmet.Name
		}
		return "the answers of the preconditions"
	case verdict.Reason == v1alpha1.ReasonUnsatisfiable:
		return "more people who may approve: " + r.missingSeatsPhrase()
	}
	if len(r.status.Reviews) > 0 {
		return r.missingSeatsPhrase() + "; " + r.gate.WaitForPeople().Problem
	}
	return r.missingSeatsPhrase()
}

// attestationPhrase names the first subject without a valid attestation.
func (r *report) attestationPhrase() string {
	for _, provenance := range r.status.Candidate.Provenance {
		if provenance.Problem != "" && !provenance.VotesSuffice {
			return "a valid attestation of " + approval.ShortSubject(provenance.Subject)
		}
	}
	return "valid attestations"
}

// missingSeatsPhrase lists the missing approvals, with the people who can give them: "2 approvals from sre or alice".
func (r *report) missingSeatsPhrase() string {
	phrases := make([]string, 0, len(r.gate.Verdict.Missing))
	for _, missing := range r.gate.Verdict.Missing {
		noun := "approval"
		why := ""
		if missing.Rule == approval.RuleUnknownAuthor {
			noun = "extra approval"
			why = " (an author is unknown)"
		}
		phrase := fmt.Sprintf("%d %s", missing.Count, noun)
		if missing.Count != 1 {
			phrase += "s"
		}
		if approvers := slices.Concat(missing.Groups, missing.Users); len(approvers) > 0 {
			phrase += " from " + strings.Join(approvers, " or ")
		} else {
			phrase += " for rule " + cmp.Or(missing.Rule, missing.Policy)
		}
		phrases = append(phrases, phrase+why)
	}
	return strings.Join(phrases, "; ")
}

// changeFreezePhrase names the policy that forbids promotions now, and its reason. If several policies do, it names
// the first by name, as the condition does.
func (r *report) changeFreezePhrase() string {
	policies := slices.DeleteFunc(slices.Clone(r.in.Policies), func(policy approval.Policy) bool { return policy.ChangeFreeze == "" })
	slices.SortStableFunc(policies, func(a, b approval.Policy) int { return cmp.Compare(a.Name, b.Name) })
	if len(policies) == 0 {
		return "the change freeze"
	}
	return fmt.Sprintf("the change freeze of policy %s (%s)", policies[0].Name, policies[0].ChangeFreeze)
}

// riskSuffix warns approvers of a candidate that was rolled back before, or that cannot be rolled back.
func (r *report) riskSuffix() string {
	hasNoRollbackTarget := r.status.Active == nil && r.status.Adopted == nil
	servesOtherPods := func(svc world.Service) bool { return svc.Endpoints.Other > 0 }
	switch {
	case r.rolledBackNote() != "":
		return " (the same spec was rolled back)"
	case r.in.Spec.Written.Irreversible:
		return " (irreversible)"
	case hasNoRollbackTarget && slices.ContainsFunc(r.in.Services, servesOtherPods):
		return " (no rollback is possible: name the Deployment that serves now in spec.workloadRef)"
	}
	return ""
}
