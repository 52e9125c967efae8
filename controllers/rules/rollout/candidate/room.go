// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/placement"
)

// YieldsCapacity reports whether the candidate waits, because the active Pods need its room.
func (c *State) YieldsCapacity() bool {
	return c.serving.LimitIdleReplicas(c.DesiredReplicas()) < c.DesiredReplicas()
}

// usualStart is how long the Pods of a candidate may wait for a node or a volume without a warning.
const usualStart = 20 * time.Second

// warnOfContention names what a waiting candidate shares with the serving Pods. These come first, so only people
// can help. The warning stays after the candidate has missed its deadline.
func (c *State) warnOfContention() {
	st, serves := c.Status, c.in.AdoptedDeployment.Deployment
	if active := c.serving.Active; active != nil {
		serves = c.in.Deployment(active.Color)
	}
	if st == nil || c.WaitsForApprovalToStart() || st.ReadyTime != nil || serves.Ready == 0 {
		return
	}
	w := c.in.Deployment(st.Color)
	late := st.Halted != nil && st.Halted.Reason == v1alpha1.ReasonProgressDeadlineExceeded
	if !late && w.UnschedulablePods() == 0 {
		return
	}
	if at := st.StartTime.Add(usualStart); !c.in.HasPassed(at) {
		c.out.WakeBy(at)
		return
	}
	name := serves.Name
	if c.serving.Active == nil && c.serving.Adopted != nil {
		name = c.serving.Adopted.Name
	}
	if claim := placement.SharedClaim(serves.Template.Spec, w.Template.Spec); claim != "" {
		c.out.Warn("The Pods of the candidate do not start, and Deployment %s uses their PersistentVolumeClaim %s", name, claim).
			Advise("Both colors need it at the same time, so use the access mode ReadWriteMany, or an ephemeral volume")
	}
	if port := placement.SharedHostPort(serves.Template.Spec, w.Template.Spec); port != 0 {
		c.out.Warn("The Pods of the candidate do not start, and Deployment %s uses their hostPort %d", name, port).
			Advise("Add a node for each Pod of the candidate, or remove hostPort and hostNetwork")
	}
	if c.serving.Active == nil && placement.Repels(serves.Template.Spec, w.Template.Labels) {
		c.out.Warn("The Pods of the candidate do not start, and the required podAntiAffinity of Deployment %s keeps them away from its Pods", name).
			Advise("Add nodes or reduce the replicas until the first promotion. Afterwards, the rule applies to each color on its own")
	}
}
