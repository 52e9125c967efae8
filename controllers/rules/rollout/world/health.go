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
	// Failed is true if one is not ready by its own fault. FailedRepeatedly ignores a Pod that has crashed only once.
	Failed, FailedRepeatedly bool
	// Recovering is true if one has crashed a moment ago. Starting names one that has yet to become ready.
	Recovering  bool
	StartingPod string
	// CrashLoops is true if one is in a crash loop. Hangs is true if one did not become ready in time.
	CrashLoops, StartTimedOut bool
	// Trouble is what Kubernetes says about them, or empty. Initializes says which init container has not finished.
	Trouble, InitMessage string
	// ValidUntil is when time alone changes the result, or zero.
	ValidUntil time.Time
}

// HealthOf judges the Pods of a color or of a worker that have its newest template. Each Pod has startSeconds to become
// ready. Crashes from which a Pod recovered before since do not count.
//
//guard:i11
func (w *World) HealthOf(of Deployment, startSeconds int32, since time.Time) (h Health) {
	passed := func(deadline time.Time) bool {
		if !w.HasPassed(deadline) {
			h.ValidUntil = approval.Earliest(h.ValidUntil, deadline)
		}
		return w.HasPassed(deadline)
	}
	for _, pod := range of.Pods {
		if pod.Terminating || pod.Ended || pod.RevisionHash != of.RevisionHash {
			continue
		}
		recovers := pod.Crashes > 0 && pod.RestartTime.After(since) && !passed(pod.RestartTime.Add(recoveryTime))
		if pod.InitContainer != "" {
			h.InitMessage = "its init container " + pod.InitContainer + " has not finished"
		}
		if !pod.StartTime.IsZero() {
			h.StartingPod, h.StartTimedOut = cmp.Or(h.StartingPod, pod.Name), passed(w.DeadlineAfter(pod.StartTime, startSeconds)) || h.StartTimedOut
		}
		h.Ready, h.Recovering, h.Trouble = h.Ready || pod.Ready, h.Recovering || recovers, cmp.Or(h.Trouble, pod.Trouble)
		h.Failed, h.FailedRepeatedly = h.Failed || pod.Failed, h.FailedRepeatedly || pod.Failed && pod.Crashes != 1
		h.CrashLoops = h.CrashLoops || pod.Crashes >= crashLimit && (pod.Failed || recovers)
	}
	if h.Trouble == "" && of.Trouble != "" {
		h.Trouble = "Kubernetes cannot create its Pods: " + of.Trouble
	}
	return h
}

// IsUnsteady reports whether a Pod has yet to show that it can run.
func (h Health) IsUnsteady() bool { return h.Failed || h.Recovering || h.StartingPod != "" }
