// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package textdiff compares two texts line by line, as git diff does, and marks the words that differ.
//
// The algorithm is that of gopls, from the module go-udiff. It limits its search, so its time grows only with the length of
// the texts, whatever an author writes. If it reaches that limit, it reports more lines as changed, and never fewer.
package textdiff

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aymanbagabas/go-udiff/lcs"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Kind says which of the two texts have a line. Its value is the sign that git diff prints.
type Kind string

// These are the kinds of lines.
const (
	Unchanged Kind = " "
	Removed   Kind = "-"
	Added     Kind = "+"
)

// Line is a line of one text, or of both.
type Line struct {
	Kind Kind
	// Number begins at 1. It is the position in the old text for a removed line, and otherwise in the new text.
	Number int
	// Spans are the text of the line, without its line break.
	Spans []Span
	// Partner is the Number of the line that this line replaces, or that replaces it. It is 0 if there is none.
	Partner int
	// Heading says where a changed line is, such as "containers › app › env". It is empty for a line that is not indented.
	Heading string
}

// Text returns the whole line.
func (l Line) Text() string {
	var text strings.Builder
	for _, span := range l.Spans {
		text.WriteString(span.Text)
	}
	return text.String()
}

// Span is a piece of a line.
type Span struct {
	Text string
	// Marked is true for the words in which a line differs from the line that it replaces, or that replaces it.
	Marked bool
}

// Hunk has changed lines that are close to each other, with the unchanged lines around them.
type Hunk []Line

// Heading says where the first change of the hunk is.
func (h Hunk) Heading() string {
	for _, line := range h {
		if line.Kind != Unchanged {
			return line.Heading
		}
	}
	return ""
}

// maxLines limits the lines of both texts together. Each line costs about 100 bytes of memory.
const maxLines = 100_000

// CanCompare reports whether two texts are short enough for Compare.
func CanCompare(before, after string) bool {
	return strings.Count(before, "\n")+strings.Count(after, "\n") <= maxLines
}

// Compare returns the differences between two texts, with up to context unchanged lines before and after each. An empty text has no lines.
//
// If only one text ends with a line break, it has one more line, which is empty.
func Compare(before, after string, context int) []Hunk {
	oldLines := splitLines(before)
	newLines := splitLines(after)
	if endsWithEmptyLine(oldLines) && endsWithEmptyLine(newLines) {
		oldLines = oldLines[:max(0, len(oldLines)-1)]
		newLines = newLines[:max(0, len(newLines)-1)]
	}
	return cutIntoHunks(compareLines(oldLines, newLines), context)
}

func splitLines(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, "\n")
}

// endsWithEmptyLine is also true if there are no lines.
func endsWithEmptyLine(lines []string) bool { return len(lines) == 0 || lines[len(lines)-1] == "" }

// compareLines returns all lines of both texts. Removed lines come before the lines that replace them.
func compareLines(before, after []string) (lines []Line) {
	keptBefore, keptAfter := alignLines(before, after)
	var i, j int // the next line of before, and of after
	var oldOutline, newOutline outline
	for i < len(before) || j < len(after) {
		var removed, added []Line
		for ; i < len(before) && !keptBefore[i]; i++ {
			oldOutline.enter(before[i])
			removed = append(removed, newLine(Removed, i, before[i], oldOutline.heading()))
		}
		for ; j < len(after) && !keptAfter[j]; j++ {
			newOutline.enter(after[j])
			added = append(added, newLine(Added, j, after[j], newOutline.heading()))
		}
		pairLines(removed, added)
		lines = append(append(lines, removed...), added...)

		if j < len(after) {
			oldOutline.enter(after[j])
			newOutline.enter(after[j])
			lines = append(lines, newLine(Unchanged, j, after[j], ""))
			i++
			j++
		}
	}
	return lines
}

// A file can have the same line in many sections, such as "price: 4.95" for each country. A new country must not look like a new price
// for the country above it. So alignLines first keeps the lines that are in the same section, and then equal lines between those.
func alignLines(before, after []string) (keptBefore, keptAfter []bool) {
	keptBefore, keptAfter = align(withSections(before), withSections(after))
	var i, j int
	for i < len(before) && j < len(after) {
		oldEnd := nextKept(keptBefore, i)
		newEnd := nextKept(keptAfter, j)
		if oldEnd > i && newEnd > j {
			moreBefore, moreAfter := align(before[i:oldEnd], after[j:newEnd])
			copy(keptBefore[i:], moreBefore)
			copy(keptAfter[j:], moreAfter)
		}
		i = oldEnd + 1
		j = newEnd + 1
	}
	return keptBefore, keptAfter
}

