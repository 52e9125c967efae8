// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"time"
)

// Problems lists the mistakes in a policy that the CRD schema cannot find. Each is a sentence that
// names the field and says what to write. Such a policy blocks all promotions, so the admission
// webhook refuses it.
//
// A policy whose windows never open after now has a problem, too.
//
//guard:i1
func Problems(p Policy, now time.Time) (problems []string) {
	problems = append(attestationProblems(p.Attestations), reviewProblems(p)...)
	for _, at := range placesOf(0, normal(p)) {
		if at.broken != "" {
			problems = append(problems, fmt.Sprintf("rule %s cannot be satisfied, because %s", at.rule.Name, at.broken))
		}
	}
	if !p.Windows.Restrict() {
		return problems
	}
	c, problem := p.Windows.calendar()
	if problem != "" {
		return append(problems, problem)
	}
	all := calendars{c}
	if opens := all.changes(now); !all.at(now).open && (opens.IsZero() || !all.at(opens).open) {
		problems = append(problems, "windows never open, because no allowed time exists or all of them are excluded; allow a time that is not excluded")
	}
	return problems
}
