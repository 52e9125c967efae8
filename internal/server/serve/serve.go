// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package serve opens the HTTP servers of the operator and the webhook: metrics, health probes and admission.
//
//	server, err := serve.Listen("metrics", ":8443", config, handler)
//	mgr.Add(server)
//
// Any Pod can connect to these servers, and could fill their memory with requests that it never finishes. So
// each server accepts a fixed number of connections.
//
// With a plain limit, one Pod could take all connections and lock out the API server. So when a new client
// arrives at the limit, the server closes a slow or idle connection of the address that has the most
// connections. It never closes a connection whose request is complete.
package serve

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/manager"
)

const (
	// headerBytes is the maximum size of the headers of a request. Go reads up to 4 KiB more. In
	// memory, headers can take 30 times their size. The longest header in use is a token.
	headerBytes = 4 << 10
	// headerTimeout is the time limit for the TLS handshake, and for the headers of a request.
	headerTimeout = 5 * time.Second
	// requestTimeout is the time limit for a whole request.
	requestTimeout = 10 * time.Second
	// responseTimeout is the time limit for an answer, and starts after the headers.
	responseTimeout = 30 * time.Second
	// idleTimeout is longer than the 90 seconds after which Go clients close an idle connection.
	// If the server closed it first, a request could be lost.
	idleTimeout = 2 * time.Minute
	// shutdownTimeout is how long requests can take to finish when the process stops.
	shutdownTimeout = 10 * time.Second
)

// Listen opens a server at an address. It uses TLS unless config is nil.
func Listen(name, address string, config *tls.Config, handler http.Handler) (*manager.Server, error) {
	opened, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("open the port of %s: %w", name, err)
	}
	var listener net.Listener = newLimiter(opened)
	if config != nil {
		// HTTP/2 allows many unfinished requests on one connection. The API server calls
		// webhooks with HTTP/1.1 anyway.
		config.NextProtos = []string{"http/1.1"}
		listener = tls.NewListener(listener, config)
	}
	server := &http.Server{
		Handler:           trackState(handler),
		ConnContext:       withConnection,
		MaxHeaderBytes:    headerBytes,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       requestTimeout,
		WriteTimeout:      responseTimeout,
		IdleTimeout:       idleTimeout,
	}
	return &manager.Server{Name: name, Server: server, Listener: listener, ShutdownTimeout: new(shutdownTimeout)}, nil
}

func withConnection(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return c.(*connection).newContext(ctx)
}
