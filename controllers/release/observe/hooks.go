// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hook"
)

// readHooks adds the newest hook Job of each jobRef to objects. problems says why the Release cannot use some of them.
func (o *Observer) readHooks(ctx context.Context, w *world.World, objects *resolved.Objects) (problems []string, err error) {
	w.Hooks.Writes = map[string]world.HookWrite{}
	objects.Hooks = map[string]v1alpha2.JobSpec{}
	if w.Hooks.InNamespace, err = caches.StoredHooks(ctx, o.Client, w.Release.Namespace); err != nil {
		return nil, err
	}

	if w.IsDeleting() && len(w.Hooks.InNamespace) > 0 {
		if w.Hooks.OfOtherReleases, err = caches.HookRefsIn(ctx, o.Client, w.Release.Namespace); err != nil {
			return nil, err
		}
	}
	for _, use := range w.Release.Spec.HookUses() {
		i := hook.Newest(w.Hooks.InNamespace, use.JobRef)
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

		ref := use.JobRef.Source()
		objects.Hooks[ref.Name] = contents.job
		w.Hooks.Referenced = append(w.Hooks.Referenced, stored)
		w.Changes[ref] = contents.changes
		w.UIDs[ref] = stored.UID
		w.Hooks.Writes[ref.Name] = world.HookWrite{UID: stored.UID, Hash: contents.hash, Time: stored.Time}
	}
	return problems, nil
}

// hookJob is the content of a stored Job, with its hash and its signed author.
type hookJob struct {
	signedContent
	job v1alpha2.JobSpec
}

// readHookJob reads a stored Job once.
func (o *Observer) readHookJob(ctx context.Context, namespace string, stored hook.Stored) (hookJob, error) {
	memoryKey := objectKey{namespace, string(v1alpha2.JobKind), stored.Job}
	if known, has := o.Memory.hookJobs.get(memoryKey, o.trust+stored.UID); has {
		return known, nil
	}

	secret := &corev1.Secret{}
	if err := o.Live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: stored.SecretName()}, secret); err != nil {
		if apierrors.IsNotFound(err) { // The cache is late, which is no fault of the spec.
			return hookJob{}, fmt.Errorf("hook %s has just been replaced", stored.Job)
		}
		return hookJob{}, err
	}
	job, err := hook.ReadJob(secret)
	if err == nil {
		err = checkSize(job.Spec.Template)
	}
	contents := hookJob{}
	if err == nil {
		contents.job, err = hook.Content(job)
	}
	if err != nil {
		return hookJob{}, apierrors.NewBadRequest(err.Error())
	}

	contents.hash = hook.Hash(contents.job)
	contents.changes = o.Verifier.ConfigChanges(o.audience, v1alpha2.JobKind, job, contents.hash)
	if string(job.UID) == stored.UID {
		o.Memory.hookJobs.put(memoryKey, o.trust+stored.UID, contents)
	}
	return contents, nil
}

// readDataOfHook is readData for a ConfigMap or Secret that only a stored hook still has.
func (o *Observer) readDataOfHook(
	ctx context.Context, namespace string, stored hook.Stored, source configcopy.Source,
) (configData, error) {
	memoryKey := objectKey{namespace, string(source.Kind), source.Name}
	if known, has := o.Memory.configOfHooks.get(memoryKey, o.trust+stored.UID); has && known.knowsKeys(source.Keys) {
		return known, nil
	}

	object := caches.BlankConfig(namespace, source.ConfigRef)
	if err := caches.GetConfig(ctx, o.Live, source.ConfigRef, stored.SecretName(), object); err != nil {
		return configData{}, err
	}
	contents, err := o.describeData(object, source.Keys)
	if err == nil {
		o.Memory.configOfHooks.put(memoryKey, o.trust+stored.UID, contents)
	}
	return contents, err
}

// readHookRuns reads the hook Jobs that a tool can still wait for. A tool deletes a hook only when it no longer waits for it.
func (o *Observer) readHookRuns(ctx context.Context, w *world.World) error {
	for _, name := range apply.HooksToWatch(w) {
		job := &batchv1.Job{}
		err := o.Live.Get(ctx, client.ObjectKey{Namespace: w.Release.Namespace, Name: name}, job)
		if apierrors.IsNotFound(err) {
			continue
		}

		// After another error, the Job is empty, and so counts as running. A rollback must not wait for this read.
		result := jobOf(&w.Release, job, nil)
		run := world.HookRun{Done: result.Done, Succeeded: result.Succeeded}
		if job.Status.CompletionTime != nil {
			run.CompletionTime = job.Status.CompletionTime.Time
		}
		w.Hooks.Runs = append(w.Hooks.Runs, run)
	}
	return nil
}
