// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
)

// migrated is releaseManifest with a step. Without arguments, its container serves until the kubelet kills it.
var migrated = strings.NewReplacer("REPLICAS", "1", "  checks:\n", `  steps:
  - name: migrate
    job:
      timeoutSeconds: TIMEOUT
      template:
        metadata: {labels: {mesh: "MESH"}}
        spec:
          terminationGracePeriodSeconds: 1
          containers: [{name: step, image: countersign.local/demoapp:v1, imagePullPolicy: Never, args: ARGS, env: [{name: DRAIN_SECONDS, value: "600"}]}]
  checks:
`).Replace(releaseManifest)

// TestStepsWithAKubelet runs a step beside a sidecar that never ends, and one that exceeds its timeout.
func TestStepsWithAKubelet(t *testing.T) {
	g := sharedStage(t, "e2e-steps")
	g.Apply(identity.Admin, "the injector of a mesh", strings.NewReplacer("e2e-job-after", "e2e-steps", "e2e-mesh", "e2e-steps-mesh").Replace(meshManifest))
	approve := func(after int64, version, mesh, timeout, args string) *v1alpha1.Release {
		t.Helper()
		g.Apply("dev", "the Release "+version+" with a step", strings.NewReplacer(
			"NAMESPACE", g.Release.Namespace, "VERSION", version, "MESH", mesh, "TIMEOUT", timeout, "ARGS", args).Replace(migrated))
		rel := g.AwaitCandidate(after)
		g.vote(rel, "alice", "bob")
		g.check()
		return rel
	}
	first := approve(0, "v1", "yes", "300", "[migrate]")
	g.awaitEpoch(1)
	approve(first.Status.Candidate.RevisionNumber, "v2", "no", "15", "[]")
	rel := g.AwaitPhase(v1alpha1.PhaseHalted)
	g.check()
	h := rel.Status.Candidate.Halted
	if h.Reason != v1alpha1.ReasonStepFailed || !strings.Contains(h.Message, "did not finish within job.timeoutSeconds") || !strings.Contains(h.Message, "draining for") {
		t.Errorf("it is halted as %s: %s", h.Reason, h.Message)
	}
}

// The step of this test never ends by itself, and exits with 0 when it is deleted.
func TestADeletedStepRunsAgain(t *testing.T) {
	g := sharedStage(t, "e2e-deleted-step")
	g.Apply("dev", "the Release with a step", strings.NewReplacer("NAMESPACE", g.Release.Namespace, "VERSION", "v1", "MESH", "no",
		"TIMEOUT", "600", "ARGS", "[work]", "terminationGracePeriodSeconds: 1", "terminationGracePeriodSeconds: 20").Replace(migrated))
	g.vote(g.AwaitCandidate(0), "alice", "bob")
	g.check()

	var pods corev1.PodList
	err := wait.PollUntilContextTimeout(t.Context(), time.Second, 5*time.Minute, true, func(ctx context.Context) (bool, error) {
		err := g.Client.List(ctx, &pods, client.InNamespace(g.Release.Namespace), client.HasLabels{v1alpha1.StepLabel})
		return len(pods.Items) == 1 && pods.Items[0].Status.Phase == corev1.PodRunning, err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Client.Delete(t.Context(), &pods.Items[0]); err != nil {
		t.Fatal(err)
	}
	rel := g.Await("the step has ended or runs again", func(rel *v1alpha1.Release) bool {
		step := rel.Status.Steps[0]
		return step.CompletionTime != nil || (step.Job.Run == 2 && step.State == v1alpha1.StepRunning)
	})
	g.check()
	if step := rel.Status.Steps[0]; step.State != v1alpha1.StepRunning || rel.Status.Approvals != "2/2" {
		t.Errorf("the step is %+v, with the approvals %q", step, rel.Status.Approvals)
	}
}
