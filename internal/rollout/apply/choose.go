// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Choose returns what the newest revision consists of. It starts from w.Newest, in which package observe has put only the spec as
// written, with the newest hooks. The caller replaces w.Newest by the result.
//
// That spec is usually the answer. But hooks arrive before the rest of their apply, and helm rollback does not send them again. So the
// newest hooks do not always belong to the other objects. While these other objects are those of a known revision, the newest
// revision keeps the hooks of that revision:
//
//	what happens                                     Deployment  newest hook  the newest revision has
//	v1 is active                                     v1          v1           v1
//	helm upgrade creates its hook                    v1          v2           v1, so there is no candidate
//	it applies the Deployment                        v2          v2           v2
//	people promote v2, and run helm rollback         v1          v2           v1, which is a rollback
//	an upgrade changes nothing but the hook          v1          v1b          v1
//	no other object follows within hookDelay         v1          v1b          v1 with the hook v1b, a candidate
//
// status.usedHooks tells the fourth row from the last one.
func Choose(w *world.World) world.Newest {
	written := w.Newest
	written.Apply = world.Apply{HookHashes: map[string]string{}}
	for name, write := range w.Hooks.Writes {
		written.Apply.HookHashes[name] = write.Hash
	}

	if restored, isRestored := withJobsOfRollbackTarget(w, written); isRestored {
		return restored
	}
	return chooseHooks(w, withConfig(w, written, nil))
}

// withConfig completes a spec with its ConfigMaps and Secrets, and with its hash. kept are the copies that it has instead of the
// current data.
func withConfig(w *world.World, newest world.Newest, kept []v1alpha2.ConfigSnapshot) world.Newest {
	view := *w
	view.Newest = newest
	content := view.NewestRevision()
	content.Config = kept

	sources, live := configcopy.Split(newest.Spec)
	if len(newest.Apply.Kept) > 0 {
		// Package observe has looked only for the keys that the newest hooks use, so skip that test. The earlier hooks count only if
		// the spec then has the hash of their revision, and the same data has the same keys.
		for i := range sources {
			sources[i].Keys = nil
		}
	}
	newest.Config = world.Config{Live: live}
	newest.Config.Wanted, newest.Config.Missing = ResolveCopies(w, content, sources)
	view.Newest = newest
	content = view.NewestRevision()
	newest.RevisionHash = content.Hash()
	return newest
}

// chooseHooks returns a spec as it is, or with the hooks of the known revision that its other objects belong to.
func chooseHooks(w *world.World, newest world.Newest) world.Newest {
	writes := hookWrites(w)
	if len(writes) == 0 && len(newest.Spec.Written.HookUses()) == 0 {
		return newest
	}
	id := identify(writes)
	earlier, differsOnlyInHooks := findRevisionWithOtherHooks(w, newest)
	if !differsOnlyInHooks {
		newest.Apply.UsedHooks = id
		return newest
	}

	// The new hooks count as used only when the status has their candidate.
	used := w.Release.Status.UsedHooks
	newest.Apply.UsedHooks = used
	earlier.Apply.UsedHooks = used
	if id == used || onlyLacksJobs(newest.Apply, earlier.Apply) {
		return earlier
	}
	settlesAt, hasFailed := hooksSettleAt(w, newest, earlier)
	if !hasFailed && w.HasPassed(settlesAt) {
		return newest
	}
	earlier.Apply.HooksAreAhead = true
	earlier.Apply.SettlesAt = settlesAt
	return earlier
}

// onlyLacksJobs reports whether some hook Jobs of a known revision are gone, and no Job is new. No apply has that effect. It happens if
// the Release is deleted and recreated, because the operator does not store a hook that no jobRef names.
func onlyLacksJobs(newest, earlier world.Apply) bool {
	for name, hash := range newest.HookHashes {
		if earlier.HookHashes[name] != hash {
			return false
		}
	}
	return len(newest.HookHashes) < len(earlier.HookHashes)
}

// findRevisionWithOtherHooks returns a spec with the hooks of a known revision, if only these hooks separate it from that revision. It
// finds nothing if a known revision has the newest hooks too.
func findRevisionWithOtherHooks(w *world.World, newest world.Newest) (earlier world.Newest, found bool) {
	status := &w.Release.Status
	var known []*v1alpha2.RevisionStatus
	if cand := status.Candidate; cand != nil {
		known = append(known, &v1alpha2.RevisionStatus{Digest: cand.Digest, RevisionHash: cand.RevisionHash})
	}
	known = append(known, status.PromotedRevisions()...)
	if slices.ContainsFunc(known, func(one *v1alpha2.RevisionStatus) bool { return one.RevisionHash == newest.RevisionHash }) {
		return world.Newest{}, false
	}

	for _, one := range known {
		stored := w.StoredRevision(one.Digest)
		if stored == nil {
			continue
		}
		earlier = withHooksOf(w, newest, &stored.Revision)
		if earlier.RevisionHash == one.RevisionHash {
			return earlier, true
		}
	}
	return world.Newest{}, false
}

