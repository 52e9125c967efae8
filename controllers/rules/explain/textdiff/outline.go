// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package textdiff

import (
	"strings"

	"github.com/countersign/countersign/controllers/rules/explain/wording"
)

// outline follows the indentation of a text, as in YAML or JSON. It has the current line, and the lines that contain it.
type outline []outlineEntry

type outlineEntry struct {
	depth int
	text  string
}

// enter makes a line the current one.
func (o *outline) enter(line string) {
	text := strings.TrimLeft(line, " \t")
	depth := len(line) - len(text)
	switch {
	case text == "":
		return
	case strings.HasPrefix(text, "- "): // YAML need not indent the items of a list
		depth++
	case strings.HasPrefix(line, "[") && strings.HasSuffix(line, "]"): // a section of an INI or TOML file
		depth = -1
	}
	entries := *o
	for len(entries) > 0 && entries[len(entries)-1].depth >= depth {
		entries = entries[:len(entries)-1]
	}
	*o = append(entries, outlineEntry{depth, text})
}

// heading names the three innermost lines that contain the current line.
func (o outline) heading() string {
	var names []string
	for _, entry := range o[max(0, len(o)-4):max(0, len(o)-1)] {
		name := strings.TrimPrefix(strings.TrimPrefix(entry.text, "- "), "name: ")
		name = strings.Trim(name, ` :|"{[]`)
		if name != "" {
			names = append(names, wording.Shorten(name, 30))
		}
	}
	return strings.Join(names, " › ")
}
