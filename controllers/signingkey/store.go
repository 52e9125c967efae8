// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signingkey

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"time"

	"github.com/countersign/countersign/internal/approval/receipt"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readTrustedKeys returns the keys in the ConfigMap. If its data is invalid, it returns both the ConfigMap and
// an error.
func readTrustedKeys(ctx context.Context, c client.Reader, namespace string) (receipt.KeySet, *corev1.ConfigMap, error) {
	key := client.ObjectKey{Namespace: namespace, Name: receipt.KeysConfigMap}
	var configMap corev1.ConfigMap
	if err := c.Get(ctx, key, &configMap); err != nil {
		return receipt.KeySet{}, nil, fmt.Errorf("get ConfigMap %s: %w", key, err)
	}
	set, err := receipt.ParseKeySet(configMap.Data[receipt.KeysEntry])
	if err != nil {
		return receipt.KeySet{}, &configMap, fmt.Errorf("ConfigMap %s has no valid keys: %w", key, err)
	}
	return set, &configMap, nil
}

// checkPair checks that the private key matches one of the public keys.
func checkPair(ctx context.Context, private ed25519.PrivateKey, public ...ed25519.PublicKey) error {
	envelope, err := receipt.NewSigner(private).SignAuthors(ctx, receipt.Authors{
		Cluster: "-", Namespace: "-", Name: "-", Revision: "-", Authors: []string{"nobody"}, Nonce: "-", DryRun: true,
	})
	if err != nil {
		return err
	}
	_, err = receipt.NewVerifier(public...).Authors(envelope)
	return err
}

// repeatUntilDone calls f until ctx ends. The result of f is the time until the next call.
func repeatUntilDone(ctx context.Context, f func() (pause time.Duration)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(f()):
		}
	}
}

// nextDelay returns the time until the next call, which is shorter after an error.
func nextDelay(err error, otherwise time.Duration) time.Duration {
	if err != nil {
		return retryDelay
	}
	return otherwise
}
