// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/observation"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// These are the limits of status.setbacks. Each kind has its own, because an author can fail checks and veto their own candidates at
// will. That must not displace a rollback, or an approver's veto.
const (
	maxAttemptsOfKind = 8
	maxAttemptImages  = 16
	maxAttemptFields  = 32
	maxAttemptReason  = 256
)

// attemptKinds is the order of status.setbacks. Within a kind, the latest entry is first.
var attemptKinds = []v1alpha2.AttemptKind{
	v1alpha2.AttemptRolledBack, v1alpha2.AttemptVetoed, v1alpha2.AttemptVetoedByAuthor,
	v1alpha2.AttemptFailedCheck, v1alpha2.AttemptFailedJob,
}

// listAttempts remembers what has stopped a revision, until a later revision passes its observation. For example:
//
//	what happens                               attempts                      the candidate repeats
//	mallory rolls back shop:v2                 Rollback (shop:v2)            the rollback
//	bob vetoes shop:v3                         Rollback, Veto (shop:v3)      the veto
//	a user applies shop:v2 with LEVEL=debug    Rollback, Veto                the rollback
//	shop:v4 passes its observation             none
func (u *Planner) listAttempts() {
	u.attempts = slices.Clone(u.attempts)
	u.restoreAttempts()
	u.recordRollback()
	u.recordVetoes()
	u.recordFailures()

	var kept []v1alpha2.FailedAttempt
	for _, kind := range attemptKinds {
		isDropped := func(attempt v1alpha2.FailedAttempt) bool { return attempt.Kind != kind || u.isOvercome(attempt) }
		ofKind := slices.DeleteFunc(slices.Clone(u.attempts), isDropped)
		kept = append(kept, ofKind[:min(len(ofKind), maxAttemptsOfKind)]...)
	}
	u.attempts = kept
	u.markRepeatedAttempts()
}

// isOvercome compares numbers, because a rollback's target also passes an observation, but is older than the attempt.
func (u *Planner) isOvercome(attempt v1alpha2.FailedAttempt) bool {
	return observation.HasPassed(u.promoted.Active) && attempt.RevisionNumber <= u.promoted.Active.RevisionNumber
}

// restoreAttempts keeps an author from clearing the list by deleting and recreating the Release, which restarts the revision numbers.
func (u *Planner) restoreAttempts() {
	completed := u.traffic.CompletedSwitch
	if completed == nil || completed.Reason != v1alpha2.SwitchRestore {
		return
	}
	for _, attempt := range cmp.Or(u.in.MemoryOfDeletedRelease(&completed.To), &v1alpha2.LeftMemory{}).FailedAttempts {
		attempt.RevisionNumber = completed.To.RevisionNumber + 1
		if attempt.Inherited { // The hash covers the UID of the Release, so the veto passes to the first candidate that repeats it.
			attempt.RevisionHash = ""
		}
		u.attempts = append(u.attempts, attempt)
	}
}

func (u *Planner) recordRollback() {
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

	attempt := v1alpha2.FailedAttempt{Kind: v1alpha2.AttemptRolledBack, Reason: completed.Message}
	requester := u.in.Requester(v1alpha2.RollbackAnnotation, failed.RollbackRequest())
	if completed.Request == v1alpha2.ByRollback && requester == completed.RequestedBy { // The annotation can have changed since.
		attempt.By = requester
		_, attempt.Reason = v1alpha2.ParseRollback(u.in.Release.Annotations[v1alpha2.RollbackAnnotation])
	}
	u.addAttempt(attempt, failed, u.in.ContentOf(failed))
}

// recordVetoes judges the candidate of the stored status, because this decision may have replaced it. A veto stays if its
// approver moves on to a later candidate, and ends if they withdraw it from the candidate that it stops.
func (u *Planner) recordVetoes() {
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
		isWithdrawn := vote.Rejects && !rejecters.Has(vote.User)
		u.attempts = slices.DeleteFunc(u.attempts, func(attempt v1alpha2.FailedAttempt) bool {
			isReplaced := attempt.Inherited && (vote.Counted || vote.Rejects)
			return (isWithdrawn || isReplaced) && attempt.IsVetoOf(vote.User, vetoed.RevisionHash)
		})
	}
	if len(rejecters) == 0 {
		return
	}

	for _, vote := range u.in.EvaluateVotes(stored.Candidate).Votes {
		if !vote.Rejects || !vote.Counted {
			continue
		}
		attempt := v1alpha2.FailedAttempt{Kind: v1alpha2.AttemptVetoed, By: vote.User, Reason: u.in.CommentWithSuffix(vote.Suffix)}
		if vote.Rule == "" {
			attempt.Kind = v1alpha2.AttemptVetoedByAuthor
		}
		u.addAttempt(attempt, vetoed, u.in.ContentOf(vetoed))
	}
}

