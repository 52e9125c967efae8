// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/client/view"
)

// These events say what the last approver was told.
const (
	promisesKept     = "switches that were promised to the last approver"
	promisesWithheld = "last approvers who were told of another wait"
)

// promisedWithin is how soon a promised switch has to happen. Nothing is slow after the faults have stopped.
const promisedWithin = 10 * time.Second

// takeAtItsWord checks I24 in whichever state the faults have left. Each approver reads what the plugin and the web page say about
// their approval, and then approves. If they say that the traffic switches, it has to.
func (s *sim) takeAtItsWord(read func(*view.World) *view.You) {
	for _, u := range []user{alice, bob, carol, erin} {
		rel := s.release()
		if rel == nil {
			return
		}
		you := read(s.seenBy(u, rel))
		if !you.MayApprove {
			continue
		}

		digest := onOffer(rel)
		suffix, hasSlot := receipt.Vote.SuffixOf(rel, u.name) // as the plugin and the page do
		if !hasSlot {
			suffix, _ = s.suffixOf(rel, u)
		}
		if own, hasOwn := s.oracle.suffixes[u.name]; hasOwn && suffix != own && !isGenuine(suffix) {
			continue // Clients cannot verify signatures, so a receipt that was forged in etcd hides the user's own slot.
		}
		s.logf("%s reads: %s", u.name, you.Effect)
		if you.Own != nil { // It has expired. The plugin and the page withdraw it first, because the same value would be no write.
			s.withdraw(u, suffix)
		}
		s.cast(u, suffix, digest)
		if strings.Contains(you.Effect, "as soon as you approve") {
			s.wantsSwitchTo(digest, u)
		} else if strings.Contains(you.Effect, "last approval") {
			s.seen.add(promisesWithheld)
		}
		s.wait(promisedWithin)
	}
}

func (s *sim) seenBy(u user, rel *v1alpha2.Release) *view.World {
	seen := &view.World{Release: *rel, Now: s.clock, Person: &view.Person{User: u.name, Groups: u.groups}}
	for _, policy := range live[*v1alpha2.ApprovalPolicy](s, kindPolicy, nil) {
		seen.Policies = append(seen.Policies, *policy)
	}
	return seen
}

func (s *sim) wantsSwitchTo(digest string, approver user) {
	deadline := s.clock.Add(promisedWithin)
	hasSwitched := func() bool { return s.oracle.promoted[digest] != nil }
	s.await(func() bool { return hasSwitched() || s.clock.After(deadline) })
	if !hasSwitched() {
		s.violate("I24", "%s was told that the approval switches the traffic, but the Release is %s", approver.name, s.whyNot())
	}
	s.seen.add(promisesKept)
}
