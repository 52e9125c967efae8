// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"strconv"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/revision/placement"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// keptReplicaSets is the revisionHistoryLimit of a Deployment. An old ReplicaSet can be that of a candidate which nobody
// approved, and Kubernetes scales it up if a paused Deployment loses its newest one. Rollbacks need none, because they
// use the other color. Kubernetes deletes them when a rollout is complete, and a promotion waits for that too.
const keptReplicaSets = 0

// buildDeployment returns the Deployment of a color.
//
//guard:i9
func buildDeployment(rel *v1alpha1.Release, m effect.ApplyDeployment) *appsv1.Deployment {
	labels := selectorOf(rel.Name, string(m.Color))
	template := m.Template.DeepCopy()
	template.Labels = servicespec.Join(template.Labels, labels)
	template.Labels[v1alpha1.RevisionLabel] = m.RevisionHash
	template.Labels[v1alpha1.RoutableLabel] = "true"
	label := func(c v1alpha1.Color) string {
		return v1alpha1.ShortName(rel.Name, rel.Name, "-"+string(c), v1alpha1.MaxName)
	}
	placement.Separate(template, label(m.Color), label(m.Color.Other()))
	if m.Restarts > 0 {
		annotateWithNumber(template, v1alpha1.RestartsAnnotation, m.Restarts)
	}
	strategy := rollingUpdate("0%")
	if m.EndOld {
		strategy = rollingUpdate("100%")
	}
	d := &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: rel.Namespace, Name: world.DeploymentName(rel.Name, m.Color), Labels: inheritedLabels(rel, nil, labels),
		},
		Spec: appsv1.DeploymentSpec{
			Replicas: &m.Replicas, Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: *template,
			MinReadySeconds: m.MinReadySeconds, RevisionHistoryLimit: new(int32(keptReplicaSets)), Strategy: strategy,
		},
	}
	if m.ProgressDeadlineSeconds > m.MinReadySeconds {
		d.Spec.ProgressDeadlineSeconds = &m.ProgressDeadlineSeconds
	}
	return d
}

// rollingUpdate returns the strategy that starts all new Pods at once. Until they are ready, the given part of
// the old ones can be missing.
func rollingUpdate(missing string) appsv1.DeploymentStrategy {
	surge := intstr.FromString("100%")
	unavailable := intstr.FromString(missing)
	return appsv1.DeploymentStrategy{
		Type:          appsv1.RollingUpdateDeploymentStrategyType,
		RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: &surge, MaxUnavailable: &unavailable},
	}
}

func (a *Actor) applyDeployment(ctx context.Context, rel *v1alpha1.Release, m effect.ApplyDeployment) error {
	want := buildDeployment(rel, m)
	metav1.SetMetaDataAnnotation(&want.Spec.Template.ObjectMeta, v1alpha1.OriginAnnotation, digest.Origin(string(rel.UID)))
	annotateWithNumber(&want.Spec.Template, v1alpha1.WrittenAnnotation, a.Now().UnixMicro())
	listApprovedKeys(&want.Spec.Template)
	if m.Generation == 0 {
		var err error
		if want.OwnerReferences, err = a.ownersOfRelease(ctx, rel); err != nil {
			return err
		}
		m.Metadata.WriteTo(want)
		sent := want.Spec.Template.DeepCopy()
		if err := a.Client.Create(ctx, want); err != nil {
			return fmt.Errorf("create Deployment %s/%s: %w", want.Namespace, want.Name, err)
		}
		return a.rememberTemplateWrite(m, sent, &want.Spec.Template)
	}
	return a.replaceSpec(ctx, rel, m, func(spec *appsv1.DeploymentSpec) {
		want.Spec.Selector = spec.Selector
		*spec = want.Spec
	})
}

// rememberTemplateWrite records what admission made of a template.
func (a *Actor) rememberTemplateWrite(m effect.ApplyDeployment, sent, stored *corev1.PodTemplateSpec) error {
	before, err := digest.TemplateHash(*sent)
	if err != nil {
		return err
	}
	after, err := digest.TemplateHash(*stored)
	if err != nil {
		return err
	}
	a.Written[m.Color] = world.TemplateWrite{
		Sent:           before,
		Stored:         after,
		LostDigest:     imageref.LostDigest(sent.Spec, stored.Spec),
		Digest:         m.Digest,
		RevisionNumber: m.RevisionNumber,
		Time:           a.Now(),
	}
	return nil
}

