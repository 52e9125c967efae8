// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
)

// Auditors keep archives for years. If this test fails, fix the code, and never change the archives.
// The first has each type of record. The operator wrote the second in a simulation, and the others on a real API server.
func TestArchivesOfVersion1StayValid(t *testing.T) {
	for dir, c := range map[string]struct{ head, want string }{
		"v1":          {"sha256:74ea5754c7d82b39d88080dc5f5bb58875491230debe8d3e630880f55be8ca0b", "Verified 12 records (1 to 12), anchored at record 12."},
		"v1-operator": {"sha256:450635fb76e9b3965cbe4492d84bbbfcb171e30ed479d0fd5283574a0cbd4c43", "Verified 11 records (1 to 11), anchored at record 11."},
		"v0.1.0":      {"sha256:fdbdbd4ca14c6bd538ba0d4735514552057707d602f3edcba3296f62acf58f4f", "Verified 10 records (1 to 10), anchored at record 10."},
		"v0.2.0":      {"sha256:00f39427243bbba6eda0b4d50916cbe5e957b49275b570f51e77ad3f6d436dac", "Verified 10 records (1 to 10), anchored at record 10."},
		"v0.3.0":      {"sha256:89c94564843c7c26c6ced8f8f337289996772f0ceb1bdd779ee8667554abf10e", "Verified 10 records (1 to 10), anchored at record 10."},
		"v0.4.0":      {"sha256:6d9e1897d1784467805f13baf6d7aaefe395a78fc6b06abe7bc09522c92406b4", "Verified 10 records (1 to 10), anchored at record 10."},
		"v0.5.0":      {"sha256:758020c09a910a4835c29d83d65a2499d5b8bc2cdebac7f50ebc7752e37c661b", "Verified 10 records (1 to 10), anchored at record 10."},
		"v0.6.0":      {"sha256:1fd369c56a1d050ff0d4ec5d5d8c0d415c14c3c2bbdb3432ffe005a1a94964dc", "Verified 18 records (1 to 18), anchored at record 18."},
	} {
		if got := verdict(t, os.DirFS("testdata/"+dir), c.head); got != c.want {
			t.Errorf("%s: %s", dir, got)
		}
	}
}

func TestDamageOfTheChainNamesTheFirstBadRecord(t *testing.T) {
	lines, head := linked(story())
	edited := func(number int, old, text string) []string {
		all := slices.Clone(lines)
		all[number] = strings.Replace(all[number], old, text, 1)
		return all
	}
	overlapping := filed(lines, 1, 12)
	for name, file := range filed(edited(rollbackAt, "errors", "errorz"), 5, 6) {
		overlapping[name] = file
	}
	for name, c := range map[string]struct {
		dir        fstest.MapFS
		head, want string
	}{
		"a changed byte":             {filed(edited(rollbackAt, "errors", "errorz")), "", "at record 6: record 7 names another hash"},
		"a changed end of a file":    {filed(edited(rollbackAt, "errors", "errorz"), 1, 6, 7, 12), "", "at record 6: record 7 names another hash"},
		"a changed last record":      {filed(edited(deletionAt, "2027", "2026")), head, "at record 12: the archive ends here"},
		"a line that is no JSON":     {filed(edited(3, "{", "[")), "", "at record 3: it is not a record"},
		"another version":            {filed(edited(3, `"version":1`, `"version":2`)), "", "at record 3: it has version 2"},
		"a huge line":                {filed(edited(3, "{", "{"+strings.Repeat(" ", record.MaxLine))), "", "at record 3: it has more than"},
		"a removed record":           {filed(edited(6, lines[6], "")), "", "at record 6: it is missing"},
		"a removed first record":     {filed(edited(1, lines[1], "")), "", "at record 1: it is missing"},
		"a removed file":             {filed(lines, 1, 4, 7, 12), "", "at record 5: it is missing"},
		"a cut file":                 {filed(edited(12, lines[12], "")), "", "at record 12: it is missing"},
		"a cut tail":                 {filed(lines, 1, 9), head, "at record 9: the archive ends here"},
		"an added line":              {filed(edited(12, lines[12], lines[12]+lines[12])), "", "at record 13: file"},
		"two versions of one record": {overlapping, "", "at record 6: two files"},
	} {
		t.Run(name, func(t *testing.T) { has(t, verdict(t, c.dir, c.head), "the archive is damaged "+c.want) })
	}
}

