// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package textdiff

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"strings"

	"github.com/countersign/countersign/internal/text/wording"
)

// outline follows the indentation of a text, as in YAML or JSON. It has the current line, and the lines that contain it.
type outline []outlineEntry

type outlineEntry struct {
	depth int
	text  string
	// id identifies the line together with all lines that contain it.
	id uint64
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
	*o = append(entries, outlineEntry{depth, text, hashWithin(entries.currentID(), text)})
}

func (o outline) currentID() uint64 {
	if len(o) == 0 {
		return 0
	}
	return o[len(o)-1].id
}

func hashWithin(parent uint64, text string) uint64 {
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, parent), text...))
	return binary.BigEndian.Uint64(sum[:])
}

// Setting identifies a line by two hashes, which stay the same if the line moves within its section.
type Setting struct {
	// Key stands for the section and the key, such as shipping › BE › price. Value stands for the whole line in that section.
	Key, Value uint64
}

// Settings identifies each line of a file that is not empty.
func Settings(file, text string) (settings []Setting) {
	current := outline{{depth: math.MinInt, id: hashWithin(0, file)}}
	for _, line := range splitLines(text) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		current.enter(line)
		parent := current[:len(current)-1].currentID()
		settings = append(settings, Setting{Key: hashWithin(parent, keyOf(strings.TrimSpace(line))), Value: current.currentID()})
	}
	return settings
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
