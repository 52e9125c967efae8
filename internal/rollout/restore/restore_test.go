// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package restore

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestADeletionDoesNotHideWhereTheNewCommitsBegin(t *testing.T) {
	var active v1alpha2.ActiveStatus
	active.Commits = map[string]string{"shop": "c0ffee"}

	for deletions := 1; deletions <= 2; deletions++ {
		memory := &v1alpha2.LeftMemory{Active: active}
		active = v1alpha2.ActiveStatus{}
		active.RevisionStatus = withMemory(active.RevisionStatus, memory)

		if got := active.LatestCommits(); !slices.Equal(got, []string{"c0ffee"}) {
			t.Errorf("after %d deletions, the tickets begin after the commits %q", deletions, got)
		}
		if len(active.Commits) > 0 {
			t.Errorf("after %d deletions, code reviews can promote the next change", deletions)
		}
	}
}
