// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"

	"github.com/countersign/countersign/internal/text/wording"
)

// GuardOthers is the line of doctor about workloads that belong to no Release.
const GuardOthers = "other workloads"

// othersShown is how many workloads a report names.
const othersShown = 10

// Others are the workloads of a namespace whose Pods belong to no Release and have no exception.
type Others struct {
	Namespace string
	// Names are sorted, for example deployment/redis.
	Names []string
	// DeniedBy is a policy that denies new ones, or empty.
	DeniedBy string
	// Unread says why the list may be incomplete, or is empty.
	Unread string
}

// checkUnmanagedWorkloads never fails, because other workloads stop no promotion.
func (c *Checkup) checkUnmanagedWorkloads(o *Others) {
	switch {
	case o == nil:
	case len(o.Names) > 0:
		denied := formatUnlessEmpty(o.DeniedBy, "They keep running, but ApprovalPolicy %s denies their replacements")
		c.addFinding(GuardOthers, StateWarn, "Namespace %s has Pods that no Release runs: %s. %s",
			o.Namespace, wording.Few(o.Names, othersShown),
			cmp.Or(o.Unread, denied, "They can change without approval"))
		c.advise("add them to a Release, or to unmanagedWorkloads.except of an ApprovalPolicy; see docs/user-guide/workloads.md", "")
	case o.Unread != "":
		c.addFinding(GuardOthers, StateWarn, "%s", o.Unread)
	default:
		policy := cmp.Or(formatUnlessEmpty(o.DeniedBy, "ApprovalPolicy %s"), "no policy")
		c.addFinding(GuardOthers, StatePass, "Namespace %s has no Pods outside a Release, and %s denies new ones", o.Namespace, policy)
	}
}
