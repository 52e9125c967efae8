// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/selftest"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/internal/rollout/effect"
)

func eventTables() string {
	var w strings.Builder
	for _, part := range []struct {
		title  string
		events []effect.Explanation
	}{
		{"Events of a Release", effect.EventExplanations()},
		{"Events of the approval gate, in namespace `" + v1alpha2.ProbeNamespace + "`", selftest.Events()},
		{"Events of the receipt keys, in the namespace of the operator", signingkey.Events()},
	} {
		fmt.Fprintf(&w, "\n### %s\n\n| Reason | Meaning |\n|---|---|\n", part.title)
		for _, e := range part.events {
			reason := "`" + e.Reason + "`"
			if effect.IsRoutineEvent(e.Reason) {
				reason += " (routine)"
			}
			fmt.Fprintf(&w, "| %s | %s |\n", reason, summarize(e.Means))
		}
	}
	return w.String()
}
