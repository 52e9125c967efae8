// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/tls"
	"net/http"

	"github.com/countersign/countersign/controllers/access"
	"github.com/countersign/countersign/controllers/process/certs"
	"github.com/countersign/countersign/controllers/serve"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

// setUpServers adds the servers for metrics and health probes.
func (p *process) setUpServers(certificates *certs.Certificates) error {
	metrics, config := p.metrics(certificates)
	for _, s := range []struct {
		name, address string
		config        *tls.Config
		handler       http.Handler
	}{{"metrics", p.options.metricsAddress, config, metrics}, {"health probes", p.options.healthAddress, nil, p.health()}} {
		if s.address == "0" {
			continue
		}
		server, err := serve.Listen(s.name, s.address, s.config, s.handler)
		if err != nil {
			return err
		}
		if err := p.mgr.Add(server); err != nil {
			return err
		}
	}
	return nil
}

// metrics serves the metrics with the certificate of the webhook, which is renewed without a
// restart. Clients need a token of the cluster, and RBAC must allow them to get /metrics.
//
//guard:metrics
func (p *process) metrics(certificates *certs.Certificates) (http.Handler, *tls.Config) {
	mux := http.NewServeMux()
	handler := promhttp.HandlerFor(ctrlmetrics.Registry, promhttp.HandlerOpts{})
	if !p.options.metricsSecure {
		mux.Handle("/metrics", handler)
		return mux, nil
	}
	mux.Handle("/metrics", access.New(p.direct).Protect(handler))
	return mux, &tls.Config{GetCertificate: certificates.GetCertificate}
}

// health serves /healthz and /readyz.
func (p *process) health() http.Handler {
	mux := http.NewServeMux()
	for path, checks := range map[string]map[string]healthz.Checker{"/readyz": p.ready, "/healthz": {"ping": healthz.Ping}} {
		handler := http.StripPrefix(path, &healthz.Handler{Checks: checks})
		mux.Handle(path, handler)
		mux.Handle(path+"/", handler)
	}
	return mux
}
