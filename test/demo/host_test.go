// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// TestToolsOfThisMachine checks that a program outside the cluster's network needs only the kubeconfig.
func TestToolsOfThisMachine(t *testing.T) {
	real(t)
	config, err := cluster.Config(identity.Admin)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(config.Host, "https://127.0.0.1:") {
		// The test must end here, because that address could belong to another machine.
		t.Fatalf("the kubeconfig has the address %s, want one on loopback", config.Host)
	}

	kubectlOutside(t, "run", "reachable", "--image="+local.DemoImage("v3"), "--image-pull-policy=Never",
		"--env=COUNTERSIGN_ADDRESSES=127.0.0.1")
	defer kubectlOutside(t, "delete", "pod", "reachable", "--now")
	kubectlOutside(t, "wait", "pod/reachable", "--for=condition=Ready", "--timeout=3m") // a watch

	t.Run("logs", func(t *testing.T) {
		awaitOutput(t, "version v3 serves", "logs", "reachable")
	})
	t.Run("exec", func(t *testing.T) {
		// The image has no shell, so the application asks its own Pod.
		awaitOutput(t, "1 Pods answer", "exec", "reachable", "--", "/app", "ask", "/healthz")
	})
	t.Run("port-forward", func(t *testing.T) {
		response, err := http.Get("http://" + forwardPort(t, "reachable", "8080"))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || !strings.Contains(string(body), `"version":"v3"`) {
			t.Errorf("the Pod answers %q, with error %v; want its version", body, err)
		}
	})
	t.Run("the same kubeconfig inside", func(t *testing.T) {
		if err := framework.Kubectl(t.Context(), cluster, "get", "pod", "reachable"); err != nil {
			t.Error(err)
		}
	})
}

// kubectlOutside runs kubectl as an ordinary program of this machine, and returns its output.
func kubectlOutside(t *testing.T, args ...string) string {
	t.Helper()
	kubectl := exec.CommandContext(t.Context(), cluster.Kubectl(), args...)
	kubectl.Env = append(os.Environ(), "KUBECONFIG="+cluster.Kubeconfig())
	output, err := kubectl.CombinedOutput()
	if err != nil {
		t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, output)
	}
	return string(output)
}

// awaitOutput repeats a command of kubectl until its output contains a text.
func awaitOutput(t *testing.T, want string, args ...string) {
	t.Helper()
	err := framework.Until(t.Context(), time.Minute, func(context.Context) error {
		if output := kubectlOutside(t, args...); !strings.Contains(output, want) {
			return fmt.Errorf("kubectl %s prints %q, want %q", strings.Join(args, " "), output, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// forwardPort runs kubectl port-forward as bin/kubectl does, until the test ends. It returns the local address.
func forwardPort(t *testing.T, pod, port string) string {
	t.Helper()
	kubectl := exec.CommandContext(t.Context(), cluster.Program(), "--name", cluster.Name(), "kubectl", "port-forward", pod, ":"+port)
	kubectl.Stderr = os.Stderr
	output, err := kubectl.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := kubectl.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kubectl.Wait() }) // the context has killed it

	firstLine, err := bufio.NewReader(output).ReadString('\n')
	address := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(firstLine)
	if address == "" {
		t.Fatalf("kubectl port-forward prints %q, with error %v; want an address", firstLine, err)
	}
	return address
}
