// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package audit tests the AuditRecords and their export.
package audit

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
