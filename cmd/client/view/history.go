// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
)

// History is the report of kubectl countersign history: past switches, and the revision
// history.
type History struct {
	Name      string                  `json:"name"`
	Namespace string                  `json:"namespace"`
	Switches  []v1alpha1.HistoryEntry `json:"switches"`
	Revisions []Revision              `json:"revisions,omitempty"`
	Notes     []string                `json:"notes,omitempty"`
}

// Revision is an entry of the revision history.
type Revision struct {
	v1alpha1.PastRevision
	// Command rolls back to the revision. It is empty unless the last promotion replaced it.
	Command string `json:"command,omitempty"`
	Active  bool   `json:"active,omitempty"`
}

func HistoryOf(w *World) History {
	st := w.status()
	h := History{Name: w.Release.Name, Namespace: w.Release.Namespace, Switches: st.History, Notes: slices.Concat(missingFields(&w.Release), w.Unread, w.undo())}
	for _, k := range st.Revisions {
		revision := Revision{PastRevision: k, Active: st.Active != nil && st.Active.Digest == k.Digest}
		if request := st.RollbackRequestTo(k); request != "" {
			var more []string
			if strings.HasPrefix(request, v1alpha1.IrreversiblePrefix) {
				more = append(more, "--irreversible")
			}
			revision.Command = Line(&w.Release, "rollback", more...)
		}
		h.Revisions = append(h.Revisions, revision)
	}
	return h
}

// Text prints the report.
func (h History) Text(style Style) string {
	p := &page{Style: style}
	if len(h.Switches) == 0 {
		p.line(cell{fmt.Sprintf("No revision of Release %s in namespace %s was promoted yet.", h.Name, h.Namespace), strong})
	} else {
		p.line(cell{fmt.Sprintf("Switches of Release %s in namespace %s, latest first", h.Name, h.Namespace), strong})
	}
	rows := [][]cell{{text("EPOCH"), text("TIME"), text("REASON"), text("COLOR"), text("IMAGE"), text("DIGEST"), text("DETAILS")}}
	for _, e := range h.Switches {
		rows = append(rows, []cell{text("%d", e.Epoch), text("%s", clock(e.Time.Time)), text("%s", e.Reason), text("%s", e.Color), text("%s", p.Image(e.Image)), text("%s", p.Digest(e.Digest)), text("%s", Details(e))})
	}
	if len(h.Switches) > 0 {
		p.table(rows)
		if h.Switches[len(h.Switches)-1].Epoch > 1 {
			p.line(text("  Auditors find earlier switches in the records: kubectl countersign audit export DIR"))
		}
	}
	if len(h.Revisions) > 0 {
		p.section("Revision history")
		rows = nil
		for _, k := range h.Revisions {
			command := cmp.Or(k.Command, "needs approvals again")
			if k.Active {
				command = "active"
			}
			rows = append(rows, []cell{text("epoch %d", k.Epoch), text("%s", p.Digest(k.Digest)), text("%s", command)})
		}
		p.table(rows)
	}
	p.notes(h.Notes)
	return p.String()
}

// OlderRevisions says what to do if a rollback cannot restore a revision.
const OlderRevisions = "Older revisions must pass the gate again: apply one, and get it approved or use break-glass"

// RollbackOf returns the request for the only rollback that needs no approval, and the digest of its target. Both
// are empty if there is none.
func RollbackOf(st *v1alpha1.ReleaseStatus) (request, target string) {
	if st.Active != nil && st.Previous != nil {
		return st.Active.RollbackRequest(), st.Previous.Digest
	}
	for _, k := range st.Revisions {
		if request := st.RollbackRequestTo(k); request != "" {
			return request, k.Digest
		}
	}
	return "", ""
}

// Details says who caused a switch.
func Details(e v1alpha1.HistoryEntry) string {
	switch {
	case e.BreakGlass != nil && e.BreakGlass.ReviewedBy != "":
		return fmt.Sprintf("break-glass by %s (%q: %q), reviewed by %s", e.BreakGlass.By, e.BreakGlass.Ticket, e.BreakGlass.Reason, e.BreakGlass.ReviewedBy)
	case e.BreakGlass != nil:
		return fmt.Sprintf("break-glass by %s (%q: %q), not reviewed yet", e.BreakGlass.By, e.BreakGlass.Ticket, e.BreakGlass.Reason)
	case e.Reason == v1alpha1.SwitchUndo:
		return "rollback undone by " + e.AskedBy
	case e.Reason == v1alpha1.SwitchRestore:
		return "restored from a backup by " + e.AskedBy
	case e.AskedBy != "":
		return "requested by " + e.AskedBy
	case len(e.Approvers) > 0:
		return "approved by " + strings.Join(e.Approvers, ", ")
	case e.Message != "":
		return e.Message
	}
	return "automatic"
}

// Image returns the last part of an image's name, unless the style is wide.
func (s Style) Image(name string) string {
	if s.Wide {
		return name
	}
	name, _, _ = strings.Cut(name, "@")
	return name[strings.LastIndex(name, "/")+1:]
}
