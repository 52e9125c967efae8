// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

// report turns the results of all stages into a Decision. Only people and tools read what it
// adds to the status.
func (p *plan) report() Decision {
	p.st = p.status()
	p.st.Phase, p.st.URL = p.phase(), p.URL
	p.st.WaitingFor = clip(p.waitingFor(), 256)
	if a := p.st.Active; a != nil {
		p.st.Replicas, p.st.Selector = p.Workload(a.Color).Total, p.selectorOf(a.Color)
	}
	p.conditions()
	p.notify()
	d := Decision{Status: p.st, Enters: p.traffic.enters}
	for _, s := range p.stages() {
		d.add(s)
	}
	return d
}

// blockers are the faults that prevent a promotion, the most important first.
func (p *plan) blockers() []fault {
	return slices.Concat(p.inspection.blockers, p.serving.blockers, p.traffic.blockers, p.candidate.blockers)
}

// faults are the blockers and the alarms. Those about the active revision come first, because users notice them.
func (p *plan) faults() []fault {
	return slices.Concat(p.serving.alarms, p.blockers(), p.upkeep.alarms, p.candidate.requests, p.candidate.alarms)
}

func (p *plan) phase() v1alpha1.Phase {
	c, w := p.st.Candidate, Workload{}
	if c != nil {
		w = p.Workload(c.Color)
	}
	switch {
	case p.Release.DeletionTimestamp != nil:
		return v1alpha1.PhaseDeleting
	case p.traffic.rollingBack() && !p.stuck():
		return v1alpha1.PhaseRollingBack
	case p.traffic.inFlight() != nil && !p.stuck():
		return v1alpha1.PhaseSwitching
	case p.serving.restoring != nil:
		return v1alpha1.PhasePreparing
	case p.serving.observing() && (c == nil || p.serving.keepsPrevious()):
		return v1alpha1.PhaseObserving
	case c != nil && (c.Halted != nil || p.gate.verdict.Outcome == approval.Rejected):
		return v1alpha1.PhaseHalted
	case c != nil && p.spec().Paused:
		return v1alpha1.PhasePaused
	case c == nil && p.unavailable():
		return v1alpha1.PhaseUnavailable
	case c == nil && p.st.Active != nil:
		return v1alpha1.PhaseStable
	case c == nil || c.Digest == "" || !w.Complete(p.candidate.size()) || p.leftover(c.Color) != "":
		return v1alpha1.PhasePreparing // AwaitingApproval means that only approvals are missing
	case c.TestTime == nil || len(p.candidate.alarms) > 0 || p.candidate.undoing():
		return v1alpha1.PhaseTesting
	}
	return v1alpha1.PhaseAwaitingApproval
}

// unavailable reports whether the active revision has no ready Pod.
func (p *plan) unavailable() bool {
	return p.st.Active != nil && p.Workload(p.st.Active.Color).Ready == 0
}

// stuck reports whether a switch cannot settle, because its target has no ready Pod and so no
// endpoints. Nothing else waits for such a switch.
func (p *plan) stuck() bool {
	return p.traffic.moving() == nil && p.Workload(p.st.Switch.To.Color).Ready == 0
}

// waitingFor is a short phrase for the column WAITING-FOR. The next step is in the
// conditions.
func (p *plan) waitingFor() string {
	switch p.st.Phase {
	case v1alpha1.PhaseDeleting:
		return "cleanup (" + p.traffic.deletionEffectShort() + ")"
	case v1alpha1.PhaseRollingBack, v1alpha1.PhaseSwitching:
		if why := p.rollbackRefused(); why != "" {
			return "the API server to accept the rollback: " + why
		}
		return "the Services to select " + string(p.st.Switch.To.Color)
	}
	if a := p.st.Active; p.unavailable() { // an outage comes first
		outage := fmt.Sprintf("a ready Pod of %s%s", a.Color, p.because(a.Color))
		return strings.TrimSuffix(outage+"; "+p.nextStep(), "; ")
	}
	if p.draining() != "" {
		return strings.TrimSuffix(p.nextStep()+"; "+p.draining(), "; ")
	}
	return p.nextStep()
}

// draining says which Pods of a revision that was rolled back still run. A rollback ends only when they have ended,
// because their clients can keep connections open.
func (p *plan) draining() string {
	back := p.st.RolledBack
	if back == nil || p.st.Candidate != nil && p.st.Candidate.Revision == back.Revision && p.st.Candidate.Halted == nil ||
		!slices.ContainsFunc(p.Workload(back.Color).Pods, func(pod Pod) bool { return pod.Revision == back.Revision && !pod.Ended }) {
		return ""
	}
	return fmt.Sprintf("the failed Pods of %s to end, which open connections still reach (abortScaleDownDelaySeconds: %d)", back.Color, p.abortDelay())
}

