// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
)

// Health says how well the active revision serves. It does not depend on the progress of a candidate.
type Health string

// Values of Health.
const (
	Healthy Health = "Healthy"
	// Degraded means that the revision serves, but has failed a check or lacks Pods.
	Degraded     Health = "Degraded"
	Unavailable  Health = "Unavailable"
	ScaledToZero Health = "Scaled to zero"
	NotReleased  Health = "Not released"
	// HealthUnknown means that the operator has not reported on the revision.
	HealthUnknown Health = "Unknown"
)

// Level is the weight of the health.
func (h Health) Level() Level {
	return map[Health]Level{Healthy: good, Degraded: doubtful, Unavailable: bad}[h]
}

// IsBad reports whether users may be affected.
func (h Health) IsBad() bool { return h == Degraded || h == Unavailable }

// health needs only the Release. With PodCounts, it also notices single Pods that are not ready.
func (w *World) health() Health {
	status := w.status()
	available := meta.IsStatusConditionTrue(status.Conditions, v1alpha2.ConditionAvailable)
	active := status.Active
	switch {
	case active == nil && available: // the adopted Pods
		return Healthy
	case active == nil:
		return NotReleased
	case isUnavailable(status):
		return Unavailable
	case active.FailureTime != nil || active.Failed != "" || w.activeLacksPods() || seesEarlierErrors(status):
		return Degraded
	case available:
		return Healthy
	case meta.IsStatusConditionFalse(status.Conditions, v1alpha2.ConditionAvailable):
		return ScaledToZero
	}
	return HealthUnknown
}

func (w *World) activeLacksPods() bool {
	status := w.status()
	lacksPods := func(slot v1alpha2.Slot) bool { return w.PodCounts[slot].Ready < w.PodCounts[slot].Replicas }
	hasFault := func(workload v1alpha2.InPlaceStatus) bool {
		return workload.Message != "" && workload.AvailableReplicas < workload.Replicas
	}
	return slices.ContainsFunc(EnvironmentOf(&status.Active.RevisionStatus), lacksPods) ||
		slices.ContainsFunc(status.InPlaceWorkloads, hasFault)
}
