// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/mirror"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// readPartSource reads the Deployment of a worker or the CronJob in a workloadRef, and adds it to objects. problem says
// why the Release cannot use it.
//
//guard:i19
func (o *Observer) readPartSource(
	ctx context.Context, w *world.World, ref v1alpha1.Reference, objects *resolved.Objects,
) (problem string, err error) {
	object := blank(ref.Kind)
	source, changes, problem, err := o.reference(ctx, &w.Release, ref, object)
	if err != nil {
		return "", err
	}
	if problem == "" {
		objects.AddSource(object)
		w.Config.Changes[ref.ConfigRef] = changes
		switch object := object.(type) {
		case *appsv1.Deployment:
			err = o.oldPods(ctx, object, &source)
		case *batchv1.CronJob:
			if object.Status.LastScheduleTime != nil {
				source.InitialContent = new(resolved.ContentOf(object))
				source.InitialHash = source.Hash
			}
		}
	}
	// Without Services, the Deployment in spec.workloadRef runs as the main worker.
	w.PartSources = append(w.PartSources, world.PartSource{Part: cmp.Or(ref.Part, v1alpha1.MainWorker), Source: source})
	return problem, err
}

// oldPods reads the ReplicaSets of the Deployment of a worker. A paused Deployment gets no new ones, so one empty
// answer is enough for each generation.
func (o *Observer) oldPods(ctx context.Context, d *appsv1.Deployment, source *world.Source) error {
	empty, quiet := v1alpha1.ConfigRef{Kind: "EmptySource", Name: d.Name}, source.PausedByRelease() && source.StatusIsCurrent && mirror.OwnPods(d) == 0
	if _, known := o.Memory.get(d, empty, nil); known && quiet {
		return nil
	}
	serving, err := o.replicaSets(ctx, d, source, nil)
	if serving != nil && bounded(serving.Spec.Template) == nil {
		ran := resolved.ContentOf(d)
		ran.Template = serving.Spec.Template
		source.InitialContent = &ran
		source.InitialHash, _ = digest.SourceHash(ran) // without a canonical form, the revision gets no digest either
	}
	if err == nil && quiet && !source.HasTerminatingReplicaSet && len(source.ReplicaSets) == 0 {
		o.Memory.put(d, empty, Contents{})
	}
	return err
}

// blank returns an empty Deployment or CronJob.
func blank(kind v1alpha1.ConfigKind) client.Object {
	if kind == v1alpha1.CronJobKind {
		return &batchv1.CronJob{}
	}
	return &appsv1.Deployment{}
}
