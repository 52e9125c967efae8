// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package evidence adds the AuditRecords to a decision. It compares the status before and after the decision, so
// no stage has to remember to request a record.
//
// A promotion must not happen without its record, but a rollback must not wait for a record. So the operator
// works in one of two orders:
//
//	promotion, start, deletion   write the status, store the record, act
//	all others                   write the status with the record in status.unrecorded, act, store the record
//
// A start means that new code runs before the switch: a revision's first pre-promotion Job, a new workload, or code that runs
// without approvals after break-glass or a reinstatement.
//
// A promotion also waits until all earlier records of its Release are stored. That keeps the records in order,
// and keeps status.unrecorded short.
//
// Each record has an ID. After a crash, the operator can store a record a second time, and readers show each ID
// once.
//
// The repair of a Service gets no record. It does not change the active revision, and a tenant could fill the
// chain by causing repairs.
package evidence

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"k8s.io/apimachinery/pkg/runtime"
)

// Stored has the IDs of the latest records that this process has stored for a Release.
type Stored []string

// Missing returns the records in status.unrecorded that are not stored yet, and their entries. The API server sorts the fields
// of an entry, so a record that is encoded again would look like a change of the status.
func (s Stored) Missing(status *v1alpha2.ReleaseStatus) (missing []record.Record, entries []runtime.RawExtension) {
	for _, entry := range status.Unrecorded {
		var r record.Record
		err := json.Unmarshal(entry.Raw, &r)
		if err == nil && !slices.Contains(s, r.ID) {
			missing = append(missing, r)
			entries = append(entries, entry)
		}
	}
	return missing, entries
}

// Audit returns the fields of world.Audit that follow from the stored records.
func (s Stored) Audit(rel *v1alpha2.Release) world.Audit {
	missing, _ := s.Missing(&rel.Status)
	audit := world.Audit{Stored: s, HasBacklog: len(missing) > 0}
	if sw := rel.Status.Switch; isPromotionInProgress(sw) && !slices.Contains(s, SwitchID(rel, sw)) {
		audit.UnrecordedEpoch = sw.Epoch
	}
	return audit
}

// tracker finds the records of one decision.
type tracker struct {
	in *world.World
	// before is the status that the operator has read.
	before *v1alpha2.ReleaseStatus
	// after is the status of the decision. The tracker changes it.
	after *v1alpha2.ReleaseStatus
	// verifier knows the keys that have signed the receipts.
	verifier *receipt.Verifier
	// waiting are the records in after.Unrecorded.
	waiting []record.Record
}

// Track returns the decision with its records. The verifier is the one that has verified the signatures of the World.
func Track(in *world.World, decision effect.Decision, verifier *receipt.Verifier) effect.Decision {
	t := tracker{in: in, before: &in.Release.Status, after: &decision.Status, verifier: verifier}
	t.updateGateTime()

	// 1. These records wait in the status, and delay no action. The chain gets them in this order.
	t.waiting, t.after.Unrecorded = Stored(in.Audit.Stored).Missing(t.before)
	t.enqueueReviews()
	if t.cancelsPromotion() {
		t.enqueueRecord(t.cancellationRecord())
	}
	t.enqueueRollbackOrRestore()
	t.enqueueEndOfObservation()
	t.enqueueAbandonment()
	t.enqueueVetoes()
	t.enqueueRotations(decision.Actions)
	t.enqueueJoinedServices()
	t.enqueueLostServices()

	// 2. One record may have to exist before an action. The operator stores it there, after all records that wait.
	required, position, err := t.requiredRecord(decision.Actions)
	if position != noAction {
		store := effect.Append{Records: append(t.waiting, required), Err: err}
		decision.Actions = slices.Insert(slices.Clone(decision.Actions), position, effect.Action(store))
	}
	return decision
}

// ForceDeletion returns the actions that end a deleted Release without its cleanup: store its last records, and remove its finalizer.
// The World needs only the Release, People and Audit.
func ForceDeletion(in *world.World) []effect.Action {
	t := tracker{in: in, before: &in.Release.Status, after: &in.Release.Status}
	t.waiting, _ = Stored(in.Audit.Stored).Missing(t.before)
	actions := []effect.Action{effect.RemoveFinalizer{}}
	last, position, err := t.requiredRecord(actions)
	if position == noAction {
		return actions
	}
	return append([]effect.Action{effect.Append{Records: append(t.waiting, last), Err: err}}, actions...)
}

// noAction is the position of an action that a decision does not have.
const noAction = -1

