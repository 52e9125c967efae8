// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// errUntrusted means that a webhook configuration has another CA bundle.
var errUntrusted = errors.New("its caBundle does not match the certificate yet; the operator updates it")

// loadSecret returns the data of the Secret. Unless ReadOnly is set, it first creates or renews the certificates.
func (c *Certificates) loadSecret(ctx context.Context) (map[string][]byte, error) {
	if !c.options.ReadOnly {
		return c.ensureSecret(ctx)
	}
	key := client.ObjectKey{Namespace: c.options.Namespace, Name: c.options.SecretName}
	var secret corev1.Secret
	if err := c.client.Get(ctx, key, &secret); err != nil {
		return nil, fmt.Errorf("get Secret %s, which the operator writes: %w", key, err)
	}
	return secret.Data, nil
}

// ensureSecret creates or updates the Secret and returns its data. If replicas write at the same
// time, all use the data of the first one.
func (c *Certificates) ensureSecret(ctx context.Context) (map[string][]byte, error) {
	key := client.ObjectKey{Namespace: c.options.Namespace, Name: c.options.SecretName}
	h := hosts{DNSNames: c.options.DNSNames, IPs: c.options.IPs}
	for range maxAttempts {
		var secret corev1.Secret
		err := c.client.Get(ctx, key, &secret)
		absent := apierrors.IsNotFound(err)
		if err != nil && !absent {
			return nil, fmt.Errorf("get Secret %s: %w", key, err)
		}
		data, changed, err := renewIfDue(secret.Data, h, c.options.Now())
		if err != nil || !changed {
			return data, err
		}
		secret.Data = data
		if absent {
			secret.ObjectMeta = metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}
			secret.Type = corev1.SecretTypeTLS
			err = c.client.Create(ctx, &secret)
		} else {
			err = c.client.Update(ctx, &secret)
		}
		if err == nil {
			return data, nil
		}
		if !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) && !apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("write Secret %s: %w", key, err)
		}
	}
	return nil, fmt.Errorf("write Secret %s: other clients changed it %d times", key, maxAttempts)
}

// ensureCABundle writes the CA bundle to all webhooks of a configuration. With ReadOnly, it fails if one has another bundle.
func (c *Certificates) ensureCABundle(ctx context.Context, name string, bundle []byte) error {
	for range maxAttempts {
		var configuration admissionregistrationv1.MutatingWebhookConfiguration
		if err := c.client.Get(ctx, client.ObjectKey{Name: name}, &configuration); err != nil {
			return err
		}
		if len(configuration.Webhooks) == 0 {
			return errNoWebhooks
		}
		before := configuration.DeepCopy()
		changed := false
		for i := range configuration.Webhooks {
			clientConfig := &configuration.Webhooks[i].ClientConfig
			changed = changed || !bytes.Equal(clientConfig.CABundle, bundle)
			clientConfig.CABundle = bundle
		}
		if !changed {
			return nil
		}
		if c.options.ReadOnly {
			return errUntrusted
		}
		patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
		if err := c.client.Patch(ctx, &configuration, patch); !apierrors.IsConflict(err) {
			return err
		}
	}
	return errors.New("another client keeps changing it")
}
