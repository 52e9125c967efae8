// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

const (
	keyPrefix = "whsec_"
	// minKeyBytes is the minimum length of a key in bytes, as Standard Webhooks requires.
	minKeyBytes = 24
	// maxKeys is the maximum number of keys in the file.
	maxKeys = 4
)

// readKeys reads the keys from a file with one key per line.
func readKeys(file string) (keys []*standardwebhooks.Webhook, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read the key: %w", err)
	}
	for _, line := range strings.Fields(string(text)) {
		raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(line, keyPrefix))
		if err != nil || len(raw) < minKeyBytes || !strings.HasPrefix(line, keyPrefix) {
			return nil, fmt.Errorf("%s has an invalid key. A key is %s and at least %d random bytes in base64. "+
				"To create one: echo %s$(openssl rand -base64 32)", file, keyPrefix, minKeyBytes, keyPrefix)
		}
		key, err := standardwebhooks.NewWebhookRaw(raw)
		if err != nil {
			return nil, fmt.Errorf("use the key: %w", err)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 || len(keys) > maxKeys {
		return nil, fmt.Errorf("%s has %d keys; use one, or up to %d during a rotation, each on its own line", file, len(keys), maxKeys)
	}
	return keys, nil
}

// signMessage signs the ID, the time and the body. It returns one signature for each key.
func signMessage(file, id string, body []byte, at time.Time) (string, error) {
	keys, err := readKeys(file)
	if err != nil {
		return "", err
	}
	var signatures []string
	for _, key := range keys {
		signature, err := key.Sign(id, at, body)
		if err != nil {
			return "", fmt.Errorf("sign the notification: %w", err)
		}
		signatures = append(signatures, signature)
	}
	return strings.Join(signatures, " "), nil
}
