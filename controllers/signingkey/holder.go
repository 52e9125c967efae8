// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signingkey

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/internal/approval/receipt"
)

const (
	// reloadPeriod is how often the webhook reads the keys. So it uses a new key after this time at the
	// latest.
	reloadPeriod = 5 * time.Second
	// retryDelay is how soon it retries after a failure.
	retryDelay = time.Second
)

// Holder loads the keys into the signer and the verifier of a webhook. The manager runs it.
type Holder struct {
	// Reader reads from the API server.
	Reader client.Reader
	// Namespace is the namespace of the keys.
	Namespace string
	// Signer gets the current private key.
	Signer *receipt.Signer
	// Verifier gets the trusted public keys.
	Verifier *receipt.Verifier
	// Now returns the time.
	Now func() time.Time

	mu sync.Mutex
	// loaded is true after the first successful Refresh.
	loaded bool
	// lastErr is the result of the last Refresh.
	lastErr error
	// configKey is nil until the operator has created it.
	configKey []byte
}

// NeedLeaderElection returns false, because all replicas sign receipts.
func (h *Holder) NeedLeaderElection() bool { return false }

// Start reloads the keys until ctx ends. After a failure, it continues with the old keys and
// retries, and Check reports the error.
func (h *Holder) Start(ctx context.Context) error {
	repeatUntilDone(ctx, func() time.Duration {
		err := h.Refresh(ctx)
		if err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "Could not load the signing keys")
		}
		return nextDelay(err, reloadPeriod)
	})
	return nil
}

// Refresh loads the keys.
func (h *Holder) Refresh(ctx context.Context) error {
	err := h.loadKeys(ctx)
	_, _ = h.loadConfigKey(ctx) // Votes do not need it, and ConfigKey reports its error.
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastErr = err
	h.loaded = h.loaded || err == nil
	return err
}

// ConfigKey returns the key for hashes of Secrets. Once that is loaded, it sends no request, so a slow API server costs no signature.
func (h *Holder) ConfigKey(ctx context.Context) ([]byte, error) {
	h.mu.Lock()
	key := h.configKey
	h.mu.Unlock()
	if key != nil {
		return key, nil
	}
	return h.loadConfigKey(ctx)
}

func (h *Holder) loadConfigKey(ctx context.Context) ([]byte, error) {
	key, err := ConfigKey(ctx, h.Reader, h.Namespace)
	if err == nil || apierrors.IsNotFound(err) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.configKey = key
	}
	return key, err
}

func (h *Holder) loadKeys(ctx context.Context) error {
	set, _, err := readTrustedKeys(ctx, h.Reader, h.Namespace)
	if err != nil {
		return err
	}
	keys := set.At(h.Now())
	h.Verifier.Use(keys)

	current := set.Current()
	if public := h.Signer.Public(); public != nil && receipt.KeyID(public) == current.ID {
		return nil // the signer already has the current key
	}
	private, err := readPrivateKey(ctx, h.Reader, h.Namespace, current.Suffix)
	if err != nil {
		return err
	}
	if err := checkPair(ctx, private, keys.Trusted[:1]...); err != nil {
		return fmt.Errorf("Secret %s does not have the current key %s: %w", secretName(h.Namespace, current.Suffix), current.ID, err)
	}
	h.Signer.Use(private)
	return nil
}

// Check is a health check. It fails if the webhook has no key that the operator trusts.
func (h *Holder) Check(*http.Request) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lastErr == nil && !h.loaded {
		return errors.New("the signing keys are not loaded yet")
	}
	return h.lastErr
}
