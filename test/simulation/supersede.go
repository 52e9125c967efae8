// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import "github.com/countersign/countersign/api/v1alpha2"

// supersede changes the spec while the previous candidate waits, is checked or is halted. It
// prefers candidates with votes.
func (s *sim) supersede() {
	rel := s.release()
	if rel == nil || onOffer(rel) == "" {
		return
	}
	rate := 5
	if s.oracle.votedFor(onOffer(rel)) {
		rate = 60
	}
	if !s.parts.impatient.chance(rate) {
		return
	}
	image := s.newImage(good)
	_ = s.edit(dave, func(rel *v1alpha2.Release) { rel.Spec.Template = s.template(image) })
}

// votedFor reports whether a revision has an approval.
func (o *oracle) votedFor(digest string) bool {
	for _, b := range o.votes {
		if b.digest == digest && !b.rejects {
			return true
		}
	}
	return false
}

// superseded checks I6 and I8: a new candidate inherits neither checks nor votes from the one that
// it replaces. Only a rejection stays with its content, which can return.
func (o *oracle) superseded(was, now *v1alpha2.ReleaseStatus) {
	c, had := now.Candidate, was.Candidate
	if c == nil || had == nil || had.Digest == "" || c.RevisionHash == had.RevisionHash {
		return
	}
	switch {
	case had.Halted != nil:
		o.sim.seen.add("superseded when halted")
	case had.TestTime == nil:
		o.sim.seen.add("superseded while tested")
	case o.votedFor(had.Digest):
		o.sim.seen.add("superseded with votes")
	default:
		o.sim.seen.add("superseded while waiting")
	}
	tested := c.TestTime != nil && !o.sim.parts.app.colorless // without Services, there is nothing to test
	if c.Digest == had.Digest || tested || c.RevisionNumber <= had.RevisionNumber {
		o.sim.violate("I8", "candidate %d replaces %d, but inherits its results: digest %q, tested at %v", c.RevisionNumber, had.RevisionNumber, c.Digest, c.TestTime)
	}
	for _, v := range now.Votes {
		cast := o.votes[v.Key]
		rejectsThisContent := cast.rejects && cast.content == o.offered[c.Digest].content
		if v.Counted && !rejectsThisContent {
			o.sim.violate("I6", "a vote of %s counts for candidate %d, which has no digest yet", v.User, c.RevisionNumber)
		}
	}
}
