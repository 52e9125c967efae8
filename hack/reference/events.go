// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/keys"
	"github.com/countersign/countersign/controllers/rollout"
	"github.com/countersign/countersign/controllers/selftest"
)

func eventsPage(w io.Writer) error {
	fmt.Fprint(w, `# Events

<!-- Generated from controllers/rollout/catalogue.go by make generate. -->

This page is for people who watch Releases or set up notifications. It explains each event of Countersign and what to do about it.

The operator sends an event once for each decision, after it has recorded the decision. The message of an event has the details and, where one helps, the next command. Look into events of type Warning.

The API server deletes events after some time. The operator's log keeps them longer.

<!-- not run: it shows what happens to have happened -->
`+"```"+`
kubectl events -n NAMESPACE --for release/NAME
kubectl get events -A --field-selector reason=RolledBack
`+"```"+`
`)
	for _, part := range []struct {
		title  string
		events []rollout.Explanation
	}{
		{"Events of a Release", rollout.Catalogue()},
		{"Events of the approval gate, in namespace `" + v1alpha1.ProbeNamespace + "`", selftest.Events()},
		{"Events of the receipt keys, in the namespace of the operator", keys.Events()},
	} {
		fmt.Fprintf(w, "\n## %s\n\n| reason | meaning | what to do |\n|---|---|---|\n", part.title)
		for _, e := range part.events {
			if rollout.Routine(e.Reason) {
				e.Means += " Only the log and the notifications have this event."
			}
			fmt.Fprintf(w, "| `%s` | %s | %s |\n", e.Reason, e.Means, e.Next)
		}
	}
	return nil
}
