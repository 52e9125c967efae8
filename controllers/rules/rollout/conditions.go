// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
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
func no(reason, message string) finding  { return finding{metav1.ConditionFalse, reason, message} }
func open(reason, message string) finding {
	return finding{metav1.ConditionUnknown, reason, message}
}

// conditions sets all conditions as kstatus and Flux expect them. Reconciling, Stalled and
// Paused exist only while they are true, never the first two together, and Ready is False
// beside either of them.
func (p *plan) conditions() {
	if p.Release.DeletionTimestamp != nil {
		p.st.Conditions = slices.DeleteFunc(p.st.Conditions, func(c metav1.Condition) bool {
			return c.Type != v1alpha1.ConditionReady && c.Type != v1alpha1.ConditionReconciling
		})
		deleting := "Kubernetes is deleting the Release. " + p.traffic.deletionEffect()
		p.set(v1alpha1.ConditionReady, no(v1alpha1.ReasonProgressing, deleting))
		p.set(v1alpha1.ConditionReconciling, yes(v1alpha1.ReasonProgressing, deleting))
		return
	}
	p.set(v1alpha1.ConditionReady, p.ready())
	p.setIfTrue(v1alpha1.ConditionReconciling, p.reconciling())
	p.setIfTrue(v1alpha1.ConditionStalled, p.stalled())
	p.setIfTrue(v1alpha1.ConditionPaused, p.paused())
	p.setIfTrue(v1alpha1.ConditionReviewPending, p.reviewPending())
	p.set(v1alpha1.ConditionReleased, p.released())
	p.set(v1alpha1.ConditionAvailable, p.available())
	p.set(v1alpha1.ConditionApproved, p.approved())
}

// Unread returns the decision for a Release whose objects the operator cannot read. It only says so in the status.
func Unread(rel *v1alpha1.Release, why string, now time.Time) Decision {
	p := &plan{World: &World{Now: now, Release: *rel}, st: *rel.Status.DeepCopy()}
	if was := meta.FindStatusCondition(p.st.Conditions, v1alpha1.ConditionStalled); was != nil && was.Reason == v1alpha1.ReasonReadFailed {
		return Decision{Status: p.st} // the error can differ each time
	}
	message := "The operator cannot read the objects of the Release, so it neither promotes nor rolls back: " + why
	p.st.WaitingFor = clip("the API server to answer a read: "+why, 256)
	p.set(v1alpha1.ConditionReady, no(v1alpha1.ReasonReadFailed, message))
	p.set(v1alpha1.ConditionAvailable, open(v1alpha1.ReasonReadFailed, message))
	p.set(v1alpha1.ConditionStalled, yes(v1alpha1.ReasonReadFailed, message))
	meta.RemoveStatusCondition(&p.st.Conditions, v1alpha1.ConditionReconciling)
	return Decision{Status: p.st, Notices: []Notice{{Warning: true, Reason: NoticeStalled, Message: clip(message, 1024)}}}
}

func (p *plan) set(kind string, c finding) {
	meta.SetStatusCondition(&p.st.Conditions, metav1.Condition{
		Type: kind, Status: c.status, Reason: c.reason, Message: clip(c.message, 1024),
		ObservedGeneration: p.Release.Generation, LastTransitionTime: p.now(),
	})
}

func (p *plan) setIfTrue(kind string, c finding) {
	if c.status == metav1.ConditionTrue {
		p.set(kind, c)
		return
	}
	meta.RemoveStatusCondition(&p.st.Conditions, kind)
}

func (p *plan) ready() finding {
	switch {
	case p.rollbackRefused() != "":
		return no(v1alpha1.ReasonWriteRefused, p.stalled().message)
	case p.st.Phase == v1alpha1.PhaseRollingBack:
		return no(v1alpha1.ReasonRollingBack, p.st.Switch.Message)
	case len(p.faults()) > 0:
		return no(p.faults()[0].reason, p.faults()[0].message)
	case p.unavailable():
		return no(v1alpha1.ReasonUnavailable, fmt.Sprintf("No Pod of the active revision in %s is ready. Check its Pods: %s",
			p.st.Active.Color, p.lookAt(p.st.Active.Content)))
	case p.st.Active != nil && p.st.Active.Failed != "":
		return no(v1alpha1.ReasonRollbackImpossible, p.failedMessage())
	}
	if s := p.stalled(); s.status == metav1.ConditionTrue {
		return no(s.reason, s.message)
	}
	switch p.st.Phase {
	case v1alpha1.PhasePaused:
		if p.st.Active == nil {
			return p.unlessFirst(yes(v1alpha1.ReasonPaused, "The Release is paused"))
		}
		return yes(v1alpha1.ReasonPaused, "The Release is paused. The active revision keeps serving")
	case v1alpha1.PhaseAwaitingApproval:
		return p.unlessFirst(yes(v1alpha1.ReasonAwaitingApproval, p.approved().message))
	case v1alpha1.PhaseStable:
		return yes(v1alpha1.ReasonServing, "The newest revision serves traffic")
	case v1alpha1.PhaseObserving:
		if why := p.serving.checks.inconclusive(p.st.Active.Digest); why != "" {
			return yes(v1alpha1.ReasonChecksInconclusive, why+". The observation continues until every check passes")
		}
		return yes(v1alpha1.ReasonObserving, "The newest revision serves traffic and is under observation")
	case v1alpha1.PhaseTesting:
		if why := p.candidate.checks.inconclusive(p.st.Candidate.Digest); why != "" {
			return no(v1alpha1.ReasonChecksInconclusive, why)
		}
	}
	return no(v1alpha1.ReasonProgressing, p.inProgress())
}

