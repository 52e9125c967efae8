// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// WaitsForApprovalToStart reports whether the candidate has no Pods and runs no checks, because it starts after its approval.
func (c *State) WaitsForApprovalToStart() bool {
	return c.Status != nil && c.Status.Size == v1alpha1.NoSize
}

// NeedsPermitToStart reports whether only startPods may give the candidate Pods. That holds for an undo under each policy, because
// its AuditRecord comes before its Pods.
//
//guard:i22
func (c *State) NeedsPermitToStart() bool { return c.in.StartsAfterApproval() || c.IsUndoingRollback() }

// StopIfUnapproved stops a candidate for which the gate is closed, however it got its Pods. Stage serving scales them down, and stage
// upkeep deletes the Jobs that the checks no longer list.
//
//guard:i21
func StopIfUnapproved(c State, closed bool) State {
	st := c.Status
	if !closed || c.traffic.IsSwitching() || c.serving.SpecIsRollbackTarget || st.Halted != nil && st.Halted.Reason == v1alpha1.ReasonRolledBack {
		return c
	}
	c.unshare()
	st, c.unapproved = c.Status, true
	if st.Halted != nil { // it keeps the results that explain why
		return c
	}
	c.hold()
	switch was := c.in.Release.Status.Candidate; {
	case st.Digest == "":
	case was == nil || was.Digest != st.Digest:
		c.out.RecordEvent(effect.EventApprovalRequested, text.Sentences(fmt.Sprintf(
			"Revision %d (%s) needs approval. Its Pods and checks start afterwards", st.RevisionNumber, text.Short(st.Digest)), c.in.IrreversibleWarning()))
	case was.Size != "" && was.Size != v1alpha1.NoSize:
		c.out.RecordWarningEvent(effect.EventCandidateStopped, fmt.Sprintf("The operator stops revision %d in %s, which may run only while the gate is open", st.RevisionNumber, st.Color))
	}
	return c
}

// hold returns the candidate to the state before its start.
//
//guard:i21
func (c *State) hold() {
	st := c.Status
	if st.Size != "" && !c.WaitsForApprovalToStart() {
		c.retest()
	}
	if st.Digest != "" { // until then, the results are those of the active revision
		c.Checks = nil
	}
	st.Size, st.ProgressTime, st.ReadyTime, st.TestTime = v1alpha1.NoSize, nil, nil, nil
}

// startPods scales a candidate that starts after its approval. Nothing else gives it Pods. permit is nil while it has to wait.
//
//guard:i21
func (c *State) startPods(permit *effect.VerifyGate) {
	if !c.scalable {
		return
	}
	st := c.Status
	w := c.in.Deployment(st.Color)
	switch {
	case !c.WaitsForApprovalToStart() && w.Replicas == c.DesiredReplicas():
	case permit == nil:
		st.ProgressTime = nil
	case !w.StatusIsCurrent || w.Replicas == 0 && (w.WantsExtraPods || w.Total != w.Updated): // Kubernetes would scale up a ReplicaSet of an earlier template
	default:
		if c.WaitsForApprovalToStart() {
			st.Size, st.ProgressTime = v1alpha1.FullSize, c.in.TimestampPtr()
		}
		c.out.Do(*permit)
		if w.Replicas != c.DesiredReplicas() {
			c.out.Scale(st.Color, c.DesiredReplicas(), "the gate is open for the Pods of the candidate")
		}
	}
}
