// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/utils/ptr"
)

// fromGit returns the part of the candidate whose authors an attestation names. If the old Pods have another template,
// that lacks their Deployment: a rollback would restore this template, and no attestation has it.
//
//guard:i6
func (c *State) fromGit() world.FromGit {
	git := c.in.FromGit(c.serving.Active, c.in.Policies...)
	for _, s := range c.adoptedSources() {
		git.Objects = slices.DeleteFunc(git.Objects, func(ref v1alpha1.ConfigRef) bool { return ref == s.ConfigRef })
	}
	return git
}

// awaitsManifests reports whether a new leader still has to read attestations that the candidate may already have.
func (c *State) awaitsManifests() bool {
	return c.in.Attestations.Unread > 0 && approval.ManifestsAttested(c.Status.Provenance)
}

// unknownProgram returns a program that changed the Release for an unknown person. Package approval
// ignores programs among the authors while any attestation of the manifests matches, so the status has to name it.
//
//guard:i6
func (c *State) unknownProgram(git world.FromGit) *v1alpha1.UnknownAuthor {
	switch name := c.program(c.Status.Authors); {
	case git.Release:
		return nil
	case name != "" && c.in.RequiresManifests():
		return &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseProgram, Name: name}
	}
	return approval.ChangedByProgram(c.in.People, c.Status.Authors)
}

// program returns the first user who is no person, or an empty string.
func (c *State) program(users []string) string {
	return ptr.Deref(world.Find(users, func(user *string) bool { return !c.in.People.IsPerson(*user) }), "")
}
