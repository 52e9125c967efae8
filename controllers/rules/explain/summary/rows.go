// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/rules/explain/textdiff"
	"github.com/countersign/countersign/controllers/rules/explain/wording"
	"github.com/countersign/countersign/controllers/rules/revision/imageref"
)

// Row is one value in the short list of changes.
type Row struct {
	// Name says what has changed, and Where says where that is. Where can be empty.
	Name, Where string
	// Before and After have the words marked in which they differ. One of them is empty for a new or removed value.
	Before, After []textdiff.Span
	// Says describes a change whose values the Row does not have, such as "new" or "3 lines changed".
	Says string
}

// These limits keep the short list short. The diff has everything.
const (
	maxRows        = 24
	maxRowsOfOne   = 10
	maxValueLength = 100
)

// Rows returns the first changes with their values. The last Row counts all others.
//
//guard:i1
func (s Summary) Rows() []Row {
	return s.listRows(func(change Change) (rows []Row) {
		shown := change.Edits[:min(len(change.Edits), maxRowsOfOne)]
		if len(shown) == 0 || change.Kind == Secret {
			return []Row{change.rowWithoutValues()}
		}
		for _, edit := range shown {
			rows = append(rows, change.rowOf(edit))
		}
		if more := max(change.Count, len(change.Edits)) - len(shown); more > 0 {
			rows = append(rows, Row{Name: change.title(), Says: "and " + wording.Plural(more, "more line")})
		}
		return rows
	})
}

// RowsWithoutValues is like Rows, for readers who need no right to read the namespace. It has no values except images.
//
//guard:i1
func (s Summary) RowsWithoutValues() []Row {
	return s.listRows(func(change Change) []Row {
		if change.Kind == Image && change.State == Changed && len(change.Edits) == 1 {
			return []Row{change.rowOf(change.Edits[0])}
		}
		return []Row{change.rowWithoutValues()}
	})
}

//guard:i1
func (s Summary) listRows(rowsOf func(Change) []Row) (rows []Row) {
	for i, change := range s.Changes {
		if len(rows) >= maxRows {
			return append(rows, Row{Name: "Not in this list", Says: countChanges(s.Changes[i:])})
		}
		rows = append(rows, rowsOf(change)...)
	}
	return rows
}

func (c Change) title() string {
	return wording.Shorten(cmp.Or(c.Name, "ConfigMap "+c.ConfigMap), maxValueLength)
}

func (c Change) where() string {
	switch {
	case c.ConfigMap != "" && c.Name != "":
		return "in ConfigMap " + c.ConfigMap
	case len(c.Places) == 0 || slices.Equal(c.Places, []string{application}):
		return ""
	}
	return "in " + wording.Few(c.Places, maxNames)
}

func (c Change) rowWithoutValues() Row {
	row := Row{Name: c.title(), Where: c.where(), Says: string(c.State)}
	switch {
	case c.Kind == Secret && len(c.Edits) > 0:
		var keys []string
		for _, edit := range c.Edits {
			keys = append(keys, edit.Position)
		}
		row.Says = fmt.Sprintf("%s: %s", c.State, wording.Few(keys, 2*maxNames))
	case c.Count > 1 && c.State == Changed:
		row.Says = wording.Plural(c.Count, "line") + " changed"
	case c.Count > 1:
		row.Says += ", with " + wording.Plural(c.Count, "line")
	}
	return row
}

func (c Change) rowOf(edit Edit) Row {
	row := Row{Name: c.title(), Where: joinPhrases(edit.Position, c.where())}
	if c.ConfigMap != "" && edit.Position != "" {
		row.Where = edit.Position // the name of the file is enough
	}
	before, after := shortenValues(c.Kind, edit.Before, edit.After)
	switch {
	case before == "":
		row.After = []textdiff.Span{{Text: after}}
	case after == "":
		row.Before = []textdiff.Span{{Text: before}}
	default:
		row.Before, row.After = textdiff.MarkWords(before, after)
	}
	return row
}

// shortenValues fits two values into a line each. It cuts off what both begin with, so that their first difference stays.
//
//guard:i1
func shortenValues(kind Kind, before, after string) (shortBefore, shortAfter string) {
	if repository := imageref.Parse(after).Name; kind == Image && repository == imageref.Parse(before).Name {
		before = strings.TrimPrefix(before, repository+":")
		after = strings.TrimPrefix(after, repository+":")
	}
	if strings.TrimSpace(before) != strings.TrimSpace(after) && strings.TrimSpace(before+after) != "" {
		before = strings.TrimSpace(before)
		after = strings.TrimSpace(after)
	}

	oldText := []rune(before)
	newText := []rune(after)
	shared := 0
	for shared < min(len(oldText), len(newText)) && oldText[shared] == newText[shared] {
		shared++
	}
	if cut := shared - maxValueLength/3; cut > 0 && max(len(oldText), len(newText)) > maxValueLength {
		before = "…" + string(oldText[cut:])
		after = "…" + string(newText[cut:])
	}
	return wording.Shorten(before, maxValueLength), wording.Shorten(after, maxValueLength)
}

// Values returns the values of the row in one line, such as "info → debug".
func (r Row) Values() string {
	before := textdiff.Line{Spans: r.Before}.Text()
	after := textdiff.Line{Spans: r.After}.Text()
	switch {
	case r.Says != "":
		return r.Says
	case r.Before == nil:
		return "new: " + after
	case r.After == nil:
		return "removed: " + before
	}
	return before + " → " + after
}

// Label returns the name of the row with its place.
func (r Row) Label() string {
	if r.Where == "" {
		return r.Name
	}
	return r.Name + " (" + r.Where + ")"
}
