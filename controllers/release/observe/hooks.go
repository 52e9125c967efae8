// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/chart/hook"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
	"github.com/countersign/countersign/controllers/rules/revision/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Hooks arrive before the rest of their apply, and helm rollback does not send them again. So the newest hooks do not always belong
// to the other objects. While these other objects are those of a known revision, the spec keeps the hooks of that revision:
//
//	what happens                                     Deployment  newest hook  the spec has
//	v1 is active                                     v1          v1           v1
//	helm upgrade creates its hook                    v1          v2           v1, so there is no candidate
//	it applies the Deployment                        v2          v2           v2
//	people promote v2, and run helm rollback         v1          v2           v1, which is a rollback
//	an upgrade changes nothing but the hook          v1          v1b          v1
//	no other object follows within hookDelay         v1          v1b          v1 with the hook v1b, a candidate
//
// status.usedHooks tells the fourth row from the last one.

// hookDelay is how long a tool may take from the end of its last hook to its other objects.
const hookDelay = 30 * time.Second

// hookPoll is how often the operator looks whether the later hooks of an apply have ended.
const hookPoll = 10 * time.Second

// readHooks adds the newest hook Job of each step to objects. problems says why the Release cannot use some of them.
//
//guard:i20
func (o *Observer) readHooks(ctx context.Context, w *world.World, objects *resolved.Objects) (problems []string, err error) {
	w.Hooks = world.Hooks{
		Hashes: map[string]string{},
		Config: map[v1alpha1.ConfigRef]string{},
		Writes: map[v1alpha1.ConfigRef]world.HookWrite{},
		Used:   w.Release.Status.UsedHooks,
	}
	objects.Hooks = map[string]v1alpha1.StepJob{}
	if w.Hooks.InNamespace, err = caches.StoredHooks(ctx, o.Client, w.Release.Namespace); err != nil {
		return nil, err
	}

	for _, step := range w.Release.Spec.HookSteps() {
		i := hook.Newest(w.Hooks.InNamespace, step.WorkloadRef)
		if i < 0 {
			continue
		}
		stored := w.Hooks.InNamespace[i]
		contents, err := o.readHookJob(ctx, w.Release.Namespace, stored)
		switch {
		case isPermanentError(err):
			problems = append(problems, fmt.Sprintf("The operator cannot read hook %s: %v", stored.Job, err))
			continue
		case err != nil:
			return nil, err
		case stored.Problem != "":
			problems = append(problems, stored.Problem)
		}

		ref := step.WorkloadRef.Source()
		objects.Hooks[ref.Name] = contents.job
		w.Hooks.Hashes[ref.Name] = contents.hash
		w.Hooks.OfSteps = append(w.Hooks.OfSteps, stored)
		w.Config.Changes[ref] = contents.changes
		w.Hooks.Writes[ref] = world.HookWrite{UID: stored.UID, Hash: contents.hash, Time: stored.Time}
	}
	return problems, nil
}

// readHookJob returns the content, the hash and the signed author of a stored Job.
//
//guard:i6
func (o *Observer) readHookJob(ctx context.Context, namespace string, stored hook.Stored) (Contents, error) {
	memoryKey := objectKey{namespace, v1alpha1.ConfigRef{Kind: v1alpha1.JobKind, Name: stored.Job}}
	if known, has := o.Memory.getVersion(memoryKey, stored.UID); has && known.scope == o.scope {
		return known, nil
	}

	secret := &corev1.Secret{}
	if err := o.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: stored.SecretName()}, secret); err != nil {
		if apierrors.IsNotFound(err) { // The cache is late, which is no fault of the spec.
			return Contents{}, fmt.Errorf("hook %s has just been replaced", stored.Job)
		}
		return Contents{}, err
	}
	job, err := hook.ReadJob(secret)
	if err == nil {
		err = checkSize(job.Spec.Template)
	}
	contents := Contents{scope: o.scope}
	if err == nil {
		contents.job, err = hook.Content(job)
	}
	if err != nil {
		return Contents{}, apierrors.NewBadRequest(err.Error())
	}

	contents.hash = hook.Hash(contents.job)
	contents.changes = o.Verifier.ConfigChanges(o.scope, v1alpha1.JobKind, job, contents.hash)
	isUnsigned := job.Annotations[v1alpha1.ConfigAuthorsAnnotation] == ""
	if string(job.UID) == stored.UID && (isUnsigned || len(contents.changes) > 0) { // the keys may not be loaded yet
		o.Memory.putVersion(memoryKey, stored.UID, contents)
	}
	return contents, nil
}

