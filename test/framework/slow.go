// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"
)

// These describe an overloaded control plane. Each request and each watch event is late by minDelay to maxDelay. During a burst, they
// also wait for its end.
const (
	minDelay, maxDelay = 200 * time.Millisecond, time.Second
	minBurst, maxBurst = 3 * time.Second, 6 * time.Second
	minCalm, maxCalm   = 20 * time.Second, time.Minute
)

// slowProxy stands between the API server and the processes of Countersign. It does not delay Leases, because API Priority and
// Fairness gives them a level of their own: https://kubernetes.io/docs/concepts/cluster-administration/flow-control/
type slowProxy struct {
	server *httptest.Server
	// isSlow is false until the processes are ready.
	isSlow     atomic.Bool
	endOfBurst atomic.Int64 // in Unix nanoseconds
}

func (c *Cluster) startSlowProxy(t T) *slowProxy {
	t.Helper()
	admin := c.Config(t, Admin)
	target, err := url.Parse(admin.Host)
	Must(t, err)
	transport, err := rest.TransportFor(rest.AnonymousClientConfig(admin)) // each request has its own token
	Must(t, err)

	p := &slowProxy{}
	forward := &httputil.ReverseProxy{
		Rewrite:        func(r *httputil.ProxyRequest) { r.SetURL(target) },
		Transport:      transport,
		FlushInterval:  -1,
		ModifyResponse: p.delayEvents,
		ErrorLog:       log.New(io.Discard, "", 0), // clients cancel their requests all the time
	}
	p.server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/leases") || sleepUntil(r.Context(), p.arrivalTime()) {
			forward.ServeHTTP(w, r)
		}
	}))
	if c.Local != nil { // the processes run in the network of the control plane
		Must(t, p.server.Listener.Close())
		p.server.Listener, err = c.Local.Listen(net.JoinHostPort("127.0.0.1", "0"))
		Must(t, err)
	}
	p.server.EnableHTTP2 = true
	p.server.StartTLS()

	ctx, stop := context.WithCancel(Context())
	go p.causeBursts(ctx)
	t.Cleanup(func() {
		stop()
		p.server.CloseClientConnections()
		p.server.Close()
	})
	return p
}

// redirect makes a kubeconfig use the proxy.
func (p *slowProxy) redirect(t T, kubeconfig string) {
	t.Helper()
	config, err := clientcmd.LoadFromFile(kubeconfig)
	Must(t, err)
	for _, cluster := range config.Clusters {
		cluster.Server = p.server.URL
		cluster.CertificateAuthorityData, err = cert.EncodeCertificates(p.server.Certificate())
		Must(t, err)
	}
	Must(t, clientcmd.WriteToFile(*config, kubeconfig))
}

func (p *slowProxy) causeBursts(ctx context.Context) {
	for sleepUntil(ctx, time.Now().Add(between(minCalm, maxCalm))) {
		p.endOfBurst.Store(time.Now().Add(between(minBurst, maxBurst)).UnixNano())
	}
}

// arrivalTime returns when a message arrives that is sent now.
func (p *slowProxy) arrivalTime() time.Time {
	if !p.isSlow.Load() {
		return time.Time{}
	}
	return time.Unix(0, max(time.Now().UnixNano(), p.endOfBurst.Load())).Add(between(minDelay, maxDelay))
}

// delayEvents delays each part of a watch by itself, so that the delays do not add up. The parts keep their order.
func (p *slowProxy) delayEvents(response *http.Response) error {
	if response.Request.URL.Query().Get("watch") != "true" {
		return nil
	}
	type part struct {
		data    []byte
		arrival time.Time
	}
	ctx := response.Request.Context()
	sent := response.Body
	underWay := make(chan part, 1<<14)
	arrived, deliver := io.Pipe()
	response.Body = arrived

	go func() {
		defer close(underWay)
		defer sent.Close()
		buffer := make([]byte, 32<<10)
		for {
			n, err := sent.Read(buffer)
			underWay <- part{append([]byte(nil), buffer[:n]...), p.arrivalTime()}
			if err != nil {
				return
			}
		}
	}()
	go func() {
		defer deliver.Close()
		for next := range underWay {
			if sleepUntil(ctx, next.arrival) {
				_, _ = deliver.Write(next.data) // it fails only after the client has left
			}
		}
	}()
	return nil
}

func between(shortest, longest time.Duration) time.Duration {
	return shortest + rand.N(longest-shortest)
}

// sleepUntil returns false if ctx ends first.
func sleepUntil(ctx context.Context, end time.Time) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(time.Until(end)):
		return true
	}
}
