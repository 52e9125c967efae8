// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/types"
)

// autoscaler has a metric that this cluster does not serve. Without metrics, the
// HorizontalPodAutoscaler still scales the Release to at least minReplicas, through its scale
// subresource.
const autoscaler = `
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {namespace: NAMESPACE, name: shop}
spec:
  scaleTargetRef: {apiVersion: countersign.dev/v1alpha1, kind: Release, name: shop}
  minReplicas: REPLICAS
  maxReplicas: 6
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}]
`

// TestAutoscaler checks that a HorizontalPodAutoscaler scales both colors in every phase. After a
// rollback, the previous revision has as many Pods as the failed one had.
func TestAutoscaler(t *testing.T) {
	g := sharedStage(t, "e2e-scale")
	g.applyUnsized("v1")
	first := g.AwaitCandidate(0)
	g.autoscale(2)
	g.awaitReady(2, "blue")
	g.vote(first, "alice", "bob")
	g.awaitEpoch(1)
	g.AwaitPhase(v1alpha1.PhaseStable)

	g.applyUnsized("v2")
	second := g.AwaitCandidate(first.Status.RevisionNumber)
	g.awaitReady(2, "blue", "green")
	g.autoscale(3)
	g.awaitReady(3, "blue", "green")
	if now := g.now(); digestOf(now) != digestOf(second) {
		t.Error("scaling changed the candidate's digest")
	}
	g.vote(second, "alice", "bob")
	g.awaitEpoch(2)
	g.autoscale(4)
	g.awaitReady(4, "blue", "green")
	if phase := g.now().Status.Phase; phase != v1alpha1.PhaseObserving {
		t.Fatalf("phase is %s, want Observing", phase)
	}
	g.Do(identity.Admin, "create", "--raw", g.proxy("pods/"+g.podOf("green")+":8080")+"sick", "-f", "/dev/null")
	rel := g.awaitEpoch(3)
	if rel.Status.Switch.Reason != v1alpha1.SwitchRollback {
		t.Errorf("epoch 3 is a %s, want a rollback", rel.Status.Switch.Reason)
	}
	if d := g.deployment("blue"); d.Status.ReadyReplicas != 4 {
		t.Errorf("after the rollback blue has %d ready Pods, want 4", d.Status.ReadyReplicas)
	}
	g.autoscale(5)
	g.awaitReady(5, "blue")
}

// applyUnsized applies the Release without spec.replicas, because the autoscaler owns that field.
func (g *stage) applyUnsized(version string) {
	g.t.Helper()
	manifest := strings.NewReplacer("  replicas: REPLICAS\n", "", "observationSeconds: 1\n", "observationSeconds: 120\n",
		"NAMESPACE", g.Release.Namespace, "VERSION", version).Replace(releaseManifest)
	if version == "v1" {
		manifest = strings.Replace(manifest, "observationSeconds: 120", "observationSeconds: 1", 1)
	}
	g.Apply("dev", "version "+version+" without replicas", manifest)
	g.check()
}

func (g *stage) autoscale(least int) {
	g.t.Helper()
	g.Apply(identity.Admin, fmt.Sprintf("the HorizontalPodAutoscaler with minReplicas %d", least),
		strings.NewReplacer("NAMESPACE", g.Release.Namespace, "REPLICAS", fmt.Sprint(least)).Replace(autoscaler))
	g.check()
}

// awaitReady waits until each color has exactly this many ready Pods, all of its newest template.
func (g *stage) awaitReady(want int32, colors ...string) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), time.Minute)
	defer cancel()
	for _, color := range colors {
		for {
			d := g.deployment(color)
			if s := d.Status; *d.Spec.Replicas == want && s.ReadyReplicas == want && s.UpdatedReplicas == want && s.ObservedGeneration == d.Generation {
				break
			}
			select {
			case <-ctx.Done():
				g.t.Fatalf("Deployment %s has spec.replicas %d and %d ready Pods, want %d of both",
					d.Name, *d.Spec.Replicas, d.Status.ReadyReplicas, want)
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
}

func (g *stage) deployment(color string) *appsv1.Deployment {
	g.t.Helper()
	d := &appsv1.Deployment{}
	if err := g.Client.Get(g.t.Context(), types.NamespacedName{Namespace: g.Release.Namespace, Name: "shop-" + color}, d); err != nil {
		g.t.Fatal(err)
	}
	return d
}
