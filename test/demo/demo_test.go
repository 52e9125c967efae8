// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) { framework.Main(m) }

// TestDemo runs `make demo` with the operator in Pods, and with a client that counts failed requests.
func TestDemo(t *testing.T) {
	framework.RequireRoot(t)
	output := runScript(t, local.Real)
	if !strings.Contains(output, "demo: ok sent=") {
		t.Error("want a result line that counts the requests")
	}
}

// TestDemoOnSimulatedNode runs `make demo` as users without root see it.
func TestDemoOnSimulatedNode(t *testing.T) {
	framework.SkipIfShort(t)
	output := runScript(t, local.Fake)
	if !strings.Contains(output, "demo: ok node=simulated") || strings.Contains(output, "failed=") {
		t.Error("want a result line without a count of failed requests")
	}
}

func runScript(t *testing.T, form local.Form) string {
	t.Helper()
	name := cmp.Or(os.Getenv(local.NameVariable), "test") + "-demo-" + string(form)
	cmd := exec.CommandContext(framework.Context(), filepath.Join(framework.Root(t), "hack", "demo.sh"), "--name", name)
	cmd.Env = append(os.Environ(), local.FormVariable+"="+string(form))
	var output strings.Builder
	cmd.Stdout = io.MultiWriter(&output, t.Output())
	cmd.Stderr = cmd.Stdout
	// Interrupt the whole process group, as Ctrl+C does, so that the demo deletes its cluster.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	framework.Must(t, cmd.Run())
	return output.String()
}
