// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"k8s.io/apimachinery/pkg/api/meta"
)

// WriteRefused reports that the API server refuses a write for a reason that a retry does not
// fix.
func WriteRefused(why string) Notice {
	return Notice{Warning: true, Reason: NoticeWriteRefused, Message: approval.OneLine(why) +
		". The operator keeps retrying. Check the ResourceQuota, LimitRange and admission policies of the namespace"}
}

// notify adds the events that follow from changes of the status, so that each is sent once.
func (p *plan) notify() {
	st := &p.st
	before := p.Release.Status
	for _, v := range st.Votes {
		if had := voteIn(before.Votes, v.Slot); had != nil && had.Counted == v.Counted && had.User == v.User && had.Decision == v.Decision {
			continue
		}
		who := v.User
		if who == "" {
			who = "slot " + v.Slot
		}
		if v.Counted {
			if st.Candidate != nil && st.Candidate.Halted != nil {
				continue // reported earlier, before the candidate was halted
			}
			p.gate.note(v.Decision == "reject", NoticeApprovalCounted, fmt.Sprintf("The vote of %s (%s) counts: %s", who, v.Decision, v.Why))
		} else if st.Candidate != nil && !p.gate.spent(v.Slot) {
			p.gate.note(true, NoticeApprovalIgnored, fmt.Sprintf("The vote of %s does not count: %s", who, v.Why))
		}
	}
	s := meta.FindStatusCondition(st.Conditions, v1alpha1.ConditionStalled)
	had := meta.FindStatusCondition(before.Conditions, v1alpha1.ConditionStalled)
	if s == nil || had != nil && had.Reason == s.Reason && had.Message == s.Message {
		return
	}
	if s.Reason == v1alpha1.ReasonRejected {
		p.gate.note(true, NoticeReleaseRejected, s.Message)
		return
	}
	if st.Candidate == nil || st.Candidate.Halted == nil || st.Candidate.Halted.Reason != s.Reason {
		p.gate.note(true, NoticeStalled, s.Message)
	}
}

func voteIn(votes []v1alpha1.VoteStatus, slot string) *v1alpha1.VoteStatus {
	for i := range votes {
		if votes[i].Slot == slot {
			return &votes[i]
		}
	}
	return nil
}

// spent reports whether the vote in a slot is for a promoted revision. Nobody needs an event that
// it does not count for the next one.
func (g *gate) spent(slot string) bool {
	return slices.ContainsFunc(g.Votes, func(v approval.Vote) bool { return v.Slot == slot && g.record(v) != "" })
}
