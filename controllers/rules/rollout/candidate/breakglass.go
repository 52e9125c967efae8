// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
)

// maxIgnored is the limit of the status. There are as many slots.
const maxIgnored = 8

// reportIgnored reports each ignored break-glass request once, and again when the reason changes.
//
//guard:i1
func (c *State) reportIgnored(requests []effect.IgnoredRequest) {
	if c.Status == nil || len(requests)+len(c.Status.Ignored) == 0 {
		return
	}
	st := c.Status
	told := st.Ignored
	st.Ignored = nil
	if st.Digest == "" {
		return
	}
	for _, i := range requests {
		entry := text.Clip(i.Slot+": "+i.Why, 1024)
		if slices.Contains(st.Ignored, entry) || len(st.Ignored) == maxIgnored {
			continue
		}
		st.Ignored = append(st.Ignored, entry)
		if !slices.Contains(told, entry) {
			c.out.RecordWarningEvent(effect.EventBreakGlassIgnored, text.Sentences(i.String(), "To remove it: "+c.in.AnnotateCommand(v1alpha1.BreakGlassPrefix+i.Slot+"-")))
		}
	}
}
