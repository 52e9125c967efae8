// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/restart"
)

// Source is a Deployment from which a Release takes its Pod template. The operator pauses it. Kubernetes creates no
// ReplicaSet for a paused Deployment, so it runs nothing once the operator has deleted the old ones.
type Source struct {
	// TemplateSource is the zero value if the Deployment is missing or unusable. World.Problems then says why.
	v1alpha1.TemplateSource
	Generation int64
	// Gone is true if the Deployment does not exist.
	Gone bool
	// Labeled is true when it has v1alpha1.TemplateOfLabel with the name of the Release.
	Labeled, Paused bool
	// Settled is true when Kubernetes has seen its newest spec.
	Settled bool
	// RollsOut is true while it has Pods of another template.
	RollsOut bool
	// RestartRequest is the last request to restart its Pods.
	RestartRequest restart.Request
	// Recreates is true if its strategy is Recreate.
	Recreates bool
	// ReplicaSets are read while it may have some. Those without Pods come first.
	ReplicaSets []ReplicaSet
}

// ReplicaSet is a ReplicaSet of a Source.
type ReplicaSet struct {
	Name, UID, TemplateHash string
	Replicas                int32
	// OfColor is true if it has the label of a Release. That happens only after a restore.
	OfColor bool
}

// Held reports whether the operator has paused the Deployment.
func (s Source) Held() bool { return s.Labeled && s.Paused }

// RunsItsTemplate reports whether the Deployment has Pods, and would start no others if somebody resumed it.
//
//guard:i17
func (s Source) RunsItsTemplate() (runs bool) {
	for _, set := range s.ReplicaSets {
		if set.Replicas > 0 && set.TemplateHash != s.Hash {
			return false
		}
		runs = runs || set.Replicas > 0
	}
	return runs
}

// AwaitsAdoption reports whether the Source can still start Pods. Until then, it is not known which of them serve.
func (w *World) AwaitsAdoption() bool {
	st := &w.Release.Status
	return w.Source.Name != "" && st.Active == nil && (!w.Source.Held() || !w.Source.Settled && (st.Adopted == nil || st.Adopted.Name != w.Source.Name))
}

// Uninstalled reports whether the Source and all Services are gone, as after the uninstall of a chart that does not
// contain the Release. No request can then reach a Pod.
//
//guard:i2
func (w *World) Uninstalled() bool {
	stays := func(svc Service) bool { return svc.Exists || w.NeedsCreation(w.Release.Status.Active, &svc) }
	return w.Source.Gone && len(w.Orphaned) == 0 && !slices.ContainsFunc(w.Services, stays)
}
