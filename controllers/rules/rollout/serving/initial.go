// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// The workloads that a new Release adopts are a revision like any other. The operator stores it at once, with copies of its
// ConfigMaps and Secrets, so later changes of these do not reach it. The digest of the first candidate includes that
// revision if the two differ. So it becomes the rollback target only through an approval that showed it.

// FirstRollbackTarget returns the revision that the approval of the first candidate makes its rollback target, or nil.
func (s *State) FirstRollbackTarget() *revision.Revision {
	if s.firstTarget == nil {
		return nil
	}
	return &s.firstTarget.Revision
}

// keepArrived stores the revision that ran when the Release arrived, and decides whether it becomes a rollback target.
//
//guard:i1
func (s *State) keepArrived() {
	switch {
	case s.Active != nil:
		s.arrived, s.firstTarget = "", nil
	case s.busy() || len(s.in.SpecProblems) > 0 || !s.in.Namespace.Passed:
	case s.in.InitialRevision == nil:
		s.arrived, s.firstTarget = "", nil
		s.noteCopy("")
	default:
		s.out.WakeBy(s.in.Now.Add(world.PollInterval)) // no watch reports its Pods, ConfigMaps and Secrets
		s.storeArrived()
		s.restorePruned()
	}
}

//guard:i1
func (s *State) storeArrived() {
	arrived, err := s.in.SealRevision(s.in.InitialRevision.Revision, s.arrived)
	problems := s.arrivedProblems(err)
	if len(problems) == 0 && s.out.EnsureConfigCopies(arrived.Config) && s.out.EnsureRevisionIsStored(arrived, arrived.Hash()) {
		s.arrived = arrived.Digest
	}
	hash := s.in.InitialRevision.Hash()
	s.firstTarget = nil
	switch serves := s.in.HasNoServices() || s.in.AdoptedDeployment.Exists && s.Adopted != nil && len(s.Adopted.Services) > 0; {
	case hash == s.in.RevisionHash || !serves:
		hash = ""
	case len(problems) > 0:
		s.out.Block(v1alpha1.ReasonAdoptedUnusable, "The operator cannot copy the old Pods for a rollback: %s", problems[0])
	case s.insecure():
		hash = ""
	default:
		s.firstTarget = arrived
	}
	s.noteCopy(hash)
}

// noteCopy records which revision the copy of the old Pods has to run.
func (s *State) noteCopy(hash string) {
	if s.Adopted != nil && s.Adopted.RevisionHash != hash {
		s.Adopted.RevisionHash, s.Adopted.CopyTemplateHash = hash, ""
	}
}

// arrivedProblems says why the operator cannot run the revision that arrived. The webhook does not validate the template of a ReplicaSet.
//
//guard:i1
func (s *State) arrivedProblems(unsealed error) []string {
	problems := slices.Clone(s.in.InitialRevision.Missing)
	if unsealed != nil {
		problems = append(problems, unsealed.Error())
	}
	if n := len(s.in.InitialRevision.Config); n > speccheck.MaxCopies {
		problems = append(problems, fmt.Sprintf("it uses %d ConfigMaps and Secrets, but the operator can copy only %d; combine some of them", n, speccheck.MaxCopies))
	}
	spec, _, _ := s.in.InitialSpec()
	spec.Written.Config = nil // it may name what only the candidate uses
	return append(problems, speccheck.Problems(spec)...)
}

// insecure reports whether the old Pods violate the Pod Security level of a policy. The operator only warns,
// because blocking the promotion would keep the insecure Pods running.
//
//guard:i1
func (s *State) insecure() bool {
	level, policy := approval.RequiresPodSecurity(s.in.Policies)
	spec, _, _ := s.in.InitialSpec()
	if level == "" || len(speccheck.InsecurePods(spec, level)) == 0 {
		return false
	}
	s.out.Warn("The old Pods do not meet the Pod Security level %s of policy %s, so the first promotion has no rollback", level, policy).
		Advise("Change only the security settings in the first revision, and release other changes afterwards")
	return true
}

// restorePruned creates a ConfigMap or Secret again that a tool has deleted, because the manifests have moved on. Without it,
// Kubernetes could not replace an old Pod. It ends with the old ReplicaSets.
func (s *State) restorePruned() {
	var owners []effect.Ref
	for _, source := range s.in.AllSources() {
		for _, set := range source.ReplicaSets {
			owners = append(owners, effect.Ref{Kind: effect.ReplicaSet, Name: set.Name, UID: set.UID})
		}
	}
	for _, c := range s.in.InitialRevision.CopiesOfDeletedOriginals {
		if len(owners) > 0 && s.in.CopyIsUsable(c) {
			s.out.DoLater(effect.RestoreOriginal{ConfigCopy: c, Owners: owners})
			s.out.RecordWarningEvent(effect.EventConfigRestored, fmt.Sprintf("Somebody deleted %s %s, which the old Pods use until the first promotion. The operator restores it from its copy", c.Kind, c.Name))
		}
	}
}
