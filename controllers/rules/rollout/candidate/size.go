// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// FullReplicas is the number of Pods with which a candidate is promoted. It is at least 1, because zero Pods pass no check.
//
//guard:i8
func (c *State) FullReplicas() int32 { return max(c.in.Replicas(), 1) }

// DesiredReplicas is the number of Pods that the candidate should have now.
//
//guard:i1
func (c *State) DesiredReplicas() int32 {
	if c.WaitsForApprovalToStart() {
		return 0
	}
	preview := c.in.Spec.Written.PreviewReplicas
	if c.Status == nil || c.Status.Size == v1alpha1.FullSize || preview == nil {
		return c.FullReplicas()
	}
	return min(max(*preview, 1), c.FullReplicas())
}

// RequiredReplicas is the number of available Pods that the candidate needs for its next step. A switch
// needs at least as many as the active revision has.
//
//guard:i1
func (c *State) RequiredReplicas() int32 {
	if c.Status.Size != v1alpha1.FullSize {
		return c.DesiredReplicas()
	}
	return max(c.FullReplicas(), c.serving.ReadyPods())
}

// chooseSize records whether the candidate starts with previewReplicas. It does not if its Pods
// already run as the rollback target.
//
//guard:i1
func (c *State) chooseSize(w world.Deployment) {
	previous := c.serving.Previous
	runs := previous != nil && previous.Color == c.Status.Color && IsDeployed(c.Status, w)
	switch {
	case c.Status.Size == v1alpha1.FullSize:
	case c.in.StartsAfterApproval():
		c.hold()
	case c.in.Spec.Written.PreviewReplicas == nil || runs:
		c.grow()
	default:
		c.Status.Size = v1alpha1.PreviewSize
	}
}

// grow scales the candidate to its full size. Its checks run again, because their results are only
// about fewer Pods.
//
//guard:i1
func (c *State) grow() {
	st := c.Status
	st.Size = v1alpha1.FullSize
	if st.TestTime != nil && st.TestedReplicas >= c.FullReplicas() {
		return
	}
	st.TestTime = nil
	if st.ReadyTime == nil {
		return // nothing was tested yet
	}
	c.retest()
	c.out.RecordEvent(effect.EventCandidateScaledUp, fmt.Sprintf("The operator scales %s to %d Pods and repeats the checks%s", st.Color, c.FullReplicas(), c.OnAllPodsPhrase()))
}

// HasScaledUp reports whether the candidate was tested with previewReplicas, and has its full size now.
func (c *State) HasScaledUp() bool {
	return c.Status.Attempt > 0 && c.Status.Size == v1alpha1.FullSize && c.in.Spec.Written.PreviewReplicas != nil && !c.in.StartsAfterApproval()
}

// OnAllPodsPhrase marks messages about the repeated checks on all Pods.
func (c *State) OnAllPodsPhrase() string {
	if !c.HasScaledUp() {
		return ""
	}
	return fmt.Sprintf(" on all %d Pods", c.FullReplicas())
}

// podsAvailable says how many Pods of the candidate are available.
func (c *State) podsAvailable() string {
	if n := c.DesiredReplicas(); n < c.FullReplicas() {
		return fmt.Sprintf("%d of %d Pods of %s are available. The others start after the approval (previewReplicas)", n, c.FullReplicas(), c.Status.Color)
	}
	return fmt.Sprintf("All Pods of %s are available", c.Status.Color)
}

// WaitForScaleUp waits for the Pods that the candidate gets after its approval.
func (c *State) WaitForScaleUp() *effect.Wait {
	return effect.WaitFor("the candidate to scale up to %d Pods", c.FullReplicas())
}