// inProgress says what the operator is waiting for.
func (p *plan) inProgress() string {
	if p.st.WaitingFor == "" {
		return "The operator is working on the Release"
	}
	return "Waiting for " + p.st.WaitingFor
}

// unlessFirst keeps a Release without any promoted revision from being Ready.
func (p *plan) unlessFirst(c finding) finding {
	if p.st.Active == nil {
		return no(v1alpha1.ReasonNothingPromoted, "No revision has been promoted yet. "+c.message)
	}
	return c
}

func (p *plan) failedMessage() string {
	return clip(p.st.Active.Failed, 700) + ". The operator could not roll back. Apply a fixed template"
}

func (p *plan) reconciling() finding {
	switch p.st.Phase {
	case v1alpha1.PhaseRollingBack:
		if p.rollbackRefused() == "" {
			return yes(v1alpha1.ReasonRollingBack, "The operator is moving traffic back to the previous revision")
		}
	case v1alpha1.PhaseSwitching, v1alpha1.PhasePreparing, v1alpha1.PhaseTesting:
		if p.stalled().status != metav1.ConditionTrue {
			return yes(v1alpha1.ReasonProgressing, p.inProgress())
		}
	}
	return finding{}
}

func (p *plan) stalled() finding {
	c := p.st.Candidate
	switch {
	case p.rollbackRefused() != "":
		return yes(v1alpha1.ReasonWriteRefused, "The API server refuses a write of the rollback. Fix the cause, and the rollback continues: "+p.rollbackRefused())
	case p.st.Phase == v1alpha1.PhaseRollingBack: // it continues whatever else is wrong
	case len(p.faults()) > 0:
		return yes(p.faults()[0].reason, p.faults()[0].message)
	case p.st.Active != nil && p.st.Active.Failed != "":
		return yes(v1alpha1.ReasonRollbackImpossible, p.failedMessage())
	case c != nil && c.Halted != nil:
		return yes(c.Halted.Reason, c.Halted.Message)
	case p.gate.verdict.Outcome == approval.Rejected:
		return yes(v1alpha1.ReasonRejected, p.gate.verdict.Message)
	case p.gate.verdict.Outcome == approval.Blocked && c != nil && c.Digest != "" && p.gate.method() == "":
		return yes(p.gate.verdict.Reason, p.blockedMessage())
	case p.gateUnverified() && !p.Gate.Untested:
		return yes(v1alpha1.ReasonGateBroken, p.gateMessage())
	}
	return finding{}
}

// rollbackRefused is the refusal that keeps a rollback from changing its Services, or empty. A refusal from before the
// rollback can be about any write.
func (p *plan) rollbackRefused() string {
	if was, sw := p.Release.Status.Switch, p.traffic.moving(); p.st.Phase == v1alpha1.PhaseRollingBack && sw != nil && was != nil && was.Epoch == sw.Epoch {
		return p.Refused
	}
	return ""
}

// gateUnverified reports whether people agreed to the promotion, but the gate is not verified.
func (p *plan) gateUnverified() bool {
	return (p.gate.verdict.Outcome == approval.Approved || p.gate.method() != "") && !p.Gate.Intact
}

func (p *plan) gateMessage() string {
	if p.Gate.Untested {
		return "The approval gate is not verified yet, so the operator promotes nothing: " + p.Gate.Why
	}
	return "The approval gate is broken, so the operator promotes nothing: " + p.Gate.Why
}

// gateReason distinguishes a missing guard from one that could not be tested.
func (p *plan) gateReason() string {
	if p.Gate.Untested {
		return v1alpha1.ReasonGateNotVerified
	}
	return v1alpha1.ReasonGateBroken
}

