// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// Down ends a cluster and deletes all its files, also after a crash. It reports whether the cluster
// existed.
func Down(ctx context.Context, name string, progress io.Writer) (was bool, err error) {
	unlock, err := lockCluster(ctx, name, progress)
	if err != nil {
		return false, err
	}
	defer unlock()
	s, err := load(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, clean(ctx, s)
}

func clean(ctx context.Context, s *state) error {
	if err := s.kill(ctx); err != nil {
		return err
	}
	return errors.Join(s.cleanMachine(), os.RemoveAll(s.dir()))
}

// kill ends the cluster's first process. In a real cluster, this is process 1 of its PID namespace,
// so the kernel kills all others with it.
func (s *state) kill(ctx context.Context) error {
	sig := syscall.SIGKILL
	if s.Form != Real {
		sig = syscall.SIGTERM // lets it stop its children, which only Linux would kill with it
	}
	deadline := time.Now().Add(20 * time.Second)
	for s.alive() {
		if time.Now().After(deadline) {
			return fmt.Errorf("process %d of cluster %s is still running", s.Pid, s.Name)
		}
		if err := syscall.Kill(s.Pid, sig); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("kill process %d: %w", s.Pid, err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery):
		}
	}
	return nil
}
