// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// MaxWaiting is how many records wait in the status, and maxWaitingBytes is their total size, before the events with Details share one
// record for each type.
const (
	MaxWaiting      = 64
	maxWaitingBytes = 128 << 10
)

// enqueueUnlessRepeated adds the record of a veto, a rotation or a lost Service, unless a record with its ID waits or was stored
// recently. Tenants can cause all three at will, so the caller chooses an ID that their repeats share.
//
// For example, Service shop is replaced at 10:05, 10:40 and 11:10. The ID has the name and the hour, so the chain gets two
// records.
func (t *tracker) enqueueUnlessRepeated(kind record.Type, id, user string, details record.Details) {
	r := t.newRecord(kind, fmt.Sprint(kind, "/", id))
	r.Details = &details
	r.AttributeTo(t.in.People, user)
	t.enqueueWithinLimits(r)
}

// enqueueWithinLimits adds a record with Details, unless it repeats one. If the status has no space for it, one record with Overflow
// stands for all further events of its type.
func (t *tracker) enqueueWithinLimits(r record.Record) {
	if !t.hasRecord(r.ID) && !t.canHold(r) {
		firstID := r.ID // if this record alone is too large
		if len(t.waiting) > 0 {
			firstID = t.waiting[0].ID
		}
		r = t.newRecord(r.Type, fmt.Sprint(r.Type, "/after/", firstID))
		r.Details = &record.Details{Overflow: true}
		r.AttributeTo(t.in.People)
	}
	if t.hasRecord(r.ID) {
		return
	}
	r.Details.Time = t.in.Now.UTC()
	t.enqueueRecord(r)
}

func (t *tracker) canHold(r record.Record) bool {
	size := len(encode(r))
	for _, entry := range t.after.Unrecorded {
		size += len(entry.Raw)
	}
	return len(t.waiting) < MaxWaiting && size <= maxWaitingBytes
}

// hasRecord reports whether a record with this ID waits in the status, or was stored recently.
func (t *tracker) hasRecord(id string) bool {
	return slices.Contains(t.in.Audit.Stored, id) || slices.ContainsFunc(t.waiting, func(r record.Record) bool { return r.ID == id })
}

// currentHour is the part of an ID that merges the repeats of one hour.
func (t *tracker) currentHour() string {
	return t.in.Now.UTC().Truncate(time.Hour).Format(time.RFC3339)
}

// enqueueVetoes adds records for the rejections that block a digest from this decision on. An author can make any number
// of revisions and veto each of them, so the vetoes of an author are merged by the hour. A veto that gets its reason later has a
// second record.
func (t *tracker) enqueueVetoes() {
	cand := t.after.Candidate
	if cand == nil {
		return
	}
	digestIsUnchanged := t.before.Candidate != nil && t.before.Candidate.Digest == cand.Digest
	for _, vote := range t.after.Votes {
		if !vote.Counted || vote.Decision != string(approval.Reject) {
			continue
		}
		isSameVeto := func(earlier v1alpha2.VoteStatus) bool {
			return earlier.Counted && earlier.Decision == vote.Decision && earlier.User == vote.User
		}
		id := cand.Digest
		if vote.Rule == "" { // The veto of an author needs no rule.
			id = t.currentHour()
		}
		if i := slices.IndexFunc(t.before.Votes, isSameVeto); digestIsUnchanged && i >= 0 {
			addsReason := t.before.Votes[i].VetoReason == "" && vote.VetoReason != ""
			if !addsReason {
				continue
			}
			id += "/reason"
		}
		details := record.Details{Digest: cand.Digest, Rule: cmp.Or(vote.Rule, record.RuleOfAuthors), Reason: vote.VetoReason}
		details.CodeHasRun = cand.HasRun
		t.enqueueUnlessRepeated(record.TypeVeto, vote.User+"/"+id, vote.User, details)
	}
}

// enqueueAbandonment adds a record if this decision ends a candidate without a promotion, and a non-author has voted on it. The
// annotations still have those votes: people can vote on the next digest only after this decision is in the status, and the
// operator removes obsolete votes only then.
func (t *tracker) enqueueAbandonment() {
	cand := t.before.Candidate
	if cand == nil || cand.Digest == "" || !t.endsCandidate() || t.wasPromoted(cand.Digest) {
		return
	}
	votes := t.validVotes(cand)
	if len(votes) == 0 {
		return
	}
	authors := authorsAndContributors(cand)
	r := t.newRecord(record.TypeAbandonment, fmt.Sprint(record.TypeAbandonment, "/", cand.Digest))
	r.Details = &record.Details{Digest: cand.Digest, CodeHasRun: cand.HasRun, Candidate: &record.Candidate{
		RevisionNumber: cand.RevisionNumber,
		Version:        cand.Version,
		Images:         limitImages(imagesOf(t.in.StoredRevision(cand.Digest))),
		Authors:        authors[:min(len(authors), approval.MaxAuthors)],
		Votes:          votes,
		Keys:           t.verifier.Trusted(),
	}}
	t.enqueueWithinLimits(r)
}

