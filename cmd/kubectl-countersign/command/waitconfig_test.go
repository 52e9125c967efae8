// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// A first installation has no snapshots yet, and its last write can be the Secret that the status still misses.
func TestWaitLetsTheOperatorFindAMissingObject(t *testing.T) {
	for name, c := range map[string]struct {
		reason string
		waited time.Duration
		want   bool
	}{
		"right after the apply": {v1alpha2.ReasonObjectMissing, 0, true},
		"it is still missing":   {v1alpha2.ReasonObjectMissing, configDelay, false},
		"another fault":         {v1alpha2.ReasonInvalidSpec, 0, false},
	} {
		stalled := metav1.Condition{Type: v1alpha2.ConditionStalled, Status: metav1.ConditionTrue, Reason: c.reason}
		status := &v1alpha2.ReleaseStatus{Conditions: []metav1.Condition{stalled}}
		if got := new(followedRevision).mayLackConfig(t.Context(), status, time.Now().Add(-c.waited)); got != c.want {
			t.Errorf("%s: wait goes on is %t", name, got)
		}
	}
}
