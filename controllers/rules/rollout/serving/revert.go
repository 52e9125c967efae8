// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// RollbackApplyDelay is how long a rollback waits for more changes of the same apply. Its start is recorded in whole
// seconds, so it waits at least one second.
const RollbackApplyDelay = 2 * time.Second

// watchRevert turns an apply of the rollback target, as by helm rollback or git revert, into a request for a rollback.
//
// One apply writes several objects, and can pass through the rollback target on its way to a new revision. So the
// request begins only when the recorded candidate has been the target for RollbackApplyDelay. An abort withdraws it.
//
//guard:i1
func (s *State) watchRevert() {
	c := s.in.Release.Status.Candidate
	if s.SpecIsRollbackTarget = s.specIsTarget(); !s.SpecIsRollbackTarget || c == nil || c.RevisionHash != s.in.RevisionHash || c.Halted != nil {
		return
	}
	if at := c.StartTime.Add(RollbackApplyDelay); s.in.HasPassed(at) {
		s.applied = s.in.Requester(v1alpha1.RollbackAnnotation, s.Active.RollbackRequest()) == ""
	} else {
		s.out.WakeBy(at)
	}
}

// specIsTarget reports whether the spec and its configuration are those of the revision that the last promotion replaced.
// If the active revision is irreversible, a person has to confirm the risk instead. If the previous revision failed, it needs new approvals.
//
//guard:i1
func (s *State) specIsTarget() bool {
	active := s.Active
	if active == nil || active.Irreversible || active.RevisionHash == s.in.RevisionHash || len(s.in.SpecProblems)+len(s.in.Config.Missing) > 0 {
		return false
	}
	to := s.restorable()
	return to != nil && to.RevisionHash == s.in.RevisionHash
}

// requester names who requests a rollback by one step, for messages. It is empty without a request.
func (s *State) requester() string {
	if s.applied {
		return "an apply"
	}
	return s.in.Requester(v1alpha1.RollbackAnnotation, s.Active.RollbackRequest())
}

// rollBackOnRequest starts the requested rollback. The operator does not know who made the last of several changes, so
// the message of an apply names all authors.
func (s *State) rollBackOnRequest(to v1alpha1.RevisionStatus) {
	if !s.applied {
		s.startRollback(to, s.requester()+" requested a rollback", v1alpha1.ByRollback)
		return
	}
	why := "Somebody applied the previous revision"
	if authors := s.in.Release.Status.Candidate.Authors; len(authors) > 0 {
		why += " (changes by " + text.Clip(text.List(authors), 512) + ")"
	}
	if unknown := s.in.Release.Status.Candidate.UnknownAuthor; unknown != nil {
		why += ". It is unknown who changed " + unknown.String()
	}
	s.startRollback(to, why, v1alpha1.ByApply)
}
