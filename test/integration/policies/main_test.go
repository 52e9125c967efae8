// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package policies tests the admission policies, the roles, and the advice in denials.
package policies

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
