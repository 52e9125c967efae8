// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// The record of a rollback or of an abandoned candidate waits in the status, so it has to be small. That of a promotion has all images.
const (
	maxImages      = 32
	maxImageLength = 512
)

// SwitchID returns the ID of the record of a switch.
func SwitchID(rel *v1alpha2.Release, sw *v1alpha2.SwitchStatus) string {
	return fmt.Sprintf("%s/switch/%d", rel.UID, firstEpoch(sw))
}

// firstEpoch identifies a switch, also after it got a new epoch. It is 0 for nil.
func firstEpoch(sw *v1alpha2.SwitchStatus) int64 {
	if sw == nil {
		return 0
	}
	return cmp.Or(sw.FirstEpoch, sw.Epoch)
}

// isPromotionInProgress reports whether a switch is a promotion that still has to patch Services. It is false for nil.
func isPromotionInProgress(sw *v1alpha2.SwitchStatus) bool {
	return sw.IsPatchingServices() && sw.Reason.Promotes()
}

// beginsSwitch reports whether this decision begins a new switch.
func (t *tracker) beginsSwitch() bool {
	return t.after.Switch != nil && firstEpoch(t.after.Switch) != firstEpoch(t.before.Switch)
}

// enqueueRollbackOrRestore adds the record of a rollback or a restore that begins with this decision.
func (t *tracker) enqueueRollbackOrRestore() {
	if !t.beginsSwitch() {
		return
	}
	sw := t.after.Switch
	if sw.Reason != v1alpha2.SwitchRollback && sw.Reason != v1alpha2.SwitchRestore {
		return
	}
	r := t.switchRecord(sw)
	r.Switch.Images = limitImages(r.Switch.Images)
	t.enqueueRecord(r)
}

func limitImages(images []string) []string {
	return slices.DeleteFunc(images[:min(len(images), maxImages)], func(image string) bool { return len(image) > maxImageLength })
}

// switchRecord returns the record of a switch, without evidence.
func (t *tracker) switchRecord(sw *v1alpha2.SwitchStatus) record.Record {
	r := t.newRecord(record.TypeSwitch, "")
	r.ID = SwitchID(&t.in.Release, sw)
	r.BreakGlassID = breakGlassID(sw)
	r.Switch = &record.Switch{
		Epoch:     firstEpoch(sw),
		Reason:    sw.Reason,
		From:      t.digestAfterLastSwitch(),
		To:        sw.To.Digest,
		StartTime: sw.StartTime.UTC(),
		Message:   sw.Message,
		Images:    imagesOf(t.in.StoredRevision(sw.To.Digest)),
	}

	switch {
	case sw.Request == v1alpha2.ByApply: // The people who applied the previous revision have requested the rollback.
		applied := t.before.Candidate
		r.AttributeTo(t.in.People, applied.Authors...)
		r.UnknownPerson = r.UnknownPerson || len(applied.UnknownAuthors) > 0
	case sw.Request != "" || sw.RequestedBy != "":
		r.AttributeTo(t.in.People, sw.RequestedBy)
	}
	return r
}

// digestAfterLastSwitch returns the digest at which the last switch in the chain ended. The next record has to begin there.
//
// For example, revision A is active, and the promotion of B has moved one of two Services when a rollback begins. The chain already
// has the switch from A to B. So the record of the rollback says from B to A, although B never was the active revision.
func (t *tracker) digestAfterLastSwitch() string {
	if sw := t.before.Switch; sw.IsPatchingServices() && !t.cancelsPromotion() {
		return sw.To.Digest
	}
	return digestOf(t.before.Active)
}

// cancelsPromotion reports whether this decision ends a promotion that has moved no traffic.
func (t *tracker) cancelsPromotion() bool {
	promotion := t.before.Switch
	if !isPromotionInProgress(promotion) {
		return false
	}
	if firstEpoch(t.after.Switch) == firstEpoch(promotion) {
		return t.after.Switch.CancelTime != nil
	}
	// The status no longer has that switch, so only the history shows whether the promotion had traffic.
	return !slices.ContainsFunc(t.after.History, func(entry v1alpha2.HistoryEntry) bool { return entry.Epoch == promotion.Epoch })
}

// cancellationRecord revokes the record of a promotion. After a crash, the operator cannot know whether that record exists,
// so each canceled promotion gets this record.
func (t *tracker) cancellationRecord() record.Record {
	promotion := t.before.Switch
	r := t.newRecord(record.TypeSwitch, fmt.Sprint("canceled/", firstEpoch(promotion)))
	r.BreakGlassID = breakGlassID(promotion)
	r.Switch = &record.Switch{
		Epoch:     firstEpoch(promotion),
		Reason:    promotion.Reason,
		From:      digestOf(t.before.Active),
		To:        promotion.To.Digest,
		Canceled:  true,
		StartTime: promotion.StartTime.UTC(),
	}
	if canceled := t.after.Switch; canceled != nil && canceled.CancelTime != nil {
		r.Switch.Message = canceled.Message
	}
	return r
}

// startNeedsRecord reports whether the actions start code without votes, a new workload, or the first pre-promotion Job of a revision.
func (t *tracker) startNeedsRecord(start *effect.VerifyGate, actions []effect.Action) bool {
	startsWorkload := func(action effect.Action) bool {
		write, isInPlace := action.(effect.ApplyInPlace)
		return isInPlace && write.IsOfCandidate
	}
	if start.Reason != v1alpha2.SwitchPromote || slices.ContainsFunc(actions, startsWorkload) {
		return true
	}
	return len(t.after.PrePromotionJobs) == 1 && slices.ContainsFunc(actions, startsPrePromotionJob)
}

func startsPrePromotionJob(action effect.Action) bool {
	start, startsJob := action.(effect.StartJob)
	return startsJob && start.PrePromotionJob != ""
}

// startRecord returns the record of code that runs before the switch, with its evidence.
func (t *tracker) startRecord(start *effect.VerifyGate) (r record.Record, err error) {
	digest := t.after.Candidate.Digest
	r = t.newRecord(record.TypeStart, fmt.Sprintf("start/%s/%s", digest, start.Reason))
	r.Switch = &record.Switch{
		Reason:    start.Reason,
		From:      t.digestAfterLastSwitch(),
		To:        digest,
		StartTime: t.in.Now,
		Images:    imagesOf(t.in.StoredRevision(digest)),
	}

	// Each use of break-glass, and each person who undoes a rollback, gets a separate record.
	switch {
	case start.BreakGlass != nil:
		r.ID += "/" + start.BreakGlass.ID
		r.BreakGlassID = start.BreakGlass.ID
	case start.Reason == v1alpha2.SwitchReinstate:
		rolledBack := t.after.RolledBack
		r.ID += "/" + rolledBack.RequestedBy
		r.By = []string{rolledBack.RequestedBy}
		r.BreakGlassID = rolledBack.BreakGlassID
	}

	r.Switch.Evidence, err = t.collectEvidence(start.Reason, r.BreakGlassID)
	return r, err
}

// breakGlassID returns the use of break-glass on which a promotion relies. A reinstatement relies on that of the earlier promotion.
func breakGlassID(sw *v1alpha2.SwitchStatus) string {
	if !sw.Reason.Promotes() {
		return ""
	}
	return sw.To.BreakGlassID
}

func digestOf(active *v1alpha2.ActiveStatus) string {
	return ptr.Deref(active, v1alpha2.ActiveStatus{}).Digest
}
