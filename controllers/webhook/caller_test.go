// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"testing"
)

func fromAPIServer(t *testing.T) context.Context {
	r := &http.Request{TLS: &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{}}}}}
	return withCaller(r.WithContext(t.Context()))
}

func TestOnlyAVerifiedCertificateProvesTheCaller(t *testing.T) {
	for name, state := range map[string]*tls.ConnectionState{
		"no TLS": nil, "no certificate": {}, "an unverified certificate": {PeerCertificates: []*x509.Certificate{{}}},
	} {
		if isFromAPIServer(withCaller(&http.Request{TLS: state})) {
			t.Errorf("%s counts as the API server", name)
		}
	}
	if !isFromAPIServer(fromAPIServer(t)) {
		t.Error("a verified certificate does not count")
	}
}
