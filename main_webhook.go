// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/admission"
	"github.com/countersign/countersign/controllers/keys"
	"github.com/countersign/countersign/controllers/process/certs"
	"github.com/countersign/countersign/controllers/receipt"
	"github.com/countersign/countersign/controllers/serve"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

// certificates returns the certificate of the webhook. The operator creates and renews it. The
// webhook can only read it.
func (p *process) certificates(ctx context.Context) (*certs.Certificates, error) {
	o := certs.Options{
		Namespace: p.options.namespace, SecretName: certificateSecret,
		DNSNames:              []string{webhookService + "." + p.options.namespace + ".svc"},
		WebhookConfigurations: []string{webhookConfiguration},
		ReadOnly:              !p.options.controller,
	}
	if p.options.webhookURL != "" {
		o.DNSNames = append(o.DNSNames, "localhost")
		o.IPs = []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}
	}
	return certs.Ensure(ctx, p.direct, o)
}

// webhookServer serves the webhooks of controller-runtime with the limits of controllers/serve.
type webhookServer struct {
	webhook.Server
	open *manager.Server
}

// Start implements webhook.Server.
func (s webhookServer) Start(ctx context.Context) error { return s.open.Start(ctx) }

func (p *process) webhookServer(certificates *certs.Certificates) (webhook.Server, error) {
	config := &tls.Config{GetCertificate: certificates.GetCertificate}
	if p.options.clientCA != "" {
		pool, err := cert.NewPool(p.options.clientCA)
		if err != nil {
			return nil, fmt.Errorf("read the authority of clients: %w", err)
		}
		config.ClientCAs, config.ClientAuth = pool, tls.RequireAndVerifyClientCert
	}
	mux := http.NewServeMux()
	open, err := serve.Listen("the webhook", net.JoinHostPort(p.options.webhookHost, strconv.Itoa(p.options.webhookPort)), config, mux)
	return webhookServer{webhook.NewServer(webhook.Options{WebhookMux: mux}), open}, err
}

func (p *process) setUpWebhook(ctx context.Context, certificates *certs.Certificates) error {
	signer, verifier := receipt.NewSigner(nil), receipt.NewVerifier()
	holder := &keys.Holder{Reader: p.direct, Namespace: p.options.namespace, Signer: signer, Verifier: verifier, Now: time.Now}
	err := admission.Register(p.mgr, admission.Webhook{
		Reader: p.mgr.GetClient(), Live: p.direct, DryRun: p.direct, WebURL: p.options.webURL,
		Signer: signer, Verifier: verifier, Logins: p.logins, People: p.people, Cluster: p.cluster, Now: time.Now,
		ConfigKey:    func(ctx context.Context) ([]byte, error) { return keys.ConfigKey(ctx, p.direct, p.options.namespace) },
		Lease:        client.ObjectKey{Namespace: p.options.namespace, Name: leaseName},
		OperatorUser: p.options.operatorUser(),
	})
	if err != nil {
		return err
	}
	ctrlmetrics.Registry.MustRegister(admission.Collectors()...)
	policies, err := p.mgr.GetCache().GetInformer(ctx, &v1alpha1.ApprovalPolicy{}, cache.BlockUntilSynced(false))
	if err != nil {
		return fmt.Errorf("watch the ApprovalPolicies: %w", err)
	}
	synced := func(*http.Request) error {
		if !policies.HasSynced() {
			return errors.New("the ApprovalPolicies are not read yet")
		}
		return nil
	}
	if err := p.mgr.Add(holder); err != nil {
		return fmt.Errorf("set up the webhook: %w", err)
	}
	p.ready["certificate"], p.ready["signing-key"], p.ready["policies"] = certificates.Check, holder.Check, synced
	return nil
}
