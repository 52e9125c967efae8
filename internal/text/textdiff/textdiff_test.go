// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package textdiff

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// spell writes each line as its sign, its number and its text, with marked words in brackets.
func spell(hunks []Hunk) string {
	var all []string
	for _, hunk := range hunks {
		var lines []string
		for _, line := range hunk {
			text := fmt.Sprintf("%s%d ", line.Kind, line.Number)
			for _, span := range line.Spans {
				if span.Marked {
					span.Text = "[" + span.Text + "]"
				}
				text += span.Text
			}
			lines = append(lines, text)
		}
		all = append(all, strings.Join(lines, "|"))
	}
	return strings.Join(all, " ... ")
}

func TestCompare(t *testing.T) {
	for name, tc := range map[string]struct{ before, after, want string }{
		"the same text":             {"a\nb\n", "a\nb\n", ""},
		"one word":                  {"a\nb\nlimit = 10\nc\nd\n", "a\nb\nlimit = 70\nc\nd\n", " 2 b|-3 limit = [10]|+3 limit = [70]| 4 c"},
		"two distant lines":         {"a\nb\nc\nd\ne", "A\nb\nc\nd\nE", "-1 [a]|+1 [A]| 2 b ...  4 d|-5 [e]|+5 [E]"},
		"two close lines":           {"a\nb\nc\nd", "A\nb\nc\nD", "-1 [a]|+1 [A]| 2 b| 3 c|-4 [d]|+4 [D]"},
		"one line becomes two":      {"a\nb 1", "a\nb 2\nc", " 1 a|-2 b 1|+2 b 2|+3 c"},
		"a line moves":              {"a\nb\nc\nd", "b\nc\nd\na", "-1 a| 1 b ...  3 d|+4 a"},
		"a new text":                {"", "a\nb\n", "+1 a|+2 b"},
		"a removed text":            {"a\nb", "", "-1 a|-2 b"},
		"the last line break":       {"a\nb", "a\nb\n", " 2 b|+3 "},
		"only a line break":         {"", "\n", "+1 "},
		"a space at the end":        {"a\nb", "a \nb", "-1 a|+1 a[ ]| 2 b"},
		"a letter that looks alike": {"host: bank.example\n", "host: b\u0430nk.example\n", "-1 host: [bank].example|+1 host: [b\u0430nk].example"},
	} {
		if got := spell(Compare(tc.before, tc.after, 1)); got != tc.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, tc.want)
		}
	}
}

func TestManyChangesDoNotReachTheLimitOfTheSearch(t *testing.T) {
	var before, after strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&before, "setting%d:\n  value: %d\n", i, i)
		fmt.Fprintf(&after, "setting%d:\n  value: %d\n", i, i)
		if i%10 == 0 {
			fmt.Fprintf(&after, "  since: %d\n", i)
		}
	}
	changed := 0
	for _, hunk := range Compare(before.String(), after.String(), 0) {
		changed += len(hunk)
	}
	if changed != 300 {
		t.Errorf("%d lines are changed, want 300", changed)
	}
}

// An approver sees each difference, also if the search reaches its limit.
func TestTheLinesGiveBothTextsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		length := rapid.SampledFrom([]int{5, 400}).Draw(t, "length")
		text := rapid.SliceOfN(rapid.StringMatching(`[ab \r]{0,2}`), length/2, length)
		before := strings.Join(text.Draw(t, "before"), "\n") + "\n"
		after := strings.Join(text.Draw(t, "after"), "\n") + "\n"
		if before == after {
			return
		}

		var gotBefore, gotAfter string
		changes := 0
		for _, line := range Compare(before, after, math.MaxInt)[0] {
			if line.Kind != Added {
				gotBefore += line.Text() + "\n"
			}
			if line.Kind != Removed {
				gotAfter += line.Text() + "\n"
			}
			if line.Kind != Unchanged {
				changes++
			}
		}
		if gotBefore != before || gotAfter != after {
			t.Fatalf("the lines give %q and %q", gotBefore, gotAfter)
		}

		for _, hunk := range Compare(before, after, rapid.IntRange(0, 3).Draw(t, "context")) {
			for _, line := range hunk {
				if line.Kind != Unchanged {
					changes--
				}
			}
		}
		if changes != 0 {
			t.Fatalf("the hunks lack %d changed lines", changes)
		}
	})
}
