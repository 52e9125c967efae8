// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package alerts

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql/promqltest"
)

// TestDataQueries runs the queries by which a check finds out whether Prometheus has data about the tested Pods.
func TestDataQueries(t *testing.T) {
	script, err := os.ReadFile(filepath.Join(root, "controllers/release/checks/testdata/scraped.promql"))
	if err != nil {
		t.Fatal(err)
	}
	promqltest.RunTest(t, string(script), promqltest.NewTestEngine(t, false, 5*time.Minute, promqltest.DefaultMaxSamplesPerQuery))
}