// blockedMessage adds why the authors are unknown. Only the reader of the receipts knows.
func (p *plan) blockedMessage() string {
	if p.gate.verdict.Reason == v1alpha1.ReasonAuthorsUnknown && p.Authors.Why != "" {
		return p.gate.verdict.Message + " (" + p.Authors.Why + ")"
	}
	return p.gate.verdict.Message
}

func (p *plan) paused() finding {
	if p.spec().Paused {
		return yes(v1alpha1.ReasonPausedBySpec, "spec.paused is true, so the operator prepares and promotes no candidate. Rollbacks still work")
	}
	return finding{}
}

func (p *plan) released() finding {
	if a := p.st.Active; a != nil && a.Revision == p.Revision && len(p.Problems) == 0 && p.st.Phase != v1alpha1.PhaseSwitching {
		return yes(v1alpha1.ReasonReleased, "The newest revision serves traffic")
	}
	if s := p.stalled(); s.status == metav1.ConditionTrue {
		return no(s.reason, s.message)
	}
	if p.st.Phase == v1alpha1.PhaseAwaitingApproval {
		return no(v1alpha1.ReasonAwaitingApproval, p.approved().message)
	}
	return no(v1alpha1.ReasonProgressing, "The newest revision does not serve traffic yet. "+p.inProgress())
}

func (p *plan) available() finding {
	a := p.st.Active
	switch {
	case a == nil && p.serving.adoptedServes():
		return yes(v1alpha1.ReasonAdoptedServing, fmt.Sprintf("The adopted Deployment %s serves traffic, because no revision has been promoted yet", p.st.Adopted.Name))
	case a == nil && p.earlierPods() != "":
		return yes(v1alpha1.ReasonAdoptedServing, p.earlierPods())
	case a == nil:
		return no(v1alpha1.ReasonNothingPromoted, "No revision has been promoted yet, so the Services have no endpoints")
	}
	for i := range p.Services {
		svc := &p.Services[i]
		if p.usable(svc) && p.st.Active.Routes(svc.Name) && svc.Endpoints.Of(a.Color) <= svc.Endpoints.Leaving {
			return no(v1alpha1.ReasonNoReadyEndpoints, fmt.Sprintf("Service %s has no ready endpoint in %s", svc.Name, a.Color))
		}
	}
	for _, ref := range p.spec().Services {
		if svc := p.service(ref.Name); a.Revision == p.Revision && svc != nil && svc.Exists && !a.Routes(ref.Name) {
			return no(v1alpha1.ReasonNoReadyEndpoints, fmt.Sprintf("Service %s gets no traffic, because somebody created it again with "+
				"ports that are not approved. Change the template of the Release, and get that approved", ref.Name))
		}
	}
	if why := p.serving.checks.failed(a.Digest); why != "" {
		return no(v1alpha1.ReasonCheckFailed, why)
	}
	if foreign := p.foreignTraffic(); len(foreign) > 0 {
		return open(foreign[0].reason, foreign[0].message)
	}
	if p.serving.blind != "" {
		return open(v1alpha1.ReasonChecksUnreachable, p.serving.blind)
	}
	if why := p.serving.checks.inconclusive(a.Digest); why != "" && a.CompletionTime != nil {
		return yes(v1alpha1.ReasonChecksInconclusive, why+". The observation ended without a result, because a newer revision waited")
	}
	return yes(v1alpha1.ReasonActiveServing, fmt.Sprintf("Revision %s in %s serves traffic", short(a.Digest), a.Color))
}

// earlierPods says which Pods from before this Release serve traffic: those of a deleted
// Release with the same name, or those that a Service selected before. It is empty when
// there are none.
func (p *plan) earlierPods() string {
	for _, ref := range p.spec().Services {
		svc := p.service(ref.Name)
		if svc == nil || !p.usable(svc) {
			continue
		}
		for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
			if svc.Color == c && svc.Endpoints.Of(c) > 0 && p.servedRightly(p.st.Active, c) {
				return fmt.Sprintf("Deployment %s of an earlier Release still serves Service %s, because no revision has been promoted yet", WorkloadName(p.Release.Name, c), svc.Name)
			}
		}
		if svc.Color == "" && svc.Endpoints.Other > 0 {
			return fmt.Sprintf("Service %s still sends traffic to the Pods that it selected before, because no revision has been promoted yet", svc.Name)
		}
	}
	return ""
}

