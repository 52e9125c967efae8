// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package installation tests keys, backups, limits and faults of the operator and the webhook.
package installation

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
