// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// ChangeFreeze says which policy has a change freeze and how to end it. It is empty if there is none.
// Neither approvals nor break-glass override a change freeze.
//
//guard:i1
func ChangeFreeze(policies []Policy) Explanation {
	for _, p := range sortedByName(policies) {
		if p.ChangeFreeze == "" {
			continue
		}
		command := "kubectl patch approvalpolicy " + p.Name + ` --type=merge -p '{"spec":{"changeFreeze":null}}'`
		hasOnlyFreeze := reflect.DeepEqual(p, Policy{Name: p.Name, ValidFor: p.ValidFor, ChangeFreeze: p.ChangeFreeze})
		if hasOnlyFreeze {
			command = "kubectl delete approvalpolicy " + p.Name
		}
		return Explanation{
			Reason:  "policy " + p.Name + " has a change freeze: " + p.ChangeFreeze,
			Advice:  "its owners end it with",
			Command: command,
		}
	}
	return Explanation{}
}

// WhyWindowsClosed says which policy's windows are closed now. It is empty if all are open. nextChange is when
// to ask again, or zero if the answer never changes.
//
//guard:i1
func WhyWindowsClosed(policies []Policy, now time.Time) (why Explanation, nextChange time.Time) {
	closedPolicy := ""
	var all calendars
	for _, p := range sortedByName(policies) {
		if !p.Windows.Restrict() {
			continue
		}
		c, problem := p.Windows.parseCalendar()
		if problem != "" {
			reason := fmt.Sprintf("policy %s blocks all promotions, because its %s: ask its owners to fix it", p.Name, problem)
			return Explanation{Reason: reason}, time.Time{}
		}
		if closedPolicy == "" && !c.stateAt(now).open {
			closedPolicy = p.Name
		}
		all = append(all, c)
	}

	nextChange = all.nextChange(now)
	switch {
	case closedPolicy == "":
		return Explanation{}, nextChange
	case nextChange.IsZero():
		reason := fmt.Sprintf("the windows of policy %s are closed, and none opens later: ask its owners to fix them", closedPolicy)
		return Explanation{Reason: reason}, nextChange
	}
	return Explanation{
		Reason:  "the windows of policy " + closedPolicy + " are closed now",
		Advice:  "the release continues automatically when the next window opens",
		Command: "kubectl get approvalpolicy " + closedPolicy + " -o yaml",
	}, nextChange
}

// NextWindow says when the next window opens. It is empty if all are open, or if the search for the
// next one found none.
func NextWindow(policies []Policy, now time.Time) string {
	closed, at := WhyWindowsClosed(policies, now)
	if closed.Reason == "" {
		return ""
	}
	return FormatOpeningTime(policies, at)
}

// FormatOpeningTime formats the time at which closed windows are to be checked again. It is empty if they do not
// open then.
func FormatOpeningTime(policies []Policy, at time.Time) string {
	if at.IsZero() {
		return ""
	}
	if closed, _ := WhyWindowsClosed(policies, at); closed.Reason != "" {
		return ""
	}
	return at.UTC().Format("2006-01-02 15:04 UTC")
}

func sortedByName(policies []Policy) []Policy {
	return slices.SortedStableFunc(slices.Values(policies), func(a, b Policy) int { return cmp.Compare(a.Name, b.Name) })
}
