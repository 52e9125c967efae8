// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/test/framework"
)

// TestAccessFromHost checks that a tool outside the local cluster's network namespace needs only the kubeconfig.
func TestAccessFromHost(t *testing.T) {
	framework.RequireLocal(t, "tests that cluster's loopback endpoint")
	t.Parallel()
	c := cluster(t)
	if server := c.Config(t, framework.Admin).Host; !strings.HasPrefix(server, "https://127.0.0.1:") {
		// The test must end here, because that address could belong to another machine.
		t.Fatalf("the kubeconfig has the server %s, want one on loopback", server)
	}
	pod := startStandalonePod(t, "v3", corev1.EnvVar{Name: "COUNTERSIGN_ADDRESSES", Value: "127.0.0.1"})

	t.Run("watch", func(t *testing.T) {
		watch := hostKubectl(t, pod.Namespace, "get", "--raw", "/api/v1/namespaces/"+pod.Namespace+"/pods?watch=true")
		if event := readFirstLine(t, watch); !strings.Contains(event, string(pod.UID)) {
			t.Errorf("the first event is %s, want one for the Pod", event)
		}
	})
	t.Run("logs", func(t *testing.T) {
		awaitHostOutput(t, "version v3 serves", pod.Namespace, "logs", pod.Name)
	})
	t.Run("exec", func(t *testing.T) {
		// The image has no shell, so the application sends a request to its own Pod.
		awaitHostOutput(t, "1 Pods answer", pod.Namespace, "exec", pod.Name, "--", "/app", "ask", "/healthz")
	})
	t.Run("port-forward", func(t *testing.T) {
		// bin/kubectl runs this command.
		forward := exec.CommandContext(t.Context(), c.Local.Program(), "--name", c.Local.Name(),
			"kubectl", "port-forward", pod.Name, fmt.Sprint(":", framework.AppPort), "-n", pod.Namespace)
		line := readFirstLine(t, forward)
		address := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(line)
		if address == "" {
			t.Fatalf("kubectl port-forward prints %q, want an address", line)
		}
		response, err := http.Get("http://" + address)
		framework.Must(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		framework.Must(t, err)
		if !strings.Contains(string(body), `"version":"v3"`) {
			t.Errorf("the Pod responds with %s, want version v3", body)
		}
	})
	t.Run("the same kubeconfig inside", func(t *testing.T) {
		c.Kubectl(t, framework.Admin, "get", "pod", pod.Name, "-n", pod.Namespace)
	})
}

// hostKubectl returns a kubectl command that, unlike the framework's, stays in the host's network namespace.
func hostKubectl(t *testing.T, namespace string, args ...string) *exec.Cmd {
	t.Helper()
	c := cluster(t)
	flags := []string{"--kubeconfig", c.Kubeconfig(), "--namespace", namespace}
	return exec.CommandContext(t.Context(), c.Local.Kubectl(), append(flags, args...)...)
}

// awaitHostOutput repeats a kubectl command until its output contains a text. Each attempt must succeed.
func awaitHostOutput(t *testing.T, want, namespace string, args ...string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("kubectl prints %q", want), func() error {
		output, err := hostKubectl(t, namespace, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("kubectl %s: %v\n%s", strings.Join(args, " "), err, output)
		}
		if !strings.Contains(string(output), want) {
			return fmt.Errorf("it prints %q", output)
		}
		return nil
	})
}

// readFirstLine starts a command that runs until the test ends.
func readFirstLine(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	framework.Must(t, err)
	framework.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	line, err := bufio.NewReader(output).ReadString('\n')
	framework.Must(t, err)
	return line
}