// observation says what the observation waits for.
func (p *plan) observation() string {
	a := p.st.Active
	unclear := p.serving.checks.first(a.Digest, v1alpha1.CheckInconclusive)
	switch {
	case a.FailureTime != nil:
		return fmt.Sprintf("the failing revision in %s to recover, or a rollback", a.Color)
	case unclear != nil:
		return fmt.Sprintf("a result of check %s, without which no time counts as observation", unclear.Name)
	case p.Workload(a.Color).Ready > 0 && p.because(a.Color) != "":
		return fmt.Sprintf("%d seconds of observation, and more Pods of %s%s", a.ObservationSeconds, a.Color, p.because(a.Color))
	case a.ObservedSeconds == a.ObservationSeconds && p.serving.starting() != "":
		return fmt.Sprintf("Pod %s to become ready", p.serving.starting())
	}
	return fmt.Sprintf("%d seconds of observation", a.ObservationSeconds)
}

// nextStep says what the Release waits for while no traffic moves.
func (p *plan) nextStep() string {
	c := p.st.Candidate
	switch p.st.Phase {
	case v1alpha1.PhaseObserving:
		if sw := p.st.Switch; sw != nil && p.traffic.overlapping() {
			return fmt.Sprintf("%d seconds in which the Services select both colors", sw.OverlapSeconds)
		}
		observation := p.observation()
		if p.candidate.mayContinue() && p.serving.rollbackTarget() != nil && !p.st.Active.Irreversible {
			return observation + " (to start the next revision now, roll back)"
		}
		return observation
	case v1alpha1.PhaseHalted:
		if c.Halted != nil && c.Halted.Retryable() && len(p.gate.verdict.Vetoes) == 0 {
			why := haltedBy(c.Halted.Reason)
			if c.Halted.Reason == v1alpha1.ReasonProgressDeadlineExceeded {
				why += p.because(c.Color)
			}
			return "a new version or a retry (" + why + ")"
		}
		if c.Halted != nil && !c.Halted.Retryable() {
			return "a new version (" + haltedBy(c.Halted.Reason) + ")"
		}
		return "a new version, or " + list(p.gate.verdict.Vetoes) + " to withdraw the veto"
	}
	if idle := p.candidate.idle(); p.serving.restoring != nil {
		if w := p.Workload(idle); w.Total == w.Updated && p.leftover(idle) != "" {
			return p.leftover(idle)
		}
		instead := ""
		if c != nil && c.Halted == nil {
			instead = " (to start the candidate instead, withdraw the request)"
		}
		return fmt.Sprintf("the Pods of %s for the rollback to %s%s%s", idle, short(p.serving.restoring.Digest), instead, p.because(idle))
	}
	if p.Refused != "" {
		return "the API server to accept a write: " + p.Refused
	}
	if len(p.blockers()) > 0 {
		return firstSentence(p.blockers()[0].message)
	}
	switch p.st.Phase {
	case v1alpha1.PhasePaused:
		return "spec.paused to be set to false"
	case v1alpha1.PhasePreparing:
		if c != nil && p.candidate.grown() && c.ReadyTime == nil {
			return p.growth()
		}
		if p.candidate.collecting() {
			return "more changes of the same apply"
		}
		if p.serving.undetermined() {
			return "the first Pod of the copy of Deployment " + p.st.Adopted.Name
		}
		if c != nil && p.Workload(c.Color).Complete(p.candidate.size()) {
			return cmp.Or(p.candidate.wrongImage(), p.leftover(c.Color), "the Pods of "+string(c.Color))
		}
		if c != nil {
			return "the Pods of " + string(c.Color) + p.because(c.Color)
		}
	case v1alpha1.PhaseTesting:
		if alarms := p.candidate.alarms; len(alarms) > 0 {
			return firstSentence(alarms[0].message)
		}
		if c.TestTime != nil {
			return p.missing() // a rollback is being undone
		}
		return "the checks before the switch" + p.candidate.onAllPods()
	case v1alpha1.PhaseAwaitingApproval:
		return p.missing() + p.marked()
	case v1alpha1.PhaseStable, v1alpha1.PhaseUnavailable:
		switch a := p.st.Active; {
		case a.Failed != "":
			return "a fixed template, because the active revision failed"
		case a.Restart.Open():
			return fmt.Sprintf("the Pods of %s to restart", a.Color)
		case p.Workload(a.Color).Ready > 0 && p.because(a.Color) != "":
			return fmt.Sprintf("more Pods of %s%s", a.Color, p.because(a.Color))
		case len(p.st.Reviews) > 0:
			return p.unapproved()
		case len(p.faults()) > 0:
			return firstSentence(p.faults()[0].message)
		}
	}
	return ""
}

