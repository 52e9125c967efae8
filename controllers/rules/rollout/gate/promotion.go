// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// needsOnlyScaleUp reports whether the candidate can be promoted as soon as it has its full size.
//
//guard:i1
func (g *State) needsOnlyScaleUp() bool {
	return g.candidate.MayChangeIdleColor() && g.candidate.Status.Size != v1alpha1.FullSize && g.beforeSteps() == nil && g.candidate.StepsDone()
}

// PromoteIfOpen asks for a switch to the candidate if there is no obstacle.
//
//guard:i1
func PromoteIfOpen(g State, cand candidate.State) State {
	if g.candidate = cand; cand.MayChangeIdleColor() && g.Obstacle() == nil {
		g.SwitchRequest = g.promotion()
		if g.SwitchRequest.Reason == v1alpha1.SwitchPromote {
			g.out.RecordEvent(effect.EventReleaseApproved, fmt.Sprintf("%s approved %s", text.List(g.SwitchRequest.To.Approvers), text.Short(cand.Status.Digest)))
		}
	}
	return g
}

// awaitsRecords reports whether the records for auditors cannot take a promotion now. Earlier records of the Release come
// first. A lack of room stops neither break-glass nor an undo.
//
//guard:i22
func (g *State) awaitsRecords() bool {
	return g.in.Audit.HasBacklog || g.in.Audit.WhyFull != "" && g.PromotionReason() == v1alpha1.SwitchPromote
}

// promotion records everything that the operator needs to observe the candidate, and to roll back to it later.
//
//guard:i1
func (g *State) promotion() *effect.SwitchRequest {
	c := g.candidate.Status
	reason := g.PromotionReason()
	services := g.in.ServicesWithActive(g.serving.Active, g.in.SpecServices())
	var removed []string
	for _, ref := range services {
		if !v1alpha1.HasService(g.in.Spec.Written.Services, ref.Name) {
			removed = append(removed, ref.Name)
		}
	}
	to := g.in.StoredRevision(c.Digest).Status()
	traced := g.in.TraceProvenance(c, g.serving.Active)
	to.Color, to.TemplateHash, to.Authors, to.Approvers = c.Color, c.TemplateHash, slices.Clone(c.Authors), approversOf(g.Verdict)
	to.Commits, to.Origins = traced.Commits, traced.Origins
	to.Services, to.RemovedServices, to.PortHashes, to.ReplacedPorts = services, removed, g.in.PortHashes(services), g.portsReplacedBy(g.in.SpecServices())
	m := &effect.SwitchRequest{Reason: reason, NewPods: true, BreakGlass: g.BreakGlass, To: to}
	if back := g.candidate.RolledBack; reason == v1alpha1.SwitchUndo {
		m.AskedBy, m.Message = back.AskedBy, back.AskedBy+" undid the rollback"
		m.To.Approvers, m.To.Commits, m.To.Origins, m.To.BreakGlassID = back.Approvers, back.Commits, back.Origins, back.BreakGlassID
		m.To.Restart = back.Restart.DeepCopy() // or its last request would count again
	}
	return m
}

