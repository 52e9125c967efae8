// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// finding is a condition before it is written to the status.
type finding struct {
	status  metav1.ConditionStatus
	reason  string
	message string
}

func yes(reason, message string) finding { return finding{metav1.ConditionTrue, reason, message} }

func no(reason, message string) finding { return finding{metav1.ConditionFalse, reason, message} }

func unknown(reason, message string) finding {
	return finding{metav1.ConditionUnknown, reason, message}
}

// conditions sets all conditions as kstatus and Flux expect them. Reconciling, Stalled and
// Paused exist only while they are true, never the first two together, and Ready is False
// beside either of them.
func (r *report) conditions() {
	if r.in.IsDeleting() {
		r.st.Conditions = slices.DeleteFunc(r.st.Conditions, func(c metav1.Condition) bool {
			return c.Type != v1alpha1.ConditionReady && c.Type != v1alpha1.ConditionReconciling
		})
		deleting := "Kubernetes is deleting the Release. The application keeps running as long as one of its Services exists"
		r.set(v1alpha1.ConditionReady, no(v1alpha1.ReasonProgressing, deleting))
		r.set(v1alpha1.ConditionReconciling, yes(v1alpha1.ReasonProgressing, deleting))
		return
	}
	r.set(v1alpha1.ConditionReady, r.ready())
	r.setIfTrue(v1alpha1.ConditionReconciling, r.reconciling())
	r.setIfTrue(v1alpha1.ConditionStalled, r.stalled())
	r.setIfTrue(v1alpha1.ConditionPaused, r.paused())
	r.setIfTrue(v1alpha1.ConditionReviewPending, r.reviewPending())
	r.set(v1alpha1.ConditionReleased, r.released())
	r.set(v1alpha1.ConditionAvailable, r.available())
	r.set(v1alpha1.ConditionApproved, r.approved())
}

// ReportReadFailure returns the decision for a Release whose objects the operator cannot read. It only says so in the status.
func ReportReadFailure(rel *v1alpha1.Release, why string, now time.Time) effect.Decision {
	in := &world.World{Now: now, Release: *rel}
	r := &report{in: in, out: effect.NewOutput(in), st: *rel.Status.DeepCopy()}
	if was := meta.FindStatusCondition(r.st.Conditions, v1alpha1.ConditionStalled); was != nil && was.Reason == v1alpha1.ReasonReadFailed {
		return effect.Decision{Status: r.st} // the error can differ each time
	}
	if r.st.ObservedGeneration <= 0 {
		r.st.ObservedGeneration = rel.Generation
	}
	r.in.Release.Generation = r.st.ObservedGeneration // the other conditions still describe that one
	message := "The operator cannot read the objects of the Release, so it neither promotes nor rolls back: " + why
	r.st.WaitingFor = text.Clip("the API server to answer a read: "+why, 256)
	r.set(v1alpha1.ConditionReady, no(v1alpha1.ReasonReadFailed, message))
	r.set(v1alpha1.ConditionAvailable, unknown(v1alpha1.ReasonReadFailed, message))
	r.set(v1alpha1.ConditionStalled, yes(v1alpha1.ReasonReadFailed, message))
	meta.RemoveStatusCondition(&r.st.Conditions, v1alpha1.ConditionReconciling)
	return effect.Decision{Status: r.st, Events: []effect.Event{{Warning: true, Reason: effect.EventStalled, Message: text.Clip(message, 1024)}}}
}

func (r *report) set(kind string, c finding) {
	if kind == v1alpha1.ConditionReady && r.st.WaitingFor != "" {
		r.st.WaitingReason = c.reason
	}
	meta.SetStatusCondition(&r.st.Conditions, metav1.Condition{
		Type: kind, Status: c.status, Reason: c.reason, Message: text.Clip(c.message, 1024),
		ObservedGeneration: r.in.Release.Generation, LastTransitionTime: r.in.Timestamp(),
	})
}

func (r *report) setIfTrue(kind string, c finding) {
	if c.status == metav1.ConditionTrue {
		r.set(kind, c)
		return
	}
	meta.RemoveStatusCondition(&r.st.Conditions, kind)
}

