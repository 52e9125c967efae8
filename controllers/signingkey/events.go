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
			Means:  "Somebody deleted the ConfigMap with the trusted keys for receipts. The operator restored it.",
			Next:   "Find out in the audit log of the API server who deleted it.",
		},
		{
			Reason: eventRotated,
			Means:  "The webhook signs receipts with a new key from now on. The message says why.",
			Next: "Nothing, if somebody requested the rotation or the previous key was old. " +
				"Otherwise, find out who deleted the Secret of the previous key.",
		},
	}
}
