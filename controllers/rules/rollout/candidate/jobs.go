// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// runJobs takes the next step of the checks that are Jobs.
//
//guard:i8
func (c *State) runJobs(declared []v1alpha1.Check, w world.Deployment) {
	st, pods := c.Status, checklist.JobTargets(w, c.DesiredReplicas())
	for _, d := range declared {
		now := cmp.Or(c.Checks.Find(st.Digest, d.Name), &v1alpha1.CheckStatus{Stage: v1alpha1.StageBeforeSwitch, Name: d.Name, Digest: st.Digest})
		if d.Job == nil || now.State == v1alpha1.CheckPassed || now.State == v1alpha1.CheckFailed {
			continue
		}
		c.out.RunCheck(effect.JobPlan{Attempt: st.Attempt, WaitingFor: c.jobWaits(d, pods), CreateJob: effect.CreateJob{
			Task: world.Task{Check: d.Name, Digest: st.Digest}, Spec: d.Job, Stage: v1alpha1.StageBeforeSwitch,
			Color: st.Color, Services: c.in.Spec.Written.Services, Targets: pods, Config: st.Config,
		}}, now)
		now.Message, now.Time = text.Clip(now.Message, 512), c.in.Timestamp()
		c.Checks.Set(*now)
	}
}

// jobWaits says what the operator waits for before it starts a Job, or is empty.
//
//guard:i8
func (c *State) jobWaits(d v1alpha1.Check, pods []speccheck.JobTarget) string {
	switch {
	case c.Status.ReadyTime != nil && !c.in.HasPassed(c.Status.ReadyTime.Add(world.Seconds(d.InitialDelaySeconds))):
		c.out.WakeBy(c.Status.ReadyTime.Add(world.Seconds(d.InitialDelaySeconds)))
		return fmt.Sprintf("The Job starts %d seconds after the Pods are ready", d.InitialDelaySeconds)
	case len(pods) == 0:
		return "Some Pods to test are not ready"
	case !c.in.PreviewsComplete(c.in.Spec.Written.Services, c.Status.Color, c.DesiredReplicas()):
		return "The endpoints of the preview Services are not complete"
	}
	return ""
}

// unfinishedJob says which Job has no result yet, or is empty.
func (c *State) unfinishedJob() string {
	for _, k := range c.Checks {
		if k.Digest == c.Status.Digest && k.Job != nil && k.State == v1alpha1.CheckRunning {
			return fmt.Sprintf("Check %s has no result: %s", k.Name, k.Message)
		}
	}
	return ""
}
