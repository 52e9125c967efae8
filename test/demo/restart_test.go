// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/demo/story"
)

// ask writes a request annotation as user dev.
func (g *stage) ask(annotation, digest string) {
	g.t.Helper()
	g.Do("dev", "annotate", "release", "shop", "-n", g.Release.Namespace, "--overwrite", annotation+"="+digest)
	g.check()
}

// TestRestart restarts the Pods of the active revision while a client counts failed requests.
func TestRestart(t *testing.T) {
	g := sharedStage(t, "e2e-restart")
	g.promote("v1", 1)
	before := g.podsOf("blue")
	load, err := story.StartLoad(cluster, t.TempDir(), "http://shop.e2e-restart/", 100)
	if err != nil {
		t.Fatal(err)
	}
	g.ask(v1alpha1.RestartAnnotation, g.now().Status.Active.Digest+"/1")
	rel := g.Await("all Pods are restarted", func(r *v1alpha1.Release) bool {
		return r.Status.Active.Restart != nil && r.Status.Active.Restart.CompletionTime != nil
	})
	g.check()
	sum, err := load.Stop(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Log(sum)
	if sum.Failed+sum.Unexpected+sum.Sick > 0 || sum.Sent == 0 {
		t.Errorf("requests failed: %s", sum)
	}
	after := g.podsOf("blue")
	for _, name := range before {
		if slices.Contains(after, name) {
			t.Errorf("Pod %s was not replaced", name)
		}
	}
	if len(after) != 2 || rel.Status.Epoch != 1 || rel.Status.Active.Restart.AskedBy != "dev@example.com" {
		t.Errorf("Pods are %v, epoch %d, %+v", after, rel.Status.Epoch, rel.Status.Active.Restart)
	}
}

// podsOf returns the names of a color's Pods, without those that are terminating.
func (g *stage) podsOf(color string) (names []string) {
	g.t.Helper()
	for _, pod := range g.staying(color) {
		names = append(names, pod.Name)
	}
	return names
}

// staying returns the Pods of a color, without those that are terminating.
func (g *stage) staying(color string) []corev1.Pod {
	g.t.Helper()
	var pods corev1.PodList
	err := g.Client.List(g.t.Context(), &pods, client.InNamespace(g.Release.Namespace), client.MatchingLabels{v1alpha1.ColorLabel: color})
	if err != nil {
		g.t.Fatal(err)
	}
	return slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
}
