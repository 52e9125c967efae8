// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // The live heap is small, so the default would collect all the time.

	// Each case of the property test compares four large revisions. The command line overrides this default.
	if os.Getenv("COUNTERSIGN_EXHAUSTIVE") != "1" {
		if err := flag.Set("rapid.checks", "20"); err != nil {
			panic(err)
		}
	}
	m.Run()
}
