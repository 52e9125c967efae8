// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"syscall"
	"testing"

	"github.com/countersign/countersign/internal/rollout/world"
)

// Linux drops the SYN when the accept queue is full, as a lost node does. A backlog of 0 holds one connection.
func TestPodThatDropsPacketsIsUnreachable(t *testing.T) {
	listener, targets := hangingPod(t)
	socket, err := listener.File()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := syscall.Listen(int(socket.Fd()), 0); err != nil {
		t.Fatal(err)
	}
	queued, err := dialTarget(t.Context(), targets[0], nil)
	if err != nil {
		t.Fatal(err)
	}
	defer queued.Close()
	wantFault(t, targets, world.Unreachable)
}
