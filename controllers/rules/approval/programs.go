// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// TrustedTo returns the users that the policies of a namespace trust with an action, sorted. Each policy
// with rules has to name a user, so that another policy cannot weaken it.
//
//guard:i1
func TrustedTo(policies []Policy, action v1alpha1.ProgramAction) []string {
	var users []string
	for i := range policies {
		users = append(users, policies[i].trustedTo(action)...)
	}
	for _, p := range requiringApproval(policies) {
		if named := p.trustedTo(action); !p.added() {
			users = slices.DeleteFunc(users, func(user string) bool { return !slices.Contains(named, user) })
		}
	}
	return set(users)
}

func (p Policy) trustedTo(action v1alpha1.ProgramAction) (users []string) {
	for _, program := range p.Programs {
		if slices.Contains(program.May, action) {
			users = append(users, program.User)
		}
	}
	return users
}
