// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/world"
)

// An application that is older than its policy has an unknown author, and the policy can refuse unknown authors. So its owner
// can list the namespace in spec.adoptions. excuseAdoptedWorkloads marks a first candidate during that time.
// Package approval then asks for one more approval instead. Approvers see each template that no Pod runs as new.
//
//guard:i6
func (c *State) excuseAdoptedWorkloads() {
	if c.Status == nil {
		return
	}
	c.Status.AdoptionDeadline = nil
	deadline := approval.EndOfGracePeriod(c.in.Policies)
	if deadline.IsZero() || c.in.HasPassed(deadline) || !c.matchesSpec() {
		return
	}
	if c.serving.Active != nil && !c.onlyReturningConfigIsUnsigned() {
		return
	}

	// A tool creates its hooks again in each apply, so a hook is never older than the policy. The status names that hook,
	// and not an object that the entry excuses.
	for _, content := range c.Status.Unsigned {
		if content.Kind == v1alpha1.JobKind && len(c.Status.UnknownAuthors) > 0 {
			c.Status.UnknownAuthors = v1alpha1.UnknownAuthors{{Cause: v1alpha1.CauseChanged, Kind: content.Kind, Name: content.Name}}
			return
		}
	}
	c.Status.AdoptionDeadline = world.WholeSeconds(deadline)
	c.out.WakeBy(deadline)
}

// A team can turn off an adopted worker, and turn it on again. Its ConfigMap is then still older than the policy.
// onlyReturningConfigIsUnsigned reports whether such objects are the only reason for an unknown author.
//
//guard:i6
func (c *State) onlyReturningConfigIsUnsigned() bool {
	if len(c.Status.Unsigned) == 0 || len(c.Status.Authors) == 0 || c.objectsFromGit().Release {
		return false
	}
	for _, content := range c.Status.Unsigned {
		isObject := func(config v1alpha1.ConfigCopy) bool { return config.Original() == content.ConfigRef }
		isNewConfig := slices.ContainsFunc(c.Status.Config, isObject) && !slices.ContainsFunc(c.serving.Active.Config, isObject)
		if !isNewConfig || !c.isAsInRollbackTarget(world.ConfigChange{Source: content.Source}) {
			return false
		}
	}
	return true
}
