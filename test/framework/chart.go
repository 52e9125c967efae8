// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/hack/cluster/build"
)

// BuildHelm builds Helm into dir, in the version that hack/gen/chart pins.
func BuildHelm(ctx context.Context, root, dir string) (string, error) {
	program := filepath.Join(dir, "helm")
	return program, build.Program(ctx, filepath.Join(root, "hack", "gen", "chart"), "helm.sh/helm/v4/cmd/helm", program)
}

// Export writes the files of a revision of this repository into dir.
func Export(ctx context.Context, root, revision, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	archive := dir + ".tar"
	defer os.Remove(archive)
	if err := in(ctx, root, "git", "archive", "--output="+archive, revision); err != nil {
		return err
	}
	return in(ctx, dir, "tar", "-xf", archive)
}

// Package builds the image and the chart of this checkout into dir, as for a published version. It
// returns the path of the chart. The image is in countersign-image.tar.
func Package(ctx context.Context, root, dir, ref string) (string, error) {
	if err := in(ctx, root, filepath.Join(root, "hack", "run"), "release/image", "--dir", dir, "--ref", ref); err != nil {
		return "", err
	}
	if err := in(ctx, root, "go", "-C", "hack/gen/chart", "run", ".", "-package", dir); err != nil {
		return "", err
	}
	charts, err := filepath.Glob(filepath.Join(dir, "countersign-*.tgz"))
	if err != nil {
		return "", err
	}
	if len(charts) != 1 {
		return "", fmt.Errorf("%d charts in %s, want one", len(charts), dir)
	}
	return charts[0], nil
}

// in runs a command in a directory. An error contains the command's output.
func in(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return nil
}
