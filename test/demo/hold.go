// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// hold is a policy that keeps the operator from switching Services. Tests can then kill the
// operator after it recorded a switch, and before it writes the Service.
const hold = "test/demo/testdata/hold.yaml"

// awaitHold waits until the hold policy is in force for Service shop of a namespace, or no longer
// is.
func awaitHold(ctx context.Context, c *local.Cluster, namespace string, held bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		output := framework.Output(ctx, c, ".", "patch", "service", "shop", "-n", namespace, "--dry-run=server",
			"--as", framework.User, "--type=merge", "-p",
			`{"metadata":{"annotations":{"countersign.dev/epoch":"99"}},"spec":{"selector":{"countersign.dev/color":"green","test":"hold"}}}`)
		if strings.Contains(output, "held by the test") == held {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("timed out waiting for policy e2e-hold to change: %s", output)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
