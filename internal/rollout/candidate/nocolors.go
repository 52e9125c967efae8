// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/text/wording"
)

// prepareWithoutColors prepares the candidate of a Release without colors. It has no Pods to test.
// So it is ready as soon as it has a digest, and the ReleaseIndex has the Release, which protects its workers.
//
//guard:i19
func (c *State) prepareWithoutColors() {
	cand := c.Status
	cand.Size = v1alpha1.FullSize
	cand.ProgressTime = nil
	if cand.Digest == "" && c.matchesSpec() {
		c.refreshDigest()
	}

	copyNamesAreFree := c.out.EnsureConfigCopies(cand.Config)
	isReady := copyNamesAreFree && cand.Digest != "" && !c.in.NotInIndex
	if !isReady || cand.TestTime != nil {
		return
	}
	cand.ReadyTime = c.in.TimestampPtr()
	cand.TestTime = c.in.TimestampPtr()
	message := fmt.Sprintf("Revision %d (%s) is ready. It starts after its promotion",
		cand.RevisionNumber, wording.ShortDigest(cand.Digest))
	c.out.RecordEvent(effect.EventChecksPassed, text.Sentences(message, c.in.IrreversibleWarning()))
}
