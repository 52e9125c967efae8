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
		Advice:  "the candidate keeps waiting until the next window opens",
		Command: "kubectl get approvalpolicy " + closedPolicy + " -o yaml",
	}, nextChange
}

// changeWindow says when the windows of all policies allow a switch.
type changeWindow struct {
	// whyClosed and nextChange are the results of WhyWindowsClosed.
	whyClosed  Explanation
	nextChange time.Time
	// opensAt is when closed windows open, and approveFrom is from when an approval lasts until then. Both can be zero.
	opensAt, approveFrom time.Time
	// earliestSwitch is opensAt, or else the present. Approvals have to be valid at that time.
	earliestSwitch time.Time
}

// windowAt returns the state of the windows. For example, the next window opens on Thursday at 9:00, and an approval counts for
// 24 hours. People then have to approve from Wednesday at 9:01.
func windowAt(policies []Policy, now time.Time) changeWindow {
	window := changeWindow{earliestSwitch: now}
	window.whyClosed, window.nextChange = WhyWindowsClosed(policies, now)
	if window.whyClosed.Reason == "" || window.nextChange.IsZero() {
		return window
	}
	if stillClosed, _ := WhyWindowsClosed(policies, window.nextChange); stillClosed.Reason != "" {
		return window // The search has ended without an answer.
	}
	window.opensAt = window.nextChange
	window.earliestSwitch = window.opensAt
	if validFor := ShortestValidity(policies); validFor > 0 {
		window.approveFrom = window.opensAt.Add(-validFor).Truncate(time.Minute).Add(time.Minute)
	}
	return window
}

// ShortestValidity returns how long an approval counts under all policies. It is 0 if no policy has rules.
func ShortestValidity(policies []Policy) (shortest time.Duration) {
	for _, p := range policies {
		if len(p.Rules) > 0 && (shortest == 0 || p.ValidFor < shortest) {
			shortest = p.ValidFor
		}
	}
	return shortest
}

// NextWindow says when the next window opens. It is empty if all are open, or if the search for the
// next one found none.
func NextWindow(policies []Policy, now time.Time) string {
	if at := windowAt(policies, now).opensAt; !at.IsZero() {
		return FormatTime(at)
	}
	return ""
}

// FormatTime formats a time of a change window, such as 2027-03-04 09:00 UTC.
func FormatTime(at time.Time) string { return at.UTC().Format("2006-01-02 15:04 UTC") }

func sortedByName(policies []Policy) []Policy {
	return slices.SortedStableFunc(slices.Values(policies), func(a, b Policy) int { return cmp.Compare(a.Name, b.Name) })
}