// scaleDeployment uses the scale subresource, because other admission controllers can change the template with each write of
// the Deployment itself. The subresource has no generation, so the patch tests the resourceVersion.
//
//guard:i9
func (a *Actor) scaleDeployment(ctx context.Context, rel *v1alpha1.Release, s effect.Scale) error {
	d := blankDeployment(rel, s.Color)
	if s.Resume {
		return a.patch(ctx, d, unchangedSpec(rel, s.Generation).Set(s.Replicas, "spec", "replicas").Set(false, "spec", "paused"))
	}
	patch := merge{"metadata": map[string]any{"resourceVersion": s.ResourceVersion}, "spec": map[string]any{"replicas": s.Replicas}}
	scale := &autoscalingv1.Scale{}
	d.ResourceVersion = s.ResourceVersion // the client reads it after the write, but the answer goes to scale
	err := a.Client.SubResource("scale").Patch(ctx, d, patch, client.WithSubResourceBody(scale))
	LogWrite(ctx, "patch", "Deployment/"+d.Name+"/scale", err)
	if err != nil {
		return fmt.Errorf("scale Deployment %s/%s: %w", d.Namespace, d.Name, err)
	}
	if scale.ResourceVersion != s.ResourceVersion {
		a.Outdated = append(a.Outdated, s.ResourceVersion)
	}
	return nil
}

// restartDeployment changes an annotation of the template. The Deployment then replaces its Pods.
func (a *Actor) restartDeployment(ctx context.Context, rel *v1alpha1.Release, r effect.Restart) error {
	return a.replaceSpec(ctx, rel, effect.ApplyDeployment{Color: r.Color, Generation: r.Generation}, func(spec *appsv1.DeploymentSpec) {
		spec.Strategy = rollingUpdate("0%")
		if r.Number > 0 {
			annotateWithNumber(&spec.Template, v1alpha1.RestartsAnnotation, r.Number)
		}
		if r.Requested > 0 {
			annotateWithNumber(&spec.Template, v1alpha1.WrittenAnnotation, max(r.Requested, a.Now().UnixMicro()))
		}
	})
}

// replaceSpec changes the spec of a color's Deployment, and returns a conflict if the spec has
// changed since the decision.
//
//guard:i9
func (a *Actor) replaceSpec(
	ctx context.Context, rel *v1alpha1.Release, m effect.ApplyDeployment, change func(*appsv1.DeploymentSpec),
) error {
	d := blankDeployment(rel, m.Color)
	if err := a.Client.Get(ctx, client.ObjectKeyFromObject(d), d); err != nil {
		return fmt.Errorf("get Deployment %s/%s: %w", d.Namespace, d.Name, err)
	}
	if d.Generation != m.Generation {
		return ChangedError("Deployment " + d.Name)
	}
	change(&d.Spec)
	sent := d.Spec.DeepCopy()
	patch := unchangedSpec(rel, m.Generation)
	if d.UID != "" { // a Deployment that was created again counts its generations from the start
		patch = patch.Test(d.UID, "metadata", "uid")
	}
	patch = patch.Set(sent, "spec")
	if m.RevisionNumber > 0 {
		var err error
		if patch, err = a.withMetadata(ctx, rel, m, patch); err != nil {
			return err
		}
	}
	if err := a.patch(ctx, d, patch); err != nil {
		return err
	}
	return a.rememberTemplateWrite(m, &sent.Template, &d.Spec.Template)
}

// unchangedSpec returns a patch that fails if the Deployment no longer belongs to the Release, or if
// its spec has changed. It does not test the resourceVersion, because that changes with the
// status of each Pod.
func unchangedSpec(rel *v1alpha1.Release, generation int64) Patch {
	return Patch{}.Test(rel.Name, "metadata", "labels", v1alpha1.ReleaseLabel).Test(generation, "metadata", "generation")
}

func blankDeployment(rel *v1alpha1.Release, c v1alpha1.Color) *appsv1.Deployment {
	return &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: world.DeploymentName(rel.Name, c)}}
}

func annotateWithNumber(template *corev1.PodTemplateSpec, key string, number int64) {
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, key, strconv.FormatInt(number, 10))
}

func (a *Actor) setFinalizer(ctx context.Context, rel *v1alpha1.Release, present bool) error {
	next := rel.DeepCopy()
	p := sameRelease(rel).Test(rel.Finalizers, "metadata", "finalizers")
	if present {
		controllerutil.AddFinalizer(next, v1alpha1.Finalizer)
		p = p.Test(nil, "metadata", "deletionTimestamp")
	} else {
		controllerutil.RemoveFinalizer(next, v1alpha1.Finalizer)
	}
	return a.patchRelease(ctx, rel, p.Set(next.Finalizers, "metadata", "finalizers"))
}