func (r *report) ready() finding {
	stalled := r.stalled()
	switch outage := r.unavailable() && r.firstFault() == nil && r.rollbackRefused() == ""; {
	case r.st.Phase == v1alpha1.PhaseRollingBack && r.rollbackRefused() == "":
		return no(v1alpha1.ReasonRollingBack, r.st.Switch.Message)
	case outage && r.in.HasNoServices():
		return r.partsAvailable()
	case outage:
		return no(v1alpha1.ReasonUnavailable, fmt.Sprintf("No Pod of the active revision in %s is ready. Check its Pods: %s",
			r.st.Active.Color, r.in.PodsCommand(r.st.Active.Color)))
	case stalled.status == metav1.ConditionTrue:
		return no(stalled.reason, stalled.message)
	}
	switch parts := r.serving.Parts; {
	case r.st.Phase == v1alpha1.PhaseObserving && parts.WaitingFor != "":
		return no(v1alpha1.ReasonProgressing, "Waiting for "+parts.WaitingFor)
	case parts.WorkerOutage != "" && r.reconciling().status != metav1.ConditionTrue:
		return no(v1alpha1.ReasonUnavailable, parts.WorkerOutage)
	}
	if phase := r.st.Phase; r.in.IsScaledToZero() && (phase == v1alpha1.PhaseStable || phase == v1alpha1.PhaseObserving) {
		return yes(v1alpha1.ReasonScaledToZero, scaledToZero)
	}
	switch r.st.Phase {
	case v1alpha1.PhasePaused:
		if r.st.Active == nil {
			return r.unlessFirst(yes(v1alpha1.ReasonPaused, "The Release is paused"))
		}
		return yes(v1alpha1.ReasonPaused, "The Release is paused. The active revision keeps serving")
	case v1alpha1.PhaseAwaitingApproval:
		return r.unlessFirst(yes(v1alpha1.ReasonAwaitingApproval, r.approved().message))
	case v1alpha1.PhaseStable:
		return yes(v1alpha1.ReasonServing, "The newest revision "+r.in.ServesPhrase())
	case v1alpha1.PhaseObserving:
		if why := r.serving.Checks.Inconclusive(r.st.Active.Digest); why != "" {
			return yes(v1alpha1.ReasonChecksInconclusive, why+". The observation continues until every check passes")
		}
		return yes(v1alpha1.ReasonServing, "The newest revision "+r.in.ServesPhrase()+" and is under observation")
	case v1alpha1.PhaseTesting:
		if why := r.candidate.Checks.Inconclusive(r.st.Candidate.Digest); why != "" {
			return no(v1alpha1.ReasonChecksInconclusive, why)
		}
	}
	return no(v1alpha1.ReasonProgressing, r.inProgress())
}

const scaledToZero = "The Release is scaled to zero, so the active revision has no Pods and serves no traffic"

// inProgress says what the operator is waiting for.
func (r *report) inProgress() string {
	if r.st.WaitingFor == "" {
		return "The operator is working on the Release"
	}
	return "Waiting for " + r.st.WaitingFor
}

// unlessFirst keeps a Release without any promoted revision from being Ready.
func (r *report) unlessFirst(c finding) finding {
	if r.st.Active == nil {
		return no(v1alpha1.ReasonNothingPromoted, "No revision has been promoted yet. "+c.message)
	}
	return c
}

func (r *report) reconciling() finding {
	switch r.st.Phase {
	case v1alpha1.PhaseRollingBack:
		if r.rollbackRefused() == "" {
			return yes(v1alpha1.ReasonRollingBack, "The operator is moving traffic back to the previous revision")
		}
	case v1alpha1.PhaseSwitching, v1alpha1.PhasePreparing, v1alpha1.PhaseTesting, v1alpha1.PhaseRunningSteps:
		if r.stalled().status != metav1.ConditionTrue {
			return yes(v1alpha1.ReasonProgressing, r.inProgress())
		}
	}
	return finding{}
}

func (r *report) stalled() finding {
	c := r.st.Candidate
	switch {
	case r.rollbackRefused() != "":
		return yes(v1alpha1.ReasonWriteRefused, "The API server refuses a write of the rollback. Fix the cause, and the rollback continues: "+r.rollbackRefused())
	case r.st.Phase == v1alpha1.PhaseRollingBack: // it continues whatever else is wrong
	case r.firstFault() != nil:
		return yes(r.firstFault().Reason, r.firstFault().String())
	case r.st.Active != nil && r.st.Active.Failed != "":
		return yes(v1alpha1.ReasonRollbackImpossible, text.Clip(r.st.Active.Failed, 700)+". The operator could not roll back. Apply a fixed template")
	case c != nil && c.Halted != nil:
		return yes(c.Halted.Reason, c.Halted.Message)
	case r.gate.Verdict.Outcome == approval.Rejected:
		return yes(v1alpha1.ReasonRejected, r.gate.Verdict.Message)
	case r.gate.Verdict.Outcome == approval.Blocked && c != nil && c.Digest != "" && r.gate.PromotionReason() == "":
		return yes(r.gate.Verdict.Reason, r.blockedMessage())
	case r.gateUnverified() && !r.in.SelfTest.Untested:
		return yes(v1alpha1.ReasonGateBroken, r.gateMessage())
	}
	return finding{}
}

