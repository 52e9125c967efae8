// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"testing"
	"time"
)

// A quorum without any requirements must not count as complete. Evaluate never asks for this, so
// the test calls isComplete directly.
func TestEmptyQuorumIsNotComplete(t *testing.T) {
	b := newBallot(nil, Subject{Digest: "d", Authors: []string{"dev"}, AuthorsKnown: true}, nil)
	b.classifyVotes()
	if b.assignApprovers(time.Time{}).isComplete() {
		t.Error("the quorum is complete without a policy")
	}
	if (Verdict{}).Outcome == Approved {
		t.Error("the zero verdict approves")
	}
}
