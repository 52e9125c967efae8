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
	for _, p := range byName(policies) {
		if p.ChangeFreeze == "" {
			continue
		}
		end := "kubectl patch approvalpolicy " + p.Name + ` --type=merge -p '{"spec":{"changeFreeze":null}}'`
		if reflect.DeepEqual(p, Policy{Name: p.Name, ValidFor: p.ValidFor, ChangeFreeze: p.ChangeFreeze}) {
			end = "kubectl delete approvalpolicy " + p.Name
		}
		return Explanation{Reason: "policy " + p.Name + " has a change freeze: " + p.ChangeFreeze, Advice: "its owners end it with", Command: end}
	}
	return Explanation{}
}

// Closed says which policy's windows are closed now. It is empty if all are open. changes is when
// to ask again, or zero if the answer never changes.
//
//guard:i1
func Closed(policies []Policy, now time.Time) (why Explanation, changes time.Time) {
	by := ""
	var all calendars
	for _, p := range byName(policies) {
		if !p.Windows.Restrict() {
			continue
		}
		c, problem := p.Windows.calendar()
		if problem != "" {
			return Explanation{Reason: fmt.Sprintf("policy %s blocks all promotions, because its %s: ask its owners to fix it", p.Name, problem)}, time.Time{}
		}
		if by == "" && !c.at(now).open {
			by = p.Name
		}
		all = append(all, c)
	}
	switch changes = all.changes(now); {
	case by == "":
		return Explanation{}, changes
	case changes.IsZero():
		return Explanation{Reason: fmt.Sprintf("the windows of policy %s are closed, and none opens later: ask its owners to fix them", by)}, changes
	}
	return Explanation{
		Reason: "the windows of policy " + by + " are closed now", Advice: "the release continues automatically when the next window opens",
		Command: "kubectl get approvalpolicy " + by + " -o yaml",
	}, changes
}

// NextWindow says when the next window opens. It is empty if all are open, or if the search for the
// next one found none.
func NextWindow(policies []Policy, now time.Time) string {
	closed, at := Closed(policies, now)
	if closed.Reason == "" {
		return ""
	}
	return Opening(policies, at)
}

// Opening formats the time at which closed windows are to be checked again. It is empty if they do not
// open then.
func Opening(policies []Policy, at time.Time) string {
	if at.IsZero() {
		return ""
	}
	if closed, _ := Closed(policies, at); closed.Reason != "" {
		return ""
	}
	return at.UTC().Format("2006-01-02 15:04 UTC")
}

func byName(policies []Policy) []Policy {
	return slices.SortedStableFunc(slices.Values(policies), func(a, b Policy) int { return cmp.Compare(a.Name, b.Name) })
}
