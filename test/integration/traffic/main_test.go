// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package traffic tests Services, switches and rollbacks.
package traffic

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
