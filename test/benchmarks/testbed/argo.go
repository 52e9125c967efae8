// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testbed

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/hack/cluster/build"
)

// Argo is the release of Argo Rollouts that test/benchmarks/argo pins.
type Argo struct {
	Version string
	// Program is the path of its controller, and Manifest is the path of its install.yaml.
	Program, Manifest string
}

// BuildArgo builds Argo Rollouts, or finds it in Go's cache.
func BuildArgo(ctx context.Context, progress io.Writer) (a Argo, err error) {
	const module = "github.com/argoproj/argo-rollouts"
	root, err := build.Root()
	if err != nil {
		return a, err
	}
	fmt.Fprintln(progress, "building Argo Rollouts (about 7 minutes on two cores, only the first time)")
	for _, step := range []struct {
		into *string
		args []string
	}{
		{&a.Program, []string{"tool", "-n", "rollouts-controller"}},
		{&a.Manifest, []string{"list", "-m", "-f={{.Dir}}/manifests/install.yaml", module}},
		{&a.Version, []string{"list", "-m", "-f={{.Version}}", module}},
	} {
		cmd := exec.CommandContext(ctx, "go", step.args...)
		cmd.Dir, cmd.Stderr = filepath.Join(root, "test", "benchmarks", "argo"), progress
		out, err := cmd.Output()
		if err != nil {
			return a, fmt.Errorf("build Argo Rollouts: %w", err)
		}
		*step.into = strings.TrimSpace(string(out))
	}
	return a, nil
}