// readContentsOfHook is readContents for a ConfigMap or Secret that only a stored hook still has.
func (o *Observer) readContentsOfHook(
	ctx context.Context, namespace string, stored hook.Stored, source configcopy.Source,
) (Contents, error) {
	memoryKey := objectKey{namespace, v1alpha1.ConfigRef{Kind: "Hook" + source.Kind, Name: source.Name}}
	if known, has := o.Memory.getVersion(memoryKey, stored.UID); has && known.scope == o.scope && known.knowsKeys(source.Keys) {
		return known, nil
	}

	object := caches.BlankConfig(namespace, source.ConfigRef)
	if err := caches.GetConfig(ctx, o.Live, source.ConfigRef, stored.SecretName(), object); err != nil {
		return Contents{}, err
	}
	contents, err := o.describeData(object, source.Keys)
	if err == nil {
		o.Memory.putVersion(memoryKey, stored.UID, contents)
	}
	return contents, err
}

// readNewestRevision completes the revision of the spec. It takes the newest hooks, unless they belong to another apply.
//
//guard:i1
func (o *Observer) readNewestRevision(ctx context.Context, w *world.World) error {
	if err := o.readConfigAndHashRevision(ctx, w, nil); err != nil {
		return err
	}
	if len(w.Hooks.Writes) == 0 && len(w.Spec.Written.HookSteps()) == 0 {
		w.Hooks.Used = ""
		return nil
	}

	id, lastWrite := identifyHookWrites(w.Hooks.Writes)
	areNew := id != w.Release.Status.UsedHooks
	earlier, err := o.findRevisionWithOtherHooks(ctx, w)
	switch {
	case err != nil:
		return err
	case earlier == nil:
		w.Hooks.Used = id
	case !areNew:
		*w = *earlier
		return nil
	default:
		isOver, lookAgainAt := o.applyIsOver(ctx, w, earlier, lastWrite)
		if !isOver {
			*w = *earlier
			w.Hooks.AreAhead = true
			w.Hooks.WaitingUntil = lookAgainAt
			return nil
		}
		// The hooks count as used only when the status has their candidate.
	}
	beginChangesAtCreation(w)
	return nil
}

// identifyHookWrites returns a value for status.usedHooks, and the time of the last write.
func identifyHookWrites(writes map[v1alpha1.ConfigRef]world.HookWrite) (id string, last time.Time) {
	sum := sha256.New()
	for _, ref := range sortedRefs(sets.KeySet(writes)) {
		write := writes[ref]
		_, _ = fmt.Fprintln(sum, write.UID, write.Hash) // a hash never returns an error
		if write.Time.After(last) {
			last = write.Time
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:8]), last
}

// findRevisionWithOtherHooks returns the World with the hooks of a known revision, if only these hooks separate that revision from
// the spec. It returns nil if there is no such revision, or if a known revision has the newest hooks too.
//
//guard:i1
func (o *Observer) findRevisionWithOtherHooks(ctx context.Context, w *world.World) (*world.World, error) {
	status := &w.Release.Status
	var known []*v1alpha1.RevisionStatus
	if cand := status.Candidate; cand != nil {
		known = append(known, &v1alpha1.RevisionStatus{Digest: cand.Digest, RevisionHash: cand.RevisionHash})
	}
	known = append(known, status.PromotedRevisions()...)
	if slices.ContainsFunc(known, func(one *v1alpha1.RevisionStatus) bool { return one.RevisionHash == w.RevisionHash }) {
		return nil, nil
	}

	for _, one := range known {
		stored := w.StoredRevision(one.Digest)
		if stored == nil || stored.SpecHash != w.SpecHash {
			continue
		}
		earlier, err := o.withHooksOf(ctx, *w, &stored.Revision)
		if err != nil || earlier.RevisionHash == one.RevisionHash {
			return earlier, err
		}
	}
	return nil, nil
}

