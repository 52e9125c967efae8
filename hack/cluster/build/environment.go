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

func environmentDir(origin string, packages ...string) (string, error) {
	cache, err := CacheDir()
	return filepath.Join(cache, fmt.Sprintf("%s-%.6x", origin, sha256.Sum256([]byte(strings.Join(packages, " "))))), err
}

// installer puts packages into a new directory, and changes nothing else on the machine.
type installer struct {
	origin string
	create func(ctx context.Context, out io.Writer, prefix string, packages []string) error
}

var (
	condaForge = installer{"conda-forge", condaCreate}
	debian     = installer{"debian", unpackDebian}
)

// CondaEnvironment installs packages such as vault=2.0.1 from conda-forge into the cache, and returns the prefix of that
// environment. Use it for programs that need libraries or other files beside them.
func CondaEnvironment(ctx context.Context, out io.Writer, packages ...string) (string, error) {
	return condaForge.ensure(ctx, out, packages...)
}

func (i installer) ensure(ctx context.Context, out io.Writer, packages ...string) (string, error) {
	dir, err := environmentDir(i.origin, packages...)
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
	if err := i.create(ctx, out, prefix, packages); err != nil {
		return "", err
	}
	return prefix, os.WriteFile(marker, nil, 0o644)
}

// unpackDebian installs nothing, because Debian's containerd conflicts with Docker's packages.
func unpackDebian(ctx context.Context, out io.Writer, prefix string, packages []string) error {
	if cannotRun("apt-get") {
		return errors.New("apt-get is not on the PATH")
	}
	fmt.Fprintf(out, "unpacking %s from Debian\n", strings.Join(packages, ", "))
	if err := os.MkdirAll(prefix, 0o755); err != nil {
		return err
	}
	const script = `apt-get download "$@" && for file in *.deb; do dpkg-deb --extract "$file" . && rm "$file" || exit; done`
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", script, "sh"}, packages...)...)
	cmd.Dir = prefix
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("apt-get download: %w\n%s", err, output)
	}
	return nil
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
