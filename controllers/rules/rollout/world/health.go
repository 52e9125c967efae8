// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/controllers/rules/approval"
)

// A Pod without a readiness probe is ready between two crashes. So a Pod that has crashed counts as healthy only when it
// has run for recoveryTime. Until then, crashLimit crashes are a crash loop.
const (
	crashLimit   = 3
	recoveryTime = 30 * time.Second
)

// Health is what Pods show about their workload. A count of ready Pods could not distinguish an eviction from a crash.
type Health struct {
	// Ready is true if one of them works.
	Ready bool
	// Failed is true if one is not ready by its own fault. FailsAgain ignores a Pod that has crashed only once.
	Failed, FailsAgain bool
	// Recovers is true if one has crashed a moment ago. Starting names one that has yet to become ready.
	Recovers bool
	Starting string
	// Loops is true if one is in a crash loop. Hangs is true if one did not become ready in time.
	Loops, Hangs bool
	// Trouble is what Kubernetes says about them, or empty. Initializes says which init container has not finished.
	Trouble, Initializes string
	// Until is when time alone changes the result, or zero.
	Until time.Time
}

// Health judges the Pods of a color or of a worker that have its newest template. Each Pod has startSeconds to become
// ready. Crashes from which a Pod recovered before since do not count.
//
//guard:i11
func (w *World) Health(of Workload, startSeconds int32, since time.Time) (h Health) {
	passed := func(deadline time.Time) bool {
		if !w.Passed(deadline) {
			h.Until = approval.Earliest(h.Until, deadline)
		}
		return w.Passed(deadline)
	}
	for _, pod := range of.Pods {
		if pod.Terminating || pod.Ended || pod.RevisionHash != of.RevisionHash {
			continue
		}
		recovers := pod.Crashes > 0 && pod.RestartTime.After(since) && !passed(pod.RestartTime.Add(recoveryTime))
		if pod.InitContainer != "" {
			h.Initializes = "its init container " + pod.InitContainer + " has not finished"
		}
		if !pod.StartTime.IsZero() {
			h.Starting, h.Hangs = cmp.Or(h.Starting, pod.Name), passed(w.DeadlineAfter(pod.StartTime, startSeconds)) || h.Hangs
		}
		h.Ready, h.Recovers, h.Trouble = h.Ready || pod.Ready, h.Recovers || recovers, cmp.Or(h.Trouble, pod.Trouble)
		h.Failed, h.FailsAgain = h.Failed || pod.Failed, h.FailsAgain || pod.Failed && pod.Crashes != 1
		h.Loops = h.Loops || pod.Crashes >= crashLimit && (pod.Failed || recovers)
	}
	if h.Trouble == "" && of.Trouble != "" {
		h.Trouble = "Kubernetes cannot create its Pods: " + of.Trouble
	}
	return h
}

// Unsteady reports whether a Pod has yet to show that it can run.
func (h Health) Unsteady() bool { return h.Failed || h.Recovers || h.Starting != "" }
