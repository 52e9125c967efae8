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

// History is the report of kubectl countersign history, which lists the latest switches.
type History struct {
	Name      string                  `json:"name"`
	Namespace string                  `json:"namespace"`
	Switches  []v1alpha1.HistoryEntry `json:"switches"`
	Notes     []string                `json:"notes,omitempty"`
}

// HistoryOf lists the switches that the status of the Release stores.
func HistoryOf(w *World) History {
	return History{
		Name:      w.Release.Name,
		Namespace: w.Release.Namespace,
		Switches:  w.status().History,
		Notes:     slices.Concat(unprocessedSpecNotes(&w.Release), w.Unread, w.undoNotes()),
	}
}

// Text prints the report.
func (h History) Text(style Style) string {
	p := &page{Style: style}
	if len(h.Switches) == 0 {
		p.printLine(cell{fmt.Sprintf("No revision of Release %s in namespace %s was promoted yet.", h.Name, h.Namespace), strong})
	} else {
		p.printLine(cell{fmt.Sprintf("Switches of Release %s in namespace %s, latest first", h.Name, h.Namespace), strong})
		rows := [][]cell{newRow("EPOCH", "TIME", "REASON", "COLOR", "IMAGE", "DIGEST", "DETAILS")}
		for _, e := range h.Switches {
			at := formatTime(e.Time.Time)
			rows = append(rows, newRow(e.Epoch, at, e.Reason, e.Color, p.Image(e.Image), p.Digest(e.Digest), Details(e)))
		}
		p.printTable(rows)
		if oldest := h.Switches[len(h.Switches)-1]; oldest.Epoch > 1 {
			p.printLine(plainCell("  Auditors find earlier switches in the records: kubectl countersign audit export DIR"))
		}
	}
	p.printNotes(h.Notes)
	return p.String()
}

// DescribeSwitch says what a switch did, for people who do not know the reasons of the API.
func DescribeSwitch(e v1alpha1.HistoryEntry) string {
	image := Style{}.Image(e.Image)
	switch e.Reason {
	case v1alpha1.SwitchPromote:
		return "Released " + image
	case v1alpha1.SwitchBreakGlass:
		return "Released " + image + " in an emergency"
	case v1alpha1.SwitchUndo:
		return "Released " + image + " again"
	case v1alpha1.SwitchRollback:
		return "Rolled back to " + image
	case v1alpha1.SwitchRestore:
		return "Restored " + image
	}
	return fmt.Sprintf("%s: %s", e.Reason, image)
}

// Details says who caused a switch.
func Details(e v1alpha1.HistoryEntry) string {
	switch {
	case e.BreakGlass != nil:
		review := cmp.Or(formatUnlessEmpty(e.BreakGlass.ReviewedBy, "reviewed by %s"), "not reviewed yet")
		by := v1alpha1.JoinRequesters(e.BreakGlass.By, e.BreakGlass.SecondBy)
		return fmt.Sprintf("break-glass by %s (%q: %q), %s", by, e.BreakGlass.Ticket, e.BreakGlass.Reason, review)
	case e.Reason == v1alpha1.SwitchUndo:
		return "rollback undone by " + e.AskedBy
	case e.Reason == v1alpha1.SwitchRestore && e.AskedBy != "":
		return "restored from a backup by " + e.AskedBy
	case e.AskedBy != "":
		return "requested by " + e.AskedBy
	case len(e.Approvers) > 0:
		return "approved by " + strings.Join(e.Approvers, ", ")
	}
	return cmp.Or(e.Message, "automatic")
}

// Image returns the last part of an image's name, unless the style is wide.
func (s Style) Image(name string) string {
	if s.Wide {
		return name
	}
	name, _, _ = strings.Cut(name, "@")
	return name[strings.LastIndex(name, "/")+1:]
}
