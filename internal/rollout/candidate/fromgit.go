// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/world"
	"k8s.io/utils/ptr"
)

// objectsFromGit returns the objects of the candidate whose authors an attestation of the manifests names. It leaves out
// a Deployment whose adopted Pods have another template. A rollback would restore that template, and no attestation has it.
//
//guard:i6
func (c *State) objectsFromGit() world.FromGit {
	git := c.in.FromGit(c.serving.Active, c.in.Policies...)
	for _, source := range c.adoptedSources() {
		git.Objects = slices.DeleteFunc(git.Objects, func(ref v1alpha1.ConfigRef) bool { return ref == source.ConfigRef })
	}
	return git
}

// awaitsManifestAttestations reports whether the status says that the manifests are attested, but some attestations are unread.
// That happens to a new leader, which must not conclude that the authors have become unknown.
func (c *State) awaitsManifestAttestations() bool {
	return c.in.Attestations.Unread > 0 && approval.ManifestsAttested(c.Status.Provenance)
}

// programAsUnknownAuthor returns a program that changed the Release for an unknown person, or nil. Package approval ignores
// programs among the authors while any attestation of the manifests matches, so the status has to name that program.
//
//guard:i6
func (c *State) programAsUnknownAuthor(git world.FromGit) *v1alpha1.UnknownAuthor {
	if git.Release {
		return nil
	}
	if program := c.firstProgram(c.Status.Authors); program != "" && c.in.RequiresManifests() {
		return &v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseProgram, Name: program}
	}
	return approval.ChangedByProgram(c.in.People, c.Status.Authors)
}

// firstProgram returns the first user who is no person, or an empty string.
func (c *State) firstProgram(users []string) string {
	isProgram := func(user *string) bool { return !c.in.People.IsPerson(*user) }
	return ptr.Deref(world.Find(users, isProgram), "")
}
