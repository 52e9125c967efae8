// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package page runs the commands of a Markdown page, and compares their output with the page. CONTRIBUTING.md explains how to
// mark a block of commands.
package page

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"
)

// Page is a Markdown file with blocks of commands.
type Page struct {
	// Name is the path in the repository.
	Name  string
	parts []part
}

// Read reads a page by its path in the repository at root. It returns an error if a block has no valid mark, or if bash
// cannot parse its commands.
func Read(root, name string) (Page, error) {
	source, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		return Page{}, err
	}
	d, err := parse(name, source)
	if err != nil {
		return Page{}, err
	}
	return d, d.validate()
}

// HasCommands reports whether the page has a block to run.
func (d Page) HasCommands() bool { return slices.ContainsFunc(d.parts, part.isExecutable) }

// part is a block of a page with its mark.
type part struct {
	line    int
	section string // the last heading before the block
	mark    mark
	text    string // text of the block, or the commands of a hidden one
}

func (p part) isExecutable() bool {
	return p.mark.kind == run || p.mark.kind == refused || p.mark.kind == prepare
}

// outputAfter returns the block of output that follows a part, or nil.
func (d Page) outputAfter(index int) *string {
	next := index + 1
	if next < len(d.parts) && d.parts[next].mark.kind == output {
		return &d.parts[next].text
	}
	return nil
}

// mark says what to do with a block. It is an HTML comment before the block, which readers do not
// see.
type mark struct {
	kind   kind
	with   []string      // for run and refused: words to replace, each followed by its value
	reason string        // for notRun
	what   string        // for within
	limit  time.Duration // for within
	most   int           // for within: the number of visible commands; 0 means any
}

type kind int

const (
	unmarked kind = iota
	run
	refused // the API server must refuse each command
	output  // the output of the previous block
	notRun
	prepare // hidden commands that prepare the cluster
	within  // limits the time, and the number of commands, from the first visible command
)

// parse finds the blocks of commands and output in a page, with their marks.
func parse(name string, source []byte) (Page, error) {
	d := Page{Name: name}
	var comment ast.Node // the comment with the current mark
	var pending mark
	var section string
	err := ast.Walk(goldmark.DefaultParser().Parse(text.NewReader(source)), func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Heading:
			section = string(n.Lines().Value(source))
		case *ast.HTMLBlock:
			m, commands, err := parseMark(linesOf(n, source))
			if err != nil {
				return ast.WalkStop, fmt.Errorf("%s:%d: %w", name, lineOf(n, source), err)
			}
			p := part{line: lineOf(n, source), section: section, mark: m, text: commands}
			switch m.kind {
			case unmarked: // another comment
			case prepare, within:
				d.parts = append(d.parts, p)
			default:
				comment = n
				pending = m
			}
			return ast.WalkContinue, nil
		case *ast.FencedCodeBlock:
			p := part{line: lineOf(n, source), section: section, text: string(n.Lines().Value(source))}
			if comment != nil && n.PreviousSibling() == comment {
				p.mark = pending
			}
			if p.mark.kind != unmarked || slices.Contains(ofCommands, string(n.Language(source))) {
				d.parts = append(d.parts, p)
			}
		}
		return ast.WalkContinue, nil
	})
	return d, err
}

// ofCommands are the languages of blocks with commands or their output.
var ofCommands = []string{"", "sh", "bash", "shell", "console", "text"}

func parseMark(comment string) (mark, string, error) {
	inner, ok := strings.CutPrefix(strings.TrimSpace(comment), "<!--")
	if !ok {
		return mark{}, "", nil
	}
	inner, ok = strings.CutSuffix(inner, "-->")
	if !ok {
		return mark{}, "", nil
	}
	head, rest, _ := strings.Cut(strings.TrimSpace(inner), "\n")
	word, argument, _ := strings.Cut(head, ":")
	argument = strings.TrimSpace(argument)
	switch word {
	case "run":
		m := mark{kind: run}
		if rest, ok := strings.CutPrefix(argument, "refused"); ok {
			m.kind = refused
			argument = strings.TrimPrefix(rest, ", ")
		}
		var err error
		m.with, err = parseWith(argument)
		return m, "", err
	case "output":
		return mark{kind: output}, "", nil
	case "not run":
		if argument == "" {
			return mark{}, "", errors.New("a block that is not run needs a reason; write <!-- not run: REASON -->")
		}
		return mark{kind: notRun, reason: argument}, "", nil
	case "prepare":
		return mark{kind: prepare}, rest, nil
	case "within":
		limits, what, _ := strings.Cut(argument, ",")
		limit, commands, counted := strings.Cut(limits, " and ")
		m := mark{kind: within, what: strings.TrimSpace(what)}
		var err error
		m.limit, err = time.ParseDuration(limit)
		if err == nil && counted {
			_, err = fmt.Sscanf(commands, "%d commands", &m.most)
		}
		return m, "", err
	}
	return mark{}, "", nil
}

// parseWith parses "with NAME=shop NAMESPACE=prod".
func parseWith(argument string) ([]string, error) {
	if argument == "" {
		return nil, nil
	}
	words := strings.Fields(argument)
	var with []string
	for _, word := range words[1:] {
		name, value, ok := strings.Cut(word, "=")
		if !ok {
			return nil, fmt.Errorf("%s is not WORD=VALUE", word)
		}
		with = append(with, name, value)
	}
	if words[0] != "with" || len(with) == 0 {
		return nil, fmt.Errorf("run: %s is not valid; "+
			"write run, run: refused, run: with WORD=VALUE, or run: refused, with WORD=VALUE", argument)
	}
	return with, nil
}

// validate returns an error if a mark is missing or invalid.
func (d Page) validate() error {
	var before kind
	for _, p := range d.parts {
		switch {
		case p.mark.kind == unmarked:
			return fmt.Errorf("%s:%d: this block is not marked; add a comment before it: "+
				"<!-- run -->, <!-- run: refused -->, <!-- output --> or <!-- not run: REASON -->", d.Name, p.line)
		case p.mark.kind == output && before != run && before != refused && before != notRun:
			return fmt.Errorf("%s:%d: this output follows no block of commands", d.Name, p.line)
		case p.mark.kind == prepare && strings.TrimSpace(p.text) == "":
			return fmt.Errorf("%s:%d: prepare without commands", d.Name, p.line)
		case p.isExecutable():
			if _, err := stepsOf(p, nil); err != nil {
				return fmt.Errorf("%s:%w", d.Name, err)
			}
		}
		before = p.mark.kind
	}
	return nil
}

func linesOf(n *ast.HTMLBlock, source []byte) string {
	all := n.Lines().Value(source)
	if n.HasClosure() {
		all = append(slices.Clone(all), n.ClosureLine.Value(source)...)
	}
	return string(all)
}

// lineOf returns the first line of a block. For a fenced block, it is the line of the fence.
func lineOf(n ast.Node, source []byte) int {
	if n.Lines().Len() == 0 {
		return 0
	}
	line := 1 + bytes.Count(source[:n.Lines().At(0).Start], []byte("\n"))
	if n.Kind() == ast.KindFencedCodeBlock {
		line--
	}
	return line
}
