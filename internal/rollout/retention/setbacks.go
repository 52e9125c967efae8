// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/observation"
	"github.com/countersign/countersign/internal/rollout/world"
)

// These are the limits of status.setbacks. Each kind has its own, because an author can fail checks and veto their own candidates at
// will. That must not displace a rollback, or an approver's veto.
const (
	maxSetbacksOfKind = 8
	maxSetbackImages  = 16
	maxSetbackFields  = 32
	maxSetbackReason  = 256
)

// setbackKinds is the order of status.setbacks. Within a kind, the latest entry is first.
var setbackKinds = []v1alpha2.SetbackKind{
	v1alpha2.SetbackRollback, v1alpha2.SetbackVeto, v1alpha2.SetbackAuthorVeto, v1alpha2.SetbackCheckFailure, v1alpha2.SetbackJobFailure,
}

// listSetbacks remembers what has stopped a revision, until a later revision passes its observation. For example:
//
//	what happens                               setbacks                      the candidate repeats
//	mallory rolls back shop:v2                 Rollback (shop:v2)            the rollback
//	bob vetoes shop:v3                         Rollback, Veto (shop:v3)      the veto
//	a user applies shop:v2 with LEVEL=debug    Rollback, Veto                the rollback
//	shop:v4 passes its observation             none
func (u *State) listSetbacks() {
	u.setbacks = slices.Clone(u.setbacks)
	u.restoreSetbacks()
	u.recordRollback()
	u.recordVetoes()
	u.recordFailures()

	var kept []v1alpha2.Setback
	for _, kind := range setbackKinds {
		ofKind := slices.DeleteFunc(slices.Clone(u.setbacks), func(s v1alpha2.Setback) bool { return s.Kind != kind || u.isOvercome(s) })
		kept = append(kept, ofKind[:min(len(ofKind), maxSetbacksOfKind)]...)
	}
	u.setbacks = kept
	u.markRepeatedSetbacks()
}

// isOvercome compares numbers, because a rollback's target also passes an observation, but is older than the setback.
func (u *State) isOvercome(setback v1alpha2.Setback) bool {
	return observation.HasPassed(u.promoted.Active) && setback.RevisionNumber <= u.promoted.Active.RevisionNumber
}

// restoreSetbacks keeps an author from clearing the list by deleting and recreating the Release, which restarts the revision numbers.
func (u *State) restoreSetbacks() {
	completed := u.traffic.CompletedSwitch
	if completed == nil || completed.Reason != v1alpha2.SwitchRestore {
		return
	}
	for _, setback := range cmp.Or(u.in.MemoryOfDeletedRelease(&completed.To), &v1alpha2.LeftMemory{}).Setbacks {
		setback.RevisionNumber = completed.To.RevisionNumber + 1
		u.setbacks = append(u.setbacks, setback)
	}
}

func (u *State) recordRollback() {
	completed := u.traffic.CompletedSwitch
	if completed == nil || completed.Reason != v1alpha2.SwitchRollback {
		return
	}
	failed := revisionOf(u.candidate.Status) // The rollback can interrupt its promotion.
	if replaced := u.promoted.RolledBack; replaced != nil {
		failed = &replaced.RevisionStatus
	}
	if failed == nil {
		return
	}

	setback := v1alpha2.Setback{Kind: v1alpha2.SetbackRollback, Reason: completed.Message}
	requester := u.in.Requester(v1alpha2.RollbackAnnotation, failed.RollbackRequest())
	if completed.Request == v1alpha2.ByRollback && requester == completed.RequestedBy { // The annotation can have changed since.
		setback.By = requester
		_, setback.Reason = v1alpha2.ParseRollback(u.in.Release.Annotations[v1alpha2.RollbackAnnotation])
	}
	u.addSetback(setback, failed, u.in.ContentOf(failed))
}

// recordVetoes judges the candidate of the stored status, because this decision may have replaced it. A veto stays if its
// approver moves on to a later candidate, and ends if they withdraw it from the candidate that it stops.
func (u *State) recordVetoes() {
	stored := &u.in.Release.Status
	vetoed := revisionOf(stored.Candidate)
	if vetoed == nil {
		return
	}
	rejecters := sets.New[string]()
	for _, vote := range u.in.Votes {
		if vote.Decision == approval.Reject {
			rejecters.Insert(vote.User)
		}
	}
	for _, vote := range stored.Votes {
		if vote.Rejects && !rejecters.Has(vote.User) {
			u.setbacks = slices.DeleteFunc(u.setbacks, func(s v1alpha2.Setback) bool { return s.IsVetoOf(vote.User, vetoed.RevisionHash) })
		}
	}
	if len(rejecters) == 0 {
		return
	}

	for _, vote := range u.in.EvaluateVotes(stored.Candidate).Votes {
		if !vote.Rejects || !vote.Counted {
			continue
		}
		setback := v1alpha2.Setback{Kind: v1alpha2.SetbackVeto, By: vote.User, Reason: u.in.CommentInSlot(vote.Slot)}
		if vote.Rule == "" {
			setback.Kind = v1alpha2.SetbackAuthorVeto
		}
		u.addSetback(setback, vetoed, u.in.ContentOf(vetoed))
	}
}

