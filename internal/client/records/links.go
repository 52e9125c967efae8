// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package records

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/text/jsondiff"
)

// maxRecentEvents is how many events of a Release Links remembers. The operator repeats only its latest ones.
const maxRecentEvents = 32

// Links connects the records of one event. These are a switch and its cancellation, a use of break-glass and its review, or a rollback
// and the approval of its target. It also finds repetitions after a crash. It keeps no content of revisions. The zero value is ready.
type Links struct {
	// recent has the hashes of the latest events of each Release, by its UID.
	recent map[string][][16]byte
	// canceled has the switches that moved no traffic.
	canceled map[switchID]bool
	// reviews has the review of each use of break-glass, by its ID. So one review covers the pre-promotion Jobs and the switch of that use.
	reviews map[string]review
	// approvals has the number of the record that promoted a revision, by its digest.
	approvals map[string]int64
	// policies has the latest content of each policy, also after its deletion.
	policies map[string]*v1alpha2.ApprovalPolicySpec
	// anchor is the number of the record that the auditor trusts as the head.
	anchor int64
	// anchored has the cancellations and reviews in the records up to anchor. It is nil without an anchor.
	anchored *Links
}

type switchID struct {
	uid   string
	epoch int64
}

type review struct {
	user    string
	time    time.Time
	verdict v1alpha2.ReviewVerdict
	comment string
}

// Add takes the next record. It returns false if the record repeats a recent one.
func (l *Links) Add(r *record.Record) bool {
	if l.recent == nil {
		l.recent = map[string][][16]byte{}
		l.canceled = map[switchID]bool{}
		l.reviews = map[string]review{}
		l.approvals = map[string]int64{}
		l.policies = map[string]*v1alpha2.ApprovalPolicySpec{}
	}
	isNew := l.rememberEvent(r)
	if !isNew {
		return false
	}
	if r.Switch != nil {
		l.addSwitch(r)
	}
	if r.Review != nil {
		l.reviews[r.BreakGlassID] = review{user: r.Review.User, time: r.Review.Time, verdict: r.Review.Verdict, comment: r.Review.Comment}
	}
	return true
}

// rememberEvent adds the event of a record to the recent events of its Release. It returns false if they already have this event.
func (l *Links) rememberEvent(r *record.Record) (isNew bool) {
	uid := r.Release.UID
	if r.ID == "" || uid == "" {
		return true
	}
	event := hashEvent(r)
	recent := l.recent[uid]
	if slices.Contains(recent, event) {
		return false
	}
	if len(recent) == maxRecentEvents {
		recent = slices.Delete(recent, 0, 1)
	}
	l.recent[uid] = append(recent, event)
	return true
}

// addSwitch remembers what the record of a switch or a start cancels or approves.
func (l *Links) addSwitch(r *record.Record) {
	s := r.Switch
	if s.Canceled {
		l.canceled[switchID{r.Release.UID, s.Epoch}] = true
	}
	if s.Evidence == nil {
		return
	}
	// An attestation can arrive after a review, and name the reviewer as an author. That review then no longer counts.
	if earlier, ok := l.reviews[r.BreakGlassID]; ok && isAuthor(earlier.user, s.Evidence) {
		delete(l.reviews, r.BreakGlassID)
	}
	if r.Type == record.TypeSwitch {
		for digest := range Revisions(r) {
			l.approvals[digest] = r.Number
		}
	}
}

// Revisions returns the content of the revisions in the evidence of a record, by their digests. The first promotion after
// an adoption has two, because its approvers also saw what ran before, and made that the rollback target.
func Revisions(r *record.Record) map[string][]byte {
	if r == nil || r.Switch == nil || r.Switch.Evidence == nil {
		return nil
	}
	content := []byte(r.Switch.Evidence.Content)
	all := map[string][]byte{record.Hash(content): content}
	var first struct{ Adopted json.RawMessage }
	if r.Switch.From == "" && json.Unmarshal(content, &first) == nil && first.Adopted != nil {
		all[record.Hash(first.Adopted)] = first.Adopted
	}
	return all
}

