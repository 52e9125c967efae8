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

var phaseLabel = regexp.MustCompile(`<text class="phase"[^>]*>([^<]*)</text>`)

// TestPicture checks that the diagram in docs/concepts/how-it-works.md has all phases, and no others.
func TestPicture(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "concepts", "how-it-works.md"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "(../images/phases.svg)") {
		t.Fatal("docs/concepts/how-it-works.md does not show docs/images/phases.svg")
	}
	diagram, err := os.ReadFile(filepath.Join(root, "docs", "images", "phases.svg"))
	if err != nil {
		t.Fatal(err)
	}
	shown := map[string]bool{}
	for _, label := range phaseLabel.FindAllStringSubmatch(string(diagram), -1) {
		shown[label[1]] = true
	}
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
