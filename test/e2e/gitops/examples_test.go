// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/test/framework"
)

// TestExamplesAgree checks that docs/user-guide/gitops.md shows the health checks that the scenarios run.
func TestExamplesAgree(t *testing.T) {
	for kind, file := range map[string]string{kustomization: flux.example, helmRelease: helm.example} {
		_, rest, _ := strings.Cut(readFile(t, "docs/user-guide/gitops.md"), "### Ready status of a "+kind)
		_, rest, _ = strings.Cut(rest, "```yaml\n")
		block, _, _ := strings.Cut(rest, "```")
		got := expressions(t, block)
		tried := expressions(t, readFile(t, examples+file))
		if !reflect.DeepEqual(got, tried) {
			t.Errorf("for a %s, docs/user-guide/gitops.md has %v, and %s has %v", kind, got, file, tried)
		}
	}
}

// expressions returns the health check of Releases in an example, which is the first one.
func expressions(t *testing.T, text string) any {
	t.Helper()
	var example struct {
		Spec struct {
			HealthCheckExprs []map[string]string `json:"healthCheckExprs"`
		} `json:"spec"`
	}
	if err := yaml.Unmarshal([]byte(text), &example); err != nil {
		t.Fatal(err)
	}
	if len(example.Spec.HealthCheckExprs) == 0 {
		t.Fatal("there is no health check")
	}
	return example.Spec.HealthCheckExprs[0]
}

// readFile reads a file by its path in the repository.
func readFile(t *testing.T, file string) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(framework.Root(t), file))
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}
