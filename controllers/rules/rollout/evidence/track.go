// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package evidence adds the AuditRecords to a decision. It compares the status before and after the decision, so
// no stage has to remember to ask for a record.
//
// A promotion must not happen without its record, but a rollback must not wait for a record. So the operator
// works in one of two orders:
//
//	promotion, start, deletion   write the status, store the record, act
//	all others                   write the status with the record in status.unrecorded, act, store the record
//
// A start means that new code runs before the switch: the first step of a revision, or code that runs without
// votes, after break-glass or the undoing of a rollback.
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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/record"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
)

// Stored has the IDs of the latest records that this process has stored for a Release.
type Stored []string

// Missing returns the records in status.unrecorded that are not stored yet, and their entries. The API server sorts the fields
// of an entry, so a record that is encoded again would look like a change of the status.
func (s Stored) Missing(st *v1alpha1.ReleaseStatus) (missing []record.Record, entries []runtime.RawExtension) {
	for _, entry := range st.Unrecorded {
		var r record.Record
		if json.Unmarshal(entry.Raw, &r) == nil && !slices.Contains(s, r.ID) {
			missing, entries = append(missing, r), append(entries, entry)
		}
	}
	return missing, entries
}

// Audit returns the fields of world.Audit that follow from the stored records.
//
//guard:i22
func (s Stored) Audit(rel *v1alpha1.Release) world.Audit {
	missing, _ := s.Missing(&rel.Status)
	a := world.Audit{Stored: s, HasBacklog: len(missing) > 0}
	if sw := rel.Status.Switch; sw.IsPatchingServices() && sw.Reason.Promotes() && !slices.Contains(s, SwitchID(rel, sw)) {
		a.UnrecordedEpoch = sw.Epoch
	}
	return a
}

// SwitchID returns the ID of the record of a switch.
func SwitchID(rel *v1alpha1.Release, sw *v1alpha1.SwitchStatus) string {
	return fmt.Sprintf("%s/switch/%d", rel.UID, firstEpoch(sw))
}

// firstEpoch identifies a switch, also after it got a new epoch. It is 0 for nil.
func firstEpoch(sw *v1alpha1.SwitchStatus) int64 {
	if sw == nil {
		return 0
	}
	return cmp.Or(sw.FirstEpoch, sw.Epoch)
}

// tracker has the status before and after a decision.
type tracker struct {
	in       *world.World
	was, now *v1alpha1.ReleaseStatus
	verifier *receipt.Verifier
	// waiting are the records in now.Unrecorded.
	waiting []record.Record
}

// wait adds a record to status.unrecorded.
func (t *tracker) wait(r record.Record) {
	entry, _ := json.Marshal(r) // it has only texts, numbers and times from JSON
	t.waiting, t.now.Unrecorded = append(t.waiting, r), append(t.now.Unrecorded, runtime.RawExtension{Raw: entry})
}

// Track returns the decision with its records. The verifier is the one that has verified the receipts of the World.
//
//guard:i22
func Track(w *world.World, d effect.Decision, verifier *receipt.Verifier) effect.Decision {
	t := tracker{in: w, was: &w.Release.Status, now: &d.Status, verifier: verifier}
	t.timeGate()
	t.waiting, t.now.Unrecorded = Stored(w.Audit.Stored).Missing(t.was)
	t.reviews()
	if t.canceled() {
		t.wait(t.cancellation())
	}
	sw := t.now.Switch
	begins := sw != nil && firstEpoch(sw) != firstEpoch(t.was.Switch)
	if begins && (sw.Reason == v1alpha1.SwitchRollback || sw.Reason == v1alpha1.SwitchRestore) {
		r := t.switched(sw)
		r.Switch.Images = slices.DeleteFunc(r.Switch.Images[:min(len(r.Switch.Images), maxImages)], func(image string) bool { return len(image) > 512 })
		t.wait(r)
	}
	t.vetoes()
	t.rotations(d.Actions)
	t.lostServices()

	var first record.Record
	var err error
	at := -1 // the action that waits for the record
	switch start := effect.FindVerifyGate(d.Actions); {
	case begins && sw.Reason.Promotes():
		at, first = max(0, indexOf[effect.ShiftTraffic](d.Actions)), t.switched(sw)
		first.Switch.Evidence, err = t.evidence(sw.Reason, first.BreakGlassID)
	case start != nil && (start.Reason != v1alpha1.SwitchPromote || len(t.now.Steps) == 1 && slices.ContainsFunc(d.Actions, startsStep)):
		at = indexOf[effect.VerifyGate](d.Actions)
		first, err = t.started(start)
	case w.IsDeleting() && w.LeaveRequester() != "" && len(d.Actions) > 0: // each action can end a part of the protection
		at, first = 0, t.about(record.TypeDeletion, "deletion/leave")
		first.Deletion, first.By = &record.Deletion{Digest: cmp.Or(digestOf(t.now.Active), w.RevisionOfDeletedRelease.Digest), Unprotected: true}, []string{w.LeaveRequester()}
	case w.IsDeleting() && t.now.Active != nil:
		at, first = indexOf[effect.RemoveFinalizer](d.Actions), t.about(record.TypeDeletion, "deletion")
		first.Deletion = &record.Deletion{Digest: t.now.Active.Digest}
		first.AttributeTo(t.in.People) // the webhook does not see deletions
	}
	if at >= 0 {
		d.Actions = slices.Insert(slices.Clone(d.Actions), at, effect.Action(effect.Append{Records: append(t.waiting, first), Err: err}))
	}
	return d
}

func indexOf[T effect.Action](actions []effect.Action) int {
	return slices.IndexFunc(actions, func(a effect.Action) bool { _, is := a.(T); return is })
}

