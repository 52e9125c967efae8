// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/mirror"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// partSources reads the objects in the workloadRefs of workers and CronJobs, and puts their content into the Release of the
// World. problems say which of them the Release cannot use.
//
//guard:i19
func (o *Observer) partSources(ctx context.Context, w *world.World) (problems []string, err error) {
	spec := w.Spec()
	spec.Workers, spec.CronJobs = slices.Clone(spec.Workers), slices.Clone(spec.CronJobs) // the caller keeps its Release
	for _, ref := range spec.References() {
		if ref.Part == "" {
			continue
		}
		object := blank(ref.Kind)
		source, changes, problem, err := o.reference(ctx, &w.Release, ref, object)
		if err != nil {
			return nil, err
		}
		if problem != "" {
			problems, w.PartSources = append(problems, problem), append(w.PartSources, world.PartSource{Part: ref.Part, Source: source})
			continue
		}
		content := digest.SourceContent(object)
		switch spec.SetPart(ref.Part, content); object := object.(type) {
		case *appsv1.Deployment:
			worker := &spec.Workers[slices.IndexFunc(spec.Workers, func(w v1alpha1.Worker) bool { return w.Name == ref.Part })]
			worker.Replicas = cmp.Or(worker.Replicas, object.Spec.Replicas)
			if err := o.oldPods(ctx, object, &source); err != nil {
				return nil, err
			}
		case *batchv1.CronJob:
			if object.Status.LastScheduleTime != nil {
				source.Ran, source.RanHash = &content, source.Hash
			}
			if source.Paused && object.Annotations[v1alpha1.ScheduledAnnotation] == "" {
				spec.CronJobs[slices.IndexFunc(spec.CronJobs, func(c v1alpha1.CronJob) bool { return c.Name == ref.Part })].Suspend = new(true)
			}
		}
		w.Config.Changes[ref.ConfigRef], w.PartSources = changes, append(w.PartSources, world.PartSource{Part: ref.Part, Source: source})
	}
	return problems, nil
}

// oldPods reads the ReplicaSets of the Deployment of a worker. A paused Deployment gets no new ones, so one empty
// answer is enough for each generation.
func (o *Observer) oldPods(ctx context.Context, d *appsv1.Deployment, source *world.Source) error {
	empty, quiet := v1alpha1.ConfigRef{Kind: "EmptySource", Name: d.Name}, source.Held() && source.Settled && mirror.OwnPods(d) == 0
	if _, known := o.Memory.get(d, empty, nil); known && quiet {
		return nil
	}
	serving, err := o.replicaSets(ctx, d, source, nil)
	if serving != nil && bounded(serving.Spec.Template) == nil {
		ran := digest.SourceContent(d)
		ran.Template = serving.Spec.Template
		source.Ran = &ran
		source.RanHash, _ = digest.SourceHash(ran) // without a canonical form, the revision gets no digest either
	}
	if err == nil && quiet && !source.Ending && len(source.ReplicaSets) == 0 {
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
