// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestRestart replaces the active revision's Pods under load, without a traffic switch.
func TestRestart(t *testing.T) {
	t.Parallel()
	app := newApp(t, framework.AppOptions{})
	digest := app.Promote(t, "v1", framework.WithReplicas(2)).Status.Active.Digest
	app.AwaitStable(t)
	app.AwaitServing(t, app.Name, "v1")
	blue := client.MatchingLabels{v1alpha2.ColorLabel: string(v1alpha2.Blue)}
	before := app.Pods(t, blue)

	load := app.StartLoad(t, framework.LoadOptions{})
	app.Annotate(t, framework.Developer, v1alpha2.RestartAnnotation, digest+"/1")
	release := app.Await(t, "the restart is complete", func(r *v1alpha2.Release) bool {
		restart := r.Status.Active.Restart
		return restart != nil && restart.CompletionTime != nil
	})
	load.ExpectNoErrors(t)

	after := app.Pods(t, blue)
	if len(after) != 2 {
		t.Errorf("the revision has %d Pods, want 2", len(after))
	}
	for _, old := range before {
		if slices.ContainsFunc(after, func(pod corev1.Pod) bool { return pod.Name == old.Name }) {
			t.Errorf("Pod %s was not replaced", old.Name)
		}
	}
	if epoch := release.Status.Epoch; epoch != 1 {
		t.Errorf("the epoch is %d, want 1", epoch)
	}
	if requester := release.Status.Active.Restart.RequestedBy; requester != "dev@example.com" {
		t.Errorf("the restart was requested by %q, want the developer", requester)
	}
}
