// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/text/jsondiff"
)

func printedChange(style Style, before, after any) string {
	p := &page{Style: style}
	p.printParts([]Part{{Name: "ConfigMap", Changes: []Change{{Path: "file", Before: jsondiff.ValueOf(before), After: jsondiff.ValueOf(after)}}}})
	return p.String()
}

func TestAFileShowsItsChangedLines(t *testing.T) {
	var before string
	for i := range 40 {
		before += fmt.Sprintf("limit%d = 10\n", i+1)
	}
	after := strings.NewReplacer("limit5 = 10", "limit5 = 70", "limit40 = 10", "limit40 = 11").Replace(before)
	want := `ConfigMap
  ~ file:
       2   |limit2 = 10
       3   |limit3 = 10
       4   |limit4 = 10
       5 - |limit5 = 10
       5 + |limit5 = 70
       6   |limit6 = 10
       7   |limit7 = 10
       8   |limit8 = 10
     ...
      37   |limit37 = 10
      38   |limit38 = 10
      39   |limit39 = 10
      40 - |limit40 = 10
      40 + |limit40 = 11
`
	if got := printedChange(Style{}, before, after); got != want {
		t.Errorf("got:\n%s", got)
	}
	contains(t, printedChange(Style{Wide: true}, before, after), "20   |limit20 = 10")
	contains(t, printedChange(Style{Color: true}, before, after), markEscape+escapeOfLevel[good]+"70"+resetEscape)
}

func TestOtherChangesOfTexts(t *testing.T) {
	contains(t, printedChange(Style{}, nil, "a\nb\n"), "+ file:\n       1 + |a\n       2 + |b\n")
	contains(t, printedChange(Style{}, "a\nb\n", nil), "- file:\n       1 - |a\n")
	contains(t, printedChange(Style{}, 7, "a\nb"), `~ file: 7 -> a\nb`)
	contains(t, printedChange(Style{}, nil, strings.Repeat("\n", 100_001)), `+ file: \n\n`)
	for _, style := range []Style{{}, {Color: true}} {
		contains(t, printedChange(style, "a\nb c", "a\nb\x1b[2J c"), `\u001b`)
		contains(t, printedChange(style, "a\nb"+strings.Repeat(" ", 10)+"c", "a\nb"+strings.Repeat(" ", 20)+"c"), "b(20 spaces)c")
	}
}
