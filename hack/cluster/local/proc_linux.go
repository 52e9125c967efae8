// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
)

// processStarted returns when a process started, in clock ticks. It returns an empty string if the
// process does not exist or has ended.
func processStarted(pid int) string {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	// The second field is a name in parentheses, which may contain anything.
	fields := bytes.Fields(data[bytes.LastIndexByte(data, ')')+1:])
	const state, started = 0, 19
	if len(fields) <= started || fields[state][0] == 'Z' || fields[state][0] == 'X' {
		return ""
	}
	return string(fields[started])
}

func sameProcess(pid int, started string) bool {
	return started != "" && processStarted(pid) == started
}

// firstCommand returns the hidden command that the cluster's first process runs.
func firstCommand(f Form) string {
	if f == Real {
		return "init"
	}
	return "supervise"
}

// newMachine has the namespaces that make a process the first one of a machine.
const newMachine = syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC

func detached(f Form) *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Setsid: true}
	if f == Real {
		attr.Cloneflags = newMachine
	}
	return attr
}
