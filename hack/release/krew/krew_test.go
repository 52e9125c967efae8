// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const address = "https://downloads.example/countersign/v1.2.3"

// pretend writes a program that prints its platform.
func pretend(_ context.Context, p platform, to string) error {
	return os.WriteFile(to, []byte("#!/bin/sh\necho "+p.OS+"/"+p.Arch+"\n"), 0o755)
}

func TestManifestNamesEachArchive(t *testing.T) {
	t.Chdir("../../..")
	dir := t.TempDir()
	if err := write(t.Context(), "v1.2.3", address, dir, pretend); err != nil {
		t.Fatal(err)
	}
	run := func(program string, args ...string) string {
		cmd := exec.Command(program, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
	manifest, sums := run("cat", "countersign.yaml"), run("cat", "SHA256SUMS")
	for _, p := range platforms {
		name := "kubectl-countersign_v1.2.3_" + p.OS + "_" + p.Arch + ".tar.gz"
		sum := fmt.Sprintf("%x", sha256.Sum256([]byte(run("cat", name))))
		want := fmt.Sprintf("os: %s\n        arch: %s\n    uri: %s/%s\n    sha256: %s\n    bin: %s\n", p.OS, p.Arch, address, name, sum, p.Bin())
		if !strings.Contains(manifest, want) || !strings.Contains(sums, sum+"  "+name+"\n") {
			t.Errorf("want %q in the manifest, and its checksum in SHA256SUMS:\n%s%s", want, manifest, sums)
		}
		if program := run("tar", "-xzOf", name, p.Bin()); !strings.Contains(program, p.OS+"/"+p.Arch) {
			t.Errorf("%s contains %q", name, program)
		}
	}
}

// TestSameBytes checks that the same sources give the same archive.
func TestSameBytes(t *testing.T) {
	var sums []string
	for range 2 {
		sum, err := pack(t.Context(), platforms[0], []byte("license"), filepath.Join(t.TempDir(), "a.tar.gz"), pretend)
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, sum)
	}
	if sums[0] != sums[1] {
		t.Errorf("%s, then %s", sums[0], sums[1])
	}
}

func TestRefused(t *testing.T) {
	t.Chdir("../../..")
	broken := func(context.Context, platform, string) error { return errors.New("it does not build") }
	for name, c := range map[string]struct {
		version, address string
		build            func(context.Context, platform, string) error
		wants            string
	}{
		"no version":             {"", address, pretend, "-version"},
		"a version without v":    {"1.2.3", address, pretend, "-version"},
		"no address":             {"v1.2.3", "", pretend, "-address"},
		"an address without TLS": {"v1.2.3", "http://downloads.example", pretend, "-address"},
		"a failed build":         {"v1.2.3", address, broken, "it does not build"},
	} {
		t.Run(name, func(t *testing.T) {
			err := write(t.Context(), c.version, c.address, t.TempDir(), c.build)
			if err == nil || !strings.Contains(err.Error(), c.wants) {
				t.Errorf("%v, want %q", err, c.wants)
			}
		})
	}
}
