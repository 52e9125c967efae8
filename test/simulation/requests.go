// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
)

// ask is a request annotation with the user who wrote it.
type ask struct{ user, value string }

var requestKeys = []string{v1alpha2.RollbackAnnotation, v1alpha2.AbortAnnotation, v1alpha2.RetryAnnotation}

// request requests a rollback, an abort or a retry, as an on-call engineer or a program. Sometimes
// it names a wrong digest or withdraws a request.
func (s *sim) request() {
	rel := s.release()
	if rel == nil {
		return
	}
	u, key, value := pick(s, append(onCall(), argocd)), pick(s, requestKeys), ""
	if s.records.on && s.records.rng.IntN(2) == 0 {
		s.requestOlderRevision(rel, u)
		return
	}
	if c := rel.Status.Candidate; c != nil {
		value = c.Digest
		if c.Digest == "" {
			value = fmt.Sprint(c.RevisionNumber)
		}
		if c.Halted != nil {
			key = v1alpha2.RetryAnnotation
		}
	} else if a := rel.Status.Active; a != nil {
		if key, value = v1alpha2.RollbackAnnotation, a.Digest; s.oracle.irreversible(a.Digest) {
			value = "irreversible:" + a.Digest
		}
	}
	switch s.rng.IntN(8) {
	case 0:
		value = onOffer(rel)
	case 1:
		value = ""
	}
	err := s.edit(u, func(r *v1alpha2.Release) {
		if annotate(r, key, value); value == "" {
			delete(r.Annotations, key)
		}
	})
	if err != nil {
		s.seen.add("requests refused")
	}
}

// requested records requests.
func (o *oracle) requested(actor string, before, after *v1alpha2.Release) {
	for _, key := range append([]string{v1alpha2.RestartAnnotation, v1alpha2.ReinstateAnnotation, v1alpha2.EndObservationAnnotation}, requestKeys...) {
		switch now, has := after.Annotations[key]; {
		case !has:
			delete(o.asked, key)
		case now != before.Annotations[key]:
			o.asked[key] = ask{actor, now}
		}
	}
}

// requestedBy checks that the user in status.switch.requestedBy requested this rollback, or the abort of the
// current promotion.
func (o *oracle) requestedBy(rel *v1alpha2.Release, sw *v1alpha2.SwitchStatus) {
	from := ""
	if rel.Status.Active != nil {
		from = rel.Status.Active.Digest
	}
	if sw.Request == "" {
		half := rel.Status.Switch != nil && rel.Status.Switch.PatchTime == nil && rel.Status.Switch.CancelTime == nil && rel.Status.Switch.Reason.Promotes()
		if o.irreversible(from) && !half {
			o.sim.violate("I1", "epoch %d rolls back %s, which is irreversible, without a request", sw.Epoch, from)
		}
		return
	}
	if sw.Request == v1alpha2.ByApply {
		o.applied(rel, sw)
		return
	}
	if o.irreversible(from) {
		from = "irreversible:" + from
	}
	o.sim.seen.add("requested rollbacks")
	back, abort := o.asked[v1alpha2.RollbackAnnotation], o.asked[v1alpha2.AbortAnnotation]
	if back.user == intruder {
		back.user = sw.RequestedBy
	}
	if back != (ask{sw.RequestedBy, from}) && !(abort.user == sw.RequestedBy && o.names(abort, rel.Status.Candidate)) {
		o.violateIfKnown("I1", "epoch %d rolls back %s as requested by %s, but the requests are %+v and %+v", sw.Epoch, from, sw.RequestedBy, back, abort)
	}
}

// irreversible reports whether people voted on a revision that was marked irreversible, or a step of such a revision
// started while it was active.
func (o *oracle) irreversible(digest string) bool {
	return o.migrated[digest] || strings.Contains(o.offered[digest].content, `"irreversible":true`)
}

// names reports whether a request is about a candidate.
func (o *oracle) names(a ask, c *v1alpha2.CandidateStatus) bool {
	return a.user != "" && c != nil && (a.value == c.Digest || a.value == fmt.Sprint(c.RevisionNumber))
}

// heeded checks I11 and I15: a candidate is only aborted or retried if somebody requested it, and a
// rolled-back revision starts again only by an undo.
func (o *oracle) heeded(was, now *v1alpha2.ReleaseStatus) {
	had, c := was.Candidate, now.Candidate
	if c == nil || had == nil || had.RevisionHash != c.RevisionHash {
		return
	}
	switch {
	case had.Halted == nil && c.Halted != nil && c.Halted.Reason == v1alpha2.ReasonAborted:
		o.sim.seen.add("candidates aborted")
		if !o.names(o.asked[v1alpha2.AbortAnnotation], had) && !o.names(o.asked[v1alpha2.AbortAnnotation], c) {
			o.violateIfKnown("I15", "candidate %s is aborted on request, but the request is %+v", had.Digest, o.asked[v1alpha2.AbortAnnotation])
		}
	case had.Halted != nil && c.Halted == nil && o.undone.of != nil && c.Digest == o.undone.of.to.Digest:
		if o.asked[v1alpha2.ReinstateAnnotation].value != c.Digest {
			o.violateIfKnown("I11", "the operator undoes the rollback of %s by itself", c.Digest)
		}
	case had.Halted != nil && c.Halted == nil:
		o.sim.seen.add("candidates retried")
		if had.Halted.Reason == v1alpha2.ReasonRolledBack || !o.names(o.asked[v1alpha2.RetryAnnotation], had) || c.RevisionNumber <= had.RevisionNumber {
			o.violateIfKnown("I11", "candidate %s (%s) is retried as revision %d, but the request is %+v", had.Digest, had.Halted.Reason, c.RevisionNumber, o.asked[v1alpha2.RetryAnnotation])
		}
	}
}
