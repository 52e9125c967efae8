// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// The workloads that a new Release adopts are a revision like any other: the initial revision. The operator stores it at
// once, with copies of its ConfigMaps and Secrets, so later changes of these do not reach it. The digest of the first
// candidate includes the initial revision if the two differ. So that revision becomes the rollback target only through an
// approval that showed it.

// FirstRollbackTarget returns the revision that the approval of the first candidate makes its rollback target, or nil.
func (s *State) FirstRollbackTarget() *revision.Revision {
	if s.firstRollbackTarget == nil {
		return nil
	}
	return &s.firstRollbackTarget.Revision
}

// syncInitialRevision keeps the initial revision stored until the first promotion.
//
//guard:i1
func (s *State) syncInitialRevision() {
	switch {
	case s.Active != nil:
		s.forgetInitialRevision()
	case s.isSwitching() || len(s.in.SpecProblems) > 0 || !s.in.Namespace.Passed:
		// Wait.
	case s.in.InitialRevision == nil:
		s.forgetInitialRevision()
		s.setRevisionOfCopy("")
	default:
		s.out.WakeBy(s.in.Now.Add(world.PollInterval)) // no watch reports its Pods, ConfigMaps and Secrets
		s.storeInitialRevision()
		s.restoreDeletedOriginals()
	}
}

//guard:i1
func (s *State) forgetInitialRevision() {
	s.initialDigest = ""
	s.firstRollbackTarget = nil
}

// storeInitialRevision stores the initial revision, and decides whether it becomes the first rollback target.
//
//guard:i1
func (s *State) storeInitialRevision() {
	initial, err := s.in.SealRevision(s.in.InitialRevision.Revision, s.initialDigest)
	problems := s.problemsOfInitialRevision(err)
	if len(problems) == 0 {
		// The revision is stored only after its copies exist.
		isStored := s.out.EnsureConfigCopies(initial.Config) && s.out.EnsureRevisionIsStored(initial, initial.Hash())
		if isStored {
			s.initialDigest = initial.Digest
		}
	}

	s.firstRollbackTarget = nil
	hash := s.in.InitialRevision.Hash()
	servicesSelectOldPods := s.in.SourceOfColors().Adopted.Exists && s.Adopted != nil && len(s.Adopted.Services) > 0
	isInUse := !s.in.HasColors() || servicesSelectOldPods
	if hash == s.in.RevisionHash || !isInUse { // a rollback would restore nothing
		s.setRevisionOfCopy("")
		return
	}
	if len(problems) > 0 {
		s.out.Block(v1alpha1.ReasonAdoptedUnusable, "The operator cannot copy the old Pods for a rollback: %s", problems[0])
		s.setRevisionOfCopy(hash)
		return
	}
	areInsecure := s.warnIfOldPodsAreInsecure()
	if areInsecure {
		s.setRevisionOfCopy("")
		return
	}
	s.firstRollbackTarget = initial
	s.setRevisionOfCopy(hash)
}

// setRevisionOfCopy notes in the status which revision the copy of the old Pods has to run. An empty hash means no copy.
func (s *State) setRevisionOfCopy(hash string) {
	if s.Adopted != nil && s.Adopted.RevisionHash != hash {
		s.Adopted.RevisionHash = hash
		s.Adopted.CopyTemplateHash = ""
	}
}

// problemsOfInitialRevision says why the operator cannot run the initial revision. Its template comes from a ReplicaSet,
// so the webhook has not validated it.
//
//guard:i1
func (s *State) problemsOfInitialRevision(sealErr error) []string {
	problems := slices.Clone(s.in.InitialRevision.Missing)
	if sealErr != nil {
		problems = append(problems, sealErr.Error())
	}
	if copies := len(s.in.InitialRevision.Config); copies > speccheck.MaxCopies {
		problems = append(problems, fmt.Sprintf(
			"it uses %d ConfigMaps and Secrets, but the operator can copy only %d; combine some of them", copies, speccheck.MaxCopies))
	}
	spec, _, _ := s.in.InitialSpec()
	spec.Written.Config = nil // it may name what only the candidate uses
	return append(problems, speccheck.Problems(spec)...)
}

// warnIfOldPodsAreInsecure reports whether the old Pods violate the Pod Security level of a policy. The operator only
// warns, because blocking the promotion would keep the insecure Pods running.
//
//guard:i1
func (s *State) warnIfOldPodsAreInsecure() bool {
	level, policy := approval.RequiresPodSecurity(s.in.Policies)
	spec, _, _ := s.in.InitialSpec()
	if level == "" || len(speccheck.InsecurePods(spec, level)) == 0 {
		return false
	}
	s.out.Warn("The old Pods do not meet the Pod Security level %s of policy %s, so the first promotion has no rollback", level, policy).
		Advise("Change only the security settings in the first revision, and release other changes afterwards")
	return true
}

// A tool deletes a ConfigMap or Secret that the new manifests no longer have. Kubernetes then cannot replace an old Pod
// that uses it. restoreDeletedOriginals creates such an object again from its copy. The old ReplicaSets own the new
// object, so it ends with them.
func (s *State) restoreDeletedOriginals() {
	var owners []effect.Ref
	for _, source := range s.in.Sources {
		for _, set := range source.ReplicaSets {
			owners = append(owners, effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID})
		}
	}
	for _, config := range s.in.InitialRevision.CopiesOfDeletedOriginals {
		if len(owners) > 0 && s.in.CopyIsUsable(config) {
			s.out.DoLater(effect.RestoreOriginal{ConfigCopy: config, Owners: owners})
			s.out.RecordWarningEvent(effect.EventConfigRestored, fmt.Sprintf(
				"Somebody deleted %s %s, which the old Pods use until the first promotion. The operator restores it from its copy",
				config.Kind, config.Name))
		}
	}
}
