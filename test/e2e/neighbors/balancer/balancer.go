// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package balancer is a model of a load balancer that sends traffic to Pods directly, as those of
// cloud providers do. It learns the endpoints of a Service at once, but uses a new one only after
// its health checks have passed.
package balancer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"slices"
	"sync"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Balancer is a running load balancer.
type Balancer struct {
	// URL is where it accepts requests.
	URL string

	healthyAfter time.Duration
	server       *http.Server
	stop         context.CancelFunc

	mu sync.Mutex
	// since is when each target passes its health checks.
	since map[netip.AddrPort]time.Time
	next  int
}

// Dial opens a connection to a Pod.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Start starts a load balancer for a Service. The endpoints that the Service already has count as
// healthy.
func Start(ctx context.Context, c client.WithWatch, dial Dial, service client.ObjectKey, healthyAfter time.Duration) (*Balancer, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	b := &Balancer{URL: "http://" + listener.Addr().String() + "/", healthyAfter: healthyAfter, stop: stop, since: map[netip.AddrPort]time.Time{}}
	if err := b.follow(ctx, c, service); err != nil {
		stop()
		return nil, errors.Join(err, listener.Close())
	}
	b.server = &http.Server{ReadHeaderTimeout: time.Minute, Handler: &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true},
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", b.target() },
	}}
	go func() { _ = b.server.Serve(listener) }()
	return b, nil
}

// Stop closes the load balancer.
func (b *Balancer) Stop() {
	b.stop()
	_ = b.server.Close() // it has no requests any more
}

// follow watches the endpoints of the Service.
func (b *Balancer) follow(ctx context.Context, c client.WithWatch, service client.ObjectKey) error {
	options := []client.ListOption{client.InNamespace(service.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service.Name}}
	var list discoveryv1.EndpointSliceList
	if err := c.List(ctx, &list, options...); err != nil {
		return fmt.Errorf("list the endpoints of %s: %w", service, err)
	}
	known := cache.NewStore(cache.MetaNamespaceKeyFunc)
	for i := range list.Items {
		if err := known.Add(&list.Items[i]); err != nil {
			return err
		}
	}
	b.use(known, time.Time{})
	changes, err := c.Watch(ctx, &list, options...)
	if err != nil {
		return fmt.Errorf("watch the endpoints of %s: %w", service, err)
	}
	go func() {
		defer changes.Stop()
		for e := range changes.ResultChan() {
			slice, is := e.Object.(*discoveryv1.EndpointSlice)
			if !is {
				continue
			}
			if e.Type == "DELETED" {
				_ = known.Delete(slice)
			} else {
				_ = known.Add(slice)
			}
			b.use(known, time.Now().Add(b.healthyAfter))
		}
	}()
	return nil
}

// use replaces the targets. New ones are healthy from a time on, and removed ones get no more
// requests.
func (b *Balancer) use(known cache.Store, healthy time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	since := map[netip.AddrPort]time.Time{}
	for _, o := range known.List() {
		slice := o.(*discoveryv1.EndpointSlice)
		for _, ep := range slice.Endpoints {
			if ep.Conditions.Ready != nil && !*ep.Conditions.Ready {
				continue
			}
			at := netip.AddrPortFrom(netip.MustParseAddr(ep.Addresses[0]), uint16(*slice.Ports[0].Port))
			if had, known := b.since[at]; known {
				since[at] = had
			} else {
				since[at] = healthy
			}
		}
	}
	b.since = since
}

// target returns the next healthy target, or an address that refuses connections if there is none.
func (b *Balancer) target() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var healthy []netip.AddrPort
	for at, since := range b.since {
		if !time.Now().Before(since) {
			healthy = append(healthy, at)
		}
	}
	if len(healthy) == 0 {
		return "127.0.0.1:1"
	}
	slices.SortFunc(healthy, netip.AddrPort.Compare)
	b.next++
	return healthy[b.next%len(healthy)].String()
}
