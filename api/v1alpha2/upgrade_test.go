// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"os"
	"testing"

	"sigs.k8s.io/yaml"
)

// The internal state has an entry for each struct with internal fields. If a struct gets its first one, no earlier state fits.
func TestTheStatusOfAnEarlierVersionKeepsItsState(t *testing.T) {
	stored, err := os.ReadFile("testdata/awaiting-approval-v0.4.0.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var status ReleaseStatus
	if err := yaml.Unmarshal(stored, &status); err != nil {
		t.Fatal(err)
	}
	if status.Internal != nil || status.Candidate.RevisionHash == "" {
		t.Errorf("the internal state was not restored: %+v", status.Internal)
	}
}