// rollbackRefused is the refusal that keeps a rollback from changing its Services, or empty. A refusal from before the
// rollback can be about any write.
func (r *report) rollbackRefused() string {
	if was, sw := r.in.Release.Status.Switch, r.traffic.PatchingSwitch(); r.st.Phase == v1alpha1.PhaseRollingBack && sw != nil && was != nil && was.Epoch == sw.Epoch {
		return r.in.RefusedWrite
	}
	return ""
}

// gateUnverified reports whether people agreed to the promotion, but the gate is not verified.
func (r *report) gateUnverified() bool {
	return (r.gate.Verdict.Outcome == approval.Approved || r.gate.PromotionReason() != "") && !r.in.SelfTest.Intact
}

func (r *report) gateMessage() string {
	if r.in.SelfTest.Untested {
		return "The approval gate is not verified yet, so the operator promotes nothing: " + r.in.SelfTest.Why
	}
	return "The approval gate is broken, so the operator promotes nothing: " + r.in.SelfTest.Why
}

// gateReason distinguishes a missing guard from one that could not be tested.
func (r *report) gateReason() string {
	if r.in.SelfTest.Untested {
		return v1alpha1.ReasonGateNotVerified
	}
	return v1alpha1.ReasonGateBroken
}

// blockedMessage adds why the authors are unknown. Only the reader of the receipts knows.
func (r *report) blockedMessage() string {
	if r.gate.Verdict.Reason == v1alpha1.ReasonAuthorsUnknown && r.in.Authors.Why != "" {
		return r.gate.Verdict.Message + " (" + r.in.Authors.Why + ")"
	}
	return r.gate.Verdict.Message
}

func (r *report) paused() finding {
	if r.in.Spec.Written.Paused {
		return yes(v1alpha1.ReasonPaused, "spec.paused is true, so the operator prepares and promotes no candidate. Rollbacks still work")
	}
	return finding{}
}

func (r *report) released() finding {
	if a := r.st.Active; a != nil && a.RevisionHash == r.in.RevisionHash && len(r.in.SpecProblems) == 0 && r.st.Phase != v1alpha1.PhaseSwitching {
		if r.in.IsScaledToZero() {
			return yes(v1alpha1.ReasonServing, "The newest revision is active, but scaled to zero")
		}
		return yes(v1alpha1.ReasonServing, "The newest revision "+r.in.ServesPhrase())
	}
	if s := r.stalled(); s.status == metav1.ConditionTrue {
		return no(s.reason, s.message)
	}
	if r.st.Phase == v1alpha1.PhaseAwaitingApproval {
		return no(v1alpha1.ReasonAwaitingApproval, r.approved().message)
	}
	return no(v1alpha1.ReasonProgressing, "The newest revision does not serve traffic yet. "+r.inProgress())
}

