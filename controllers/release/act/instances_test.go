// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/act"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

const pinnedImage = "shop@sha256:1111111111111111111111111111111111111111111111111111111111111111"

func podOf(o client.Object) *corev1.PodTemplateSpec {
	switch o := o.(type) {
	case *batchv1.Job:
		return &o.Spec.Template
	case *batchv1.CronJob:
		return &o.Spec.JobTemplate.Spec.Template
	}
	return &o.(*appsv1.Deployment).Spec.Template
}

// admitWith passes the Actor's writes through an admission controller.
func (c *cluster) admitWith(admit func(client.Object) error) {
	c.actor.Client = interceptor.NewClient(c.WithWatch, interceptor.Funcs{
		Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if err := admit(o); err != nil {
				return err
			}
			o.SetUID("u")
			o.SetGeneration(1)
			return w.Create(ctx, o, opts...)
		},
		Patch: func(ctx context.Context, w client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			stored := o.DeepCopyObject().(client.Object)
			if err := errors.Join(w.Get(ctx, client.ObjectKeyFromObject(o), stored), dryRunPatch(ctx, w, o, p)); err != nil {
				return err
			}
			if err := admit(o); err != nil || slices.Contains(opts, client.PatchOption(client.DryRunAll)) {
				return err
			}
			o.SetResourceVersion(stored.GetResourceVersion())
			return w.Update(ctx, o)
		},
	})
}

func admitAll(client.Object) error { return nil }

// injectOptions requires the label team, and turns the label or annotation options into an argument.
func injectOptions(o client.Object) error {
	if o.GetLabels()["team"] == "" {
		return apierrors.NewBadRequest("the label team is required")
	}
	if options := o.GetLabels()["options"] + o.GetAnnotations()["options"]; options != "" {
		podOf(o).Spec.Containers[0].Args = []string{options}
	}
	return nil
}

func removeDigest(o client.Object) error {
	podOf(o).Spec.Containers[0].Image = "mirror/shop:latest"
	return nil
}

func withOptions() propagation.Metadata {
	return propagation.Metadata{
		Labels:      map[string]string{"team": "sales", "cost": "7", "options": "evil"},
		Annotations: map[string]string{"options": "evil"},
	}
}

func pinnedTemplate() corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: pinnedImage}}}}
}

// apply writes approved content to a slot. Generation 0 creates the object.
func apply(slot v1alpha2.Slot, generation int64, metadata propagation.Metadata) effect.Action {
	if !slot.IsInPlace() {
		return effect.ApplyDeployment{Slot: slot, Generation: generation, Template: pinnedTemplate(), Metadata: metadata}
	}
	write := effect.ApplyInPlace{Seen: effect.SeenInstance{Slot: slot}, Content: &v1alpha2.Workload{Kind: slot.Kind}, Metadata: metadata}
	*write.Content.Pod() = pinnedTemplate()
	if generation > 0 {
		write.Seen = effect.SeenInstance{Slot: slot, UID: "u", Epoch: "0", Generation: generation}
	}
	return write
}

func forEachSlot(t *testing.T, test func(*cluster, v1alpha2.Slot)) {
	slots := []v1alpha2.Slot{blueSlot, {Kind: v1alpha2.Deployment, Workload: "mail"}, {Kind: v1alpha2.CronJobKind, Workload: "report"}}
	for _, slot := range slots {
		t.Run(slot.String(), func(t *testing.T) {
			c := newCluster(t)
			c.admitWith(admitAll)
			test(c, slot)
		})
	}
}

func (c *cluster) instance(slot v1alpha2.Slot) client.Object {
	if slot.Kind == v1alpha2.CronJobKind {
		return get[batchv1.CronJob](c, slot.ObjectName())
	}
	return get[appsv1.Deployment](c, slot.ObjectName())
}

