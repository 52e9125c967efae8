// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// undoFor is how long a person can undo a rollback.
const undoFor = 24 * time.Hour

// undoAttempts keeps the attempts of an undo apart from those before the promotion, which had the same digest.
// Their Jobs would otherwise have the same names.
const undoAttempts = 1000

// recordRollback remembers the revision that a rollback replaced. People can undo that once for each promotion.
//
//guard:i1
func (c *State) recordRollback(failed *v1alpha1.ActiveStatus, sw *v1alpha1.SwitchStatus) {
	c.RolledBack = &v1alpha1.RolledBackStatus{RevisionStatus: failed.RevisionStatus, Time: c.in.Timestamp(), Requested: sw.Request != ""}
	if !failed.Restored {
		c.RolledBack.UndoDeadline = world.WholeSeconds(c.in.Now.Add(undoFor))
	}
}

// IsUndoingRollback reports whether the candidate is the revision that was rolled back, and a person has undone that. The
// candidate then keeps its approved digest, and needs no votes.
//
//guard:i1
func (c *State) IsUndoingRollback() bool {
	back, st := c.RolledBack, c.Status
	return back != nil && back.AskedBy != "" && st != nil && st.Digest == back.Digest && st.Halted == nil
}

// undo makes the revision that was rolled back the candidate again, if a person requests it. It then takes the way
// of each candidate, except for the votes.
//
//guard:i1
func (c *State) undo() {
	back := c.RolledBack
	if back == nil || c.traffic.IsSwitching() {
		return
	}
	by := "" // only the webhook records people, and only people may undo
	if c.in.Release.Annotations[v1alpha1.UndoAnnotation] == back.Digest {
		by = c.in.AnnotationWriter(v1alpha1.UndoAnnotation)
	}
	if by != "" && back.Undoable(c.in.Now) {
		c.out.WakeBy(back.UndoDeadline.Time)
	}
	// An attestation or a policy can show later that the person is an author.
	if c.IsUndoingRollback() && approval.WhyNoUndo(c.in.Policies, back, c.Status, back.AskedBy).Reason != "" {
		c.halt(v1alpha1.ReasonRolledBack, text.Sentences(back.AskedBy+" cannot undo the rollback, because they are an author", tryAgain))
	}
	switch obstacle, advice := c.undoObstacle(by); {
	case by == "" || !back.Undoable(c.in.Now):
		if c.IsUndoingRollback() {
			c.halt(v1alpha1.ReasonRolledBack, text.Sentences("The request to undo the rollback was withdrawn or has expired", tryAgain))
		}
		back.AskedBy = ""
	case back.AskedBy != "": // one request is one try
	case obstacle != "":
		c.out.Report(effect.Refusal, effect.NewWait(v1alpha1.ReasonRollbackImpossible, "The operator cannot undo the rollback, as %s requested, because %s", by, obstacle)).
			Advise("%s", advice).Advise("To withdraw the request: %s", c.in.AnnotateCommand(v1alpha1.UndoAnnotation+"-"))
	case c.justApplied():
	default:
		st := c.Status
		back.AskedBy = by
		st.Digest, st.RevisionNumber, st.TemplateHash, st.Images = back.Digest, back.RevisionNumber, back.TemplateHash, slices.Clone(back.Images)
		st.Halted, st.OverwrittenTemplateHash, st.Size = nil, "", v1alpha1.FullSize
		st.Attempt += undoAttempts
		c.retest()
		c.out.RecordWarningEvent(effect.EventUndoStarted, fmt.Sprintf("%s undoes the rollback. The operator starts %s in %s again, and switches to it when its checks pass", by, text.Short(back.Digest), st.Color))
	}
}

// justApplied reports whether the spec has only just returned to the candidate. A request to undo can be older than that.
// The undo then waits as each candidate does: for the rest of the apply, and until the status no longer has the replaced candidate.
func (c *State) justApplied() bool {
	replaced := c.in.Release.Status.Candidate
	return c.WaitsForRestOfApply() || replaced != nil && replaced.RevisionHash != c.Status.RevisionHash
}

// undoObstacle says why the operator cannot undo the rollback. It is empty if the operator can.
//
//guard:i1
func (c *State) undoObstacle(by string) (obstacle, advice string) {
	back := c.RolledBack
	now := c.in.PortHashes(c.in.SpecServices())
	switch why := approval.WhyNoUndo(c.in.Policies, back, c.Status, by); {
	case why.Reason != "":
		return why.Reason, "Ask a person who is not an author to request it again"
	case c.Status == nil || c.Status.RevisionHash != back.RevisionHash || c.in.RevisionHash != back.RevisionHash:
		return "the spec or its configuration has changed since", "Apply the spec and the configuration of the revision that was rolled back"
	case c.MayBeVetoed():
		return "somebody has vetoed the revision", ""
	case c.in.Requester(v1alpha1.RollbackAnnotation, back.RollbackRequest()) != "":
		return "the annotation " + v1alpha1.RollbackAnnotation + " still requests the rollback", "Remove it"
	case slices.ContainsFunc(c.in.Spec.Written.Services, func(ref v1alpha1.ServiceRef) bool { return now[ref.Name] != back.PortHashes[ref.Name] }):
		return "a Service no longer has the approved ports", ""
	}
	return "", ""
}
