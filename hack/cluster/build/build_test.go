// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestPinnedVersion(t *testing.T) {
	sources, err := Sources()
	if err != nil {
		t.Fatal(err)
	}
	for directory, version := range map[string]string{"kube": KubernetesVersion, "oldest": OldestVersion} {
		module, err := os.ReadFile(filepath.Join(sources, directory, "go.mod"))
		if err != nil {
			t.Fatal(err)
		}
		if !regexp.MustCompile(`k8s.io/kubernetes ` + regexp.QuoteMeta(version) + `\s`).Match(module) {
			t.Errorf("%s/go.mod does not require %s", directory, version)
		}
	}
}

func TestVersionDirFollowsTheModules(t *testing.T) {
	t.Setenv("COUNTERSIGN_CACHE", t.TempDir())
	sources := t.TempDir()
	if err := os.Mkdir(filepath.Join(sources, "kube"), 0o755); err != nil {
		t.Fatal(err)
	}
	key := func(content string) string {
		if err := os.WriteFile(filepath.Join(sources, "kube", "go.sum"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		dir, err := versionDir(sources, "v1", nil, "kube/*")
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	one, two := key("one"), key("two")
	if one == two {
		t.Error("a changed go.sum gives the same cache directory")
	}
	if again := key("one"); again != one {
		t.Errorf("the same modules give the cache directories %s and %s", one, again)
	}
}

func TestEveryProgramIsMade(t *testing.T) {
	for set, names := range map[Set][]string{
		ControlPlane: {"etcd", "kube"},
		Fake:         {"etcd", "kube", "kwok"},
		Real:         {"etcd", "kube", "containerd", "containerd-shim-runc-v2", "ctr", "bridge", "loopback", "host-local", "runc"},
	} {
		made := map[string]bool{}
		for _, t := range set.targets() {
			for _, name := range t.makes {
				made[name] = true
			}
		}
		for _, name := range names {
			if !made[name] {
				t.Errorf("set %d lacks %s", set, name)
			}
		}
		if len(made) != len(names) {
			t.Errorf("set %d makes %v, want %v", set, made, names)
		}
	}
}

// TestInstallFromConda uses a script in place of the installer, because the real one is optional and
// cannot be made to fail.
func TestInstallFromConda(t *testing.T) {
	const installs = `while [ "$1" != --prefix ]; do shift; done; /bin/mkdir -p "$2/bin"; : >"$2/bin/kubectl"`
	release := condaRelease{"1.0.0", []string{"kubernetes-client"}, []string{"kubectl"}}
	for name, c := range map[string]struct{ installer, script, says string }{
		"micromamba installs it":   {"micromamba", installs, ""},
		"conda installs it":        {"conda", installs, ""},
		"there is no installer":    {"other", installs, "neither micromamba nor conda"},
		"the installation fails":   {"conda", installs + "; echo no network; exit 1", "no network"},
		"the package is different": {"conda", "true", "kubectl"},
	} {
		t.Run(name, func(t *testing.T) {
			path := t.TempDir()
			t.Setenv("PATH", path)
			t.Setenv("COUNTERSIGN_CACHE", t.TempDir())
			if err := os.WriteFile(filepath.Join(path, c.installer), []byte("#!/bin/sh\n"+c.script), 0o700); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			dir := release.ensure(t.Context(), &out)
			if (dir == "") != (c.says != "") || !strings.Contains(out.String(), c.says) {
				t.Errorf("the directory is %q and the output is %q, want the reason %q", dir, out.String(), c.says)
			}
			t.Setenv("PATH", "")
			if again := release.ensure(t.Context(), io.Discard); again != dir {
				t.Errorf("the cache has %q, want %q", again, dir)
			}
		})
	}
}

func TestPackagesReplaceSourceBuilds(t *testing.T) {
	const containerd = "containerd containerd-shim-runc-v2 ctr"
	const everything = "etcd kube " + containerd + " bridge loopback host-local runc"
	for name, c := range map[string]struct {
		release             Kubernetes
		installer, compiled string
	}{
		"demo":                {Demo, "true", "kube"},
		"packaged":            {Packaged, "true", "etcd kube " + containerd},
		"newest":              {Newest, "true", everything},
		"failed installation": {Demo, "false", everything},
	} {
		t.Run(name, func(t *testing.T) {
			useInstaller(t, c.installer)
			b := Binaries{Dir: t.TempDir(), elsewhere: map[string]string{}}
			for _, p := range prebuiltFor(Real, c.release) {
				b.usePrebuilt(t.Context(), p, io.Discard)
			}
			var programs, pkgs []string
			for _, target := range b.remaining(Real.targets()) {
				programs = append(programs, target.makes...)
				pkgs = append(pkgs, target.pkgs...)
			}
			if strings.Join(programs, " ") != c.compiled || len(pkgs) != len(programs) {
				t.Errorf("compiles %v from %v, want %s", programs, pkgs, c.compiled)
			}
		})
	}
}

func TestCompiledProgramIsNotInstalled(t *testing.T) {
	useInstaller(t, "true")
	b := Binaries{Dir: t.TempDir(), elsewhere: map[string]string{}}
	if err := os.WriteFile(b.Path("runc"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	b.usePrebuilt(t.Context(), prebuiltRunc, io.Discard)
	if prebuiltRunc.isInstalled() {
		t.Error("the installer ran, although the cache has a compiled runc")
	}
}

// useInstaller gives the test an empty cache, and a shell script in place of each package manager.
func useInstaller(t *testing.T, script string) {
	path := t.TempDir()
	t.Setenv("PATH", path)
	t.Setenv("COUNTERSIGN_CACHE", t.TempDir())
	for _, program := range []string{"micromamba", "apt-get", "dpkg-deb", "rm"} {
		if err := os.WriteFile(filepath.Join(path, program), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLockWaits(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lock")
	unlock, err := Lock(t.Context(), file, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Lock(short, file, io.Discard); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a second lock: error is %v, want it to wait", err)
	}
	unlock()
	again, err := Lock(t.Context(), file, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	again()
}
