// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"math"
	"strings"

	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/jsondiff"
	"github.com/countersign/countersign/internal/text/textdiff"
)

// contextLines is how many unchanged lines surround a changed line, as in git diff.
const contextLines = 3

// Change is a field that differs.
type Change struct {
	// Path is empty if the Change has the whole content of its Part.
	Path   string         `json:"path"`
	Before jsondiff.Value `json:"before,omitempty"`
	After  jsondiff.Value `json:"after,omitempty"`
	// Hunks takes the place of Before and After in the result of Shorten.
	Hunks []textdiff.Hunk `json:"-"`
}

func changesOf(all []jsondiff.Difference) (changes []Change) {
	for _, c := range all {
		changes = append(changes, Change{Path: c.Path, Before: c.Before, After: c.After})
	}
	return changes
}

// Shorten reduces the change of a text with several lines to its changed lines, and marks the changed words of any text.
func (c Change) Shorten() Change {
	if c.Before == "" || c.After == "" { // all lines have changed
		return c
	}
	if hunks := c.compareLines(contextLines); hunks != nil {
		return Change{Path: c.Path, Hunks: hunks}
	}
	before, after := textdiff.MarkWords(c.Before.String(), c.After.String())
	return Change{Path: c.Path, Hunks: []textdiff.Hunk{{{Kind: textdiff.Removed, Spans: before}, {Kind: textdiff.Added, Spans: after}}}}
}

func (c Change) compareLines(context int) []textdiff.Hunk {
	return summary.CompareLines(jsondiff.Difference{Before: c.Before, After: c.After}, context)
}

// printChange prints a change in one line, or a text with several lines as git diff does. The wide style has all lines of the text.
func (p *page) printChange(c Change) {
	sign := "~"
	level := doubtful
	if c.Before == "" {
		sign = "+"
		level = good
	} else if c.After == "" {
		sign = "-"
		level = bad
	}

	context := contextLines
	if p.Wide {
		context = math.MaxInt
	}
	hunks := c.compareLines(context)
	if hunks == nil {
		p.printMessage(jsondiff.Difference{Path: c.Path, Before: c.Before, After: c.After}.String(), level)
		return
	}
	if c.Path != "" {
		p.printMessage(sign+" "+c.Path+":", level)
	}
	for i, hunk := range hunks {
		if heading := hunk.Heading(); i > 0 || (heading != "" && hunk[0].Number > 1) {
			p.printMessage(strings.TrimRight("   ...   "+heading, " "), plain)
		}
		for _, line := range hunk {
			p.printDiffLine(line)
		}
	}
}

var levelOfLine = map[textdiff.Kind]Level{textdiff.Removed: bad, textdiff.Added: good}

// markEscape swaps the colors of text and background.
const markEscape = "\x1b[7m"

// printDiffLine begins each line with its number, so that no text of an author can look like a line of the plugin.
func (p *page) printDiffLine(line textdiff.Line) {
	level := levelOfLine[line.Kind]
	margin := fmt.Sprintf("  %6d %s |", line.Number, line.Kind)
	whole := margin + line.Text()
	if !p.Color || longRunOfSpaces.MatchString(whole) { // makePrintable has to see the whole run
		p.printLine(cell{whole, level})
		return
	}

	p.text.WriteString(p.formatCell(cell{margin, level}))
	for _, span := range line.Spans {
		if span.Marked {
			p.text.WriteString(markEscape)
		}
		p.text.WriteString(p.formatCell(cell{span.Text, level}))
	}
	p.printLine()
}