// recordFailures stores no changes, because a fix usually keeps most of them, and the same test then judges it.
func (u *Planner) recordFailures() {
	cand := u.candidate.Status
	if cand == nil || cand.Halted == nil {
		return
	}
	if check := u.candidate.Checks.First(cand.Digest, v1alpha2.CheckFailed); check != nil {
		attempt := v1alpha2.FailedAttempt{Kind: v1alpha2.AttemptFailedCheck, By: check.Name, Reason: check.Message}
		u.addAttempt(attempt, revisionOf(cand), nil)
	}
	for _, job := range u.candidate.OwnJobs() {
		if job.CompletionTime != nil && job.State != v1alpha2.JobSucceeded { // Version 0.5.0 wrote log lines into its message.
			u.addAttempt(v1alpha2.FailedAttempt{Kind: v1alpha2.AttemptFailedJob, By: job.Name}, revisionOf(cand), nil)
		}
	}
}

// addAttempt adds an entry. Each decision sees a veto or a failure again, so those update their entry. content can be nil.
func (u *Planner) addAttempt(attempt v1alpha2.FailedAttempt, of *v1alpha2.RevisionStatus, content *revision.Revision) {
	attempt.By = text.Clip(attempt.By, 253)
	attempt.Reason = text.Clip(attempt.Reason, maxAttemptReason)
	attempt.RevisionNumber = of.RevisionNumber
	attempt.RevisionHash = of.RevisionHash
	known := world.Find(u.attempts, func(s *v1alpha2.FailedAttempt) bool {
		return s.Kind == attempt.Kind && s.By == attempt.By && s.RevisionHash == attempt.RevisionHash
	})
	if known != nil && attempt.Kind != v1alpha2.AttemptRolledBack {
		known.Reason = cmp.Or(attempt.Reason, known.Reason)
		known.RevisionNumber = attempt.RevisionNumber
		return
	}
	if content != nil {
		attempt.Images, attempt.Fields = u.changesOf(content)
	}
	u.attempts = slices.Insert(u.attempts, 0, attempt)
}

// changesOf returns the values of FailedAttempt.Images and FailedAttempt.Fields.
func (u *Planner) changesOf(content *revision.Revision) (images, fields []string) {
	base := u.candidate.Baseline()
	base.Active = cmp.Or(base.Active, content.Adopted)
	unchanged := imagesOf(cmp.Or(base.Active, &revision.Revision{}))
	for _, image := range imagesOf(content) {
		if !imageref.Contains(unchanged, image) && len(images) < maxAttemptImages {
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
	return images, fields[:min(len(fields), maxAttemptFields)]
}

// markRepeatedAttempts compares the candidate with each entry.
func (u *Planner) markRepeatedAttempts() {
	if len(u.attempts) == 0 {
		return
	}
	cand := cmp.Or(revisionOf(u.candidate.Status), &v1alpha2.RevisionStatus{})
	var images []string
	content := u.in.ContentOf(cand)
	if content != nil {
		images = imagesOf(content)
	}
	// This compares whole revisions, and a rollback would wait for it. There, the hash or an image usually decides.
	changed := sync.OnceValue(func() sets.Set[string] { return sets.New(u.candidate.Baseline().ChangedFields(content)...) })
	for i := range u.attempts {
		attempt := &u.attempts[i]
		attempt.RepeatedImage = ""
		if k := slices.IndexFunc(images, func(image string) bool { return imageref.Contains(attempt.Images, image) }); k >= 0 {
			attempt.RepeatedImage = text.Clip(images[k], 512)
		}
		// The revision hash does not cover the digest of a tag, which may have been pushed again with a fix.
		isSameRevision := cand.RevisionHash != "" && attempt.RevisionHash == cand.RevisionHash && len(attempt.Images) == 0
		attempt.Repeated = isSameRevision || attempt.RepeatedImage != ""
		if !attempt.Repeated && content != nil && len(attempt.Fields) > 0 {
			attempt.Repeated = changed().HasAny(attempt.Fields...)
		}
		if attempt.Inherited && attempt.Repeated {
			attempt.RevisionHash = cmp.Or(attempt.RevisionHash, cand.RevisionHash)
		}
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