func (p *plan) approved() finding {
	c := p.st.Candidate
	switch {
	case c == nil:
		return open(v1alpha1.ReasonNoCandidate, "There is no candidate")
	case c.Digest == "":
		return no(v1alpha1.ReasonProgressing, "The candidate has no digest yet. You can vote when the operator has created its Deployment")
	case c.SpecRevision != p.SpecRevision:
		return no(v1alpha1.ReasonProgressing, "Nobody can vote, because the candidate is from an earlier spec. The operator has not prepared the current one yet")
	case p.gateUnverified():
		return no(p.gateReason(), p.gateMessage())
	case p.gate.method() == v1alpha1.SwitchUndo:
		return yes(v1alpha1.ReasonRollbackUndone, p.st.RolledBack.AskedBy+" undoes the rollback of this revision, which people have approved before")
	case p.gate.method() == v1alpha1.SwitchBreakGlass:
		return yes(v1alpha1.ReasonBreakGlass, fmt.Sprintf("%s promotes the candidate with break-glass (%q: %q)", p.gate.breakGlass.User, p.gate.breakGlass.Ticket, p.gate.breakGlass.Reason))
	case p.gate.verdict.Outcome == approval.Approved && len(p.st.Reviews) > 0:
		return no(v1alpha1.ReasonReviewPending, "All required approvals are there, but a review is missing. "+p.reviewPending().message)
	case p.gate.verdict.Outcome == approval.Approved:
		return yes(v1alpha1.ReasonQuorumMet, "All required approvals are there")
	case p.votesHelp():
		return no(p.gate.verdict.Reason, sentences(p.gate.verdict.Message, p.rolledBackNote(), p.configNote(), p.irreversibleWarning(), p.breakGlassMessage(),
			"To approve: "+p.annotate(v1alpha1.VotePrefix+"YOUR-NAME="+c.Digest)))
	}
	return no(p.gate.verdict.Reason, p.blockedMessage())
}

// votesHelp reports whether the candidate needs more votes. A change freeze does not matter.
func (p *plan) votesHelp() bool {
	v := p.gate.verdict
	return v.Outcome == approval.Pending && !v.QuorumMet && v.Reason != v1alpha1.ReasonUnsatisfiable
}

// foreignTraffic reports what takes traffic from a Service of the active revision.
func (p *plan) foreignTraffic() []fault {
	for i := range p.Services {
		if svc := &p.Services[i]; p.st.Active.Routes(svc.Name) && svc.ForeignEndpoints != "" {
			return []fault{{v1alpha1.ReasonForeignEndpoints, p.foreign(svc.Name, svc.ForeignEndpoints)}}
		}
	}
	if a := p.st.Active; a != nil && p.traffic.inFlight() == nil {
		if pod := p.Workload(a.Color).otherPod(Pod.Serves); pod != nil {
			return []fault{{v1alpha1.ReasonForeignEndpoints, fmt.Sprintf("Pod %s gets traffic, but it does not run the active revision. The operator deletes it", pod.Name)}}
		}
	}
	return nil
}

// reviewPending says which use of break-glass needs a review, by whom and how.
func (p *plan) reviewPending() finding {
	if len(p.st.Reviews) == 0 {
		return finding{}
	}
	first, reason := p.st.Reviews[0], v1alpha1.ReasonReviewPending
	if slices.ContainsFunc(p.st.Reviews, func(r v1alpha1.PendingReview) bool { return r.Overdue }) {
		reason = v1alpha1.ReasonReviewOverdue
	}
	return yes(reason, fmt.Sprintf(
		"The break-glass by %s (%s: %s) needs a review. Until then, approvals cannot promote another candidate. An approver who did not change the revision runs: %s",
		first.By, first.Ticket, first.Reason, p.reviewCommand(first.Digest)))
}

// breakGlassMessage says why the first break-glass request does not count.
func (p *plan) breakGlassMessage() string {
	if len(p.gate.ignored) == 0 {
		return ""
	}
	return p.gate.ignored[0].String()
}

// rolledBackNote warns approvers if the candidate has the spec of the revision that was rolled back. A changed Secret is
// enough to make such a candidate.
func (p *plan) rolledBackNote() string {
	if back, c := p.st.RolledBack, p.st.Candidate; back != nil && c != nil && back.OfSpec(c.SpecRevision) {
		return "A revision with the same spec was rolled back"
	}
	return ""
}

// configNote tells approvers about changes that the Release does not show.
func (p *plan) configNote() string {
	if live := p.Config.Live; len(live) > 0 {
		return fmt.Sprintf("Approvals do not cover the data of %s %s, which is not copied", live[0].Kind, live[0].Name)
	}
	if c := p.st.Candidate; c != nil && strings.HasSuffix(c.UnknownAuthorOf, changedBack) {
		return "Somebody changed " + c.UnknownAuthorOf
	}
	if changed := p.changedConfig(p.st.Active); len(changed) > 0 {
		return fmt.Sprintf("%s %s is new or has changed since the last promotion", changed[0].Kind, changed[0].Name)
	}
	return ""
}
