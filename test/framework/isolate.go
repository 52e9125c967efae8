// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
)

// isolatedVariable is set in the environment of the process that RunIsolated starts.
const isolatedVariable = "COUNTERSIGN_ISOLATED"

// IsIsolated reports whether [RunIsolated] has started this process.
func IsIsolated() bool { return os.Getenv(isolatedVariable) != "" }

// RunIsolated runs this process again, with the same arguments, in a new network namespace. That needs root on Linux. There,
// the addresses of all simulated Pods belong to the loopback device, so the process can accept connections for them.
//
// Nothing can be downloaded there, so first call [OperatorBinary] and each other binary fixture that the process needs.
func RunIsolated(ctx context.Context, out io.Writer) error {
	if _, err := build.Ensure(ctx, build.Fake, build.SelectedKubernetes(), os.Stderr); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	podRange := netip.MustParsePrefix(local.FakePods).Masked()
	script := fmt.Sprintf(`ip link set lo up && ip route add local %s dev lo && exec "$0" "$@"`, podRange)
	cmd := exec.CommandContext(ctx, "unshare", append([]string{"--net", "sh", "-c", script, self}, os.Args[1:]...)...)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout = out
	cmd.Stderr = os.Stderr
	// In our process group, it would get Ctrl+C twice, from the terminal and from us, and skip its cleanup.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd.Run()
}

// MainIsolated is [Main] for a suite in which the operator connects to simulated Pods. Their addresses could belong to other
// hosts in this machine's network, so as root on Linux, the tests run in the namespace of [RunIsolated]. download is called
// before that, and must build or install everything that the tests need besides the operator.
func MainIsolated(m *testing.M, download func(T)) {
	flag.Parse()
	onlyLists := flag.Lookup("test.list").Value.String() != ""
	if testing.Short() || onlyLists || IsIsolated() || !build.CanRunContainers() {
		Main(m)
		return
	}
	Run("setup", func(t T) {
		RequirePackages(t, "ip")
		OperatorBinary(t)
		download(t)
		Must(t, RunIsolated(Context(), os.Stdout))
	})
}
