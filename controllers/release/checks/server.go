// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/countersign/countersign/internal/rollout/world"
)

// server sends requests to Prometheus or to another HTTP API, and reads the answers. All its errors are unclear, and repeat
// nothing from the request or the answer.
type server struct {
	// name begins the messages about the server, such as "Prometheus".
	name string
	// bodyLimit is the size of the largest answer, in bytes.
	bodyLimit int
	client    *http.Client
}

// connectToService prepares the client for a URL that has to name a Service.
func (s *server) connectToService(ctx context.Context, services *serviceResolver, address *url.URL, config *tls.Config) error {
	to, err := services.resolve(ctx, address)
	if err != nil {
		return err
	}
	s.client = newClient(config, func(ctx context.Context, network, _ string) (net.Conn, error) { return s.dial(ctx, network, to) })
	return nil
}

// connectByTemplate prepares the client for the URL of a CheckTemplate. An address outside the cluster uses the proxy of the operator.
func (s *server) connectByTemplate(ctx context.Context, a *asker, address *url.URL, config *tls.Config) error {
	if _, inCluster := serviceOf(address); inCluster {
		return s.connectToService(ctx, &a.services, address, config)
	}
	s.client = newClient(config, s.dial)
	s.client.Transport.(*http.Transport).Proxy = a.proxy
	return nil
}

// dial allows extra bytes for the handshake, the headers and the framing of the body.
func (s *server) dial(ctx context.Context, network, to string) (net.Conn, error) {
	return dialAtMost(ctx, network, to, int64(2*s.bodyLimit))
}

// fetch returns the status and the body of the answer to a request.
func (s *server) fetch(req *http.Request) (status int, body []byte, err error) {
	resp, err := sendRequest(s.client, req)
	if err != nil {
		what, fault := describeConnectionError(err)
		if fault == world.NoAnswer {
			what += "; check timeoutSeconds, and that NetworkPolicies allow the operator to connect to it"
		}
		return 0, nil, unclearErrorf("%s %s", s.name, what)
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, int64(s.bodyLimit)+1))
	switch {
	case err != nil:
		return 0, nil, unclearErrorf("%s closed the connection before the end of its response", s.name)
	case len(body) > s.bodyLimit:
		return 0, nil, unclearErrorf("the response of %s is larger than %d KiB; use a query that returns less", s.name, s.bodyLimit>>10)
	}
	return resp.StatusCode, body, nil
}
