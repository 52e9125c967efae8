// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package approvals tests votes, authors, attestations and break-glass.
package approvals

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
