// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"strings"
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
	// RefusedBy is a policy that refuses new ones, or empty.
	RefusedBy string
	// Unread says why the list may be incomplete, or is empty.
	Unread string
}

// State is the state of the guard. Other workloads never break it, because they stop no promotion.
func (o *Others) State() string {
	switch {
	case len(o.Names) > 0:
		return StateOpen
	case o.Unread != "":
		return StateUnknown
	}
	return StateIntact
}

// Says is the line of doctor.
func (o *Others) Says() string {
	names := strings.Join(o.Names[:min(len(o.Names), othersShown)], ", ")
	if more := len(o.Names) - othersShown; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	const found = "Namespace %s has Pods that no Release runs: %s. %s"
	switch {
	case names != "" && o.Unread != "":
		return fmt.Sprintf(found, o.Namespace, names, o.Unread)
	case names != "" && o.RefusedBy != "":
		return fmt.Sprintf(found, o.Namespace, names, "They keep running, but ApprovalPolicy "+o.RefusedBy+" refuses their replacements. See docs/application.md")
	case names != "":
		return fmt.Sprintf(found, o.Namespace, names, "They can change without approval. See docs/application.md")
	case o.Unread != "":
		return o.Unread
	case o.RefusedBy != "":
		return fmt.Sprintf("namespace %s has none, and ApprovalPolicy %s refuses them", o.Namespace, o.RefusedBy)
	}
	return fmt.Sprintf("namespace %s has none, and no policy refuses them", o.Namespace)
}

func (c *Checkup) others(g *Gate) {
	if g.Others != nil {
		c.find(GuardOthers, g.Others.State(), "%s", g.Others.Says())
	}
}
