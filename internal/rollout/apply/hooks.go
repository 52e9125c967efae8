// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hook"
)

// hookWrites returns the creation of each hook that the spec uses: the Jobs that it references, and their ConfigMaps and Secrets. They
// are sorted by kind and name.
func hookWrites(w *world.World) (writes []world.HookWrite) {
	byObject := map[v1alpha2.ConfigRef]world.HookWrite{}
	for name, write := range w.Hooks.Writes {
		byObject[v1alpha2.ConfigRef{Kind: v1alpha2.JobKind, Name: name}] = write
	}
	for ref, original := range w.Originals {
		if original.Hook != nil {
			byObject[ref] = *original.Hook
		}
	}
	for _, ref := range slices.SortedFunc(maps.Keys(byObject), v1alpha2.ConfigRef.Compare) {
		writes = append(writes, byObject[ref])
	}
	return writes
}

// identify returns the value of status.usedHooks for some hooks.
func identify(writes []world.HookWrite) string {
	sum := sha256.New()
	for _, write := range writes {
		_, _ = fmt.Fprintln(sum, write.UID, write.Hash) // a hash never returns an error
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

func lastWriteTime(writes []world.HookWrite) (last time.Time) {
	for _, write := range writes {
		if write.Time.After(last) {
			last = write.Time
		}
	}
	return last
}

// HooksToWatch names the Jobs that Choose needs in w.Hooks.Runs. An apply can have more hooks than spec.prePromotionJobs references. They
// run normally, which can take minutes, and the deployment tool writes the other objects only afterward. The result is usually
// empty.
func HooksToWatch(w *world.World) (jobs []string) {
	writes := hookWrites(w)
	lastWrite := lastWriteTime(writes)
	areNew := len(writes) > 0 && identify(writes) != w.Release.Status.UsedHooks
	if !areNew || !w.HasPassed(lastWrite.Add(hookDelay)) {
		return nil
	}
	for _, stored := range w.Hooks.InNamespace {
		isOfOtherChart := stored.Application != "" && w.Application.Name != "" && stored.Application != w.Application.Name
		delaysApply := stored.Ran && !stored.IsOrdinary
		if delaysApply && !stored.Time.Before(lastWrite) && !isOfOtherChart {
			jobs = append(jobs, stored.Job)
		}
	}
	return jobs
}

// hooksSettleAt returns until when the rest of an apply can follow its new hooks. If that time has passed, the hooks are its only change.
// newest has the new hooks, and earlier has those of a known revision.
//
// An apply has failed if one of its hooks has, or if its hook has a new version of the application's image that no workload has got.
// A hook that gets the version of the workloads completes an apply. Waiting would let people promote them with the earlier migration.
func hooksSettleAt(w *world.World, newest, earlier world.Newest) (settlesAt time.Time, hasFailed bool) {
	hasOtherTag := hook.ImageWithOtherTag(newest.Spec) != ""
	hadOtherTag := hook.ImageWithOtherTag(earlier.Spec) != ""
	if hadOtherTag && !hasOtherTag {
		return w.Now, false
	}

	settlesAt = lastWriteTime(hookWrites(w)).Add(hookDelay)
	for _, run := range w.Hooks.Runs {
		switch {
		case !run.Done:
			return w.Now.Add(hookPoll), false
		case !run.Succeeded:
			return time.Time{}, true
		case run.CompletionTime.Add(hookDelay).After(settlesAt):
			settlesAt = run.CompletionTime.Add(hookDelay)
		}
	}

	lacksItsCode := hasOtherTag && !hadOtherTag
	if lacksItsCode && w.HasPassed(settlesAt) {
		return time.Time{}, true
	}
	return settlesAt, false
}
