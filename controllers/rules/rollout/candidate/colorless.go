// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// prepareColorless prepares a candidate of a Release without Services. Nothing of it runs before the promotion,
// so it is ready as soon as it has a digest, and the guards know the Release.
//
//guard:i19
func (c *State) prepareColorless() {
	st := c.Status
	st.Size, st.ProgressTime = v1alpha1.FullSize, nil
	if st.Digest == "" && st.RevisionHash == c.in.RevisionHash {
		c.refreshDigest()
	}
	if !c.out.EnsureConfigCopies(st.Config) || st.Digest == "" || st.TestTime != nil || c.in.NotInIndex {
		return
	}
	st.ReadyTime, st.TestTime = c.in.TimestampPtr(), c.in.TimestampPtr()
	c.out.RecordEvent(effect.EventChecksPassed, text.Sentences(
		fmt.Sprintf("Revision %d (%s) is ready. It starts after its promotion", st.RevisionNumber, text.Short(st.Digest)), c.in.IrreversibleWarning()))
}
