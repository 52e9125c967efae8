// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/countersign/countersign/internal/client/pages"
	"github.com/countersign/countersign/internal/client/session"
)

// ListenLocally returns the web UI for the local user, and its URL. Serve them with the listener.
//
// Other users of the machine and other sites can also connect to 127.0.0.1. So each path begins with a
// secret. A cookie would not do, because browsers send it to all ports.
func ListenLocally(s *session.Session, o pages.Options, port int) (_ net.Listener, _ http.Handler, address string, _ error) {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return nil, nil, "", fmt.Errorf("open the port of the web UI: %w", err)
	}
	host := listener.Addr().String()
	secretPath := "/" + rand.Text()
	site := &pages.Site{Options: o, Base: secretPath, Connect: func(*http.Request) (*session.Session, error) { return s, nil }}
	routes := http.StripPrefix(secretPath, site.Routes())
	handler := pages.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		prefix := r.URL.Path[:min(len(r.URL.Path), len(secretPath)+1)]
		if r.Host != host || subtle.ConstantTimeCompare([]byte(prefix), []byte(secretPath+"/")) != 1 {
			http.Error(w, "Use the URL that kubectl countersign web has printed.", http.StatusForbidden)
			return
		}
		routes.ServeHTTP(w, r)
	}))
	return listener, handler, "http://" + host + secretPath + "/", nil
}

// Serve serves the result of ListenLocally until ctx ends.
func Serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, MaxHeaderBytes: pages.HeaderBytes, ReadTimeout: 10 * time.Second}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	err := server.Serve(listener)
	if ctx.Err() != nil {
		return nil // the user pressed Ctrl+C
	}
	return err
}
