// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// These are the entries of an environmentDir. The marker exists once the installation has succeeded.
const (
	environmentPrefix = "env"
	environmentMarker = "complete"
)

func environmentDir(packages ...string) (string, error) {
	cache, err := CacheDir()
	return filepath.Join(cache, fmt.Sprintf("conda-forge-%.6x", sha256.Sum256([]byte(strings.Join(packages, " "))))), err
}

// CondaEnvironment installs packages such as vault=2.0.1 from conda-forge into the cache, and returns the prefix of that
// environment. Use it for programs that need libraries or other files beside them.
func CondaEnvironment(ctx context.Context, out io.Writer, packages ...string) (string, error) {
	dir, err := environmentDir(packages...)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	unlock, err := Lock(ctx, filepath.Join(dir, "lock"), out)
	if err != nil {
		return "", err
	}
	defer unlock()

	prefix := filepath.Join(dir, environmentPrefix)
	marker := filepath.Join(dir, environmentMarker)
	if _, err := os.Stat(marker); err == nil {
		return prefix, nil
	}
	if err := os.RemoveAll(prefix); err != nil {
		return "", err
	}
	if err := condaCreate(ctx, out, prefix, packages); err != nil {
		return "", err
	}
	return prefix, os.WriteFile(marker, nil, 0o644)
}

// condaCreate installs packages from conda-forge into a new environment at prefix.
func condaCreate(ctx context.Context, out io.Writer, prefix string, packages []string) error {
	installers := []string{"micromamba", "conda"}
	found := slices.IndexFunc(installers, func(name string) bool { _, err := exec.LookPath(name); return err == nil })
	if found < 0 {
		return errors.New("neither micromamba nor conda is on the PATH")
	}
	fmt.Fprintf(out, "installing %s from conda-forge\n", strings.Join(packages, ", "))
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute) // compiling Kubernetes is faster than waiting longer
	defer cancel()
	args := append([]string{"create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge"}, packages...)
	if output, err := exec.CommandContext(ctx, installers[found], args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", installers[found], strings.Join(args, " "), err, output)
	}
	return nil
}
