// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package certs creates, renews and serves the TLS certificate of the webhook, so that Countersign needs no
// cert-manager.
//
//	operator -> Secret (CAs, certificate) -> webhook
//	         -> caBundle of the webhook configuration -> API server
//
// The operator writes the Secret, and the webhook only reads it. An old CA stays in the caBundle until it
// expires, so a renewal interrupts no request.
//
// We do not use the library open-policy-agent/cert-controller, because it replaces its CA without an overlap,
// and needs a mounted Secret.
package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	// checkPeriod is how often the webhook checks the Secret and the webhook configuration. Then it notices a
	// renewed certificate, or a changed caBundle.
	checkPeriod = 10 * time.Second
	// retryDelay is how often it checks them after a failure. The replica is not ready during this time.
	retryDelay = time.Second
	// maxAttempts limits how often a conflicting write is retried.
	maxAttempts = 10
)

// errNoWebhooks means that a webhook configuration is empty.
var errNoWebhooks = errors.New("it has no webhooks")

// Options configure the serving certificate of the webhook.
type Options struct {
	// Namespace and SecretName identify the Secret with the certificate. All replicas share it.
	Namespace, SecretName string
	// DNSNames and IPs are the addresses at which the API server calls the webhook.
	DNSNames []string
	IPs      []net.IP
	// WebhookConfiguration is the name of the MutatingWebhookConfiguration that calls the webhook.
	WebhookConfiguration string
	// ReadOnly is true in the webhook's own process, which has no permission to write. The operator
	// keeps the Secret and the configuration up to date.
	ReadOnly bool
	// Now returns the time. Defaults to time.Now.
	Now func() time.Time
}

// Certificates provides the serving certificate of the webhook. The manager runs it, and it renews
// the certificate without a restart.
type Certificates struct {
	client  client.Client
	options Options

	mu   sync.RWMutex
	leaf *tls.Certificate
	// lastErr says why the API server cannot call the webhook now.
	lastErr error
}

// Ensure creates or renews the certificate, and writes its CA to the webhook
// configuration. With ReadOnly, it waits for the operator to do so.
//
// The client must not read Secrets from a cache, because the operator has no permission to list
// them.
func Ensure(ctx context.Context, c client.Client, o Options) (*Certificates, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	certs := &Certificates{client: c, options: o}
	err := certs.refreshCertificate(ctx)
	if err != nil && !o.ReadOnly {
		return nil, err
	}
	if err != nil {
		certs.saveResult(nil, err)
	}
	return certs, nil
}

// GetCertificate implements the function of the same name in tls.Config.
func (c *Certificates) GetCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.leaf == nil {
		return nil, errors.New("there is no serving certificate yet")
	}
	return c.leaf, nil
}

// Check is a health check. It fails while a webhook configuration does not trust the certificate,
// and when the certificate is about to expire.
func (c *Certificates) Check(*http.Request) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.lastErr != nil {
		return c.lastErr
	}
	if left := c.leaf.Leaf.NotAfter.Sub(c.options.Now()); left < 7*24*time.Hour {
		return fmt.Errorf("the serving certificate expires in %s and was not renewed", left.Truncate(time.Hour))
	}
	return nil
}

// NeedLeaderElection returns false, because all replicas serve the webhook.
func (c *Certificates) NeedLeaderElection() bool { return false }

// Start renews the certificate until ctx ends. After a failure it retries, and Check reports the
// error.
func (c *Certificates) Start(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(c.nextDelay()):
		}
		if err := c.refreshCertificate(ctx); err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "Could not refresh the webhook's certificate")
			c.saveResult(nil, err)
		}
	}
}

// nextDelay returns the time until the next check.
func (c *Certificates) nextDelay() time.Duration {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.lastErr != nil {
		return retryDelay
	}
	return checkPeriod
}

// refreshCertificate loads the certificate. It uses a new one only after the webhook configuration trusts its
// CA, so that no call fails.
func (c *Certificates) refreshCertificate(ctx context.Context) error {
	data, err := c.loadSecret(ctx)
	if err != nil {
		return err
	}
	leaf, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return fmt.Errorf("read serving certificate: %w", err)
	}
	name := c.options.WebhookConfiguration
	err = c.ensureCABundle(ctx, name, data[authorityCert])
	switch {
	case apierrors.IsNotFound(err) || errors.Is(err, errNoWebhooks):
		// The process still starts and uses the certificate, but Check reports this error.
		err = fmt.Errorf("the MutatingWebhookConfiguration %s is missing or has no webhooks; apply config/webhook", name)
	case err != nil:
		return fmt.Errorf("trust the certificate in MutatingWebhookConfiguration %s: %w", name, err)
	}
	c.saveResult(&leaf, err)
	return nil
}

// saveResult stores the result of a refresh. If leaf is nil, the previous certificate stays in use.
func (c *Certificates) saveResult(leaf *tls.Certificate, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaf = cmp.Or(leaf, c.leaf)
	c.lastErr = err
}
