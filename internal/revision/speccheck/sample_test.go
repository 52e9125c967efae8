// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck_test

import (
	"os"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/revision/speccheck"
)

// The example in docs/user-guide/checks.md is valid.
func TestSample(t *testing.T) {
	raw, err := os.ReadFile("../../../config/samples/checks/release.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var rel v1alpha2.Release
	if err := yaml.UnmarshalStrict(raw, &rel); err != nil {
		t.Fatal(err)
	}
	if rel.Spec.Checks == nil || len(rel.Spec.Checks.PrePromotion) == 0 {
		t.Error("it has no checks")
	}
	for _, problem := range speccheck.Problems(resolved.From(&rel, resolved.Objects{})) {
		t.Error(problem)
	}
}
