// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// The users. dana is in approving groups and also changes Releases. alice has two accounts in some
// policies.
var (
	dana       = user{name: "dana", groups: []string{"dev", "qa", "oncall"}}
	dave       = user{name: "dave", groups: []string{"dev"}}
	alice      = user{name: "alice", groups: []string{"qa"}}
	aliceAdmin = user{name: "alice-admin", groups: []string{"qa", "ops"}}
	bob        = user{name: "bob", groups: []string{"qa"}}
	erin       = user{name: "erin", groups: []string{"qa", "security"}}
	carol      = user{name: "carol", groups: []string{"security"}}
	mallory    = user{name: "mallory", groups: []string{"dev"}}
	platform   = user{name: "platform"}
	argocd     = user{name: "system:serviceaccount:argocd:app-controller"}
)

func developers() []user { return []user{dana, dana, dave, dave, argocd, bob} }
func approvers() []user  { return []user{alice, aliceAdmin, bob, erin, carol, dana} }

func userNamed(name string) user {
	for _, u := range slices.Concat(developers(), approvers(), onCall()) {
		if u.name == name {
			return u
		}
	}
	return user{name: name}
}

// people lets each user act at random.
func (s *sim) people() {
	w := &s.weather
	if s.calm || s.storming {
		return
	}
	for _, act := range []struct {
		rate int
		do   func()
	}{
		{w.edit, s.develop}, {w.vote, s.vote}, {w.breakGlass, s.emergency}, {w.request, s.request}, {w.mischief, s.mischief},
		{w.policy, s.changePolicy}, {w.intrusion, s.intrude}, {w.deletion, s.deleteRelease},
	} {
		if s.chance(act.rate) {
			act.do()
		}
	}
	if s.configured() && s.chance(w.edit/2) {
		s.configure()
	}
	s.requestRestart()
	if s.against != "" || s.plotted > 0 {
		s.carryOutPlot()
	}
	s.runParts()
	if s.release() == nil && s.rng.IntN(20) == 0 {
		s.createRelease(pick(s, developers()))
	}
}

// plot plans a disturbance between the record of a promotion and the switch, which would be rare by
// chance.
func (s *sim) plot(actor string) {
	if !s.calm && s.chance(s.weather.plots) {
		s.against, s.plotted = actor, 1+s.rng.IntN(2)
	}
}

func (s *sim) carryOutPlot() {
	s.plotted = max(s.plotted-1, 0)
	if s.configured() && s.rng.IntN(3) == 0 {
		s.configure()
		return
	}
	switch s.rng.IntN(6) {
	case 0, 1:
		s.changePolicy()
	case 2:
		s.develop()
	case 3:
		s.takeover()
	case 4:
		s.churn()
	case 5:
		if s.release() != nil {
			s.withdrawAll()
		}
	}
}

// vote approves the candidate as a random user. Sometimes it rejects the candidate or withdraws a
// vote.
func (s *sim) vote() {
	rel := s.release()
	if rel == nil {
		return
	}
	u := pick(s, approvers())
	suffix, voted := s.suffixOf(rel, u)
	value := rel.Annotations[v1alpha2.VotePrefix+suffix]
	digest := onOffer(rel)
	switch n := s.rng.IntN(100); {
	case voted && (n < 4 || n < 40 && len(value) > 7 && value[:7] == v1alpha2.RejectPrefix):
		s.withdraw(u, suffix)
	case digest == "":
	case n < 96:
		if value != digest {
			s.cast(u, suffix, digest)
		}
	default:
		s.cast(u, suffix, v1alpha2.RejectPrefix+digest)
		s.seen.add("rejections")
	}
}

// onOffer returns the candidate's digest, or an empty string.
func onOffer(rel *v1alpha2.Release) string {
	if c := rel.Status.Candidate; c != nil {
		return c.Digest
	}
	return ""
}

// suffixOf returns the key suffix of a user, and whether it has a vote.
func (s *sim) suffixOf(rel *v1alpha2.Release, u user) (suffix string, voted bool) {
	for suffix, v := range s.oracle.votes {
		if v.user == u.name {
			_, has := rel.Annotations[v1alpha2.VotePrefix+suffix]
			return suffix, has
		}
	}
	if suffix, has := s.oracle.suffixes[u.name]; has {
		return suffix, false
	}
	return "key-of-" + u.name, false
}

func (s *sim) cast(u user, suffix, value string) {
	_ = s.edit(u, func(rel *v1alpha2.Release) {
		annotate(rel, v1alpha2.VotePrefix+suffix, value)
	})
}

func (s *sim) withdraw(u user, suffix string) {
	if s.edit(u, func(rel *v1alpha2.Release) { delete(rel.Annotations, v1alpha2.VotePrefix+suffix) }) == nil {
		s.seen.add("withdrawals")
	}
}

func annotate(rel *v1alpha2.Release, key, value string) {
	if rel.Annotations == nil {
		rel.Annotations = map[string]string{}
	}
	rel.Annotations[key] = value
}

func (s *sim) deleteRelease() {
	if s.release() == nil || s.rng.IntN(2) == 0 {
		return
	}
	s.logf("the Release is deleted")
	s.seen.add("deletions")
	s.leaveForGood()
}

// suffixesOf returns the key suffixes with a vote, in order.
func suffixesOf(rel *v1alpha2.Release) (suffixes []string) {
	for key := range rel.Annotations {
		if len(key) > len(v1alpha2.VotePrefix) && key[:len(v1alpha2.VotePrefix)] == v1alpha2.VotePrefix {
			suffixes = append(suffixes, key[len(v1alpha2.VotePrefix):])
		}
	}
	slices.Sort(suffixes)
	return suffixes
}