// withHooksOf returns a World whose spec has the hook Jobs of a revision, and its ConfigMaps and Secrets that are hooks.
//
//guard:i1
func (o *Observer) withHooksOf(ctx context.Context, w world.World, earlier *revision.Revision) (*world.World, error) {
	w.Spec.Hooks = earlier.Hooks
	w.Hooks.Hashes = map[string]string{}
	w.Hooks.Config = maps.Clone(w.Hooks.Config)
	w.Hooks.Writes = maps.Clone(w.Hooks.Writes)
	w.Config.Changes = maps.Clone(w.Config.Changes)
	hashes := map[v1alpha1.ConfigRef]string{}
	for _, source := range earlier.Sources {
		if source.Kind == v1alpha1.JobKind {
			w.Hooks.Hashes[source.Name] = source.Hash
			hashes[source.ConfigRef] = source.Hash
		}
	}
	var kept []v1alpha1.ConfigCopy
	for _, c := range earlier.Config {
		ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}
		_, isHook := w.Hooks.Config[ref]
		if isHook || !slices.ContainsFunc(w.Config.Wanted, isCopyOf(c.Kind, c.Name)) {
			kept = append(kept, c)
			hashes[ref] = c.Hash
		}
	}

	err := o.readConfigAndHashRevision(ctx, &w, kept)

	// The receipts are those of the newest hooks. The status already has the authors of these earlier ones.
	cand := w.Release.Status.Candidate
	authorIsUnknown := cand != nil && cand.RevisionHash == w.RevisionHash && cand.UnknownAuthor != nil
	for ref, hash := range hashes {
		w.Config.Changes[ref] = []configcopy.Change{{Hash: hash, HasNoAuthor: true}}
		if authorIsUnknown && cand.UnknownAuthor.Kind == ref.Kind && cand.UnknownAuthor.Name == ref.Name {
			w.Config.Changes[ref] = nil
		}
		if _, isHook := w.Hooks.Config[ref]; !isHook && ref.Kind != v1alpha1.JobKind {
			w.Hooks.Config[ref] = ""
		}
	}
	beginChangesAtCreation(&w)
	return &w, err
}

// A tool deletes a hook and creates it again, so its receipts never reach back to the data of an earlier revision. Its creator has
// written all of it, though. beginChangesAtCreation adds the earlier data before that creation, so that nobody counts as missing.
//
//guard:i6
func beginChangesAtCreation(w *world.World) {
	status := &w.Release.Status
	var earlier []v1alpha1.Source
	addRevision := func(sources []v1alpha1.Source, config []v1alpha1.ConfigCopy) {
		earlier = append(earlier, sources...)
		for _, c := range config {
			earlier = append(earlier, v1alpha1.Source{ConfigRef: v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}, Hash: c.Hash})
		}
	}
	for _, promoted := range status.PromotedRevisions() {
		addRevision(promoted.Sources, promoted.Config)
	}
	if cand := status.Candidate; cand != nil {
		addRevision(cand.Sources, cand.Config)
	}

	for _, source := range earlier {
		changes := w.Config.Changes[source.ConfigRef]
		if _, isHook := w.Hooks.Writes[source.ConfigRef]; isHook && len(changes) > 0 {
			w.Config.Changes[source.ConfigRef] = append([]configcopy.Change{{Hash: source.Hash, HasNoAuthor: true}}, changes...)
		}
	}
}

// applyIsOver reports whether new hooks are the only change of their apply. If that is still open, it says when to look again. An apply
// has failed if one of its hooks has, or if its hook has a new version of the application's image that no workload has got.
func (o *Observer) applyIsOver(ctx context.Context, w, earlier *world.World, lastWrite time.Time) (isOver bool, lookAgainAt time.Time) {
	if !w.HasPassed(lastWrite.Add(hookDelay)) {
		return false, lastWrite.Add(hookDelay)
	}

	// Hooks that no step names can run for minutes.
	for _, stored := range w.Hooks.InNamespace {
		if !stored.Ran || stored.Time.Before(lastWrite) {
			continue
		}
		job := &batchv1.Job{}
		err := o.Live.Get(ctx, client.ObjectKey{Namespace: w.Release.Namespace, Name: stored.Job}, job)
		result := jobOf(&w.Release, job, nil)
		switch {
		case apierrors.IsNotFound(err):
		case err != nil || !result.Done:
			return false, w.Now.Add(hookPoll)
		case !result.Succeeded:
			return false, time.Time{}
		case job.Status.CompletionTime != nil && !w.HasPassed(job.Status.CompletionTime.Add(hookDelay)):
			return false, job.Status.CompletionTime.Add(hookDelay)
		}
	}
	lacksItsCode := hook.ImageWithOtherTag(w.Spec) != "" && hook.ImageWithOtherTag(earlier.Spec) == ""
	return !lacksItsCode, time.Time{}
}
