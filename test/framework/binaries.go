// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"path"
	"path/filepath"

	"github.com/countersign/countersign/hack/cluster/build"
)

// Root returns the root directory of this checkout.
func Root(t T) string {
	t.Helper()
	root, err := build.Root()
	Must(t, err)
	return root
}

// RaceVariable is the environment variable that, if set, builds [OperatorBinary] with the race detector.
const RaceVariable = "COUNTERSIGN_RACE"

// Each of these returns the path of a binary, and builds it on the first call.
var (
	OperatorBinary = Share(buildOperator)
	PluginBinary   = Binary(".", "./cmd/kubectl-countersign")
	WebBinary      = Binary(".", "./cmd/countersign-web")
	HelmBinary     = Binary("hack/gen/chart", "helm.sh/helm/v4/cmd/helm")
	Helm3Binary    = Share(installHelm3)
)

// Binary returns a shared fixture that builds a main package. module is a directory, relative to the root of the repository.
func Binary(module, pkg string) func(T) string {
	return Share(func(t T) string {
		binary := filepath.Join(t.TempDir(), path.Base(pkg))
		Must(t, build.Program(Context(), filepath.Join(Root(t), module), pkg, binary))
		return binary
	})
}

func buildOperator(t T) string {
	binary := filepath.Join(t.TempDir(), "countersign")
	if os.Getenv(RaceVariable) != "" {
		RequirePackages(t, "gcc")
		runOnHost(t, Root(t), "env", "CGO_ENABLED=1", "go", "build", "-race", "-trimpath", "-o", binary, ".")
		return binary
	}
	Must(t, build.Program(Context(), Root(t), ".", binary))
	return binary
}

func installHelm3(t T) string {
	binary, err := build.Helm3(Context(), t.TempDir(), t.Output())
	Must(t, err)
	return binary
}

// RequirePackages installs missing tools, such as chromium or gitea, from Debian or conda-forge. If it cannot, the test
// fails with the command that installs them.
func RequirePackages(t T, tools ...string) {
	t.Helper()
	SkipIfShort(t)
	Must(t, build.EnsurePrograms(Context(), t.Output(), tools...))
}

// PreviousVersion is the Git revision from which the upgrade tests start. It is version 0.5.0.
const PreviousVersion = "9760a9fd"

// Checkout returns a directory with the files of a Git revision of this repository. It needs the full history.
func Checkout(t T, revision string) string {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "source.tar")
	dir := t.TempDir()
	runOnHost(t, Root(t), "git", "archive", "--output="+archive, revision)
	runOnHost(t, dir, "tar", "-xf", archive)
	return dir
}

// Package builds the chart and the multi-architecture image of a source tree, as for a published version. It returns the
// paths of both archives.
func Package(t T, source, imageRef string) (chart, imageArchive string) {
	t.Helper()
	dir := t.TempDir()
	runOnHost(t, source, filepath.Join(source, "hack", "run"), "release/image", "--dir", dir, "--ref", imageRef)
	runOnHost(t, source, "go", "-C", "hack/gen/chart", "run", ".", "-package", dir)
	charts, err := filepath.Glob(filepath.Join(dir, "countersign-*.tgz"))
	Must(t, err)
	if len(charts) != 1 {
		t.Fatalf("%s has %d charts, want one", dir, len(charts))
	}
	return charts[0], filepath.Join(dir, "countersign-image.tar")
}
