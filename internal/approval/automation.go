// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// TrustedTo returns the users that the policies of a namespace trust with an action, sorted. Each policy
// with rules has to name a user, so that another policy cannot weaken it. A policy that only restricts
// adds no user, and removes users only if it has a list of its own.
func TrustedTo(policies []Policy, action v1alpha2.AutomationAction) []string {
	var users []string
	for _, p := range policies {
		if p.allowsPromotions() {
			users = append(users, p.trustedTo(action)...)
		}
	}
	for _, p := range policies {
		restrictsWithOwnList := !p.allowsPromotions() && len(p.TrustedAutomation) > 0
		if !p.requiresNoApproval() || restrictsWithOwnList {
			named := p.trustedTo(action)
			users = slices.DeleteFunc(users, func(user string) bool { return !slices.Contains(named, user) })
		}
	}
	return sortedSet(users)
}

func (p Policy) trustedTo(action v1alpha2.AutomationAction) (users []string) {
	for _, automation := range p.TrustedAutomation {
		if slices.Contains(automation.May, action) {
			users = append(users, automation.User)
		}
	}
	return users
}
