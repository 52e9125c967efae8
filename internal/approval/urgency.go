// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "github.com/countersign/countersign/api/v1alpha2"

// Urgency says why a subject cannot wait. The rejection of an approver blocks an urgent subject only if their rule
// says canVeto: true. That of an author always does.
type Urgency string

// The kinds of Urgency. Each completes the sentence "it does not block".
const (
	NotUrgent         Urgency = ""
	UrgentSecrets     Urgency = "a candidate that changes only the values of Secrets"
	UrgentBreakGlass  Urgency = "break-glass"
	UrgentToReinstate Urgency = "a reinstatement"
)

// urgencyOf returns the urgency that the status shows. A revision that was rolled back can return only by a reinstatement.
func urgencyOf(st *v1alpha2.ReleaseStatus, c *v1alpha2.CandidateStatus) Urgency {
	isHaltedByRollback := c.Halted != nil && c.Halted.Reason == v1alpha2.ReasonRolledBack
	hasRolledBackDigest := st.RolledBack != nil && st.RolledBack.Digest == c.Digest
	switch {
	case c.ChangesOnlySecrets:
		return UrgentSecrets
	case isHaltedByRollback || hasRolledBackDigest:
		return UrgentToReinstate
	}
	return NotUrgent
}

// WithUrgency returns the subject with an urgency, unless it already has one.
func (s Subject) WithUrgency(urgency Urgency) Subject {
	if s.Urgency == NotUrgent {
		s.Urgency = urgency
	}
	return s
}
