// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hook"
)

// maxKnownRuns and maxKnownImages limit the size of the status.
const (
	maxKnownRuns   = 8
	maxKnownImages = 64
)

// KnownHooks returns status.knownHooks. The tools create the hooks of an apply first, so the webhook has to recognize those of a
// rollback before anything else shows that it is one.
func KnownHooks(w *world.World) *v1alpha2.KnownHooks {
	status := &w.Release.Status
	digests := []string{status.AdoptedDigest}
	for _, promoted := range status.PromotedRevisions() {
		digests = append(digests, promoted.Digest)
	}
	if status.RolledBack != nil {
		digests = append(digests, status.RolledBack.Digest)
	}

	jobRefs := sets.New[string]()
	immediate := sets.New[string]()
	images := sets.New[string]()
	runs := unnamedRuns(w)
	for _, digest := range digests {
		stored := w.StoredRevision(digest)
		if stored == nil {
			continue
		}
		if digest != status.AdoptedDigest { // the entries of that revision are unapproved
			immediate.Insert(stored.Spec.ImmediateHooks...)
			for _, use := range (*v1alpha2.ReleaseSpec)(&stored.Spec).HookUses() {
				jobRefs.Insert(use.JobRef.Name)
			}
		}
		if len(runs) == 0 {
			continue
		}
		for _, image := range imageref.All(stored.ResolvedSpec(), nil) {
			withoutPin, _, _ := strings.Cut(image, "@")
			images.Insert(image, withoutPin)
		}
	}
	if len(jobRefs)+len(immediate)+len(runs) == 0 {
		return nil
	}
	return &v1alpha2.KnownHooks{
		JobRefs:   slices.Sorted(maps.Keys(jobRefs)),
		Immediate: slices.Sorted(maps.Keys(immediate)),
		Images:    slices.Sorted(maps.Keys(images))[:min(len(images), maxKnownImages)],
		Runs:      runs,
	}
}

// unnamedRuns returns the latest runs of the pre-upgrade hooks that may belong to the application, and that the spec does not name.
func unnamedRuns(w *world.World) (runs []v1alpha2.HookRun) {
	spec := &w.Release.Spec
	all := slices.Clone(w.Hooks.InNamespace)
	slices.SortStableFunc(all, func(a, b hook.Stored) int { return b.Time.Compare(a.Time) })
	for _, stored := range all {
		isOfOtherChart := stored.Application != "" && w.Application.Name != "" && stored.Application != w.Application.Name
		isNamed := spec.UseOfHook(stored.Job) != nil || hook.IsImmediate(spec, stored.Job)
		hasRun := stored.Ran && stored.Run != nil && stored.Run.Hash != ""
		if hasRun && !isOfOtherChart && !isNamed && len(runs) < maxKnownRuns {
			runs = append(runs, *stored.Run)
		}
	}
	return runs
}
