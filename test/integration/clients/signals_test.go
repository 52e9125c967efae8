// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// These tests take what kubectl and Helm report, and follow their advice.

var advisedCommand = regexp.MustCompile(`(?m)To (?:scale it|wait until all have started): (kubectl .*?)"?$`)

func adviceIn(t *testing.T, output string) string {
	t.Helper()
	match := advisedCommand.FindStringSubmatch(output)
	if match == nil {
		t.Fatalf("there is no advice in %q", output)
	}
	return match[1]
}

func TestScalingAnOverriddenDeploymentNamesTheCommandThatWorks(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenTeam(t)
	if out := s.Says(t, "dev", "kubectl scale deployment shop --replicas=1", true); strings.Contains(out, "Warning") {
		t.Errorf("scaling works, but kubectl prints %q", out)
	}
	s.AwaitPods(t, "blue", 1)
	s.Says(t, "dev", "kubectl scale release shop --replicas=2", true)

	for replicas, command := range map[int]string{
		3: "kubectl scale deployment shop --replicas=3",
		4: `kubectl patch deployment shop -p '{"spec":{"replicas":4}}'`,
	} {
		s.Says(t, "dev", adviceIn(t, s.Says(t, "dev", command, false, "Deployment shop is not scaled")), true)
		s.AwaitPods(t, "blue", replicas)
	}

	s.Says(t, "dev", `kubectl patch release shop --type=json -p '[{"op":"add","path":"/spec/workloads/1/replicas","value":2}]'`, true)
	s.Says(t, "dev", adviceIn(t, s.Says(t, "dev", "kubectl scale deployment mail --replicas=1", false, "Deployment mail is not scaled")), true)
	framework.Eventually(t, "mail has one Pod", func() error {
		if pods := s.CountWith(t, "pods", "app=mail"); pods != 1 {
			return fmt.Errorf("it has %d", pods)
		}
		return nil
	})

	s.Says(t, "dev", `kubectl patch deployment shop -p '{"spec":{"paused":true}}'`, true, "holds no promotion", "kubectl countersign pause shop")
}

func TestRolloutStatusWaitsThroughAnObservation(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenTeam(t)
	s.Apply(t, "dev", s.Deployment(t, "shop", "v2"))
	s.Says(t, "dev", `kubectl patch release shop --type=merge -p '{"spec":{"observationSeconds":600}}'`, true)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitPhase(t, v1alpha2.PhaseObserving)

	s.Apply(t, "dev", s.Deployment(t, "shop", "v3"))
	s.Await(t, "v3 waits for the observation", func(r *v1alpha2.Release) bool { return r.Status.Candidate != nil })
	s.Says(t, "dev", "kubectl rollout status deployment/shop --timeout=10s", false, "timed out")

	t.Run("Flux would undo the upgrade at its timeout", func(t *testing.T) {
		s.Says(t, "dev", "kubectl label deployment shop helm.toolkit.fluxcd.io/name=shop", true)
		s.Says(t, "dev", "kubectl rollout status deployment/shop --timeout=2m", true)
		s.Says(t, "dev", "kubectl label deployment shop helm.toolkit.fluxcd.io/name-", true)
	})

	s.Annotate(t, "alice", v1alpha2.EndObservationAnnotation, s.Release(t).Status.Active.EndObservationRequest())
	s.AwaitTested(t)
	s.Says(t, "dev", "kubectl rollout status deployment/shop --timeout=2m", true)
}

func TestHelmNamesACommandThatWaits(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart)
	out, digest := deploy(t, s, "--set=tag=v1")
	harness.WantsOutput(t, out, true, []string{"--wait in Helm 4 waits for the first approval"})
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)

	advice := adviceIn(t, s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set=tag=v2"))
	digest = s.AwaitTested(t)
	s.Says(t, "dev", advice+" --timeout=3s", false, "timed out")
	s.PromoteCandidate(t, digest)
	s.Says(t, "dev", advice, true, `"shop" successfully rolled out`, `"mail" successfully rolled out`)
}

func TestAvailableStaysTrueInAPromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Ship(t, "v1")
	s.AwaitCondition(t, v1alpha2.ConditionAvailable, v1alpha2.ReasonServing)

	ctx, cancel := context.WithCancel(framework.Context())
	defer cancel()
	events, err := s.Client(t, framework.Admin).Watch(ctx, &v1alpha2.ReleaseList{}, client.InNamespace(s.Namespace))
	framework.Must(t, err)
	s.Ship(t, "v2")
	s.ApplyAPI(t, "dev", "v3")
	last := s.Ship(t, "v3", harness.ListsBlueGreen("api"), harness.ListsServices(harness.ShopName, "api"))

	for event := range events.ResultChan() {
		status := event.Object.(*v1alpha2.Release).Status
		if available := meta.FindStatusCondition(status.Conditions, v1alpha2.ConditionAvailable); available.Status != metav1.ConditionTrue {
			t.Errorf("in the phase %s, Available is %s: %s", status.Phase, available.Status, available.Message)
		}
		if status.Active.Digest == last && status.Phase == v1alpha2.PhaseStable {
			return
		}
	}
	t.Error("the watch has ended early")
}

func TestAnOrdinaryJobWaitsForItsRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	s.Promote(t, "v1")
	s.Apply(t, "dev", s.Object("v1", "ConfigMap", "schema", harness.FieldsOf{}, harness.FieldsOf{"data": harness.FieldsOf{"SCHEMA": "v2"}}))

	// The last Job belongs to no chart, so Kubernetes has tried to start all three when it has completed.
	ofChart := harness.FieldsOf{"meta.helm.sh/release-name": "shop"}
	s.Apply(t, "dev", s.HookJob("migrate-2", "countersign.local/migrations:v2", ofChart))
	s.Apply(t, "dev", s.HookJob("seed", "countersign.local/seed:v2", ofChart))
	s.Apply(t, "dev", s.HookJob("plain", "countersign.local/seed:v2", harness.FieldsOf{}))
	s.Says(t, "dev", "kubectl wait --for=jsonpath={.status.startTime} job/plain --timeout=2m", true)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.WithHookStep))

	s.Says(t, "dev", "kubectl wait --for=condition=Complete job/migrate-2 job/seed job/plain --timeout=2m", true)
	digest := s.AwaitTested(t)
	if s.CountWith(t, "pods", "job-name=migrate-2") > 0 || s.CountWith(t, "pods", "job-name=seed") != 1 {
		t.Error("only the Job that the Release does not name may have run")
	}
	if rel := s.Release(t); harness.HasWarning("migrate-2")(rel) {
		t.Errorf("the Job has not run, but the warnings are %q", rel.Status.Warnings)
	}
	s.StepRan(t, s.PromoteCandidate(t, digest), "v2")
	if events := s.Kubectl(t, framework.Admin, "get", "events", "-n", s.Namespace); strings.Contains(events, "migrate-2 has already run") {
		t.Errorf("the Job has not run, but the events are:\n%s", events)
	}
}
