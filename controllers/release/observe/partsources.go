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
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/mirror"
)

// readPartSource reads the Deployment of a worker or the CronJob in a workloadRef, and adds it to objects. problem says
// why the Release cannot use it.
//
//guard:i19
func (o *Observer) readPartSource(
	ctx context.Context, w *world.World, ref v1alpha1.Reference, objects *resolved.Objects,
) (problem string, err error) {
	object := emptySource(ref.Kind)
	source, changes, problem, err := o.readSource(ctx, w, ref, object)
	if err != nil {
		return "", err
	}
	if problem == "" {
		objects.AddSource(object)
		w.Changes[ref.ConfigRef] = changes
		switch object := object.(type) {
		case *appsv1.Deployment:
			err = o.readWorkerReplicaSets(ctx, w, object, &source)
		case *batchv1.CronJob:
			if object.Status.LastScheduleTime != nil {
				source.InitialContent = new(resolved.ContentOf(object))
				source.InitialHash = source.Hash
				source.InitialPodsAreMissing = object.Status.LastSuccessfulTime == nil
			}
		}
	}
	// Without colors, the Deployment in spec.workloadRef runs as the main worker.
	w.PartSources = append(w.PartSources, world.PartSource{Part: cmp.Or(ref.Part, v1alpha1.MainWorker), Source: source})
	return problem, err
}

// readWorkerReplicaSets reads the ReplicaSets of the Deployment in the workloadRef of a worker. A paused Deployment gets no
// new ReplicaSets. So if the API server has none, the Memory keeps that answer for this generation of the Deployment.
func (o *Observer) readWorkerReplicaSets(ctx context.Context, w *world.World, deployment *appsv1.Deployment, source *world.Source) error {
	isPausedWithoutPods := source.PausedByRelease() && source.StatusIsCurrent && mirror.OwnPods(deployment) == 0
	_, hadNoReplicaSets := o.Memory.workersWithoutReplicaSets.get(keyOf(deployment), versionOf(deployment))
	if hadNoReplicaSets && isPausedWithoutPods {
		return nil
	}

	serving, err := o.readReplicaSets(ctx, deployment, source, nil)
	if serving != nil && w.Release.Status.Active == nil {
		err = o.takeTemplateFromPods(ctx, serving)
	}
	if serving != nil && checkSize(serving.Spec.Template) == nil {
		content := resolved.ContentOf(deployment)
		content.Template = serving.Spec.Template
		source.InitialContent = &content
		source.InitialPodsAreMissing = serving.Status.Replicas == 0
		source.InitialHash, _ = digest.SourceHash(content) // without a canonical form, the revision gets no digest either
	}
	hasNoReplicaSets := !source.HasTerminatingReplicaSet && len(source.ReplicaSets) == 0
	if err == nil && isPausedWithoutPods && hasNoReplicaSets {
		o.Memory.workersWithoutReplicaSets.put(keyOf(deployment), versionOf(deployment), struct{}{})
	}
	return err
}

// emptySource returns an empty Deployment or CronJob.
func emptySource(kind v1alpha1.ConfigKind) client.Object {
	if kind == v1alpha1.CronJobKind {
		return &batchv1.CronJob{}
	}
	return &appsv1.Deployment{}
}