// The forger computes all hashes again, and the auditor has no head.
func TestForgedContentNamesTheFirstBadRecord(t *testing.T) {
	type chain = []*record.Record
	evidence := func(edit func(*record.Evidence)) func(chain) {
		return func(all chain) { edit(all[firstAt].Switch.Evidence) }
	}
	vote := func(edit func(*receipt.Statement)) func(chain) {
		return func(all chain) {
			s := approvalBy("bob@example.com", all[firstAt].Switch.To, start)
			edit(&s)
			all[firstAt].Switch.Evidence.Approvals[0] = operator.countedApproval(api, s)
		}
	}
	forger, other := newWebhook("forger"), record.Release{Namespace: "shop", Name: "api", UID: "other"}
	for name, c := range map[string]struct {
		edit func(chain)
		at   int
		want string
	}{
		"other content":    {evidence(func(e *record.Evidence) { e.Content += " " }), firstAt, "does not have the digest"},
		"another workload": {evidence(func(e *record.Evidence) { e.Content = strings.Replace(e.Content, "mailer", "miner", 1) }), firstAt, "does not have the digest"},
		"another name":     {evidence(func(e *record.Evidence) { e.Approvals[0].User = "ceo" }), firstAt, "it names the user bob@"},
		"another time":     {evidence(func(e *record.Evidence) { e.Approvals[0].Time = start }), firstAt, "it has the time"},
		"one person twice": {evidence(func(e *record.Evidence) { e.Approvals[1] = e.Approvals[0] }), firstAt, "counts twice"},
		"two accounts": {evidence(func(e *record.Evidence) {
			e.People = []v1alpha2.Person{{Users: []string{"bob@example.com", "x"}}, {Users: []string{"carol@example.com", "x"}}}
		}), firstAt, "counts twice"},
		"fewer seats than the recorded policy has": {evidence(func(e *record.Evidence) { e.Approvals, e.Required = e.Approvals[:1], 1 }), firstAt, "1 of 2 required"},
		"no extra approval":                        {evidence(func(e *record.Evidence) { e.Required = 3 }), firstAt, "2 of 3 required"},
		"an author's other account":                {vote(func(s *receipt.Statement) { s.User = "alice@example.com" }), firstAt, "is an author"},
		"a rejection":                              {vote(func(s *receipt.Statement) { s.Decision = receipt.Reject }), firstAt, "not an approval"},
		"a dry run":                                {vote(func(s *receipt.Statement) { s.DryRun = true }), firstAt, "dry run"},
		"a vote after the switch":                  {vote(func(s *receipt.Statement) { s.At = start.Add(time.Hour) }), firstAt, "signed after the event"},
		"a vote in another cluster":                {vote(func(s *receipt.Statement) { s.Cluster = "staging" }), firstAt, "another cluster or Release"},
		"a vote on another digest":                 {vote(func(s *receipt.Statement) { s.Digest = record.Hash(nil) }), firstAt, "another digest"},
		"a vote on another Release": {func(all chain) {
			all[firstAt].Switch.Evidence.Approvals[0] = operator.countedApproval(other, approvalBy("bob@example.com", all[firstAt].Switch.To, start))
		}, firstAt, "another cluster or Release"},
		"the content of another Release": {func(all chain) { all[firstAt].Release = other }, firstAt, "content is for another"},
		"a forged receipt": {func(all chain) {
			all[firstAt].Switch.Evidence.Approvals = forger.promotion(api, 1, "", start).Switch.Evidence.Approvals
		}, firstAt, "not from a trusted key"},
		"a forged receipt with its key, under a known ID": {func(all chain) {
			all[firstAt] = forger.promotion(api, 1, "", start)
			all[firstAt].Switch.Evidence.Keys[0].ID = operator.keys()[0].ID
		}, firstAt, "no earlier record announces the key"},
		"no evidence":      {func(all chain) { all[firstAt].Switch.Evidence = nil }, firstAt, "without evidence"},
		"another type":     {func(all chain) { all[firstAt].Type = record.TypeControl }, firstAt, "does not match its type"},
		"a missing switch": {func(all chain) { all[rollbackAt] = nil }, rollbackAt, "but the previous one ended at"},
		"a switch behind an earlier ID": {func(all chain) {
			all[rollbackAt].ID, all[rollbackAt].Switch.From = all[secondAt].ID, record.Hash(nil)
		}, rollbackAt, "but the previous one ended at"},
		"a hidden emergency": {func(all chain) { all[emergencyAt].Switch.Reason = v1alpha2.SwitchPromote }, emergencyAt, "does not match its reason"},
		"another ticket":     {func(all chain) { all[emergencyAt].Switch.Evidence.BreakGlass.Ticket = "INC-8" }, emergencyAt, "another ticket"},
		"an author on call":  {func(all chain) { all[emergencyAt].Switch.Evidence.Authors = []string{"oncall@example.com"} }, emergencyAt, "is an author"},
		"the review of another use": {func(all chain) {
			all[reviewAt].Review = operator.review("bob@example.com", "other", start).Review
		}, reviewAt, "for another use"},
		"a use with the ID of another": {func(all chain) { all[emergencyAt].BreakGlassID = "other" }, emergencyAt, "has another ID"},
		"a vote as a review":           {func(all chain) { all[reviewAt].Review.Receipt = all[firstAt].Switch.Evidence.Approvals[0].Receipt }, reviewAt, "another type"},
		"a review of oneself": {func(all chain) {
			all[reviewAt] = operator.review("oncall@example.com", all[reviewAt].BreakGlassID, start)
		}, reviewAt, "used the break-glass"},
		"another revision for a day": {func(all chain) {
			all[inventoryAt], all[deletionAt] = inventory(record.Hash(nil), start), inventory(record.Hash(nil), start.AddDate(0, 0, 1))
		}, deletionAt, "shop/api runs sha256:e3b0c44298fc"},
	} {
		t.Run(name, func(t *testing.T) {
			all := story()
			c.edit(all)
			lines, _ := linked(all)
			has(t, verdict(t, filed(lines), ""), fmt.Sprintf("damaged at record %d: ", c.at), c.want)
		})
	}
}

