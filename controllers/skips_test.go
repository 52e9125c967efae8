// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"testing"
	"time"

	"github.com/countersign/countersign/controllers/rollout"
)

// The operator skips an interim decision only within its limit, and always decides again.
func TestSkips(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, tc := range map[string]struct {
		busy          bool
		waited, again time.Duration // again is 0 if it does not skip
	}{
		"calm":                {waited: 30 * time.Millisecond, again: 70 * time.Millisecond},
		"calm, too long":      {waited: 100 * time.Millisecond},
		"busy":                {busy: true, again: time.Second},
		"busy, for a while":   {busy: true, waited: 4 * time.Second, again: 4 * time.Second},
		"busy, near the end":  {busy: true, waited: 25 * time.Second, again: 5 * time.Second},
		"busy, too long":      {busy: true, waited: 30 * time.Second},
		"the clock went back": {busy: true, waited: -time.Second},
	} {
		r := &Reconciler{Now: func() time.Time { return now }, Busy: func(string) bool { return tc.busy }}
		d := rollout.Decision{Interim: rollout.Interim{Since: now.Add(-tc.waited), Calm: 100 * time.Millisecond, Busy: 30 * time.Second}}
		if skips := r.skips("a", &d); skips != (tc.again > 0) || r.wake(d).RequeueAfter != tc.again {
			t.Errorf("%s: it skips: %t, and decides again in %s", name, skips, r.wake(d).RequeueAfter)
		}
		if r.skips("a", &rollout.Decision{}) {
			t.Errorf("%s: it skips a decision that is not interim", name)
		}
	}
}
