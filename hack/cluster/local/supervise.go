// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
)

// Supervise starts all programs of a cluster. It returns when it receives a signal or one of the
// programs ends. Up runs it in a separate process and reads its report.
func Supervise(name string) error {
	s, err := load(name)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	report := os.NewFile(3, "report")
	if report == nil {
		return fmt.Errorf("only the cluster itself may run supervise")
	}
	c, err := s.bringUp(ctx, report)
	if err != nil {
		// The report is one line, also if the error has several.
		fmt.Fprintln(report, reportFailed+strings.ReplaceAll(err.Error(), "\n", "\x00"))
		return err
	}
	defer func() { _ = c.Stop() }()
	// Supervise sets Ready itself, because Up may have been killed meanwhile. It reads the state
	// again, because Up has added the PID to it.
	if s, err = load(name); err != nil {
		return err
	}
	s.Ready = true
	if err := s.save(); err != nil {
		return err
	}
	fmt.Fprintln(report, reportReady)
	report.Close()
	return stay(ctx, c)
}

func (s *state) bringUp(ctx context.Context, report *os.File) (*ControlPlane, error) {
	opts := Options{Dir: s.dir(), ControllerManager: true, scheduler: true, release: s.Kubernetes, Progress: report}
	if s.Form == Fake {
		opts.FakeNodes = s.Nodes
		return StartControlPlane(ctx, opts)
	}
	opts.binaries = build.Real
	opts.MutatingAdmissionPolicies = true
	return s.bringUpReal(ctx, opts)
}

func stay(ctx context.Context, c *ControlPlane) error {
	c.opts.Progress = os.Stdout
	renew := time.NewTicker(identity.TokenLife / 2)
	defer renew.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-c.Failed():
			return err
		case <-renew.C:
			if err := c.renewTokens(); err != nil {
				return err
			}
		}
	}
}
