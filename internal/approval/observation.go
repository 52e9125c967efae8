// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
)

// WaitsForObservation reports whether a candidate cannot start until the observation ends.
func WaitsForObservation(status *v1alpha2.ReleaseStatus) bool {
	isObserving := status.Active != nil && status.Active.CompletionTime == nil
	return isObserving && status.Blockers.Find(v1alpha2.BlockerObservation) != nil
}

// WhyObservationCannotEnd says why a person cannot end the observation now. It is empty if they can. The last two arguments are as in
// Eligibility.
//
// The end of an observation removes the automatic rollback. So it takes the same person as the return of a revision that was rolled
// back. Only a person who may break glass can cut short the time that a policy requires.
func WhyObservationCannotEnd(
	policies []Policy, active *v1alpha2.ActiveStatus, now time.Time, user string, groups []string, permitted ...string,
) Explanation {
	if why := WhyAuthorCannotEndObservation(policies, active, user); why.Reason != "" {
		return why
	}
	if why := whyNeitherApproverNorOnCall(policies, user, groups, permitted); why.Reason != "" && !NeedsNoApproval(policies) {
		return why
	}

	observed := active.ObservedSeconds
	if active.ObservedTime != nil {
		observed += int32(now.Sub(active.ObservedTime.Time).Seconds())
	}
	mayShorten := isOnCall(policies, groups) && slices.ContainsFunc(policies, func(p Policy) bool { return p.BreakGlass != nil })
	for _, policy := range policies {
		if missing := policy.MinObservationSeconds - max(observed, 0); missing > 0 && !mayShorten {
			return Explanation{
				Reason: fmt.Sprintf("policy %s requires %s more of healthy observation", policy.Name, wording.Seconds(missing)),
				Advice: "wait, or ask a person who may use break-glass",
			}
		}
	}
	return Explanation{}
}

// WhyAuthorCannotEndObservation is the part of WhyObservationCannotEnd that needs no groups, so that the operator can ask it again.
func WhyAuthorCannotEndObservation(policies []Policy, active *v1alpha2.ActiveStatus, user string) Explanation {
	if NeedsNoApproval(policies) {
		return Explanation{}
	}
	subject := Subject{Authors: active.Authors}
	for _, account := range active.CodeAuthors {
		subject.Contributors = append(subject.Contributors, v1alpha2.Contributor{Account: account})
	}
	return whyAuthorIsDenied(policies, subject, user)
}