func (r *report) available() finding {
	a := r.st.Active
	switch {
	case r.in.HasNoServices():
		return r.partsAvailable()
	case r.in.Restore != nil:
		return r.restoredAvailable()
	case a == nil && r.serving.AdoptedServes():
		return yes(v1alpha1.ReasonAdoptedServing, fmt.Sprintf("The adopted Deployment %s serves traffic, because no revision has been promoted yet", r.st.Adopted.Name))
	case a == nil && r.earlierPods() != "":
		return yes(v1alpha1.ReasonAdoptedServing, r.earlierPods())
	case a == nil:
		return no(v1alpha1.ReasonNothingPromoted, "No revision has been promoted yet, so the Services have no endpoints")
	case r.in.IsScaledToZero():
		return no(v1alpha1.ReasonScaledToZero, scaledToZero)
	}
	for i := range r.in.Services {
		svc := &r.in.Services[i]
		if r.in.MayWriteSelector(svc) && r.st.Active.Routes(svc.Name) && svc.Endpoints.Of(a.Color) <= svc.Endpoints.Terminating {
			return no(v1alpha1.ReasonUnavailable, fmt.Sprintf("Service %s has no ready endpoint in %s", svc.Name, a.Color))
		}
	}
	for _, ref := range r.in.Spec.Written.Services {
		if svc := r.in.Service(ref.Name); a.RevisionHash == r.in.RevisionHash && svc != nil && svc.Exists && !a.Routes(ref.Name) {
			return no(v1alpha1.ReasonUnavailable, fmt.Sprintf("Service %s gets no traffic, because somebody created it again with "+
				"ports that are not approved. Change the template of the Release, and get that approved", ref.Name))
		}
	}
	if why := r.serving.Checks.Failed(a.Digest); why != "" {
		return no(v1alpha1.ReasonCheckFailed, why)
	}
	if doubt := cmp.Or(r.foreignTraffic(), r.serving.UnreachableCheck); doubt != nil {
		return unknown(doubt.Reason, doubt.String())
	}
	if why := r.serving.Checks.Inconclusive(a.Digest); why != "" && a.CompletionTime != nil {
		return yes(v1alpha1.ReasonChecksInconclusive, why+". The observation ended without a result, because a newer revision waited")
	}
	return yes(v1alpha1.ReasonServing, text.Sentences(fmt.Sprintf("Revision %s in %s serves traffic", text.Short(a.Digest), a.Color), r.draining()))
}

// EarlierPods says which Pods from before this Release serve traffic: those of a deleted
// Release with the same name, or those that a Service selected before. It is empty when
// there are none.
func (r *report) earlierPods() string {
	for _, ref := range r.in.Spec.Written.Services {
		svc := r.in.Service(ref.Name)
		if svc == nil || !r.in.MayWriteSelector(svc) {
			continue
		}
		for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
			if svc.Color == c && svc.Endpoints.Of(c) > 0 && r.in.MayServe(r.st.Active, c) {
				return fmt.Sprintf("Deployment %s of an earlier Release still serves Service %s, because no revision has been promoted yet", world.DeploymentName(r.in.Release.Name, c), svc.Name)
			}
		}
		if svc.Color == "" && svc.Endpoints.Other > 0 {
			return fmt.Sprintf("Service %s still sends traffic to the Pods that it selected before, because no revision has been promoted yet", svc.Name)
		}
	}
	return ""
}

func (r *report) approved() finding {
	c := r.st.Candidate
	switch {
	case c == nil:
		return unknown(v1alpha1.ReasonNoCandidate, "There is no candidate")
	case r.serving.SpecIsRollbackTarget:
		return unknown(v1alpha1.ReasonNoCandidate, "Somebody applied the previous revision. That is a rollback, which needs no approval")
	case c.Digest == "":
		return no(v1alpha1.ReasonProgressing, "The candidate has no digest yet. You can vote when the operator has created its Deployment")
	case c.SpecHash != r.in.SpecHash:
		return no(v1alpha1.ReasonProgressing, "Nobody can vote, because the candidate is from an earlier spec. The operator has not prepared the current one yet")
	case r.gateUnverified():
		return no(r.gateReason(), r.gateMessage())
	case r.gate.PromotionReason() == v1alpha1.SwitchUndo:
		return yes(v1alpha1.ReasonRollbackUndone, r.st.RolledBack.AskedBy+" undoes the rollback of this revision, which people have approved before")
	case r.gate.PromotionReason() == v1alpha1.SwitchBreakGlass:
		return yes(v1alpha1.ReasonBreakGlass, fmt.Sprintf("%s promotes the candidate with break-glass (%q: %q)", r.gate.BreakGlass.User, r.gate.BreakGlass.Ticket, r.gate.BreakGlass.Reason))
	case r.gate.Verdict.Outcome == approval.Approved && r.gate.PromotionReason() == "" && len(r.st.Reviews) > 0:
		return no(v1alpha1.ReasonReviewPending, "All required approvals are there, but a review is missing. "+r.reviewPending().message)
	case r.gate.Verdict.Outcome == approval.Approved:
		return yes(v1alpha1.ReasonQuorumMet, "All required approvals are there")
	case r.votesHelp():
		return no(r.gate.Verdict.Reason, text.Sentences(r.gate.Verdict.Message, r.rolledBackNote(), r.configNote(), r.in.IrreversibleWarning(), r.breakGlassMessage(),
			"To approve: "+r.in.AnnotateCommand(v1alpha1.VotePrefix+"YOUR-NAME="+c.Digest)))
	}
	return no(r.gate.Verdict.Reason, r.blockedMessage())
}

