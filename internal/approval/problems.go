// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"time"
)

// Problems lists the mistakes in a policy that the CRD schema cannot find. Each is a sentence that names the
// field and says what to write. Such a policy blocks all promotions, so the admission webhook denies it.
//
// A policy whose windows never open after now has a problem, too.
func Problems(p Policy, now time.Time) (problems []string) {
	problems = append(attestationProblems(p.Attestations), reviewProblems(p)...)
	for _, group := range requirementsOf(0, normalizePolicy(p)) {
		if group.problem != "" {
			problems = append(problems, fmt.Sprintf("rule %s cannot be satisfied, because %s", group.rule.Name, group.problem))
		}
	}
	if !p.Windows.Restrict() {
		return problems
	}
	c, problem := p.Windows.parseCalendar()
	if problem != "" {
		return append(problems, problem)
	}
	all := calendars{c}
	if all.stateAt(now).open {
		return problems
	}
	nextChange := all.nextChange(now)
	opensLater := !nextChange.IsZero() && all.stateAt(nextChange).open
	if !opensLater {
		problems = append(problems, "windows never open, because no allowed time exists or all of them are excluded; "+
			"allow a time that is not excluded")
	}
	return problems
}
