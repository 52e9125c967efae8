// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import "time"

// MayBeReinstated reports whether the deadline to reinstate the revision has not passed. It is false for nil.
func (r *RolledBackStatus) MayBeReinstated(now time.Time) bool {
	return r != nil && r.ReinstateDeadline != nil && now.Before(r.ReinstateDeadline.Time)
}

// WhyNotReinstatable says why users cannot reinstate the rolled-back revision now, and what to do instead. It
// is empty if they can.
func (s *ReleaseStatus) WhyNotReinstatable(now time.Time) string {
	const applyAgain = " Apply the version with a changed annotation in its template, and get it approved."
	switch rolledBack := s.RolledBack; {
	case rolledBack == nil:
		return "There was no rollback since the last promotion."
	case rolledBack.VetoedBy != "":
		return rolledBack.VetoedBy + " has vetoed that version." + applyAgain
	case rolledBack.ReinstateDeadline == nil:
		return "Only the first rollback of a promotion can be undone." + applyAgain
	case !rolledBack.MayBeReinstated(now):
		return "The time for it ended at " + rolledBack.ReinstateDeadline.UTC().Format(time.RFC3339) + "." + applyAgain
	case s.Candidate == nil || s.Candidate.RevisionHash != rolledBack.RevisionHash:
		return "The spec or its configuration has changed since then. First apply the revision that was rolled back."
	}
	return ""
}
