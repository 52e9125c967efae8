// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"

	"github.com/countersign/countersign/internal/server/access"
	"github.com/countersign/countersign/internal/server/certs"
	"github.com/countersign/countersign/internal/server/serve"
)

// ensureCertificates returns the certificate of the webhook. The operator creates and renews it. The
// webhook can only read it.
func (p *process) ensureCertificates(ctx context.Context) (*certs.Certificates, error) {
	o := certs.Options{
		Namespace:            p.options.namespace,
		SecretName:           certificateSecret,
		DNSNames:             []string{webhookService + "." + p.options.namespace + ".svc"},
		WebhookConfiguration: webhookConfiguration,
		ReadOnly:             !p.options.controller,
	}
	if p.options.webhookURL != "" {
		o.DNSNames = append(o.DNSNames, "localhost")
		o.IPs = []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}
	}
	return certs.Ensure(ctx, p.direct, o)
}

// webhookServer serves the webhooks of controller-runtime with the limits of package serve.
type webhookServer struct {
	ctrlwebhook.Server
	limited *manager.Server
}

// Start implements ctrlwebhook.Server.
func (s webhookServer) Start(ctx context.Context) error { return s.limited.Start(ctx) }

func (p *process) newWebhookServer(certificates *certs.Certificates) (ctrlwebhook.Server, error) {
	config := &tls.Config{GetCertificate: certificates.GetCertificate}
	if p.options.clientCA != "" {
		pool, err := cert.NewPool(p.options.clientCA)
		if err != nil {
			return nil, fmt.Errorf("read the CA of the clients: %w", err)
		}
		config.ClientCAs = pool
		config.ClientAuth = tls.RequireAndVerifyClientCert
	}
	mux := http.NewServeMux()
	address := net.JoinHostPort(p.options.webhookHost, strconv.Itoa(p.options.webhookPort))
	limited, err := serve.Listen("the webhook", address, config, mux)
	return webhookServer{ctrlwebhook.NewServer(ctrlwebhook.Options{WebhookMux: mux}), limited}, err
}

// setUpServers adds the servers for metrics and health probes.
func (p *process) setUpServers(certificates *certs.Certificates) error {
	metrics, config := p.metricsHandler(certificates)
	if err := p.addServer("metrics", p.options.metricsAddress, config, metrics); err != nil {
		return err
	}
	return p.addServer("health probes", p.options.healthAddress, nil, p.healthHandler())
}

// addServer opens a server, and adds it to the manager. The address 0 disables the server.
func (p *process) addServer(name, address string, config *tls.Config, handler http.Handler) error {
	if address == "0" {
		return nil
	}
	server, err := serve.Listen(name, address, config, handler)
	if err != nil {
		return err
	}
	return p.mgr.Add(server)
}

// metricsHandler serves the metrics with the certificate of the webhook, which is renewed without a
// restart. Clients need a token of the cluster, and RBAC must allow them to get /metrics.
func (p *process) metricsHandler(certificates *certs.Certificates) (http.Handler, *tls.Config) {
	mux := http.NewServeMux()
	handler := promhttp.HandlerFor(ctrlmetrics.Registry, promhttp.HandlerOpts{})
	if !p.options.metricsSecure {
		mux.Handle("/metrics", handler)
		return mux, nil
	}
	mux.Handle("/metrics", access.New(p.direct).Protect(handler))
	return mux, &tls.Config{GetCertificate: certificates.GetCertificate}
}

// healthHandler serves /healthz and /readyz.
func (p *process) healthHandler() http.Handler {
	mux := http.NewServeMux()
	checksByPath := map[string]map[string]healthz.Checker{
		"/readyz":  p.readyChecks,
		"/healthz": {"ping": healthz.Ping},
	}
	for path, checks := range checksByPath {
		handler := http.StripPrefix(path, &healthz.Handler{Checks: checks})
		mux.Handle(path, handler)
		mux.Handle(path+"/", handler)
	}
	return mux
}

// newCacheSyncCheck returns a health check that fails until the cache has all objects of these kinds.
func (p *process) newCacheSyncCheck(ctx context.Context, kinds ...client.Object) (healthz.Checker, error) {
	var informers []cache.Informer
	for _, kind := range kinds {
		informer, err := p.mgr.GetCache().GetInformer(ctx, kind, cache.BlockUntilSynced(false))
		if err != nil {
			return nil, fmt.Errorf("watch %T: %w", kind, err)
		}
		informers = append(informers, informer)
	}
	return func(*http.Request) error {
		for _, informer := range informers {
			if !informer.HasSynced() {
				return errors.New("the cache is not filled yet")
			}
		}
		return nil
	}, nil
}