// Approval returns the number of the latest record so far that promoted a digest, or 0.
func (l *Links) Approval(digest string) int64 { return l.approvals[digest] }

// Row returns the row of the record that Add took last, with the facts from earlier records.
func (l *Links) Row(r *record.Record) Row {
	row := RowOf(r)
	if s := r.Switch; s != nil && s.Evidence == nil && !s.Canceled {
		row.Approval = l.Approval(s.To)
	}
	if c := r.Control; c != nil && c.Policy != nil {
		if before := l.policies[c.Name]; before != nil {
			for _, change := range jsondiff.Compare("", before, c.Policy) {
				row.Changes = append(row.Changes, change.String())
				row.Message = "Policy " + c.Name + " was changed"
			}
		}
		l.policies[c.Name] = c.Policy
	}
	return row
}

// isAuthor reports whether the evidence names the user as an author, also under another account.
func isAuthor(user string, e *record.Evidence) bool {
	accounts := []string{user}
	for _, person := range e.People {
		if slices.Contains(person.Users, user) {
			accounts = append(accounts, person.Users...)
		}
	}
	authors := map[string]bool{}
	for _, author := range e.Authors {
		authors[strings.ToLower(author)] = true
	}
	return slices.ContainsFunc(accounts, func(account string) bool {
		account = strings.ToLower(account)
		// The user oidc:ann@example.com is also the author ann@example.com.
		_, address, _ := strings.Cut(account, ":")
		addressIsAuthor := strings.Contains(address, "@") && authors[address]
		return authors[account] || addressIsAuthor
	})
}

// hashEvent identifies the event of a record. The hash covers more than the ID. Otherwise,
// a record could hide another change behind the ID of an earlier one.
func hashEvent(r *record.Record) [16]byte {
	text := fmt.Appendf(nil, "%q %q %q", r.ID, r.Type, r.BreakGlassID)
	if s := r.Switch; s != nil {
		text = fmt.Appendf(text, " %d %q %q %t", s.Epoch, s.Reason, s.To, s.Canceled)
	}
	if r.Review != nil {
		text = fmt.Appendf(text, " %q", r.Review.User)
	}
	sum := sha256.Sum256(text)
	return [16]byte(sum[:16])
}

// Canceled reports whether a record so far has canceled a switch of the Release with this UID.
func (l *Links) Canceled(uid string, epoch int64) bool {
	return l.canceled[switchID{uid, epoch}]
}

// Anchor says that the last record so far, which has this number, is the head that the auditor trusts. Anyone could have
// appended the later records, so they neither cancel nor review an earlier record.
func (l *Links) Anchor(number int64) {
	l.anchor = number
	l.anchored = &Links{canceled: maps.Clone(l.canceled), reviews: maps.Clone(l.reviews)}
}

// Complete adds the cancellation and the review to a row. Call it after Add has taken all records.
func (l *Links) Complete(row *Row) {
	trusted := l
	if l.anchored != nil && row.Record <= l.anchor {
		trusted = l.anchored
	}
	if row.Type == record.TypeSwitch && trusted.Canceled(row.UID, row.Epoch) {
		row.Canceled = true
	}

	found, isReviewed := trusted.reviews[row.BreakGlassID]
	if !isReviewed || !row.Emergency {
		return
	}
	// In the row of a reinstatement, By is the person who asked for the reinstatement, and that person may be the reviewer.
	reviewerUsedBreakGlass := slices.Contains(strings.Split(row.By, ", "), found.user) && !row.Reinstatement
	reviewerIsAuthor := slices.Contains(row.Authors, found.user)
	if !reviewerUsedBreakGlass && !reviewerIsAuthor {
		row.Reviewer = found.user
		row.ReviewTime = found.time
		row.Verdict = found.verdict
		row.ReviewComment = found.comment
	}
}
