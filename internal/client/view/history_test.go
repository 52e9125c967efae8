// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestHistoryNamesRejectionsAndVerdicts(t *testing.T) {
	reviewed := func(verdict v1alpha2.ReviewVerdict, comment string) v1alpha2.HistoryEntry {
		use := &v1alpha2.BreakGlassUse{By: "erin", Ticket: "INC-1", Reason: "down", ReviewedBy: "bob", Verdict: verdict, ReviewComment: comment}
		return v1alpha2.HistoryEntry{BreakGlass: use}
	}
	const emergency = `break-glass by erin ("INC-1": "down"), reviewed by bob`
	for want, entry := range map[string]v1alpha2.HistoryEntry{
		"approved by bob; rejected by alice, sam": {Approvers: []string{"bob"}, RejectedBy: []string{"alice", "sam"}},
		emergency:                   reviewed("", ""),
		emergency + " as justified": reviewed(v1alpha2.VerdictJustified, ""),
		emergency + ` as UNJUSTIFIED ("it could wait")`: reviewed(v1alpha2.VerdictUnjustified, "it could wait"),
	} {
		if got := Details(entry); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