// approversOf returns the sorted users whose votes count, and the first of the reviewers. The AuditRecord has all reviewers.
func approversOf(verdict approval.Verdict) []string {
	users := slices.Clone(verdict.Reviewers[:min(len(verdict.Reviewers), approval.MaxVotes)])
	for _, v := range verdict.Votes {
		if v.Counted { // a promotion has no veto
			users = append(users, v.User)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// Obstacle is the first obstacle to the promotion of a workable candidate, or nil. It is the one
// place where the gate opens.
//
//guard:i1
func (g *State) Obstacle() *effect.Wait {
	switch earlier := g.beforeSteps(); {
	case earlier != nil:
		return earlier
	case !g.candidate.StepsDone():
		return effect.WaitFor("the steps")
	case g.candidate.Status.Size != v1alpha1.FullSize:
		return g.candidate.WaitForScaleUp()
	}
	return nil
}

// beforeSteps is the first obstacle that also keeps the first step from starting, or nil.
//
//guard:i1
func (g *State) beforeSteps() *effect.Wait {
	c := g.candidate.Status
	w := g.in.Deployment(c.Color)
	switch {
	case !g.prepared():
		return effect.WaitFor("the candidate to be prepared")
	case !g.in.CopiesAreUsable(c.Config):
		return effect.WaitFor("the copies of ConfigMaps and Secrets")
	case g.in.StoredRevision(c.Digest) == nil:
		return effect.WaitFor("ControllerRevision %s", revision.ObjectName(g.in.Release.Name, c.Digest))
	case g.candidate.WaitsForApprovalToStart() && g.PromotionReason() == "":
		return g.WaitForPeople()
	case g.candidate.WaitsForApprovalToStart() && g.awaitsRecords():
		return g.unrecorded()
	case g.candidate.WaitsForApprovalToStart() || !w.IsComplete(g.candidate.RequiredReplicas()):
		return effect.WaitFor("the Pods of %s", c.Color)
	case c.TestTime == nil || !g.candidate.PassesChecks():
		return effect.WaitFor("the checks before the switch")
	case g.PromotionReason() == "":
		return g.WaitForPeople()
	case !g.in.SelfTest.Intact:
		return effect.WaitFor("the gate to be verified")
	}
	if pods := cmp.Or(g.candidate.WaitForApprovedImages(), effect.WaitForOutdatedPod(g.in.Deployment(c.Color))); pods != nil {
		return pods
	}
	switch other := c.Color.Other(); {
	case !g.in.PreviewsComplete(g.in.Spec.Written.Services, c.Color, g.candidate.DesiredReplicas()):
		return effect.WaitFor("the endpoints of the preview Services")
	case g.serving.WaitsForCopy(other):
		return cmp.Or(effect.WaitForOutdatedPod(g.in.Deployment(other)),
			effect.WaitFor("the Pods of Deployment %s, the copy of Deployment %s for a rollback", world.DeploymentName(g.in.Release.Name, other), g.serving.Adopted.Name))
	case !g.traffic.OwnsServices():
		return effect.WaitFor("the operator to take ownership of the Services and their EndpointSlices (delete any EndpointSlice that does not get the label %s)", v1alpha1.ReleaseLabel)
	case g.awaitsRecords():
		return g.unrecorded()
	case g.traffic.IsBackingOff():
		return effect.WaitFor("the next try. %s", g.traffic.Switch.Message)
	}
	return nil
}

// WaitForPeople says what people still have to do.
func (g *State) WaitForPeople() *effect.Wait {
	if pending := g.traffic.PendingReviews; len(pending) > 0 {
		return effect.NewWait(v1alpha1.ReasonReviewPending, "a review of the break-glass by %s (%q)", pending[0].By, pending[0].Ticket)
	}
	return effect.NewWait(v1alpha1.ReasonAwaitingApproval, "approval")
}

// unrecorded says why awaitsRecords is true.
func (g *State) unrecorded() *effect.Wait {
	if g.in.Audit.HasBacklog {
		return effect.WaitFor("%s", text.Sentences("the audit record of an earlier change", g.in.Audit.Failure))
	}
	return effect.WaitFor("room for its audit record. %s", g.in.Audit.WhyFull)
}

// portsReplacedBy lists the current ports of the Services whose ports a revision changes.
func (g *State) portsReplacedBy(refs []v1alpha1.RoutedService) (replaced []v1alpha1.RoutedService) {
	for i := range g.in.Services {
		if svc := &g.in.Services[i]; world.PortsDiffer(refs, svc) {
			replaced = append(replaced, v1alpha1.RoutedService{ServiceRef: v1alpha1.ServiceRef{Name: svc.Name}, SwitchedPorts: v1alpha1.PortsOf(svc.Ports)})
		}
	}
	return replaced
}