// requiredRecord returns the record of a promotion, a start or a deletion, and the position of the first action that has to wait for it.
// The position is noAction if no action waits. An error says why the record is incomplete.
func (t *tracker) requiredRecord(actions []effect.Action) (r record.Record, position int, err error) {
	start := effect.FindVerifyGate(actions)
	switch {
	case t.beginsSwitch() && t.after.Switch.Reason.Promotes():
		r = t.switchRecord(t.after.Switch)
		r.Switch.Evidence, err = t.collectEvidence(t.after.Switch.Reason, r.BreakGlassID)
		return r, max(0, positionOf[effect.ShiftTraffic](actions)), err

	case start != nil && t.startNeedsRecord(start, actions):
		r, err = t.startRecord(start)
		return r, positionOf[effect.VerifyGate](actions), err

	case t.in.IsDeleting() && t.in.LeaveRequester() != "" && len(actions) > 0:
		// A person ends the protection of the application. Each action can remove some of that protection, so the record comes first.
		r = t.newRecord(record.TypeDeletion, "deletion/leave")
		r.Deletion = &record.Deletion{Digest: cmp.Or(digestOf(t.after.Active), t.in.RevisionOfDeletedRelease.Digest), Unprotected: true}
		r.By = []string{t.in.LeaveRequester()}
		return r, 0, nil

	case t.in.IsDeleting() && t.after.Active != nil:
		r = t.newRecord(record.TypeDeletion, "deletion")
		r.Deletion = &record.Deletion{Digest: t.after.Active.Digest}
		r.AttributeTo(t.in.People) // The webhook does not see deletions, so the user is unknown.
		return r, positionOf[effect.RemoveFinalizer](actions), nil

	case t.in.IsDeleting() && len(t.waiting) > 0: // The waiting records would disappear with the status.
		return t.waiting[len(t.waiting)-1], positionOf[effect.RemoveFinalizer](actions), nil
	}
	return record.Record{}, noAction, nil
}

// positionOf returns the position of the first action of a type, or noAction.
func positionOf[T effect.Action](actions []effect.Action) int {
	return slices.IndexFunc(actions, func(action effect.Action) bool {
		_, hasType := action.(T)
		return hasType
	})
}

// newRecord returns a record about the Release. The ID has to be unique only within that Release.
func (t *tracker) newRecord(kind record.Type, id string) record.Record {
	rel := &t.in.Release
	return record.Record{
		Type:    kind,
		ID:      string(rel.UID) + "/" + id,
		Release: record.Release{Namespace: rel.Namespace, Name: rel.Name, UID: string(rel.UID)},
	}
}

// enqueueRecord adds a record to status.unrecorded, where it waits until the operator has stored it.
func (t *tracker) enqueueRecord(r record.Record) {
	t.waiting = append(t.waiting, r)
	t.after.Unrecorded = append(t.after.Unrecorded, runtime.RawExtension{Raw: encode(r)})
}

func encode(r record.Record) []byte {
	entry, _ := json.Marshal(r) // This cannot fail: a record has only texts, numbers and times from JSON.
	return entry
}

// updateGateTime stores when a digest first waited for people. That costs no write, because the phase changes at the same time.
func (t *tracker) updateGateTime() {
	if t.after.Candidate == nil {
		return
	}
	cand := *t.after.Candidate // a copy, because the decision can share its candidate with the World
	if earlier := t.before.Candidate; earlier == nil || earlier.Digest != cand.Digest {
		cand.GateTime = nil
	}
	if cand.GateTime == nil && cand.Digest != "" && t.after.Phase == v1alpha2.PhaseAwaitingApproval {
		cand.GateTime = t.in.TimestampPtr()
	}
	t.after.Candidate = &cand
}

// enqueueReviews adds the records of the break-glass reviews that count from this decision on.
func (t *tracker) enqueueReviews() {
	for _, pending := range t.before.BreakGlassReviews {
		isStillPending := slices.Contains(approval.ReviewIDs(t.after), pending.ID)
		if isStillPending {
			continue
		}
		review := traffic.ReviewOf(t.in, pending)
		if review == nil {
			continue
		}
		r := t.newRecord(record.TypeReview, fmt.Sprintf("review/%s/%s", pending.ID, review.User))
		r.BreakGlassID = pending.ID
		r.Review = &record.Review{
			User:    review.User,
			Time:    review.At,
			Verdict: review.Verdict,
			Comment: review.Comment,
			Receipt: t.receiptWithSuffix(receipt.BreakGlassReview, review.Suffix),
			Keys:    t.verifier.Trusted(),
		}
		t.enqueueRecord(r)
	}
}
