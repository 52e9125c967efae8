// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// Init runs as process 1 of a real cluster. It reaps orphaned processes. When it ends, the kernel
// ends the whole cluster.
func Init(name string) error {
	if os.Getpid() != 1 {
		return errors.New("only the cluster itself may run init")
	}
	report := os.NewFile(3, "report")
	hostSocket := os.NewFile(hostSocketDescriptor, "host socket")
	child := exec.Command("/proc/self/exe", "--name", name, "supervise")
	child.Path, _ = os.Executable() // /proc still belongs to this machine and does not know this PID namespace
	child.Args[0] = child.Path
	child.Stdout, child.Stderr = os.Stdout, os.Stderr
	child.ExtraFiles = []*os.File{report, hostSocket}
	if err := child.Start(); err != nil {
		return err
	}
	report.Close()
	hostSocket.Close()
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return err
		case pid == child.Process.Pid:
			return fmt.Errorf("process supervise ended with status %d", status.ExitStatus())
		}
	}
}
