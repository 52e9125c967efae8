// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// These commands run in the background for as long as their cluster does.
const (
	operatorCommand = "operate"
	webCommand      = "pages"
)

// startInBackground starts a command of this binary that outlives this process. It waits until the command is ready, and
// prints its message.
func startInBackground(t framework.T, cluster *framework.Cluster, command string) {
	self, err := os.Executable()
	framework.Must(t, err)
	log, err := os.Create(filepath.Join(stateDir(cluster), "logs", command+".log"))
	framework.Must(t, err)
	defer log.Close()

	cmd := exec.Command(self, command)
	cmd.Env = append(os.Environ(), local.NameVariable+"="+cluster.Local.Name())
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	message, err := cmd.StdoutPipe()
	framework.Must(t, err)
	framework.Must(t, cmd.Start())
	detach := context.AfterFunc(framework.Context(), func() { _ = cmd.Process.Signal(syscall.SIGTERM) })
	defer detach()

	length, err := io.Copy(t.Output(), message)
	framework.Must(t, err)
	if length == 0 {
		reason, err := os.ReadFile(log.Name())
		framework.Must(t, err)
		t.Fatalf("command %s did not start:\n%s", command, reason)
	}
}

// serveInBackground is the counterpart of [startInBackground]. It calls start, and reports its message. It returns when the
// cluster stops, or when the same command starts again, as after a second `make cluster`.
func serveInBackground(t framework.T, command string, start func(*framework.Cluster) (message string)) {
	// The parent takes any output as success, so everything except the message goes to the log.
	toParent := os.Stdout
	os.Stdout = os.Stderr

	cluster := framework.OpenCluster(t, local.MeantName())
	pidFile := filepath.Join(stateDir(cluster), command+".pid")
	pid := strconv.Itoa(os.Getpid())
	framework.Must(t, os.WriteFile(pidFile, []byte(pid), 0o600))

	message := start(cluster)
	_, err := toParent.WriteString(message)
	framework.Must(t, err)
	framework.Must(t, toParent.Close())

	for range time.Tick(time.Second) {
		newest, _ := os.ReadFile(pidFile) // the file is deleted with the cluster
		if string(newest) != pid || !cluster.Local.Alive() || framework.Context().Err() != nil {
			return
		}
	}
}

func stateDir(cluster *framework.Cluster) string { return filepath.Dir(cluster.Kubeconfig()) }