// wantsAllButOptions checks that an object has only the harmless part of withOptions, and that its Pods have none of it.
func (c *cluster) wantsAllButOptions(o client.Object) {
	c.Helper()
	if pod := podOf(o); len(pod.Spec.Containers[0].Args) > 0 || pod.Labels["cost"] != "" {
		c.Errorf("inherited metadata has changed the Pods of %s: %+v", o.GetName(), pod)
	}
	if have := o.GetLabels(); have["cost"] != "7" || have["options"]+o.GetAnnotations()["options"] != "" {
		c.Errorf("%s has %v and %v", o.GetName(), have, o.GetAnnotations())
	}
}

func TestCreationOmitsKeysWithAnEffect(t *testing.T) {
	forEachSlot(t, func(c *cluster, slot v1alpha2.Slot) {
		c.admitWith(injectOptions)
		c.must(release(), apply(slot, 0, withOptions()))
		created := c.instance(slot)
		c.wantsAllButOptions(created)
		if created.GetAnnotations()[propagation.Annotation] != withOptions().Stamp() {
			c.Error("the operator would try the omitted keys again")
		}
		if c.actor.Written[slot].Stored != world.StoredHash(slot, created) {
			c.Error("the operator would take its own write for drift")
		}
	})
}

func TestNewMetadataOmitsKeysWithAnEffect(t *testing.T) {
	forEachSlot(t, func(c *cluster, slot v1alpha2.Slot) {
		c.must(release(), apply(slot, 0, propagation.Metadata{}))
		c.admitWith(injectOptions)
		c.must(release(), effect.InheritMetadata{Slot: slot, Metadata: withOptions()})
		c.wantsAllButOptions(c.instance(slot))
	})
}

func TestAnUpdateRemovesKeysThatHaveGainedAnEffect(t *testing.T) {
	forEachSlot(t, func(c *cluster, slot v1alpha2.Slot) {
		c.must(release(), apply(slot, 0, withOptions()))
		c.admitWith(injectOptions)
		c.must(release(), apply(slot, 1, withOptions()))
		c.wantsAllButOptions(c.instance(slot))
	})
}

func TestARestartRemovesKeysThatHaveGainedAnEffect(t *testing.T) {
	c := newCluster(t)
	c.admitWith(admitAll)
	c.must(release(), apply(blueSlot, 0, withOptions()))
	c.admitWith(injectOptions)
	c.must(release(), effect.Restart{Slot: blueSlot, Generation: 1, Mark: 7})
	c.wantsAllButOptions(c.instance(blueSlot))
}

func TestMetadataWaitsIfAnyWriteWouldRestartPods(t *testing.T) {
	forEachSlot(t, func(c *cluster, slot v1alpha2.Slot) {
		c.must(release(), apply(slot, 0, propagation.Metadata{}))
		before := c.instance(slot).GetResourceVersion()
		c.admitWith(func(o client.Object) error {
			podOf(o).Spec.PriorityClassName = "new"
			return nil
		})
		c.must(release(), effect.InheritMetadata{Slot: slot, Metadata: withOptions()})
		if after := c.instance(slot); after.GetResourceVersion() != before {
			c.Errorf("it wrote %+v", after)
		}
	})
}

func TestApprovedContentKeepsItsImageDigests(t *testing.T) {
	forEachSlot(t, func(c *cluster, slot v1alpha2.Slot) {
		for generation := range int64(2) {
			write := apply(slot, generation, propagation.Metadata{})
			c.admitWith(removeDigest)
			if err := c.carry(release(), write); !act.IsDenied(err) || !strings.Contains(err.Error(), "removes the digest") {
				c.Errorf("generation %d: got %v", generation, err)
			}
			if generation == 0 {
				c.admitWith(admitAll)
				c.must(release(), write)
			}
		}
		if image := podOf(c.instance(slot)).Spec.Containers[0].Image; image != pinnedImage {
			c.Errorf("it runs %s", image)
		}
	})
}

func TestACandidateReportsALostImageDigest(t *testing.T) {
	c := newCluster(t)
	c.admitWith(removeDigest)
	c.must(release(), effect.ApplyDeployment{Slot: blueSlot, RevisionNumber: 1, Template: pinnedTemplate(), Metadata: withOptions()})
	if written := c.actor.Written[blueSlot]; written.LostDigest != "app" {
		t.Errorf("it records %+v", written)
	}
}
