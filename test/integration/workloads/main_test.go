// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package workloads tests how the operator runs Deployments, StatefulSets, Jobs and their configuration.
package workloads

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
