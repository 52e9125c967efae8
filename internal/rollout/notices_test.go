// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/rollout/effect"
)

// The operator quotes the API server's message for a permanent refusal.
func TestWriteDenied(t *testing.T) {
	n := effect.WriteDeniedEvent("create Deployment prod/shop-green: exceeded quota")
	coverage.notice(n.Reason)
	if !n.Warning || !strings.HasPrefix(n.Message, "create Deployment prod/shop-green: exceeded quota. ") {
		t.Errorf("it says %+v", n)
	}
}
