// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// Reasons of the events about the approval gate.
const (
	eventPassed     = v1alpha2.SelfTestPassed
	eventBroken     = v1alpha2.ReasonGateBroken
	eventUnverified = v1alpha2.ReasonGateNotVerified
)

// Events explains these events. They belong to the ServiceAccount of the probe.
func Events() []effect.Explanation {
	return []effect.Explanation{
		{
			Reason: eventPassed,
			Means:  "All parts of the approval gate passed the self-test. Promotions are possible.",
			Next:   "Nothing.",
		},
		{
			Reason: eventBroken,
			Means: "Part of the approval gate failed the self-test, so all promotions are stopped. " +
				"Rollbacks still work. The message names the part.",
			Next: "Apply the installation again to restore that part, and find out who changed it. " +
				"For details, see docs/operations/recovery.md.",
		},
		{
			Reason: eventUnverified,
			Means: "The API server or the webhook does not respond to the self-test, so all promotions are stopped. Automatic rollbacks " +
				"still work. The self-test has not found a changed or missing part.",
			Next: "Check the webhook's Pods or the API server's load, as the message says. Promotions then resume automatically.",
		},
	}
}
