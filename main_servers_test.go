// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/controllers/admission"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// started is a manager that starts what is added, and nothing else.
type started struct {
	ctrl.Manager
	t         *testing.T
	addresses map[string]string
}

func (s started) Add(r manager.Runnable) error {
	server := r.(*manager.Server)
	s.addresses[server.Name] = server.Listener.Addr().String()
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- server.Start(ctx) }()
	s.t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	})
	return nil
}

// startServers starts the servers of metrics and health probes as the process does.
func startServers(t *testing.T, secure bool) (metrics, health string) {
	t.Helper()
	certificates, _ := newCertificates(t)
	s := started{t: t, addresses: map[string]string{}}
	p := process{
		options: options{metricsAddress: "127.0.0.1:0", metricsSecure: secure, healthAddress: "127.0.0.1:0"},
		mgr:     s, ready: map[string]healthz.Checker{"caches": healthz.Ping},
	}
	if err := p.setUpServers(certificates); err != nil {
		t.Fatal(err)
	}
	return s.addresses["metrics"], s.addresses["health probes"]
}

func status(t *testing.T, url string) int {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // who serves is not what is tried
	defer transport.CloseIdleConnections()
	response, err := (&http.Client{Transport: transport, Timeout: 10 * time.Second}).Get(url)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

// TestServers: the metrics are served by TLS, and nobody without a token gets them. Who has
// one is the API server's to say: TestMetrics in hack/e2e/apiserver.
func TestServers(t *testing.T) {
	metrics, health := startServers(t, true)
	open, _ := startServers(t, false)
	for url, want := range map[string]int{
		"https://" + metrics + "/metrics":     http.StatusUnauthorized,
		"http://" + metrics + "/metrics":      http.StatusBadRequest,
		"http://" + open + "/metrics":         http.StatusOK,
		"http://" + health + "/healthz":       http.StatusOK,
		"http://" + health + "/readyz":        http.StatusOK,
		"http://" + health + "/readyz/caches": http.StatusOK,
		"http://" + health + "/readyz/other":  http.StatusNotFound,
	} {
		if got := status(t, url); got != want {
			t.Errorf("%s is answered with %d, want %d", url, got, want)
		}
	}
}

// TestLongHeaders: each server refuses headers before they fill its memory.
func TestLongHeaders(t *testing.T) {
	metrics, health := startServers(t, true)
	webhook := strings.TrimSuffix(strings.TrimPrefix(serveWebhook(t, ""), "https://"), admission.Path)
	for _, server := range []struct {
		name, address string
		secure        bool
	}{{"sec/101 metrics", metrics, true}, {"sec/101 health probes", health, false}, {"sec/102 webhook", webhook, true}} {
		t.Run(server.name, func(t *testing.T) {
			c, err := net.Dial("tcp", server.address)
			if err != nil {
				t.Fatal(err)
			}
			if server.secure {
				c = tls.Client(c, &tls.Config{InsecureSkipVerify: true}) // who serves is not what is tried
			}
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(10 * time.Second))
			// 8 KiB of headers that do not end.
			if _, err := c.Write(append([]byte("GET / HTTP/1.1\r\n"), bytes.Repeat([]byte("a:\n"), 8<<10/3)...)); err != nil {
				t.Fatal(err)
			}
			answer, _ := io.ReadAll(c)
			if !bytes.HasPrefix(answer, []byte("HTTP/1.1 431 ")) {
				t.Errorf("the answer is %q", answer)
			}
		})
	}
}
