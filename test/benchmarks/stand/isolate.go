// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package stand

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
)

// isolated is a variable that is set in the network of RunIsolated.
const isolated = "COUNTERSIGN_BENCH_ISOLATED"

// IsIsolated reports whether RunIsolated has started this process.
func IsIsolated() bool { return os.Getenv(isolated) != "" }

// RunIsolated runs this command again in a new network namespace, which needs root on Linux. There, the addresses of all simulated
// Pods belong to the loopback device, so the command can answer for them. Nothing can be downloaded there, so build all programs first.
func RunIsolated(ctx context.Context, out io.Writer) error {
	if _, err := build.Ensure(ctx, build.Fake, build.SelectedKubernetes(), os.Stderr); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	script := fmt.Sprintf(`ip link set lo up && ip route add local %s dev lo && exec "$0" "$@"`, netip.MustParsePrefix(local.FakePods).Masked())
	cmd := exec.CommandContext(ctx, "unshare", append([]string{"--net", "sh", "-c", script, self}, os.Args[1:]...)...)
	cmd.Env = append(os.Environ(), isolated+"=1")
	cmd.Stdout = out
	cmd.Stderr = os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd.Run()
}
