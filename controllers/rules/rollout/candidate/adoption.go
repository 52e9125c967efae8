// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// An application that is older than its policy has an unknown author, and the policy can refuse unknown authors. So its owner
// can list the namespace in spec.adoptions. excuseAdoptedWorkloads marks a first candidate whose unknown authors have written
// no Pod template but those that already run. Package approval then asks for one more approval instead.
//
//guard:i6
func (c *State) excuseAdoptedWorkloads() {
	if c.Status == nil {
		return
	}
	c.Status.AdoptionDeadline = nil
	deadline := approval.EndOfGracePeriod(c.in.Policies)
	if deadline.IsZero() || c.in.HasPassed(deadline) || c.serving.Active != nil || !c.matchesSpec() {
		return
	}

	sources := c.changedSources(nil)
	alreadyRuns := func(source world.ConfigChange) bool { return c.in.AlreadyRuns(source.ConfigRef) }
	isNewAndUnknown := func(source world.ConfigChange) bool {
		_, unsigned := c.traceChange(source)
		return unsigned != nil && !alreadyRuns(source)
	}
	if slices.ContainsFunc(sources, alreadyRuns) && !slices.ContainsFunc(sources, isNewAndUnknown) {
		c.Status.AdoptionDeadline = world.WholeSeconds(deadline)
		c.out.WakeBy(deadline)
	}
}
