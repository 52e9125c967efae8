// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// OnlyTooSmall reports whether the candidate can be promoted as soon as it has its full size.
//
//guard:i1
func (g *Ruling) OnlyTooSmall() bool { return g.candidate.Workable() && g.Obstacle() == TooSmall }

// Promote asks for a switch to the candidate if there is no obstacle.
//
//guard:i1
func Promote(g Ruling, cand candidate.State) Ruling {
	if g.candidate = cand; cand.Workable() && g.Obstacle() == NoObstacle {
		g.Move = g.promotion()
		if g.Move.Reason == v1alpha1.SwitchPromote {
			g.Note(false, effect.NoticeReleaseApproved, fmt.Sprintf("%s approved %s", text.List(g.Move.To.Approvers), text.Short(cand.Status.Digest)))
		}
	}
	return g
}

// awaitsRecords reports whether the records for auditors cannot take a promotion now. Earlier records of the Release come
// first. A lack of room stops neither break-glass nor an undo.
//
//guard:i22
func (g *Ruling) awaitsRecords() bool {
	return g.Audit.Behind || g.Audit.Full != "" && g.Method() == v1alpha1.SwitchPromote
}

// promotion records everything that the operator needs to observe the candidate, and to roll back to it later.
//
//guard:i1
func (g *Ruling) promotion() *effect.Move {
	c := g.candidate.Status
	spec, reason := g.Spec(), g.Method()
	services := g.ServicesWithActive(g.serving.Active, g.SpecServices())
	var removed []string
	for _, ref := range services {
		if !v1alpha1.HasService(spec.Services, ref.Name) {
			removed = append(removed, ref.Name)
		}
	}
	to := g.Stored(c.Digest).Status()
	to.Color, to.TemplateHash, to.Authors, to.Approvers, to.Commits = c.Color, c.TemplateHash, slices.Clone(c.Authors), approversOf(g.Verdict), g.Trace(c, g.serving.Active).Commits
	to.Services, to.RemovedServices, to.PortHashes, to.ReplacedPorts = services, removed, g.PortHashes(services), g.portsReplacedBy(g.SpecServices())
	m := &effect.Move{Reason: reason, NewPods: true, BreakGlass: g.BreakGlass, To: to}
	if back := g.candidate.RolledBack; reason == v1alpha1.SwitchUndo {
		m.AskedBy, m.Message = back.AskedBy, back.AskedBy+" undid the rollback"
		m.To.Approvers, m.To.Commits, m.To.BreakGlassID = back.Approvers, back.Commits, back.BreakGlassID
		m.To.Restart = back.Restart.DeepCopy() // or its last request would count again
	}
	return m
}

// approversOf returns the sorted users whose approvals count.
func approversOf(verdict approval.Verdict) (users []string) {
	for _, v := range verdict.Votes {
		if v.Counted { // a promotion has no veto
			users = append(users, v.User)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// Obstacle keeps a workable candidate from being promoted.
type Obstacle int

// Obstacles, in the order in which Ruling.Obstacle tests them.
const (
	NoObstacle Obstacle = iota
	NotPrepared
	CopiesMissing
	PodsMissing
	NotTested
	NotApproved
	GateNotVerified
	OtherImage
	EarlierPods
	PreviewsIncomplete
	NoRollbackTarget
	ServicesNotOwned
	RecordsPending
	CanceledOften
	StepsPending
	TooSmall
)

// Obstacle is the first obstacle to the promotion of a workable candidate. It is the one
// place where the gate opens.
//
//guard:i1
func (g *Ruling) Obstacle() Obstacle {
	c := g.candidate.Status
	w := g.Workload(c.Color)
	switch {
	case !g.prepared():
		return NotPrepared
	case !g.Copied(c.Config) || g.Stored(c.Digest) == nil:
		return CopiesMissing
	case g.candidate.Held() && g.Method() == "":
		return NotApproved
	case g.candidate.Held() && g.awaitsRecords():
		return RecordsPending
	case g.candidate.Held() || !w.Complete(g.candidate.Enough()):
		return PodsMissing
	case c.TestTime == nil || !g.candidate.Passes():
		return NotTested
	case g.Method() == "":
		return NotApproved
	case !g.Gate.Intact:
		return GateNotVerified
	case g.candidate.WrongImage() != nil:
		return OtherImage
	case w.Leftover() != nil:
		return EarlierPods
	case !g.PreviewsComplete(g.Spec().Services, c.Color, g.candidate.Size()):
		return PreviewsIncomplete
	case g.serving.WaitsForCopy(c.Color.Other()):
		return NoRollbackTarget
	case !g.traffic.OwnsServices():
		return ServicesNotOwned
	case g.awaitsRecords():
		return RecordsPending
	case g.traffic.BacksOff():
		return CanceledOften
	case !g.candidate.StepsDone():
		return StepsPending
	case c.Size != v1alpha1.FullSize:
		return TooSmall
	}
	return NoObstacle
}

// portsReplacedBy lists the current ports of the Services whose ports a revision changes.
func (g *Ruling) portsReplacedBy(refs []v1alpha1.RoutedService) (replaced []v1alpha1.RoutedService) {
	for i := range g.Services {
		if svc := &g.Services[i]; world.PortsDiffer(refs, svc) {
			replaced = append(replaced, v1alpha1.RoutedService{ServiceRef: v1alpha1.ServiceRef{Name: svc.Name}, SwitchedPorts: v1alpha1.PortsOf(svc.Ports)})
		}
	}
	return replaced
}