// missing says which approvals are missing, or what else blocks the promotion.
func (p *plan) missing() string {
	switch {
	case p.gate.method() != "" && !p.traffic.fenced():
		return "the canceled switch to be invalidated"
	case p.gate.method() != "" && p.traffic.lateSwitch():
		return "the endpoints of the canceled switch to drain"
	case p.gate.method() != "" && p.traffic.reachable(p.st.Candidate.Color):
		return "the traffic to leave " + string(p.st.Candidate.Color)
	case p.gateUnverified() && p.Gate.Untested:
		return "the gate to be verified (" + v1alpha1.ReasonGateNotVerified + ")"
	case p.gateUnverified():
		return "the gate to be fixed (" + v1alpha1.ReasonGateBroken + ")"
	case p.gate.method() != "" || p.gate.verdict.Outcome == approval.Approved:
		return p.waitsFor(p.holdback())
	case p.gate.verdict.Outcome == approval.Blocked:
		return firstSentence(p.gate.verdict.Message)
	case p.gate.verdict.Reason == v1alpha1.ReasonChangeFreeze:
		return "the end of " + p.changeFreeze()
	case p.gate.verdict.Reason == v1alpha1.ReasonOutsideWindow && p.gate.verdict.OpensAt.IsZero():
		return "the change windows of the policies to be fixed"
	case p.gate.verdict.Reason == v1alpha1.ReasonOutsideWindow:
		if at := approval.Opening(p.Policies, p.gate.verdict.OpensAt); at != "" {
			return "the next change window at " + at
		}
		return "the next change window"
	case p.gate.verdict.Reason == v1alpha1.ReasonUnsatisfiable:
		return "more people who may approve: " + p.seats()
	}
	if len(p.st.Reviews) > 0 {
		return p.seats() + "; " + p.unapproved()
	}
	return p.seats()
}

// seats lists the missing approvals, with the people who can give them.
func (p *plan) seats() string {
	seats := make([]string, 0, len(p.gate.verdict.Missing))
	for _, m := range p.gate.verdict.Missing {
		seat := fmt.Sprintf("%d of %s", m.Count, cmp.Or(m.Rule, m.Policy))
		switch m.Rule {
		case approval.RuleUnknownAuthor:
			seat = fmt.Sprintf("%d more, because an author is unknown", m.Count)
		case approval.RuleDistinctPersons:
			seat = fmt.Sprintf("%d more for policy %s", m.Count, m.Policy)
		}
		if who := slices.Concat(m.Groups, m.Users); len(who) > 0 {
			seat += " (" + list(who) + ")"
		}
		seats = append(seats, seat)
	}
	return strings.Join(seats, "; ")
}

// changeFreeze names the policy that forbids promotions now, and its reason. With several
// it is the first by name, as in the condition.
func (p *plan) changeFreeze() string {
	policies := slices.DeleteFunc(slices.Clone(p.Policies), func(a approval.Policy) bool { return a.ChangeFreeze == "" })
	slices.SortStableFunc(policies, func(a, b approval.Policy) int { return compare(a.Name, b.Name) })
	if len(policies) == 0 {
		return "the change freeze"
	}
	return fmt.Sprintf("the change freeze of policy %s (%s)", policies[0].Name, policies[0].ChangeFreeze)
}

// haltedBy is why a candidate was halted, in words.
func haltedBy(reason string) string {
	switch reason {
	case v1alpha1.ReasonRolledBack:
		return "rolled back"
	case v1alpha1.ReasonAborted:
		return "aborted"
	case v1alpha1.ReasonCheckFailed:
		return "check failed"
	case v1alpha1.ReasonProgressDeadlineExceeded:
		return "not ready in time"
	case v1alpha1.ReasonImageDigestLost:
		return "admission removed an image digest"
	}
	return reason
}

// waitsFor is an obstacle as a phrase for the column WAITING-FOR.
func (p *plan) waitsFor(o obstacle) string {
	c := p.st.Candidate
	switch o {
	case notPrepared:
		return "the candidate to be prepared"
	case copiesMissing:
		return "the copies of ConfigMaps and Secrets"
	case podsMissing:
		return "the Pods of " + string(c.Color)
	case notTested:
		return "the checks before the switch"
	case notApproved:
		return p.unapproved()
	case gateNotVerified:
		return "the gate to be verified"
	case otherImage:
		return p.candidate.wrongImage()
	case earlierPods:
		return p.leftover(c.Color)
	case previewsIncomplete:
		return "the endpoints of the preview Services"
	case noRollbackTarget:
		return p.serving.waitsForCopy(c.Color)
	case servicesNotOwned:
		return "the operator to take ownership of the Services and their EndpointSlices (delete those that do not get the label " +
			v1alpha1.ReleaseLabel + ")"
	case canceledOften:
		return "the next try. " + p.st.Switch.Message
	case tooSmall:
		return p.growth()
	}
	return ""
}

func (p *plan) growth() string {
	return fmt.Sprintf("the candidate to scale up to %d Pods", p.replicas())
}

// unapproved says what people still have to do.
func (p *plan) unapproved() string {
	if len(p.st.Reviews) > 0 {
		return fmt.Sprintf("a review of the break-glass by %s (%q)", p.st.Reviews[0].By, p.st.Reviews[0].Ticket)
	}
	return "approval"
}

// marked warns about a candidate that was rolled back, or cannot be.
func (p *plan) marked() string {
	switch {
	case p.rolledBackNote() != "":
		return " (the same spec was rolled back)"
	case p.spec().Irreversible:
		return " (irreversible)"
	case p.st.Active == nil && p.st.Adopted == nil && slices.ContainsFunc(p.Services, func(svc Service) bool { return svc.Endpoints.Other > 0 }):
		return " (no rollback is possible: name the Deployment that serves now in spec.adoptedDeploymentRef)"
	}
	return ""
}
