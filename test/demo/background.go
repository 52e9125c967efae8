// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/spf13/cobra"
)

// inBackground starts a command of this program that continues after this process ends. The command
// prints something when it is ready, and then closes its output.
func inBackground(ctx context.Context, c *local.Cluster, command string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(filepath.Dir(c.Kubeconfig()), "logs", command+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(self, command, c.Name())
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err := cmp.Or(err, cmd.Start()); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(syscall.SIGTERM) })()
	if n, _ := io.Copy(os.Stdout, out); n == 0 {
		why, _ := os.ReadFile(log.Name())
		return fmt.Errorf("command %s did not start:\n%s", command, why)
	}
	return nil
}

// attend opens the cluster for a command in the background. The context ends when the cluster stops,
// or when the same command starts again, as after a second `make cluster`.
func attend(cmd *cobra.Command, cluster string) (context.Context, *local.Cluster, error) {
	c, err := local.Open(cmd.Context(), cluster)
	if err != nil {
		return nil, nil, err
	}
	file, pid := filepath.Join(filepath.Dir(c.Kubeconfig()), cmd.Name()+".pid"), strconv.Itoa(os.Getpid())
	if err := os.WriteFile(file, []byte(pid), 0o600); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	go func() {
		defer cancel()
		for range time.Tick(time.Second) {
			if newest, _ := os.ReadFile(file); string(newest) != pid || !c.Alive() {
				return
			}
		}
	}()
	return ctx, c, nil
}
