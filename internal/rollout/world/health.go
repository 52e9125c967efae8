// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/internal/deadlines"
)

// A Pod without a readiness probe is ready between two crashes. So a Pod that has crashed counts as healthy only when it
// has run for recoveryTime. Until then, crashLimit crashes are a crash loop.
const (
	crashLimit   = 3
	recoveryTime = 30 * time.Second
)

// Health is what Pods show about their workload. A count of ready Pods could not distinguish an eviction from a crash.
type Health struct {
	// Ready is true if any Pod is ready.
	Ready bool
	// HasPodAtFault is true if a Pod is not ready by its own fault.
	HasPodAtFault bool
	// HasRepeatedFault is like HasPodAtFault, but ignores a Pod that has crashed exactly once.
	HasRepeatedFault bool
	// Recovering is true if a Pod has crashed a moment ago.
	Recovering bool
	// CrashLoops is true if a Pod is in a crash loop.
	CrashLoops bool
	// StartingPod names a Pod that has yet to become ready, or is empty.
	StartingPod string
	// StartTimedOut is true if a Pod did not become ready in time.
	StartTimedOut bool
	// Trouble is what Kubernetes says about the Pods, or empty.
	Trouble string
	// InitMessage says which init container has not finished, or is empty.
	InitMessage string
	// ValidUntil is when time alone changes the result, or zero.
	ValidUntil time.Time
}

// HealthOf judges the Pods of a Deployment that have its newest template. Each Pod has startSeconds to become
// ready. Crashes from which a Pod recovered before since do not count.
//
// For example, a Pod without a readiness probe crashes for the third time, and runs again at second 100. It is ready at once.
// But it counts as Recovering and as a crash loop until second 130, and that time is ValidUntil.
//
//guard:i11
func (w *World) HealthOf(of *Instance, startSeconds int32, since time.Time) (h Health) {
	passed := func(deadline time.Time) bool {
		if !w.HasPassed(deadline) {
			h.ValidUntil = deadlines.Earliest(h.ValidUntil, deadline)
		}
		return w.HasPassed(deadline)
	}
	for _, pod := range of.Pods {
		if pod.Terminating || pod.Ended || pod.RevisionHash != of.RevisionHash {
			continue
		}
		if pod.InitContainer != "" {
			h.InitMessage = "its init container " + pod.InitContainer + " has not finished"
		}
		h.Trouble = cmp.Or(h.Trouble, pod.Trouble)
		h.Ready = h.Ready || pod.Ready

		if !pod.StartTime.IsZero() {
			h.StartingPod = cmp.Or(h.StartingPod, pod.Name)
			if passed(w.DeadlineAfter(pod.StartTime, startSeconds)) {
				h.StartTimedOut = true
			}
		}
		if pod.Failed {
			h.HasPodAtFault = true
			h.HasRepeatedFault = h.HasRepeatedFault || pod.Crashes != 1
		}

		isRecovering := pod.Crashes > 0 && pod.RestartTime.After(since) && !passed(pod.RestartTime.Add(recoveryTime))
		h.Recovering = h.Recovering || isRecovering
		if pod.Crashes >= crashLimit && (pod.Failed || isRecovering) {
			h.CrashLoops = true
		}
	}
	// Kubernetes replaces an evicted Pod, so these crashes add up across Pods.
	if evictions, last := of.evictionsSince(since); evictions > 0 && !passed(last.Add(recoveryTime)) {
		h.Recovering = true
		h.HasPodAtFault = h.HasPodAtFault || !h.Ready
		h.CrashLoops = h.CrashLoops || evictions >= crashLimit
	}
	if h.Trouble == "" && of.Trouble != "" {
		h.Trouble = "Kubernetes cannot create its Pods: " + of.Trouble
	}
	return h
}

// IsUnsteady reports whether a Pod has yet to show that it can run.
func (h Health) IsUnsteady() bool { return h.HasPodAtFault || h.Recovering || h.StartingPod != "" }

// evictionsSince counts the Pods with the newest template that have exceeded their own limits.
//
//guard:i11
func (d *Instance) evictionsSince(since time.Time) (count int, last time.Time) {
	for _, pod := range d.Pods {
		if pod.RevisionHash != d.RevisionHash || !pod.EvictionTime.After(since) {
			continue
		}
		count++
		if pod.EvictionTime.After(last) {
			last = pod.EvictionTime
		}
	}
	return count, last
}

// The kubelet doubles the delay before each restart of a container, within these bounds.
const (
	firstRestartDelay = 10 * time.Second
	lastRestartDelay  = 5 * time.Minute
)

// TimeToRecover returns how long the Pods can still look unhealthy after the cause of their failure is gone. A Pod that runs needs
// its next readiness probes. A Pod that has crashed also waits for the kubelet, starts, and has to stay up.
//
//guard:i11
func (d *Instance) TimeToRecover() (longest time.Duration) {
	var probing, starting int32
	for _, c := range slices.Concat(d.Template.Spec.InitContainers, d.Template.Spec.Containers) {
		readiness := cmp.Or(c.ReadinessProbe, &corev1.Probe{})
		startup := cmp.Or(c.StartupProbe, &corev1.Probe{})
		probing = max(probing, readiness.PeriodSeconds*max(readiness.SuccessThreshold, 1)+readiness.TimeoutSeconds)
		starting = max(starting, readiness.InitialDelaySeconds, startup.InitialDelaySeconds+startup.PeriodSeconds*startup.FailureThreshold)
	}
	for _, pod := range d.Pods {
		switch {
		case pod.Terminating || pod.Ended:
		case pod.Crashes > 0 && pod.Ready:
			longest = max(longest, recoveryTime)
		case pod.Crashes > 0:
			restartDelay := min(firstRestartDelay<<min(pod.Crashes-1, 10), lastRestartDelay)
			longest = max(longest, restartDelay+Seconds(starting+probing)+recoveryTime)
		case !pod.Ready:
			longest = max(longest, Seconds(probing))
		}
	}
	return longest
}