// recordFailures stores no changes, because a fix usually keeps most of them, and the same test then judges it.
func (u *State) recordFailures() {
	cand := u.candidate.Status
	if cand == nil || cand.Halted == nil {
		return
	}
	if check := u.candidate.Checks.First(cand.Digest, v1alpha2.CheckFailed); check != nil {
		u.addSetback(v1alpha2.Setback{Kind: v1alpha2.SetbackCheckFailure, By: check.Name, Reason: check.Message}, revisionOf(cand), nil)
	}
	for _, job := range u.candidate.OwnJobs() {
		if job.CompletionTime != nil && job.State != v1alpha2.JobSucceeded { // Its message has log lines, which must not reach a chat.
			u.addSetback(v1alpha2.Setback{Kind: v1alpha2.SetbackJobFailure, By: job.Name}, revisionOf(cand), nil)
		}
	}
}

// addSetback adds an entry. Each decision sees a veto or a failure again, so those update their entry. content can be nil.
func (u *State) addSetback(setback v1alpha2.Setback, of *v1alpha2.RevisionStatus, content *revision.Revision) {
	setback.By = text.Clip(setback.By, 253)
	setback.Reason = text.Clip(setback.Reason, maxSetbackReason)
	setback.RevisionNumber = of.RevisionNumber
	setback.RevisionHash = of.RevisionHash
	known := world.Find(u.setbacks, func(s *v1alpha2.Setback) bool {
		return s.Kind == setback.Kind && s.By == setback.By && s.RevisionHash == setback.RevisionHash
	})
	if known != nil && setback.Kind != v1alpha2.SetbackRollback {
		known.Reason = cmp.Or(setback.Reason, known.Reason)
		known.RevisionNumber = setback.RevisionNumber
		return
	}
	if content != nil {
		setback.Images, setback.Fields = u.changesOf(content)
	}
	u.setbacks = slices.Insert(u.setbacks, 0, setback)
}

// changesOf returns the values of Setback.Images and Setback.Fields.
func (u *State) changesOf(content *revision.Revision) (images, fields []string) {
	base := u.candidate.Baseline()
	base.Active = cmp.Or(base.Active, content.Adopted)
	unchanged := imagesOf(cmp.Or(base.Active, &revision.Revision{}))
	for _, image := range imagesOf(content) {
		if !imageref.Contains(unchanged, image) && len(images) < maxSetbackImages {
			images = append(images, text.Clip(image, 512))
		}
	}

	withoutConfig := *content
	withoutConfig.Config = nil
	all := base.ChangedFields(content)
	fields = sets.List(sets.New(all...).Delete(base.ChangedFields(&withoutConfig)...))
	if len(images)+len(fields) == 0 {
		fields = all
	}
	return images, fields[:min(len(fields), maxSetbackFields)]
}

// markRepeatedSetbacks compares the candidate with each entry.
func (u *State) markRepeatedSetbacks() {
	if len(u.setbacks) == 0 {
		return
	}
	cand := cmp.Or(revisionOf(u.candidate.Status), &v1alpha2.RevisionStatus{})
	var images, fields []string
	if content := u.in.ContentOf(cand); content != nil {
		images = imagesOf(content)
		fields = u.candidate.Baseline().ChangedFields(content)
	}
	changed := sets.New(fields...)
	for i := range u.setbacks {
		setback := &u.setbacks[i]
		setback.RepeatedImage = ""
		if k := slices.IndexFunc(images, func(image string) bool { return imageref.Contains(setback.Images, image) }); k >= 0 {
			setback.RepeatedImage = text.Clip(images[k], 512)
		}
		// The revision hash does not cover the digest of a tag, which may have been pushed again with a fix.
		isSameRevision := setback.RevisionHash == cand.RevisionHash && len(setback.Images) == 0
		setback.Repeated = isSameRevision || setback.RepeatedImage != "" || changed.HasAny(setback.Fields...)
	}
}

func imagesOf(content *revision.Revision) []string {
	return imageref.All(content.ResolvedSpec(), content.Images)
}

// revisionOf returns what identifies the content of a candidate, or nil without one.
func revisionOf(cand *v1alpha2.CandidateStatus) *v1alpha2.RevisionStatus {
	if cand == nil {
		return nil
	}
	return &v1alpha2.RevisionStatus{
		Digest:         cand.Digest,
		RevisionHash:   cand.RevisionHash,
		RevisionNumber: cand.RevisionNumber,
		Images:         cand.Images,
	}
}
