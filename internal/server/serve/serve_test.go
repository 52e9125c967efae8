// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

// start starts a server on a loopback address.
func start(t *testing.T, handler http.HandlerFunc) (l *limiter, address string) {
	t.Helper()
	server, err := Listen("test", "127.0.0.1:0", nil, handler)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- server.Start(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return server.Listener.(*limiter), server.Listener.Addr().String()
}

// connect opens a connection from a loopback address, and sends the first part of a request.
func connect(t *testing.T, from byte, address, sent string) {
	t.Helper()
	c, err := dialer(from).Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_, _ = io.WriteString(c, sent) // the server may have closed it
}

func dialer(from byte) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, from)}}
}

// get sends a request on a new connection.
func get(from byte, address string) error {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: dialer(from).DialContext}
	response, err := (&http.Client{Transport: transport, Timeout: headerTimeout / 2}).Get("http://" + address)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// Slow clients do not prevent answers to others, and the server reads from a limited number of
// connections. Complete requests are finished.
func TestSlowClients(t *testing.T) {
	for name, sent := range map[string]string{
		"sec/101 nothing is sent":        "",
		"sec/101 the headers do not end": "GET / HTTP/1.1\r\nHost: x\r\n",
		"sec/102 the body does not end":  "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n{",
		"sec/101 the next request":       "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
	} {
		for attackers, addresses := range map[string]int{"one address": 1, "more addresses than connections": maxConnections + 10} {
			t.Run(name+", "+attackers, func(t *testing.T) {
				working, finish := make(chan struct{}), make(chan struct{})
				l, address := start(t, func(_ http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					if r.URL.Path == "/long" {
						close(working)
						<-finish
					}
				})
				long := make(chan error, 1)
				go func() { long <- get(1, address+"/long") }()
				<-working
				for i := range maxConnections + 2*maxWaiting {
					connect(t, byte(3+i%addresses), address, sent)
				}
				for range 3 {
					if err := get(2, address); err != nil {
						t.Errorf("another client is not answered: %v", err)
					}
				}
				l.mu.Lock()
				if l.open > maxConnections || l.waiting > maxWaiting {
					t.Errorf("the server reads from %d connections, and %d wait", l.open, l.waiting)
				}
				l.mu.Unlock()
				close(finish)
				if err := <-long; err != nil {
					t.Errorf("the request that the server worked on is lost: %v", err)
				}
			})
		}
	}
}

// While the server works on the maximum number of requests, a new client waits. No request is
// lost.
func TestBusy(t *testing.T) {
	working, finish := make(chan struct{}, 3*maxConnections), make(chan struct{})
	_, address := start(t, func(http.ResponseWriter, *http.Request) {
		working <- struct{}{}
		<-finish
	})
	var clients sync.WaitGroup
	for range maxConnections + 50 {
		clients.Go(func() {
			if err := get(2, address); err != nil {
				t.Error(err)
			}
		})
	}
	for range maxConnections {
		<-working
	}
	time.Sleep(2 * minHoldTime)
	if more := len(working); more > 0 {
		t.Errorf("the server works on %d requests beyond its limit", more)
	}
	close(finish)
	clients.Wait()
}
