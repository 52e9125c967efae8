// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package clients tests what kubectl, Helm and the plugin show and do.
package clients

import (
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
