// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// undoFor is how long a person can undo a rollback.
const undoFor = 24 * time.Hour

// recordRollback remembers the revision that a rollback replaced. People can undo that once for each promotion.
//
//guard:i1
func (c *candidate) recordRollback(failed *v1alpha1.ActiveStatus) {
	c.rolledBack = &v1alpha1.RolledBackStatus{Content: failed.Content, Time: c.now()}
	if !failed.Restored {
		c.rolledBack.UndoDeadline = wholeSeconds(c.Now.Add(undoFor))
	}
}

// undoable reports whether a person can still undo a rollback, and decides again when that ends.
//
//guard:i1
func (s *stage) undoable(back *v1alpha1.RolledBackStatus) bool {
	if !back.Undoable(s.Now) {
		return false
	}
	s.wake(back.UndoDeadline.Time)
	return true
}

func (s *World) undoCommand(back *v1alpha1.RolledBackStatus) string {
	return s.annotate(v1alpha1.UndoAnnotation + "=" + back.Digest)
}

// undoing reports whether the candidate is the revision that was rolled back, and a person has undone that. The
// candidate then keeps its approved digest, and needs no votes.
//
//guard:i1
func (c *candidate) undoing() bool {
	back, st := c.rolledBack, c.status
	return back != nil && back.AskedBy != "" && st != nil && st.Digest == back.Digest && st.Halted == nil
}

// undo makes the revision that was rolled back the candidate again, if a person requests it. It then takes the way
// of each candidate, except for the votes.
//
//guard:i1
func (c *candidate) undo() {
	back := c.rolledBack
	if back == nil || c.traffic.busy() {
		return
	}
	by := "" // only the webhook records people, and only people may undo
	if annotations := c.Release.Annotations; annotations[v1alpha1.UndoAnnotation] == back.Digest {
		by = clip(annotations[v1alpha1.UndoAnnotation+v1alpha1.RequesterSuffix], 253)
	}
	switch {
	case by == "" || !c.undoable(back):
		if c.undoing() {
			c.halt(v1alpha1.ReasonRolledBack, sentences("The request to undo the rollback was withdrawn or has expired", tryAgain))
		}
		back.AskedBy = ""
	case back.AskedBy != "": // one request is one try
	case c.undoHindrance() != "":
		c.requests = append(c.requests, fault{v1alpha1.ReasonRollbackImpossible, fmt.Sprintf("The operator cannot undo the rollback, as %s requested, because %s. To withdraw the request: %s",
			by, c.undoHindrance(), c.annotate(v1alpha1.UndoAnnotation+"-"))})
	default:
		st := c.status
		back.AskedBy = by
		st.Digest, st.Sequence, st.TemplateHash, st.Images = back.Digest, back.Sequence, back.TemplateHash, slices.Clone(back.Images)
		st.Halted, st.PutBackFrom, st.Size = nil, "", v1alpha1.FullSize
		c.retest()
		c.note(true, NoticeUndoStarted, fmt.Sprintf("%s undoes the rollback. The operator starts %s in %s again, and switches to it when its checks pass", by, short(back.Digest), st.Color))
	}
}

// undoHindrance says what people have to change before the operator can undo the rollback, or is empty.
//
//guard:i1
func (c *candidate) undoHindrance() string {
	back := c.rolledBack
	now := c.portHashes(c.spec().Services)
	switch {
	case c.status == nil || c.status.Revision != back.Revision || c.Revision != back.Revision:
		return "the spec or its configuration has changed since. Apply those of the revision that was rolled back"
	case c.mayBeVetoed():
		return "somebody has vetoed the revision"
	case c.requester(v1alpha1.RollbackAnnotation, back.RollbackRequest()) != "":
		return "the annotation " + v1alpha1.RollbackAnnotation + " still requests the rollback. Remove it"
	case slices.ContainsFunc(c.spec().Services, func(ref v1alpha1.ServiceRef) bool {
		return len(ref.Ports) == 0 && now[ref.Name] != back.PortHashes[ref.Name]
	}):
		return "a Service no longer has the approved ports"
	}
	return ""
}
