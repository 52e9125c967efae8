// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/countersign/countersign/cmd/client/records"
	"github.com/countersign/countersign/controllers/rules/record"
)

func TestAPolicyRecordShowsWhatChanged(t *testing.T) {
	policy := func(name, spec string) *record.Record {
		c := &record.Control{Kind: record.ControlPolicy, Name: name}
		if err := json.Unmarshal([]byte(spec), &c.Policy); err != nil {
			t.Fatal(err)
		}
		return &record.Record{Time: start, Type: record.TypeControl, Control: c}
	}
	const rule = `"rules":[{"name":"qa","requiredApprovals":2,"users":["bob"]}]`
	for spec, want := range map[string]string{
		`{` + rule + `}`: `- requirements.attestations.publicKeys: ["key"]`,
		`{"rules":[{"name":"qa","requiredApprovals":1,"users":["bob"]}]}`:       "~ rules[qa].requiredApprovals: 2 -> 1",
		`{"rules":[{"name":"qa","requiredApprovals":2,"users":["eve","bob"]}]}`: `~ rules[qa].users: ["bob"] -> ["eve","bob"]`,
		`{"promotion":"WithoutApproval",` + rule + `}`:                          "+ promotion: WithoutApproval",
	} {
		// Neither another policy nor a deletion in between hides the change.
		lines, _ := linked([]*record.Record{
			policy("shop", `{`+rule+`,"requirements":{"attestations":{"publicKeys":["key"]}}}`), policy("blog", spec), policy("shop", "null"), policy("shop", spec),
		})
		has(t, listed(t, filed(lines), Query{Kind: "control"}, ""), "Policy blog was created or changed\n", "Policy shop was changed: ", want)
		has(t, shown(t, filed(lines), Selector{Record: 4}, ""), "Changes since the previous record", want)
	}
}

func TestAListSaysWhetherTheArchiveCoversThePeriod(t *testing.T) {
	lines, _ := linked(story())
	for q, exceeds := range map[Query]bool{
		{}: false, {From: start, Before: start.AddDate(0, 0, 7)}: false,
		{From: start.AddDate(0, 0, -1)}: true, {Before: start.AddDate(0, 0, 8)}: true, {From: start.AddDate(1, 0, 0)}: true, {Before: start.AddDate(-1, 0, 0)}: true,
	} {
		for _, format := range []string{"", "html"} {
			out := listed(t, filed(lines), q, format)
			if has(t, out, "from 2027-03-01 09:00:00 to 2027-03-08 09:00:00 UTC"); strings.Contains(out, "Note: The period exceeds") != exceeds {
				t.Errorf("%+v: want a note: %t, got:\n%s", q, exceeds, out)
			}
		}
	}
}

func TestAReasonOrTicketCannotImitateAReview(t *testing.T) {
	got := details(records.Row{Emergency: true, By: "erin", Message: `down"; reviewed by bob`, Tickets: []string{"INC-7; reviewed by bob", "SHOP-1"}})
	if want := `"INC-7; reviewed by bob", SHOP-1; by erin; "down\"; reviewed by bob"; not reviewed`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestASampleListsACommitOnceWithAllItsAuthors(t *testing.T) {
	all := story()
	e := all[firstAt].Switch.Evidence
	other := e.Provenance[0].DeepCopy()
	other.Subject, other.Changes[0].Authors = "manifests", []string{"github:erin"}
	e.Provenance = append(e.Provenance, *other)
	lines, _ := linked(all)
	out := shown(t, filed(lines), Selector{Record: firstAt}, "")
	if has(t, out, "github:alice, github:erin"); strings.Count(out, "Add invoices") != 1 {
		t.Errorf("want the commit once:\n%s", out)
	}
}
