// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testapp

import (
	"errors"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

var usedPorts atomic.Uint32

// NextPort returns an unused port in the cluster's network namespace.
func NextPort() uint16 { return uint16(19090 + usedPorts.Add(1)) }

// StartProcess runs a server such as Prometheus on the control plane's network until t ends. Its log is an artifact. env has
// additional variables, as NAME=VALUE.
func (a *App) StartProcess(t framework.T, path string, env []string, args ...string) {
	t.Helper()
	logFile, err := os.Create(filepath.Join(framework.ArtifactDir(t), filepath.Base(path)+".log"))
	framework.Must(t, err)
	defer logFile.Close()
	cmd := exec.Command(path, args...)
	cmd.Env = env
	cmd.Stdout = logFile
	cmd.Stderr = logFile
	done, err := a.Local.Start(cmd)
	framework.Must(t, err)
	a.Logf(t, "started %s, which logs to %s", filepath.Base(path), logFile.Name())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		<-done                 //nolint:errcheck // it was killed
	})
}

// WriteFile returns the path of a new temporary file.
func WriteFile(t framework.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	framework.Must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// AwaitRoutes waits until kube-proxy on each client node knows the Service's first endpoints.
func (a *App) AwaitRoutes(t framework.T) {
	t.Helper()
	url := "http://" + a.serviceAddress(t)
	for _, node := range a.ClientNodes {
		AwaitURL(t, a.Local.On(node), url)
	}
}

func (a *App) serviceAddress(t framework.T) string {
	t.Helper()
	clusterIP, err := a.Local.ServiceAddress(framework.Context(), a.Name+"."+a.Namespace)
	framework.Must(t, err)
	return netip.AddrPortFrom(clusterIP, 80).String()
}

// AwaitURL waits until [Get] succeeds.
func AwaitURL(t framework.T, from *local.Cluster, url string) {
	t.Helper()
	framework.Eventually(t, url+" responds", func() error {
		_, err := Get(from, url)
		return err
	})
}

// Get requests a URL inside the cluster's network. Any status but 200 is an error.
func Get(from *local.Cluster, url string) (body string, err error) {
	inside := &http.Client{Transport: &http.Transport{DialContext: from.DialContext, DisableKeepAlives: true}, Timeout: 5 * time.Second}
	response, err := inside.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	content, err := io.ReadAll(response.Body)
	return string(content), err
}
