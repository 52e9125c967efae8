// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
)

// size is the number of Pods that the candidate should have now.
//
//guard:i1
func (c *candidate) size() int32 {
	preview := c.spec().PreviewReplicas
	if c.status == nil || c.status.Size == v1alpha1.FullSize || preview == nil {
		return c.replicas()
	}
	return min(max(*preview, 1), c.replicas())
}

// enough is the number of available Pods that the candidate needs for its next step. A switch
// needs at least as many as the active revision has.
//
//guard:i1
func (c *candidate) enough() int32 {
	if c.status.Size != v1alpha1.FullSize {
		return c.size()
	}
	return max(c.replicas(), c.serving.liveReady())
}

// chooseSize records whether the candidate starts with previewReplicas. It does not if its Pods
// already run as the rollback target.
//
//guard:i1
func (c *candidate) chooseSize(w Workload) {
	previous := c.serving.previous
	runs := previous != nil && previous.Color == c.status.Color && deployed(c.status, w)
	switch {
	case c.status.Size == v1alpha1.FullSize:
	case c.spec().PreviewReplicas == nil || runs:
		c.grow()
	default:
		c.status.Size = v1alpha1.PreviewSize
	}
}

// grow scales the candidate to its full size. Its checks run again, because their results are only
// about fewer Pods.
//
//guard:i1
func (c *candidate) grow() {
	st := c.status
	st.Size = v1alpha1.FullSize
	if st.TestTime != nil && st.TestedReplicas >= c.replicas() {
		return
	}
	st.TestTime = nil
	if st.ReadyTime == nil {
		return // nothing was tested yet
	}
	c.retest()
	c.note(false, NoticeCandidateScaledUp, fmt.Sprintf("The operator scales %s to %d Pods and repeats the checks%s", st.Color, c.replicas(), c.onAllPods()))
}

// grown reports whether the candidate was tested with previewReplicas, and has its full size now.
func (c *candidate) grown() bool {
	return c.status.Attempt > 0 && c.status.Size == v1alpha1.FullSize && c.spec().PreviewReplicas != nil
}

// onAllPods marks messages about the repeated checks on all Pods.
func (c *candidate) onAllPods() string {
	if !c.grown() {
		return ""
	}
	return fmt.Sprintf(" on all %d Pods", c.replicas())
}

// podsAvailable says how many Pods of the candidate are available.
func (c *candidate) podsAvailable() string {
	if n := c.size(); n < c.replicas() {
		return fmt.Sprintf("%d of %d Pods of %s are available. The others start after the approval (previewReplicas)", n, c.replicas(), c.status.Color)
	}
	return fmt.Sprintf("All Pods of %s are available", c.status.Color)
}
