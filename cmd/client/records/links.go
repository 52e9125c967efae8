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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
	"github.com/countersign/countersign/controllers/rules/record"
)

// window is how many events of a Release Links remembers. The operator repeats only its latest ones.
const window = 32

// Links connects the records of one event. These are a switch and its cancellation, a use of break-glass and its review, or a rollback
// and the approval of its target. It also finds repetitions after a crash. It keeps no content of revisions. The zero value is ready.
type Links struct {
	recent    map[string][][16]byte // by UID
	canceled  map[switchID]bool
	reviews   map[string]review                       // by the ID of the use, so one review covers its steps and its switch
	approvals map[string]int64                        // the number of the record that promoted a revision, by its digest
	policies  map[string]*v1alpha1.ApprovalPolicySpec // the latest content, also after the deletion
	// anchored has the links that the records up to number anchor make, or is nil.
	anchored *Links
	anchor   int64
}

type switchID struct {
	uid   string
	epoch int64
}

type review struct {
	user string
	time time.Time
}

// Add takes the next record. It returns false if the record repeats a recent one.
func (l *Links) Add(r *record.Record) bool {
	if l.recent == nil {
		l.recent, l.canceled, l.reviews = map[string][][16]byte{}, map[switchID]bool{}, map[string]review{}
		l.approvals, l.policies = map[string]int64{}, map[string]*v1alpha1.ApprovalPolicySpec{}
	}
	uid := r.Release.UID
	if r.ID != "" && uid != "" {
		event, recent := eventOf(r), l.recent[uid]
		if slices.Contains(recent, event) {
			return false
		}
		if len(recent) == window {
			recent = slices.Delete(recent, 0, 1)
		}
		l.recent[uid] = append(recent, event)
	}
	if s := r.Switch; s != nil && s.Canceled {
		l.canceled[switchID{uid, s.Epoch}] = true
	}
	if s := r.Switch; s != nil && s.Evidence != nil {
		// An attestation can arrive after a review, and name the reviewer.
		if v, has := l.reviews[r.BreakGlassID]; has && wrote(v.user, s.Evidence) {
			delete(l.reviews, r.BreakGlassID)
		}
		if r.Type == record.TypeSwitch {
			for digest := range Revisions(r) {
				l.approvals[digest] = r.Number
			}
		}
	}
	if v := r.Review; v != nil {
		l.reviews[r.BreakGlassID] = review{v.User, v.Time}
	}
	return true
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
				row.Changes, row.Message = append(row.Changes, change.String()), "Policy "+c.Name+" was changed"
			}
		}
		l.policies[c.Name] = c.Policy
	}
	return row
}

// wrote reports whether the evidence names the user as an author, also under another account.
func wrote(user string, e *record.Evidence) bool {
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
		_, address, _ := strings.Cut(strings.ToLower(account), ":")
		return authors[strings.ToLower(account)] || strings.Contains(address, "@") && authors[address]
	})
}

// eventOf covers more than the ID. Otherwise a record could hide another change behind the ID of an earlier one.
func eventOf(r *record.Record) [16]byte {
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

// Anchor says that the last record so far has a number, and is the head that the auditor trusts. Anybody could have
// appended the later ones, so they neither cancel nor review an earlier record.
func (l *Links) Anchor(number int64) {
	l.anchored, l.anchor = &Links{canceled: maps.Clone(l.canceled), reviews: maps.Clone(l.reviews)}, number
}

// Complete adds the cancellation and the review to a row. Call it after Add has taken all records.
func (l *Links) Complete(row *Row) {
	if l.anchored != nil && row.Record <= l.anchor {
		l = l.anchored
	}
	if row.Type == record.TypeSwitch && l.Canceled(row.UID, row.Epoch) {
		row.Canceled = true
	}
	if v, has := l.reviews[row.BreakGlassID]; has && row.Emergency && (v.user != row.By || row.Undo) && !slices.Contains(row.Authors, v.user) {
		row.Reviewer, row.ReviewTime = v.user, v.time
	}
}