// votesHelp reports whether the candidate needs more votes. A change freeze does not matter.
func (r *report) votesHelp() bool {
	v := r.gate.Verdict
	return v.Outcome == approval.Pending && !v.QuorumMet && v.Reason != v1alpha1.ReasonUnsatisfiable && v.Reason != v1alpha1.ReasonAttestationMissing
}

// foreignTraffic returns what takes traffic from a Service of the active revision, or nil.
func (r *report) foreignTraffic() *effect.Wait {
	for i := range r.in.Services {
		if svc := &r.in.Services[i]; r.st.Active.Routes(svc.Name) && svc.ForeignEndpoints != "" {
			return effect.ForeignEndpoints(r.in.Release.Namespace, svc.Name, svc.ForeignEndpoints)
		}
	}
	if a := r.st.Active; a != nil && r.traffic.SwitchInFlight() == nil {
		if pod := r.in.Deployment(a.Color).OutdatedPod(world.Pod.IsServing); pod != nil {
			return effect.NewWait(v1alpha1.ReasonForeignEndpoints, "Pod %s gets traffic, but it does not run the active revision", pod.Name).Advise("The operator deletes it")
		}
	}
	return nil
}

// reviewPending says which use of break-glass needs a review, by whom and how.
func (r *report) reviewPending() finding {
	if len(r.st.Reviews) == 0 {
		return finding{}
	}
	first, reason := r.st.Reviews[0], v1alpha1.ReasonReviewPending
	if slices.ContainsFunc(r.st.Reviews, func(ref v1alpha1.PendingReview) bool { return ref.Overdue }) {
		reason = v1alpha1.ReasonReviewOverdue
	}
	return yes(reason, fmt.Sprintf(
		"The break-glass by %s (%s: %s) needs a review. Until then, approvals cannot promote another candidate. An approver who did not change the revision runs: %s",
		first.By, first.Ticket, first.Reason, r.in.ReviewCommand(first.ID)))
}

// breakGlassMessage says why the first break-glass request does not count.
func (r *report) breakGlassMessage() string {
	if len(r.gate.IgnoredRequests) == 0 {
		return ""
	}
	return r.gate.IgnoredRequests[0].String()
}

// rolledBackNote warns approvers if the candidate has the spec of the revision that was rolled back. A changed Secret is
// enough to make such a candidate.
func (r *report) rolledBackNote() string {
	if back, c := r.st.RolledBack, r.st.Candidate; back != nil && c != nil && back.HasSpecHash(c.SpecHash) && slices.Equal(back.Sources, c.Sources) {
		return "A revision with the same spec was rolled back"
	}
	return ""
}

// configNote tells approvers about changes that the Release does not show.
func (r *report) configNote() string {
	if live := r.in.Config.Live; len(live) > 0 {
		return fmt.Sprintf("Approvals do not cover the data of %s %s, which is not copied", live[0].Kind, live[0].Name)
	}
	if c := r.st.Candidate; c != nil && c.UnknownAuthor.Is(v1alpha1.CauseReverted) {
		return "Somebody changed " + c.UnknownAuthor.String()
	}
	if changed := r.in.ChangedConfig(r.st.Active); len(changed) > 0 {
		ref := changed[0].ConfigRef
		if c := r.st.Candidate; c != nil && c.UnknownAuthor.Is(v1alpha1.CauseChanged) { // the sentence before this one speaks of that author
			ref.Kind, ref.Name = c.UnknownAuthor.Kind, c.UnknownAuthor.Name
		}
		return fmt.Sprintf("%s %s is new or has changed since the last promotion", ref.Kind, ref.Name)
	}
	return ""
}

// restoredAvailable says whether the revision from a backup serves traffic.
func (r *report) restoredAvailable() finding {
	color := r.in.Restore.Color
	if slices.ContainsFunc(r.in.Services, func(svc world.Service) bool { return svc.Endpoints.Of(color) > svc.Endpoints.Terminating }) {
		return yes(v1alpha1.ReasonRestorePending, fmt.Sprintf("The restored Pods in %s serve traffic", color))
	}
	return no(v1alpha1.ReasonRestorePending, fmt.Sprintf("No restored Pod in %s is ready%s", color, r.in.TroubleSuffix(color)))
}
