// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signingkey

import "github.com/countersign/countersign/internal/rollout/effect"

// Reasons of the events about keys.
const (
	eventRestored = "KeysRestored"
	eventRotated  = "KeyRotated"
)

// Events explains these events for the documentation. Their object is the ConfigMap with the
// trusted keys.
func Events() []effect.Explanation {
	return []effect.Explanation{
		{
			Reason: eventRestored,
			Means:  "The ConfigMap with the trusted signing keys was deleted. The operator restored it.",
			Next:   "Check the API server's audit log for who deleted it.",
		},
		{
			Reason: eventRotated,
			Means:  "The webhook now signs with a new key. The message says why.",
			Next: "Nothing, if the rotation was requested or the previous key was old. Otherwise, find out who deleted the Secret of the " +
				"previous key.",
		},
	}
}
