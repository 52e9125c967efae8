// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package records

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/controllers/rules/record"
)

// window is how many events of a Release Links remembers. The operator repeats only its latest ones.
const window = 32

// Links connects the records of one event: a switch with its cancellation, a use of break-glass with its review, and a record with its
// repetition after a crash. Its memory grows only with Releases, cancellations and reviews. The zero value is ready.
type Links struct {
	recent   map[string][][16]byte // by UID
	canceled map[switchID]bool
	reviews  map[string]review // by the ID of the use, so one review covers its steps and its switch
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
	}
	if v := r.Review; v != nil {
		l.reviews[r.BreakGlassID] = review{v.User, v.Time}
	}
	return true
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
