// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/framework/page"
)

// reads matches the commands of the plugin whose output is in its golden files.
var reads = regexp.MustCompile(`^kubectl countersign (status|diff|history|doctor) shop -n shop\b`)

// TestPluginShowsItsGoldenFiles checks that docs/reference/plugin.md shows the output in the plugin's golden
// files.
func TestPluginShowsItsGoldenFiles(t *testing.T) {
	reference, err := page.Read(root, "docs/reference/plugin.md")
	framework.Must(t, err)
	examples, err := reference.Examples()
	framework.Must(t, err)
	found := 0
	for _, example := range examples {
		read := reads.FindStringSubmatch(example.Command)
		if read == nil {
			continue
		}
		found++
		if !inGolden(t, read[1], example.Output) {
			t.Errorf("docs/reference/plugin.md: no golden file has the output of %s", example.Command)
		}
	}
	if found < 3 {
		t.Errorf("found only %d outputs", found)
	}
}

func inGolden(t *testing.T, command, shown string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "cmd", "kubectl-countersign", "testdata", "*."+command+".txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no golden files of %s: %v", command, err)
	}
	for _, file := range files {
		golden, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if string(golden) == shown {
			return true
		}
	}
	return false
}