// withHooksOf returns a spec with the hook Jobs of a known revision. It also takes those ConfigMaps and Secrets from that revision that
// are hooks, or that only the earlier Jobs use.
func withHooksOf(w *world.World, newest world.Newest, known *revision.Revision) world.Newest {
	newest.Spec = newest.Spec.WithHooks(maps.Clone(known.Hooks))
	newest.Apply = world.Apply{HookHashes: map[string]string{}}
	for _, source := range known.Sources {
		if source.Kind == v1alpha2.JobKind {
			newest.Apply.HookHashes[source.Name] = source.Hash
			newest.Apply.Kept = append(newest.Apply.Kept, source.ConfigRef)
		}
	}

	var kept []v1alpha2.ConfigSnapshot
	for _, c := range known.Config {
		original, isUsed := w.Originals[c.Original()]
		if !isUsed || original.Hook != nil {
			kept = append(kept, c)
			newest.Apply.Kept = append(newest.Apply.Kept, c.Original())
		}
	}
	return withConfig(w, newest, kept)
}

// If the Release is not in the chart, helm rollback restores the other objects, but leaves the pre-promotion Jobs in the Release. A
// rollback runs no Jobs, so they must not turn the previous revision into a candidate. withJobsOfRollbackTarget returns a spec with
// the Jobs of the previous revision, if nothing else differs from that revision.
//
// For example, v1 has no pre-promotion Jobs, and the active revision v2 added the Job migrate. After helm rollback, the Deployment is
// that of v1, and the Release is still that of v2. The result then has no Jobs, and the SpecHash and RevisionHash of v1.
//
// The same goes for the entries that people add to the Release in the cluster after the webhook has denied a hook. No manifest has
// them, so no rollback removes them. A jobRef whose hook has arrived is meant to run.
func withJobsOfRollbackTarget(w *world.World, written world.Newest) (restored world.Newest, isRestored bool) {
	status := &w.Release.Status
	if status.Active == nil {
		return world.Newest{}, false
	}

	// The rollback leaves the revision from, and restores the revision to. It may already have happened.
	from := &status.Active.RevisionStatus
	to := w.StoredRevision(status.RollbackTarget())
	if status.RolledBack != nil {
		from = &status.RolledBack.RevisionStatus
		to = w.StoredRevision(status.Active.Digest)
	}
	if to == nil {
		return world.Newest{}, false
	}
	releaseIsUnchanged := from.SpecHash == written.SpecHash || hasOnlyLeftovers(written, w.StoredRevision(from.Digest))
	hasLeftovers := to.SpecHash != written.SpecHash && (releaseIsUnchanged || hasOnlyLeftovers(written, to))
	if !hasLeftovers || !rollbackRestoresObjects(w, from, &to.Revision) {
		return world.Newest{}, false
	}

	written.Spec.Written.PrePromotionJobs = to.Spec.PrePromotionJobs
	written.Spec.Written.ImmediateHooks = to.Spec.ImmediateHooks
	written.SpecHash, _ = digest.SpecHash(written.Spec.Written) // an empty hash matches no revision
	restored = withHooksOf(w, written, &to.Revision)
	restored.Apply.UsedHooks = status.UsedHooks
	return restored, restored.RevisionHash == to.Hash()
}

// hasOnlyLeftovers reports whether a spec is that of a revision, except for spec.immediateHooks and for jobRefs whose hook never came.
func hasOnlyLeftovers(written world.Newest, of *revision.Stored) bool {
	if of == nil {
		return false
	}
	spec := written.Spec.Written
	spec.ImmediateHooks = of.Spec.ImmediateHooks
	spec.PrePromotionJobs = slices.DeleteFunc(slices.Clone(spec.PrePromotionJobs), func(job v1alpha2.PrePromotionJob) bool {
		hasSameName := func(other v1alpha2.PrePromotionJob) bool { return other.Name == job.Name }
		if job.JobRef == nil || slices.ContainsFunc(of.Spec.PrePromotionJobs, hasSameName) {
			return false
		}
		_, hasArrived := written.Spec.Hooks[job.JobRef.Name]
		return !hasArrived
	})
	if len(spec.PrePromotionJobs) == len(written.Spec.Written.PrePromotionJobs) &&
		slices.Equal(spec.ImmediateHooks, written.Spec.Written.ImmediateHooks) {
		return false // This is the usual case, and saves a hash.
	}
	hash, _ := digest.SpecHash(spec) // an empty hash matches no revision
	return hash == of.SpecHash
}

// rollbackRestoresObjects reports whether helm rollback would change anything that a revision consists of. It sends no hooks. If only
// the pre-promotion Jobs separate two revisions, the objects fit both of them, and so do not show a rollback.
func rollbackRestoresObjects(w *world.World, from *v1alpha2.RevisionStatus, to *revision.Revision) bool {
	isOtherSource := func(source v1alpha2.Source) bool {
		return !w.IsHook(source.ConfigRef) && !slices.Contains(from.Sources, source)
	}
	isOtherConfig := func(c v1alpha2.ConfigSnapshot) bool {
		return !w.IsHook(c.Original()) && !slices.Contains(from.Config, c)
	}
	stored := w.StoredRevision(from.Digest)
	hasOtherPorts := stored != nil && !equality.Semantic.DeepEqual(stored.Services, to.Services)
	return slices.ContainsFunc(to.Sources, isOtherSource) || slices.ContainsFunc(to.Config, isOtherConfig) || hasOtherPorts
}