// endsCandidate reports whether the candidate's digest changes or disappears, or the deletion of the Release begins.
func (t *tracker) endsCandidate() bool {
	if t.in.IsDeleting() {
		return t.before.Phase != v1alpha2.PhaseDeleting
	}
	return t.after.Candidate == nil || t.after.Candidate.Digest != t.before.Candidate.Digest
}

// wasPromoted reports whether a digest has or gets the record of a promotion. A rolled-back revision is a candidate again.
func (t *tracker) wasPromoted(digest string) bool {
	if sw := t.after.Switch; isPromotionInProgress(sw) && sw.To.Digest == digest {
		return true
	}
	return slices.ContainsFunc(t.after.History, func(entry v1alpha2.HistoryEntry) bool { return entry.Digest == digest })
}

// enqueueRotations adds records for the controllers whose new values these actions write to a Secret snapshot. A candidate can name
// any number of Secrets without an approval, so all Secrets that the active revision does not use share one ID.
func (t *tracker) enqueueRotations(actions []effect.Action) {
	active := t.after.Active
	for _, action := range actions {
		rotation, isRotation := action.(effect.RotateSecret)
		if !isRotation {
			continue
		}

		details := record.Details{Name: rotation.Name}
		nameInID := ""
		isRotatedSecret := func(config v1alpha2.ConfigSnapshot) bool { return config.Rotates && config.Name == rotation.Name }
		if active != nil && slices.ContainsFunc(active.Config, isRotatedSecret) {
			details.Digest = active.Digest
			nameInID = rotation.Name
		}
		for _, key := range rotation.Keys {
			writer := t.in.Secrets.Originals[rotation.Name].Values[key].Writer
			t.enqueueUnlessRepeated(record.TypeRotation, nameInID+"/"+writer+"/"+t.currentHour(), writer, details)
		}
	}
}

// enqueueJoinedServices adds records for the Services that the operator protects from this decision on, although no promotion has
// approved them. The record of a switch already covers the Services of its revision.
func (t *tracker) enqueueJoinedServices() {
	known := sets.KeySet(t.before.Active.PromotedPorts())
	if sw := t.before.Switch; sw.IsPatchingServices() {
		known = known.Union(sets.KeySet((&v1alpha2.ActiveStatus{RevisionStatus: sw.To}).PromotedPorts()))
	}
	active := t.after.Active
	for _, name := range sets.List(sets.KeySet(active.PromotedPorts()).Difference(known)) {
		details := record.Details{Digest: active.Digest, Name: name}
		t.enqueueUnlessRepeated(record.TypeServiceJoin, name+"/"+active.Digest, t.writerOfSpec(), details)
	}
}

// writerOfSpec returns the user who changed the Release since its last promotion. It is empty if there are several, or if they are unknown.
func (t *tracker) writerOfSpec() string {
	if names := t.in.Authors.Names; len(names) == 1 {
		return names[0]
	}
	return ""
}

// enqueueLostServices adds records for the active revision's deleted Services. The operator may never see
// the moment in which a replaced Service is missing. So the status stores the UID of each Service, and this function compares them.
func (t *tracker) enqueueLostServices() {
	if t.in.IsDeleting() { // The record of the deletion says that the protection ends.
		t.after.ServiceUIDs = t.before.ServiceUIDs
		return
	}

	t.after.ServiceUIDs = nil
	wasActive := t.before.Active
	for _, svc := range t.in.Services {
		storedUID := t.before.ServiceUIDs[svc.Name]
		wasDeleted := storedUID != "" && storedUID != svc.UID
		if wasDeleted && wasActive.Routes(svc.Name) && !slices.Contains(wasActive.RemovedServices, svc.Name) {
			details := record.Details{Digest: wasActive.Digest, Name: svc.Name}
			t.enqueueUnlessRepeated(record.TypeServiceLoss, svc.Name+"/"+t.currentHour(), "", details)
		}

		if svc.UID != "" && t.after.Active.Routes(svc.Name) {
			if t.after.ServiceUIDs == nil {
				t.after.ServiceUIDs = map[string]string{}
			}
			t.after.ServiceUIDs[svc.Name] = svc.UID
		}
	}
}

// enqueueEndOfObservation adds a record if a person has ended the observation. That happens once for each promotion, so it needs no limit.
func (t *tracker) enqueueEndOfObservation() {
	active := t.after.Active
	if active == nil || active.EndedBy == "" || (t.before.Active != nil && t.before.Active.EndedBy != "") {
		return
	}
	r := t.newRecord(record.TypeObservationEnd, "observation/"+active.EndObservationRequest())
	r.Details = &record.Details{Digest: active.Digest, Time: t.in.Now.UTC()}
	r.AttributeTo(t.in.People, active.EndedBy)
	t.enqueueRecord(r)
}
