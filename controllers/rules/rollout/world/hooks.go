// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/chart/hook"
)

// Hooks describes the objects that Helm or Argo CD creates before the rest of an apply. World.Spec has the content of the Jobs.
type Hooks struct {
	// InNamespace are all hook Jobs that the operator has stored. OfSteps has the newest one for each step that names a hook.
	InNamespace, OfSteps []hook.Stored
	// Hashes has the hook.Hash of each Job of World.Spec, by the name in its workloadRef.
	Hashes map[string]string
	// Config has the ConfigMaps and Secrets of the spec that are hooks. If the tool has deleted such an object, the value is the
	// Secret that stores it.
	Config map[v1alpha1.ConfigRef]string
	// Writes identifies the creation of each hook that the spec uses.
	Writes map[v1alpha1.ConfigRef]HookWrite
	// Used is the next status.usedHooks.
	Used string
	// AreAhead is true if new hooks have arrived, but the rest of their apply has not. The spec then keeps its earlier hooks.
	AreAhead bool
	// WaitingUntil is when the operator looks again whether these hooks are the only change. It is zero if they are not.
	WaitingUntil time.Time
}

// HookWrite is one creation of a hook by a tool. A tool creates its hooks again in each apply, so the UID changes even if Hash does not.
type HookWrite struct {
	UID, Hash string
	Time      time.Time
}

// hookSources identifies the hook Jobs of the spec, and their content.
//
//guard:i1
func (w *World) hookSources() (sources []v1alpha1.Source) {
	for _, step := range w.Spec.Written.HookSteps() {
		source := v1alpha1.Source{ConfigRef: step.WorkloadRef.Source(), Hash: w.Hooks.Hashes[step.WorkloadRef.Name]}
		if source.Hash != "" && !slices.Contains(sources, source) {
			sources = append(sources, source)
		}
	}
	return sources
}

// OtherWorkload is a Deployment, StatefulSet, DaemonSet or CronJob that belongs to no Release.
type OtherWorkload struct {
	Kind, Name string
	// Application is the Helm release or GitOps application of the workload, such as shop. It is empty if the workload has no mark.
	Application  string
	TemplateHash string
	CreationTime time.Time
}

// Application is the Helm release or GitOps application of a Release.
type Application struct {
	// Name is the Helm release or GitOps application, such as shop. It comes from the Release, or else from the objects in its workloadRefs.
	Name string
	// Workloads are the other workloads with this application. If Name is empty, they are those without one.
	Workloads []OtherWorkload
	// IsRead is true if the operator has looked for them. It does so only while approvers may need them.
	IsRead bool
	// IsIncomplete is true if the namespace has more workloads than the operator reads, so Workloads can lack some.
	IsIncomplete bool
}
