// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/api/meta"
)

// notify adds the events that follow from changes of the status, so that each is sent once.
func (r *report) notify() {
	st := &r.st
	before := r.in.Release.Status
	for _, v := range st.Votes {
		if had := world.Find(before.Votes, func(had *v1alpha1.VoteStatus) bool { return had.Slot == v.Slot }); had != nil && had.Counted == v.Counted && had.User == v.User && had.Decision == v.Decision {
			continue
		}
		who := cmp.Or(v.User, "slot "+v.Slot)
		if v.Counted {
			if st.Candidate != nil && st.Candidate.Halted != nil {
				continue // reported earlier, before the candidate was halted
			}
			message := fmt.Sprintf("The vote of %s (%s) counts: %s", who, v.Decision, v.Why)
			if v.Decision == "reject" {
				r.out.RecordWarningEvent(effect.EventApprovalCounted, message)
			} else {
				r.out.RecordEvent(effect.EventApprovalCounted, message)
			}
		} else if st.Candidate != nil && !r.gate.VoteIsForPromotedRevision(v.Slot) {
			r.out.RecordWarningEvent(effect.EventApprovalIgnored, fmt.Sprintf("The vote of %s does not count: %s", who, v.Why))
		}
	}
	s := meta.FindStatusCondition(st.Conditions, v1alpha1.ConditionStalled)
	had := meta.FindStatusCondition(before.Conditions, v1alpha1.ConditionStalled)
	if s == nil || had != nil && had.Reason == s.Reason && had.Message == s.Message {
		return
	}
	if s.Reason == v1alpha1.ReasonRejected {
		r.out.RecordWarningEvent(effect.EventReleaseRejected, s.Message)
		return
	}
	if st.Candidate == nil || st.Candidate.Halted == nil || st.Candidate.Halted.Reason != s.Reason {
		r.out.RecordWarningEvent(effect.EventStalled, s.Message)
	}
}

// maxWarnings is the limit of the status.
const maxWarnings = 8

// warn lists the warnings of all stages in the status, and sends an event for each new one.
func (r *report) warn() {
	for _, w := range slices.Concat(r.inspection.Waits, r.traffic.Output().Waits, r.serving.Output().Waits, r.candidate.Output().Waits, r.gate.Output().Waits, r.upkeep.Output().Waits) {
		message := text.Clip(w.String(), 512)
		if w.Severity != effect.Warning || slices.Contains(r.st.Warnings, message) || len(r.st.Warnings) == maxWarnings {
			continue
		}
		r.st.Warnings = append(r.st.Warnings, message)
		if !slices.Contains(r.in.Release.Status.Warnings, message) {
			r.out.RecordWarningEvent(effect.EventRiskDetected, message)
		}
	}
}
