// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const root = "../../.."

// kubeconform validates manifests against the committed schemas. It skips built-in kinds, whose schemas it would download.
func kubeconform(t *testing.T, manifests string) (output string, err error) {
	t.Helper()
	location := "../../config/schemas/{{.Group}}/{{.ResourceKind}}_{{.ResourceAPIVersion}}.json" // relative to hack/tools
	cmd := exec.CommandContext(t.Context(), "go", "-C", root+"/hack/tools", "tool", "kubeconform",
		"-strict", "-summary", "-ignore-missing-schemas", "-schema-location", location)
	cmd.Stdin = strings.NewReader(manifests)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func read(t *testing.T, name string) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

var ourAPI = regexp.MustCompile(`(?m)^apiVersion: countersign\.dev/`)

func TestKubeconformAcceptsAllSamples(t *testing.T) {
	var samples []string
	err := fs.WalkDir(os.DirFS(root), "config/samples", func(name string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(name, ".yaml") && ourAPI.MatchString(read(t, name)) {
			samples = append(samples, read(t, name))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	all := strings.Join(samples, "\n---\n")
	count := len(ourAPI.FindAllString(all, -1))
	output, err := kubeconform(t, all)
	if err != nil || count < 20 || !strings.Contains(output, "Valid: "+strconv.Itoa(count)+",") {
		t.Errorf("want %d valid objects: %v\n%s", count, err, output)
	}
}

func TestKubeconformRejectsATypo(t *testing.T) {
	for file, field := range map[string]string{
		"config/samples/release.yaml":            "services",
		"config/samples/policies/regulated.yaml": "requiredApprovals",
	} {
		output, err := kubeconform(t, strings.ReplaceAll(read(t, file), field+":", field+"s:"))
		if err == nil || !strings.Contains(output, field+"s") {
			t.Errorf("%s is accepted with a typo in %s:\n%s", file, field, output)
		}
	}
}
