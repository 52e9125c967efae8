// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"errors"
	"testing"

	"github.com/countersign/countersign/controllers/rules/record"
)

func TestAReviewIsJudgedOnlyByTheUseThatWaitsForIt(t *testing.T) {
	use := func(authors ...string) *record.Record {
		return &record.Record{Type: record.TypeSteps, Switch: &record.Switch{To: "d", Evidence: &record.Evidence{Authors: authors, BreakGlass: &record.BreakGlass{User: "erin"}}}}
	}
	review := func(user string) *record.Record {
		return &record.Record{Type: record.TypeReview, Review: &record.Review{Digest: "d", User: user}}
	}
	h := newHistory(&Verification{})
	for i, r := range []*record.Record{use(), review("alice"), use("alice"), review("bob"), review("erin"), use("alice")} {
		if err := h.follow(r); err != nil {
			t.Errorf("record %d: %v", i, err)
		}
	}
	if h.follow(review("alice")) == nil {
		t.Error("a known author can review")
	}
}

func TestTwoPeopleWhoUsedBreakGlassCanReviewEachOther(t *testing.T) {
	use := func(kind record.Type, user string) *record.Record {
		return &record.Record{Type: kind, Switch: &record.Switch{From: "d", To: "d", Evidence: &record.Evidence{BreakGlass: &record.BreakGlass{User: user}}}}
	}
	for name, c := range map[string]struct {
		first, second record.Type
		valid         bool
	}{
		"two switches":                  {record.TypeSwitch, record.TypeSwitch, true},
		"two starts of steps":           {record.TypeSteps, record.TypeSteps, true},
		"the switch replaces its steps": {record.TypeSteps, record.TypeSwitch, false},
	} {
		h := newHistory(&Verification{})
		if err := errors.Join(h.follow(use(c.first, "erin")), h.follow(use(c.second, "frank"))); err != nil {
			t.Fatal(err)
		}
		if err := h.follow(&record.Record{Type: record.TypeReview, Review: &record.Review{Digest: "d", User: "frank"}}); (err == nil) != c.valid {
			t.Errorf("%s: the review of frank gives %v", name, err)
		}
	}
}
