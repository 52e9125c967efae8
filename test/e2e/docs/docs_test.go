// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/text"

	"github.com/countersign/countersign/test/framework/page"
)

const root = "../../.."

// TestEveryBlockIsMarked checks that each block of commands in README.md and docs/ is either run or
// has a reason why it is not.
func TestEveryBlockIsMarked(t *testing.T) {
	pages, err := read(root)
	if err != nil {
		t.Fatal(err)
	}
	pages = slices.DeleteFunc(pages, func(p page.Page) bool { return !p.HasCommands() })
	if len(pages) < 10 {
		t.Errorf("found only %d pages with commands", len(pages))
	}
}

// TestLinks checks the links within the repository.
func TestLinks(t *testing.T) {
	names, err := filepath.Glob(root + "/docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"README.md", "docs/README.md", "CHANGELOG.md", "CONTRIBUTING.md", "ARCHITECTURE.md", "SECURITY.md"} {
		names = append(names, filepath.Join(root, name))
	}
	found := 0
	for _, name := range names {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range links(source) {
			if strings.Contains(link, "://") || strings.HasPrefix(link, "mailto:") {
				continue
			}
			found++
			file, anchor, _ := strings.Cut(link, "#")
			target := name
			if file != "" {
				target = filepath.Join(filepath.Dir(name), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s, which does not exist", name, link)
				continue
			}
			if anchor != "" && !hasHeading(t, target, anchor) {
				t.Errorf("%s links to %s, which has no such heading", name, link)
			}
		}
	}
	if found < 30 {
		t.Errorf("found only %d links", found)
	}
}

// TestEveryPageIsInTheIndex checks that README.md or docs/README.md links to every page.
func TestEveryPageIsInTheIndex(t *testing.T) {
	reached := map[string]bool{}
	for _, from := range []string{"README.md", "docs/README.md"} {
		source, err := os.ReadFile(filepath.Join(root, from))
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range links(source) {
			file, _, _ := strings.Cut(link, "#")
			reached[filepath.Join(filepath.Dir(from), file)] = true
		}
	}
	pages, err := filepath.Glob(root + "/docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range pages {
		if page := strings.TrimPrefix(page, root+"/"); !reached[page] {
			t.Errorf("neither README.md nor docs/README.md links to %s", page)
		}
	}
}

func links(source []byte) []string {
	var all []string
	_ = ast.Walk(goldmark.DefaultParser().Parse(text.NewReader(source)), func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if l, ok := n.(*ast.Link); ok && entering {
			all = append(all, string(l.Destination))
		}
		return ast.WalkContinue, nil
	})
	return all
}

// inAnchor matches the characters that are removed from a heading's anchor.
var inAnchor = regexp.MustCompile(`[^a-z0-9_ -]`)

func hasHeading(t *testing.T, file, anchor string) bool {
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(source), "\n") {
		if heading := strings.TrimLeft(line, "#"); heading != line {
			words := inAnchor.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), "")
			if strings.ReplaceAll(words, " ", "-") == anchor {
				return true
			}
		}
	}
	return false
}
