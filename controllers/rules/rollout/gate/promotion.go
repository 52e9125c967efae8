// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/explain/wording"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// PromoteIfOpen asks for a switch to the candidate if there is no obstacle. cand is the candidate after it has used its permits.
//
//guard:i1
func PromoteIfOpen(g State, cand candidate.State) State {
	g.candidate = cand
	if !cand.MayChangeIdleColor() || g.Obstacle() != nil {
		return g
	}
	g.SwitchRequest = g.newPromotion()
	if g.SwitchRequest.Reason == v1alpha1.SwitchPromote {
		message := fmt.Sprintf("%s approved %s", text.List(g.SwitchRequest.To.Approvers), wording.ShortDigest(cand.Status.Digest))
		g.out.RecordEvent(effect.EventReleaseApproved, message)
	}
	return g
}

// Obstacle is the first obstacle to the promotion of the candidate, or nil. It is the one place where the gate opens.
// It assumes that the operator may change the idle color for the candidate.
//
//guard:i1
func (g *State) Obstacle() *effect.Wait {
	if obstacle := g.obstacleBeforeSteps(); obstacle != nil {
		return obstacle
	}
	switch {
	case !g.candidate.StepsDone():
		return effect.WaitFor("the steps")
	case g.candidate.Status.Size != v1alpha1.FullSize:
		return g.candidate.WaitForScaleUp()
	}
	return nil
}

// obstacleBeforeSteps is the first obstacle that also keeps the first step from starting, or nil. People see only the first
// obstacle, so the order of the questions is the order in which a candidate gets past them.
//
// For example, a candidate with previewReplicas 2 waits for "the Pods of green", then for "the checks before the switch", and
// then for "approval". With previewReplicas 0, it waits for "approval" first, because its Pods start afterward.
//
//guard:i1
func (g *State) obstacleBeforeSteps() *effect.Wait {
	cand := g.candidate.Status
	deployment := g.in.Deployment(cand.Color)

	// Does everything exist that people approve?
	switch {
	case !g.candidateIsPrepared():
		return effect.WaitFor("the candidate to be prepared")
	case !g.in.CopiesAreUsable(cand.Config):
		return effect.WaitFor("the copies of ConfigMaps and Secrets")
	case g.in.StoredRevision(cand.Digest) == nil:
		return effect.WaitFor("ControllerRevision %s", revision.ObjectName(g.in.Release.Name, cand.Digest))
	}

	// Have its Pods started, and passed their checks?
	isUnstarted := g.candidate.WaitsForApprovalToStart()
	switch {
	case isUnstarted && g.PromotionReason() == "":
		return g.WaitForPeople()
	case isUnstarted && g.awaitsAuditRecords():
		return g.waitForAuditRecords()
	case isUnstarted || !deployment.IsComplete(g.candidate.RequiredReplicas()):
		return effect.WaitFor("the Pods of %s", cand.Color)
	case cand.TestTime == nil || !g.candidate.PassesChecks():
		return effect.WaitFor("the checks before the switch")
	}

	// Have people allowed it, and do its Pods run what they approved?
	switch {
	case g.PromotionReason() == "":
		return g.WaitForPeople()
	case !g.in.SelfTest.Intact:
		return effect.WaitFor("the gate to be verified")
	}
	if wrongPod := cmp.Or(g.candidate.WaitForApprovedImages(), effect.WaitForOutdatedPod(deployment)); wrongPod != nil {
		return wrongPod
	}

	// Can the operator switch now, and roll back afterward?
	otherColor := cand.Color.Other()
	switch {
	case !g.in.PreviewsComplete(g.in.Spec.Written.Services, cand.Color, g.candidate.DesiredReplicas()):
		return effect.WaitFor("the endpoints of the preview Services")
	case cand.Size == v1alpha1.FullSize && g.serving.WaitsForCopy(otherColor): // the copy starts when the candidate is scaled up
		waitForCopy := effect.WaitFor("the Pods of Deployment %s, the copy of Deployment %s for a rollback",
			world.DeploymentName(g.in.Release.Name, otherColor), g.serving.Adopted.Name)
		return cmp.Or(effect.WaitForOutdatedPod(g.in.Deployment(otherColor)), waitForCopy)
	case !g.traffic.OwnsServices():
		return effect.WaitFor("the operator to take ownership of the Services and their EndpointSlices "+
			"(delete any EndpointSlice that does not get the label %s)", v1alpha1.ReleaseLabel)
	case g.awaitsAuditRecords():
		return g.waitForAuditRecords()
	case g.traffic.IsBackingOff():
		return effect.WaitFor("the next try. %s", g.traffic.Switch.Message)
	}
	return nil
}

// needsOnlyScaleUp reports whether the candidate can be promoted as soon as it has its full size.
//
//guard:i1
func (g *State) needsOnlyScaleUp() bool {
	if !g.candidate.MayChangeIdleColor() || g.candidate.Status.Size == v1alpha1.FullSize {
		return false
	}
	return g.obstacleBeforeSteps() == nil && g.candidate.StepsDone()
}

