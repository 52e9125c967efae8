// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/apply"
)

// detectRollbackByApply turns an apply of the rollback target, as by helm rollback or git revert, into a request for a rollback.
//
// One apply writes several objects, and can pass through the rollback target on its way to a new revision. So the
// request begins only when the candidate in the status has been the target for a moment. An abort withdraws it.
func (s *State) detectRollbackByApply() {
	s.SpecIsRollbackTarget = s.specEqualsRollbackTarget()
	if !s.SpecIsRollbackTarget {
		return
	}
	candidate := s.in.Release.Status.Candidate
	if candidate == nil || candidate.RevisionHash != s.in.RevisionHash || candidate.Halted != nil {
		return
	}
	requestBegins := apply.RollbackSettlesAt(candidate)
	if !s.in.HasPassed(requestBegins) {
		s.out.WakeBy(requestBegins)
		return
	}
	annotationRequestsRollback := s.in.Requester(v1alpha2.RollbackAnnotation, s.Active.RollbackRequest()) != ""
	s.applyRequestsRollback = !annotationRequestsRollback
}

// specEqualsRollbackTarget reports whether the spec and its configuration are those of the revision that the last
// promotion replaced. It has two exceptions. If the active revision is irreversible, a person has to confirm the risk.
// If the previous revision failed, it needs new approvals.
func (s *State) specEqualsRollbackTarget() bool {
	active := s.Active
	if active == nil || active.Irreversible || active.RevisionHash == s.in.RevisionHash {
		return false
	}
	if len(s.in.SpecProblems) > 0 || len(s.in.Config.Missing) > 0 {
		return false
	}
	target := s.redeployableRevision()
	return target != nil && target.RevisionHash == s.in.RevisionHash
}
