// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"github.com/countersign/countersign/test/framework"
)

// latency is the round trip from an office to an API server.
const latency = 50 * time.Millisecond

// proxy delays the requests of commands and pages, and notes when each one ran.
type proxy struct {
	// kubeconfig has all users, and leads through the proxy.
	kubeconfig string

	mu       sync.Mutex
	delay    time.Duration
	requests []interval
}

func startProxy(t framework.T, cluster *framework.Cluster) *proxy {
	admin := cluster.Config(t, framework.Admin)
	target, err := url.Parse(admin.Host)
	framework.Must(t, err)
	transport, err := rest.TransportFor(rest.AnonymousClientConfig(admin)) // each request has its own token
	framework.Must(t, err)
	forward := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport: transport,
		ErrorLog:  log.New(io.Discard, "", 0), // commands cancel requests when they end
	}

	p := &proxy{kubeconfig: filepath.Join(t.TempDir(), "kubeconfig")}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		time.Sleep(p.currentDelay())
		forward.ServeHTTP(w, r)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.requests = append(p.requests, interval{start, time.Now()})
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)

	config, err := clientcmd.LoadFromFile(cluster.Kubeconfig())
	framework.Must(t, err)
	for _, entry := range config.Clusters {
		entry.Server = server.URL
		entry.CertificateAuthorityData, err = cert.EncodeCertificates(server.Certificate())
		framework.Must(t, err)
	}
	framework.Must(t, clientcmd.WriteToFile(*config, p.kubeconfig))
	return p
}

func (p *proxy) currentDelay() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.delay
}

// restart sets the delay of later requests, and returns the requests since the last call.
func (p *proxy) restart(delay time.Duration) (requests []interval) {
	p.mu.Lock()
	defer p.mu.Unlock()
	requests = p.requests
	p.requests = nil
	p.delay = delay
	return requests
}

// measure times an action, and counts its requests.
func (p *proxy) measure(delay time.Duration, action func()) figures {
	p.restart(delay)
	start := time.Now()
	action()
	wall := time.Since(start)
	requests := p.restart(0)
	return figures{wall: wall, requests: len(requests), roundTrips: roundTrips(requests)}
}
