// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var arrow = regexp.MustCompile(`(?m)^ +(\S+) --> (\w+|\[\*\])`)

// TestPicture checks that the diagram in docs/concepts/terminology.md has all phases, and no others.
func TestPicture(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "concepts", "terminology.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, picture, ok := strings.Cut(string(page), "```mermaid\n")
	if !ok {
		t.Fatal("docs/concepts/terminology.md has no picture")
	}
	picture, _, _ = strings.Cut(picture, "```")
	shown := map[string]bool{}
	for _, step := range arrow.FindAllStringSubmatch(picture, -1) {
		shown[step[1]], shown[step[2]] = true, true
	}
	delete(shown, "[*]")
	source, err := os.ReadFile(filepath.Join(root, "api", "v1alpha2", "release_status.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, phase := range regexp.MustCompile(` Phase = "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		if !shown[phase[1]] {
			t.Errorf("the diagram has no phase %s", phase[1])
		}
		delete(shown, phase[1])
	}
	if len(shown) > 0 {
		t.Errorf("the diagram has unknown phases: %v", shown)
	}
}
