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

// ReportIgnored reports each ignored break-glass request once, and again when the reason changes.
//
//guard:i1
func ReportIgnored(c State, requests []effect.IgnoredRequest) State {
	if c.Status == nil || len(requests)+len(c.Status.Ignored) == 0 {
		return c
	}
	c.unshare()
	st := c.Status
	told := st.Ignored
	st.Ignored = nil
	if st.Digest == "" {
		return c
	}
	for _, i := range requests {
		entry := text.Clip(i.Slot+": "+i.Why, 1024)
		if slices.Contains(st.Ignored, entry) || len(st.Ignored) == maxIgnored {
			continue
		}
		st.Ignored = append(st.Ignored, entry)
		if !slices.Contains(told, entry) {
			c.Note(true, effect.NoticeBreakGlassIgnored, text.Sentences(i.String(), "To remove it: "+c.AnnotateCommand(v1alpha1.BreakGlassPrefix+i.Slot+"-")))
		}
	}
	return c
}
