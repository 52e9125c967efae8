// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package schema tests the validation rules of the CRDs, and the samples.
package schema

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