// timeGate remembers when a digest first waited for people. The status is written then anyway.
func (t *tracker) timeGate() {
	if t.now.Candidate == nil {
		return
	}
	c := *t.now.Candidate
	if was := t.was.Candidate; was == nil || was.Digest != c.Digest {
		c.GateTime = nil
	}
	if c.GateTime == nil && c.Digest != "" && t.now.Phase == v1alpha1.PhaseAwaitingApproval {
		c.GateTime = t.in.TimestampPtr()
	}
	t.now.Candidate = &c
}

func (t *tracker) about(kind record.Type, id string) record.Record {
	rel := &t.in.Release
	return record.Record{Type: kind, ID: string(rel.UID) + "/" + id, Release: record.Release{Namespace: rel.Namespace, Name: rel.Name, UID: string(rel.UID)}}
}

// canceled reports whether this decision ends a promotion that has moved no traffic. It can also begin the next switch, so
// only the history shows whether the promotion had traffic.
//
//guard:i22
func (t *tracker) canceled() bool {
	was, now := t.was.Switch, t.now.Switch
	switch {
	case !was.IsPatchingServices() || !was.Reason.Promotes():
		return false
	case firstEpoch(now) == firstEpoch(was):
		return now.CancelTime != nil
	}
	return !slices.ContainsFunc(t.now.History, func(h v1alpha1.HistoryEntry) bool { return h.Epoch == was.Epoch })
}

// cancellation revokes the record of a promotion. After a crash, the operator cannot know whether that record exists.
func (t *tracker) cancellation() record.Record {
	sw := t.was.Switch
	r := t.about(record.TypeSwitch, fmt.Sprint("canceled/", firstEpoch(sw)))
	r.BreakGlassID, r.Switch = breakGlassID(sw), &record.Switch{
		Epoch: firstEpoch(sw), Reason: sw.Reason, From: digestOf(t.was.Active), To: sw.To.Digest, Canceled: true, StartTime: sw.StartTime.UTC(),
	}
	if now := t.now.Switch; now != nil && now.CancelTime != nil {
		r.Switch.Message = now.Message
	}
	return r
}

// breakGlassID returns the use of break-glass on which a promotion relies. An undo relies on that of the earlier promotion.
func breakGlassID(sw *v1alpha1.SwitchStatus) string {
	if !sw.Reason.Promotes() {
		return ""
	}
	return sw.To.BreakGlassID
}

func digestOf(active *v1alpha1.ActiveStatus) string {
	return ptr.Deref(active, v1alpha1.ActiveStatus{}).Digest
}

// from returns the digest at which the last recorded switch ended. The rollback of a half-finished promotion begins at its target.
//
//guard:i22
func (t *tracker) from() string {
	if sw := t.was.Switch; sw.IsPatchingServices() && !t.canceled() {
		return sw.To.Digest
	}
	return digestOf(t.was.Active)
}

func (t *tracker) switched(sw *v1alpha1.SwitchStatus) record.Record {
	r := t.about(record.TypeSwitch, "")
	r.ID, r.BreakGlassID, r.Switch = SwitchID(&t.in.Release, sw), breakGlassID(sw), &record.Switch{
		Epoch: firstEpoch(sw), Reason: sw.Reason, From: t.from(), To: sw.To.Digest, StartTime: sw.StartTime.UTC(),
		Message: sw.Message, Images: imagesOf(t.in.StoredRevision(sw.To.Digest)),
	}
	switch c := t.was.Candidate; {
	case sw.Request == v1alpha1.ByApply:
		r.AttributeTo(t.in.People, c.Authors...)
		r.UnknownPerson = r.UnknownPerson || c.UnknownAuthor != nil
	case sw.Request != "" || sw.AskedBy != "":
		r.AttributeTo(t.in.People, sw.AskedBy)
	}
	return r
}

func (t *tracker) started(start *effect.VerifyGate) (r record.Record, err error) {
	c, reason := t.now.Candidate, start.Reason
	r = t.about(record.TypeStart, fmt.Sprintf("start/%s/%s", c.Digest, reason))
	r.Switch = &record.Switch{Reason: reason, From: t.from(), To: c.Digest, StartTime: t.in.Now, Images: imagesOf(t.in.StoredRevision(c.Digest))}
	if g := start.BreakGlass; g != nil {
		r.ID, r.BreakGlassID = r.ID+"/"+g.ID, g.ID
	} else if back := t.now.RolledBack; reason == v1alpha1.SwitchUndo {
		r.ID, r.By, r.BreakGlassID = r.ID+"/"+back.AskedBy, []string{back.AskedBy}, back.BreakGlassID
	}
	r.Switch.Evidence, err = t.evidence(reason, r.BreakGlassID)
	return r, err
}

// reviews adds the records of the reviews that count from this decision on.
func (t *tracker) reviews() {
	for _, pending := range t.was.Reviews {
		if slices.Contains(approval.ReviewIDs(t.now), pending.ID) {
			continue
		}
		if review := traffic.ReviewOf(t.in, pending); review != nil {
			r := t.about(record.TypeReview, fmt.Sprintf("review/%s/%s", pending.ID, review.User))
			r.BreakGlassID, r.Review = pending.ID, &record.Review{
				User: review.User, Time: review.At,
				Receipt: t.receipt(receipt.BreakGlassReview, review.Slot), Keys: t.verifier.Trusted(),
			}
			t.wait(r)
		}
	}
}

func (t *tracker) receipt(kind receipt.Kind, slot string) string {
	return t.in.Release.Annotations[kind.ReceiptPrefix+slot]
}

func startsStep(a effect.Action) bool {
	start, is := a.(effect.StartJob)
	return is && start.Step != ""
}
