// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Style controls the text output.
type Style struct {
	// Color highlights text with the colors of the terminal.
	Color bool
	// Wide shows full digests.
	Wide bool
}

// Level is the weight of a text. It decides the color in a terminal, and is a class in the style sheet of the web pages.
type Level string

const plain, strong, good, doubtful, bad Level = "", "strong", "good", "warn", "bad"

var escapes = map[Level]string{strong: "\x1b[1m", good: "\x1b[32m", bad: "\x1b[31m", doubtful: "\x1b[33m"}

const reset = "\x1b[0m"

type cell struct {
	text  string
	level Level
}

func text(format string, args ...any) cell { return cell{text: fmt.Sprintf(format, args...)} }

// cells makes a row of cells, and of other values in their usual format.
func cells(values ...any) (row []cell) {
	for _, v := range values {
		c, is := v.(cell)
		if !is {
			c.text = fmt.Sprint(v)
		}
		row = append(row, c)
	}
	return row
}

// unlessEmpty formats a value. It returns an empty string for the zero value.
func unlessEmpty[T comparable](value T, format string) string {
	if value == *new(T) {
		return ""
	}
	return fmt.Sprintf(format, value)
}

func nonEmpty(all ...string) []string {
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

// page collects the lines of a report.
type page struct {
	Style
	text strings.Builder
}

func (p *page) paint(c cell) string {
	s := printable(c.text)
	if escape := escapes[c.level]; p.Color && escape != "" && s != "" {
		return escape + s + reset
	}
	return s
}

func (p *page) line(cells ...cell) {
	for i, c := range cells {
		if i > 0 {
			p.text.WriteByte(' ')
		}
		p.text.WriteString(p.paint(c))
	}
	p.text.WriteByte('\n')
}

func (p *page) lineIf(value, format string) {
	if value != "" {
		p.line(text(format, value))
	}
}

// list prints a table with a row for each item, below an optional title. It prints nothing without items.
func list[T any](p *page, title string, items []T, row func(T) []cell) {
	var rows [][]cell
	for _, item := range items {
		rows = append(rows, row(item))
	}
	if title != "" && len(rows) > 0 {
		p.section(title)
	}
	p.table(rows)
}

func (p *page) section(title string) {
	if p.text.Len() > 0 {
		p.text.WriteByte('\n')
	}
	p.line(cell{title, strong})
}

// table aligns the columns of the rows. The last cell of a row does not widen its column,
// because it can be a long sentence.
func (p *page) table(rows [][]cell) {
	widths := map[int]int{}
	for _, row := range rows {
		for i, c := range row[:max(0, len(row)-1)] {
			widths[i] = max(widths[i], utf8.RuneCountInString(printable(c.text)))
		}
	}
	for _, row := range rows {
		var line strings.Builder
		for i, c := range row {
			padding := max(0, widths[i]-utf8.RuneCountInString(printable(c.text)))
			line.WriteString("  " + p.paint(c) + strings.Repeat(" ", padding))
		}
		p.text.WriteString(strings.TrimRight(line.String(), " ") + "\n")
	}
}

// message prints a message of the operator or of the plugin. It stays in one line, so that text of
// others inside it cannot look like a message of its own.
func (p *page) message(message string, level Level) { p.line(cell{"  " + message, level}) }

func (p *page) String() string { return p.text.String() }

var gap = regexp.MustCompile(`[^ ] {16,}`)

// printable replaces control characters. Authors of a Release could otherwise hide a change
// from its approvers with escape sequences of the terminal.
func printable(s string) string {
	// A long run of spaces could wrap into a line that looks like one of the plugin.
	s = gap.ReplaceAllStringFunc(s, func(run string) string { return fmt.Sprintf("%c(%d spaces)", run[0], len(run)-1) })
	return strings.ReplaceAll(Reveal(s), "\n", `\n`)
}

// Hidden reports whether a character is invisible, only looks like a space, or changes the direction of text.
func Hidden(r rune) bool {
	const blankBraille = '\u2800'
	return unicode.IsControl(r) || r == blankBraille || r > unicode.MaxASCII &&
		unicode.In(r, unicode.Cf, unicode.Z, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// Reveal replaces hidden characters by their codes. It keeps line breaks.
func Reveal(s string) string {
	var b strings.Builder
	for _, r := range s {
		if r != '\n' && Hidden(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

const digestHead = len("sha256:") + 12

// Digest shortens a digest to 12 characters, unless the style is wide.
func (s Style) Digest(d string) string {
	switch {
	case d == "":
		return "no digest yet"
	case !s.Wide && len(d) > digestHead:
		return d[:digestHead]
	}
	return d
}

func clock(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}

// Few joins the first names, and counts the rest.
func Few(names []string, most int) string {
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// Plural returns a number with its noun, for example 1 Release or 2 Releases.
func Plural(n int, what string) string {
	if n == 1 {
		return fmt.Sprintf("1 %s", what)
	}
	return fmt.Sprintf("%d %ss", n, what)
}