func withSections(lines []string) []string {
	marked := make([]string, len(lines))
	var current outline
	for i, line := range lines {
		current.enter(line)
		marked[i] = strconv.FormatUint(current.currentID(), 36) + " " + line
	}
	return marked
}

// nextKept returns the index of the first kept item from an index on, or the length of the list.
func nextKept(kept []bool, from int) int {
	if offset := slices.Index(kept[from:], true); offset >= 0 {
		return from + offset
	}
	return len(kept)
}

// pairLines finds out which of some adjacent lines replaces which, and marks their words. It pairs lines with the same key in the same
// section, such as "timeout: 5" and "timeout: 9". If the numbers of lines are equal, it pairs the other lines by their position.
func pairLines(removed, added []Line) {
	type place struct{ heading, key string }
	addedByPlace := map[place]*Line{}
	for i, line := range slices.Backward(added) {
		addedByPlace[place{line.Heading, keyOf(line.Text())}] = &added[i]
	}
	for i, line := range removed {
		pairIfUnpaired(&removed[i], addedByPlace[place{line.Heading, keyOf(line.Text())}])
	}
	for i, line := range removed {
		if len(removed) == len(added) && line.Heading == added[i].Heading {
			pairIfUnpaired(&removed[i], &added[i])
		}
	}
}

func pairIfUnpaired(old, replacement *Line) {
	if replacement == nil || replacement.Partner != 0 || old.Partner != 0 {
		return
	}
	old.Partner = replacement.Number
	replacement.Partner = old.Number
	old.Spans, replacement.Spans = MarkWords(old.Text(), replacement.Text())
}

func keyOf(text string) string {
	if end := strings.IndexAny(text, ":="); end >= 0 {
		return text[:end]
	}
	return text
}

func newLine(kind Kind, index int, text, heading string) Line {
	return Line{Kind: kind, Number: index + 1, Spans: []Span{{Text: text}}, Heading: heading}
}

// align finds a sequence of items that two lists have in common. It reports for each item whether it belongs to that sequence.
//
// The search is limited to about 100 differences. An item that only one list has is always a difference, so it needs no search.
func align(before, after []string) (keptBefore, keptAfter []bool) {
	left := findSharedItems(before, after)
	right := findSharedItems(after, before)
	for _, difference := range lcs.DiffLines(left.items, right.items) {
		left.drop(difference.Start, difference.End)
		right.drop(difference.ReplStart, difference.ReplEnd)
	}
	return left.kept, right.kept
}

// sharedItems are the items of a list that also occur in another list.
type sharedItems struct {
	items []string
	// positions has the index of each of these items in the whole list.
	positions []int
	// kept has an entry for each item of the whole list.
	kept []bool
}

func findSharedItems(list, other []string) sharedItems {
	shared := sharedItems{kept: make([]bool, len(list))}
	inOther := sets.New(other...)
	for i, item := range list {
		if inOther.Has(item) {
			shared.items = append(shared.items, item)
			shared.positions = append(shared.positions, i)
			shared.kept[i] = true
		}
	}
	return shared
}

func (s sharedItems) drop(start, end int) {
	for _, position := range s.positions[start:end] {
		s.kept[position] = false
	}
}

// word matches a run of letters and digits, or any other single character.
var word = regexp.MustCompile(`[\pL\pN_]+|.`)

// maxMarkedBytes limits the memory for the words of one line and its replacement.
const maxMarkedBytes = 20_000

// MarkWords divides a line and its replacement into spans.
func MarkWords(before, after string) (oldSpans, newSpans []Span) {
	if len(before)+len(after) > maxMarkedBytes {
		return []Span{{Text: before}}, []Span{{Text: after}}
	}
	oldWords := word.FindAllString(before, -1)
	newWords := word.FindAllString(after, -1)
	keptBefore, keptAfter := align(oldWords, newWords)
	return joinWords(oldWords, keptBefore), joinWords(newWords, keptAfter)
}

func joinWords(words []string, kept []bool) (spans []Span) {
	start := 0
	for end := 1; end <= len(words); end++ {
		if end == len(words) || kept[end] != kept[start] {
			spans = append(spans, Span{Text: strings.Join(words[start:end], ""), Marked: !kept[start]})
			start = end
		}
	}
	return spans
}

// cutIntoHunks leaves out the unchanged lines that are more than context lines away from each change.
func cutIntoHunks(lines []Line, context int) (hunks []Hunk) {
	context = min(context, len(lines))
	end := 0 // the index after the last line that a hunk has
	for i, line := range lines {
		if line.Kind == Unchanged {
			continue
		}
		start := max(i-context, end)
		if start > end || len(hunks) == 0 {
			hunks = append(hunks, nil)
		}
		end = min(i+1+context, len(lines))
		last := &hunks[len(hunks)-1]
		*last = append(*last, lines[start:end]...)
	}
	return hunks
}