// candidateIsPrepared reports whether the digest of the candidate covers the current spec and its Deployment, and whether
// the operator knows enough to count the votes on that digest.
//
//guard:i1
func (g *State) candidateIsPrepared() bool {
	cand := g.candidate.Status
	digestIsCurrent := cand.Digest != "" && cand.RevisionHash == g.in.RevisionHash
	if !digestIsCurrent || !candidate.IsDeployed(cand, g.in.Deployment(cand.Color)) {
		return false
	}
	return !g.candidate.UndoesWithOtherPorts() && !g.AwaitsAttestations()
}

// AwaitsAttestations reports whether approvals have to wait, because an unread attestation could name a voter as an author.
//
//guard:i6
func (g *State) AwaitsAttestations() bool {
	return g.in.Attestations.Unread > 0 && g.PromotionReason() == v1alpha1.SwitchPromote
}

// WaitForPeople says what people still have to do.
func (g *State) WaitForPeople() *effect.Wait {
	if pending := g.traffic.PendingReviews; len(pending) > 0 {
		first := pending[0]
		return effect.NewWait(v1alpha1.ReasonReviewPending, "a review of the break-glass by %s (%q)", first.Requesters(), first.Ticket)
	}
	return effect.NewWait(v1alpha1.ReasonAwaitingApproval, "approval")
}

// awaitsAuditRecords reports whether the operator cannot store the AuditRecord of a promotion now. The earlier records of the
// Release have to be stored first. If the cluster has no room for more records, break-glass and an undo still work.
//
//guard:i22
func (g *State) awaitsAuditRecords() bool {
	if g.in.Audit.HasBacklog {
		return true
	}
	return g.in.Audit.WhyFull != "" && g.PromotionReason() == v1alpha1.SwitchPromote
}

// waitForAuditRecords says why awaitsAuditRecords is true.
func (g *State) waitForAuditRecords() *effect.Wait {
	if g.in.Audit.HasBacklog {
		return effect.WaitFor("%s", text.Sentences("the audit record of an earlier change", g.in.Audit.Failure))
	}
	return effect.WaitFor("room for its audit record. %s", g.in.Audit.WhyFull)
}

// newPromotion returns the request for the switch to the candidate. It has everything that the operator needs to observe
// the revision, and to roll back to it later.
//
//guard:i1
func (g *State) newPromotion() *effect.SwitchRequest {
	cand := g.candidate.Status
	target := g.in.StoredRevision(cand.Digest).Status()
	target.Color = cand.Color
	target.TemplateHash = cand.TemplateHash

	// Who wrote it, and who approved it?
	traced := g.in.TraceProvenance(cand, g.serving.Active)
	target.Authors = slices.Clone(cand.Authors)
	target.Approvers = approversOf(g.Verdict)
	target.Commits = traced.Commits
	target.Origins = traced.Origins

	// The switch also moves those Services of the active revision that the spec no longer names.
	services := g.in.ServicesWithActive(g.serving.Active, g.in.SpecServices())
	var removed []string
	for _, service := range services {
		if !v1alpha1.HasService(g.in.Spec.Written.Services, service.Name) {
			removed = append(removed, service.Name)
		}
	}
	target.Services = services
	target.RemovedServices = removed
	target.PortHashes = g.in.PortHashes(services)
	target.ReplacedPorts = g.portsReplacedBy(g.in.SpecServices())

	request := &effect.SwitchRequest{Reason: g.PromotionReason(), NewPods: true, BreakGlass: g.BreakGlass, To: target}
	if request.Reason == v1alpha1.SwitchUndo {
		// An undo relies on the promotion that was rolled back.
		rolledBack := g.candidate.RolledBack
		request.AskedBy = rolledBack.AskedBy
		request.Message = rolledBack.AskedBy + " undid the rollback"
		request.To.Approvers = rolledBack.Approvers
		request.To.Commits = rolledBack.Commits
		request.To.Origins = rolledBack.Origins
		request.To.BreakGlassID = rolledBack.BreakGlassID
		request.To.Restart = rolledBack.Restart.DeepCopy() // Otherwise, its last request for a restart would count again.
	}
	return request
}

// approversOf returns the sorted users whose votes count, and at most MaxVotes of the code reviewers. The AuditRecord has all reviewers.
func approversOf(verdict approval.Verdict) []string {
	users := slices.Clone(verdict.Reviewers[:min(len(verdict.Reviewers), approval.MaxVotes)])
	for _, vote := range verdict.Votes {
		if vote.Counted { // It is an approval, because a veto would have stopped the promotion.
			users = append(users, vote.User)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// portsReplacedBy lists the current ports of the Services whose ports a revision changes.
func (g *State) portsReplacedBy(wanted []v1alpha1.RoutedService) (replaced []v1alpha1.RoutedService) {
	for i := range g.in.Services {
		svc := &g.in.Services[i]
		if world.PortsDiffer(wanted, svc) {
			replaced = append(replaced, v1alpha1.RoutedService{
				ServiceRef:    v1alpha1.ServiceRef{Name: svc.Name},
				SwitchedPorts: v1alpha1.PortsOf(svc.Ports),
			})
		}
	}
	return replaced
}
