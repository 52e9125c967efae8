// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/load"
)

// LoadOptions describe the requests of [App.StartLoad].
type LoadOptions struct {
	// Service defaults to the name of the Release, Port to 80, and Path to "/".
	Service string
	Port    int
	Path    string
	// Rate is the number of requests per second. It defaults to 100.
	Rate int
	// Connections is the number of keep-alive connections. By default, each request opens a new one.
	Connections int
	// OtherPort is a port to which the Service moves during the test. The client follows it there and back.
	OtherPort int
	// Timeout limits each request, and defaults to 5 seconds.
	Timeout time.Duration
	// Limit ends a load that is never stopped, and defaults to 20 minutes.
	Limit time.Duration

	// Node is the node that sends the requests, and Trace is a file that gets a line for each. Both need a local cluster.
	Node, Trace string
	// Address is an IP:PORT that replaces Service and Port, for example that of a proxy. It needs a local cluster.
	Address string
}

// Load sends requests to a Service in the background, from inside the cluster's network.
type Load struct {
	// stop returns the JSON of a load.Summary. It can be called several times.
	stop func() ([]byte, error)
}

// StartLoad sends requests at a constant rate until [Load.Stop] is called, or until t ends.
func (a *App) StartLoad(t T, options LoadOptions) *Load {
	t.Helper()
	options.Service = cmp.Or(options.Service, a.Name)
	options.Port = cmp.Or(options.Port, 80)
	options.Path = cmp.Or(options.Path, "/")
	flags := []string{
		fmt.Sprint("--rate=", cmp.Or(options.Rate, 100)),
		fmt.Sprint("--connections=", options.Connections),
		fmt.Sprint("--other-port=", options.OtherPort),
		fmt.Sprint("--timeout=", cmp.Or(options.Timeout, 5*time.Second)),
		fmt.Sprint("--duration=", cmp.Or(options.Limit, 20*time.Minute)),
	}
	start := a.startLoadProcess
	if a.external != nil {
		start = a.startLoadPod
	} else if options.Trace == "" {
		options.Trace = filepath.Join(t.TempDir(), "trace.jsonl")
	}
	started := &Load{stop: sync.OnceValues(start(t, options, flags))}
	t.Cleanup(func() { _, _ = started.stop() }) // Stop reports the error to tests that need the result
	if options.Trace != "" {                    // a Pod reports its start through its readiness probe
		awaitFirstRequest(t, options.Trace)
	}
	return started
}

// awaitFirstRequest keeps a fast promotion from finishing before the load has begun.
func awaitFirstRequest(t T, trace string) {
	t.Helper()
	Eventually(t, "the load has sent a request", func() error {
		info, err := os.Stat(trace)
		if err == nil && info.Size() == 0 {
			return errors.New("its trace is empty")
		}
		return err
	})
}

func (a *App) startLoadProcess(t T, options LoadOptions, flags []string) (stop func() ([]byte, error)) {
	t.Helper()
	report := filepath.Join(t.TempDir(), "load.json")
	service := fmt.Sprintf("%s.%s:%d", options.Service, a.Namespace, options.Port)
	url := "http://" + cmp.Or(options.Address, service) + options.Path
	args := []string{"--name", a.Local.Name(), "load", "--url", url, "--report", report, "--trace", options.Trace}
	cmd := exec.Command(a.Local.Program(), append(args, flags...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	done, err := a.Local.On(options.Node).Start(cmd)
	Must(t, err)
	return func() ([]byte, error) {
		// The signal fails if the load has ended early, and so has missed a part of the test.
		if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), <-done); err != nil {
			return nil, fmt.Errorf("stop the load on %s: %w\n%s", url, err, &stderr)
		}
		return os.ReadFile(report)
	}
}

const loadImage = "countersign.local/loadgen:v1"

func (a *App) startLoadPod(t T, options LoadOptions, flags []string) (stop func() ([]byte, error)) {
	t.Helper()
	if options.Node != "" || options.Trace != "" || options.Address != "" {
		RequireLocal(t, "chooses the node or the address of its load, or traces each request")
	}
	var service corev1.Service
	Must(t, a.Client(t, Admin).Get(Context(), client.ObjectKey{Namespace: a.Namespace, Name: options.Service}, &service))
	address := net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(options.Port))
	listens := corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(AppPort)}}
	pod := a.runPod(t, corev1.Container{
		Name:           "load",
		Image:          loadImage,
		Args:           append(flags, "--address="+address, "--path="+options.Path),
		ReadinessProbe: &corev1.Probe{ProbeHandler: listens, PeriodSeconds: 1},
	}, IsReady)
	return func() ([]byte, error) {
		summary, err := a.TryRequest(t, http.MethodPost, pod, "/stop")
		return []byte(summary), err
	}
}

// Stop ends the load, and returns the results of its requests. The test fails if none was sent.
func (l *Load) Stop(t T) (summary load.Summary) {
	t.Helper()
	report, err := l.stop()
	Must(t, err)
	Must(t, json.Unmarshal(report, &summary))
	if summary.Sent == 0 {
		t.Fatalf("the load sent no request")
	}
	return summary
}

// ExpectNoErrors stops the load, and reports an error unless every request got a 2xx response.
func (l *Load) ExpectNoErrors(t T) load.Summary {
	t.Helper()
	summary := l.ExpectNoLoss(t)
	if summary.Sick > 0 {
		t.Errorf("%d requests got a 5xx response", summary.Sick)
	}
	return summary
}

// ExpectNoLoss is [Load.ExpectNoErrors] for a test that makes the application respond with 5xx on purpose.
func (l *Load) ExpectNoLoss(t T) load.Summary {
	t.Helper()
	summary := l.Stop(t)
	t.Logf("requests: %s", summary)
	if lost := summary.Failed + summary.Unexpected; lost > 0 {
		t.Errorf("%d requests were lost", lost)
	}
	return summary
}