func TestATrueArchiveIsValidAndSaysWhatItCannotShow(t *testing.T) {
	lines, head := linked(story())
	reordered := func(order ...int) fstest.MapFS {
		all, picked := story(), []*record.Record{}
		for _, number := range order {
			picked = append(picked, new(*all[number]))
		}
		lines, _ := linked(picked)
		return filed(lines)
	}
	dropped, _ := linked(append(story(), &record.Record{Type: record.TypeControl, Control: &record.Control{Kind: record.ControlDropped, Through: 3}}))
	for name, c := range map[string]struct {
		dir  fstest.MapFS
		head string
		want []string
	}{
		"without a head":                     {filed(lines), "", []string{"Verified 12 records (1 to 12), not anchored."}},
		"overlapping files":                  {filed(lines, 1, 7, 2, 3, 5, 12, 12, 12), head, []string{"Verified 12 records (1 to 12), anchored at record 12."}},
		"an earlier head":                    {filed(lines), record.Hash([]byte(strings.TrimSpace(lines[9]))), []string{"Records 10 to 12 come after the head", "anchored at record 9."}},
		"a later beginning":                  {filed(dropped, 4, 13), "", []string{"begins at record 4", "dropped its records up to 3", "Verified 10 records"}},
		"keys before the beginning":          {filed(lines, 4, 10), "", []string{"begins at record 4", "Record 4 has a signature whose key", "Verified 7 records"}},
		"a promotion after its cancellation": {reordered(keysAt, firstAt, canceledAt, emergencyAt, interruptedAt, inventoryAt), "", []string{"Verified 6 records"}},
		"a late repetition":                  {reordered(keysAt, firstAt, secondAt, rollbackAt, emergencyAt, secondAt, inventoryAt), "", []string{"Verified 7 records"}},
		"an inventory before its switch":     {reordered(keysAt, firstAt, inventoryAt, emergencyAt), "", []string{"Verified 4 records"}},
		"an inventory without its switch":    {reordered(keysAt, firstAt, inventoryAt), "", []string{"record 3 disagrees with the switches of shop/api", "Verified 3 records"}},
		"a rollback to an unknown revision":  {reordered(keysAt, secondAt, rollbackAt), "", []string{"no record shows", "which no record approves", "Verified 3 records"}},
		"a Release that is older":            {reordered(keysAt, secondAt), "", []string{"no record shows that switch", "Verified 2 records"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := verdict(t, c.dir, c.head)
			if has(t, got, c.want...); strings.Count(got, "\n")+1 != len(c.want) {
				t.Errorf("want %d lines:\n%s", len(c.want), got)
			}
		})
	}
}

// FuzzArchive puts any bytes after a true beginning. Everything that passes the verification must also print.
func FuzzArchive(f *testing.F) {
	beginning, _ := linked(story()[:firstAt+1])
	for _, r := range story()[secondAt:] {
		lines, _ := linked(append(story()[:firstAt+1], r))
		f.Add(strings.TrimSpace(lines[secondAt]))
	}
	f.Fuzz(func(t *testing.T, line string) {
		dir := filed(append(slices.Clone(beginning), line))
		_, err := Verify(t.Context(), dir, Trust{}, nil)
		if damage := (Damage{}); err != nil && (!errors.As(err, &damage) || damage.Record < firstAt) {
			t.Fatalf("the error does not name the bad record: %v", err)
		}
		if sample, err := NewSample(t.Context(), dir, Trust{}, Selector{Record: secondAt}); err == nil {
			for _, format := range Formats {
				if err := sample.Print(io.Discard, io.Discard, format); err != nil && format != "json" { // Go reads times that it refuses to write
					t.Fatal(err)
				}
			}
		}
	})
}
