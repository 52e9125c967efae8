// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"testing"

	"github.com/countersign/countersign/internal/approval/record"
)

func TestAReviewIsJudgedOnlyByTheUseThatItNames(t *testing.T) {
	use := func(kind record.Type, id, user string, authors ...string) *record.Record {
		evidence := &record.Evidence{Authors: authors, BreakGlass: &record.BreakGlass{User: user}}
		return &record.Record{Type: kind, BreakGlassID: id, Switch: &record.Switch{From: "d", To: "d", Evidence: evidence}}
	}
	review := func(id, user string) *record.Record {
		return &record.Record{Type: record.TypeReview, BreakGlassID: id, Review: &record.Review{User: user}}
	}
	h := newHistory(&Verification{})
	for i, step := range []struct {
		record  *record.Record
		refused bool
	}{
		{record: use(record.TypeStart, "a", "erin")},
		{record: review("a", "alice")},
		{record: use(record.TypeSwitch, "a", "erin", "alice")}, // a late attestation names the reviewer
		{record: use(record.TypeSwitch, "b", "frank")},
		{record: review("a", "alice"), refused: true},
		{record: review("a", "erin"), refused: true},
		{record: review("b", "frank"), refused: true},
		{record: review("a", "frank")},
		{record: review("b", "erin")},
	} {
		if err := h.followRecord(step.record); (err != nil) != step.refused {
			t.Errorf("record %d gives %v", i, err)
		}
	}
}
