// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// drainedReplicas is the size of the active color. The budgets in these tests allow one Pod less.
const drainedReplicas = 3

// TestDrainWithOneBudget has the PodDisruptionBudget of a usual chart, which selects both colors.
func TestDrainWithOneBudget(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"maxUnavailable: 1", fmt.Sprint("minAvailable: ", drainedReplicas-1)} {
		t.Run(limit, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenShop(t)
			manifest := harness.Object(t, "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: shop, namespace: "+s.Namespace+"}\n"+
				"spec: {"+limit+", selector: {matchLabels: {app: shop}}}")
			apply := func(t *testing.T) { // as Helm 4 does, which does not force conflicts
				if _, err := s.Admin.Of(manifest).Apply(framework.Context(), "shop", manifest, metav1.ApplyOptions{FieldManager: "helm"}); err != nil {
					t.Fatal(err)
				}
			}
			apply(t)
			drainsDuringRelease(t, s, func(t *testing.T, active string, _ int64, scaleDownIdle func()) {
				apply(t)
				s.AwaitBudget(t, "shop", drainedReplicas, drainedReplicas)
				drain(t, s, active, slices.Concat(s.PodNames(t, "blue"), s.PodNames(t, "green")))
				scaleDownIdle()
			})
		})
	}
}

// TestDrainWithABudgetForEachColor has a team whose own PodDisruptionBudgets select the colors.
func TestDrainWithABudgetForEachColor(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	for _, color := range []string{"blue", "green"} {
		addBudget(t, s, "team-"+color, fmt.Sprintf("{%s: shop, %s: %s}", v1alpha2.ReleaseLabel, v1alpha2.ColorLabel, color))
	}
	drainsDuringRelease(t, s, func(t *testing.T, active string, unready int64, scaleDownIdle func()) {
		idle := string(v1alpha2.Color(active).Other())
		s.AwaitBudget(t, "team-"+idle, unready, 0)
		drain(t, s, active, s.PodNames(t, active))
		drain(t, s, active, s.PodNames(t, idle))
		scaleDownIdle()
	})
}

// drainsDuringRelease drains a node in each situation in which both colors run. Kubernetes' own controller calculates
// how many evictions a budget allows. The function withUnreadyIdle drains while no Pod of the idle color is ready.
func drainsDuringRelease(t *testing.T, s *harness.Shop, withUnreadyIdle func(t *testing.T, active string, unready int64, scaleDownIdle func())) {
	sized := harness.All(harness.Set("spec.replicas", int64(drainedReplicas)), harness.Set("spec.abortScaleDownDelaySeconds", int64(0)))
	everything := func() []string { return slices.Concat(s.PodNames(t, "blue"), s.PodNames(t, "green")) }
	abort := func(t *testing.T) {
		s.Annotate(t, "dev", v1alpha2.AbortAnnotation, s.Release(t).Status.Candidate.Name())
		s.AwaitPods(t, "green", 0)
	}
	s.Promote(t, "v1", harness.WithEdits(sized))
	s.AwaitStable(t)
	t.Run("a candidate waits for approval", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v2", sized))
		s.AwaitTested(t)
		drain(t, s, "blue", everything())
	})
	t.Run("the Pods of a waiting candidate lose their readiness", func(t *testing.T) {
		awaitReadyPods(t, s, "green", drainedReplicas)
		s.LoseReadiness(t, "green")
		withUnreadyIdle(t, "blue", drainedReplicas, func() { abort(t) })
	})
	t.Run("a candidate never becomes ready", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v3", sized, harness.Set("spec.template.metadata.annotations",
			harness.FieldsOf{"local.countersign.dev/unready": "true"})))
		s.AwaitPods(t, "green", drainedReplicas)
		withUnreadyIdle(t, "blue", drainedReplicas, func() { abort(t) })
	})
	t.Run("a candidate waits with previewReplicas", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v4", sized, harness.Set("spec.previewReplicas", int64(1))))
		s.AwaitTested(t)
		s.AwaitPods(t, "green", 1)
		drain(t, s, "blue", everything())
	})
	t.Run("the previous revision still runs", func(t *testing.T) {
		s.PromoteCandidate(t, s.AwaitTested(t))
		s.AwaitStable(t)
		drain(t, s, "green", everything())
	})
	t.Run("the Pods of the previous revision lose their readiness", func(t *testing.T) {
		awaitReadyPods(t, s, "blue", drainedReplicas)
		s.LoseReadiness(t, "blue")
		withUnreadyIdle(t, "green", drainedReplicas, func() {
			s.Promote(t, "v5", harness.WithEdits(sized, harness.Set("spec.scaleDownDelaySeconds", int64(0))))
			s.AwaitPods(t, "green", 0)
			s.Promote(t, "v6", harness.WithEdits(sized, harness.Set("spec.scaleDownDelaySeconds", int64(0))))
			s.AwaitPods(t, "blue", 0)
		})
	})
	t.Run("D27 the active color is protected after the previous one is scaled down", func(t *testing.T) {
		drain(t, s, "green", everything())
	})
	if warnings := s.Release(t).Status.Warnings; len(warnings) > 0 {
		t.Errorf("the Release has the warnings %q", warnings)
	}
}

func addBudget(t *testing.T, s *harness.Shop, name, labels string) {
	t.Helper()
	s.Add(t, "policy/v1", "PodDisruptionBudget", name, "spec: {maxUnavailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow, selector: {matchLabels: "+labels+"}}")
}

// drain evicts Pods as kubectl drain does: it repeats each refused eviction until all Pods are gone. It fails if that
// does not end, or if the active color ever lacks more than one ready Pod.
func drain(t *testing.T, s *harness.Shop, active string, pods []string) {
	t.Helper()
	before := awaitReadyPods(t, s, active, drainedReplicas)
	// New Pods become ready within moments, so only a watch shows the lowest number.
	changes, err := s.Admin.Resource("pods", s.Namespace).Watch(t.Context(), metav1.ListOptions{
		LabelSelector: v1alpha2.ColorLabel + "=" + active, ResourceVersion: before.GetResourceVersion(), TimeoutSeconds: new(int64(600)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer changes.Stop()
	for left := slices.Clone(pods); len(left) > 0; {
		framework.Eventually(t, "the drain evicts another Pod", func() (refusal error) {
			count := len(left)
			left = slices.DeleteFunc(left, func(pod string) bool {
				err := evict(t, s, pod)
				if apierrors.IsTooManyRequests(err) || apierrors.IsConflict(err) {
					refusal = fmt.Errorf("%s: %w", pod, err)
					return false
				}
				if err != nil {
					t.Fatalf("evict %s: %v", pod, err)
				}
				return true
			})
			if len(left) < count {
				return nil
			}
			return refusal
		})
	}
	ready := harness.ReadyPods(t, before.Items...)
	for slices.ContainsFunc(ready, func(pod string) bool { return slices.Contains(pods, pod) }) {
		change := <-changes.ResultChan()
		pod, is := change.Object.(*unstructured.Unstructured)
		if !is {
			t.Fatalf("the watch of the Pods ended: %v", change.Object)
		}
		if ready = slices.DeleteFunc(ready, func(name string) bool { return name == pod.GetName() }); change.Type != watch.Deleted {
			ready = append(ready, harness.ReadyPods(t, *pod)...)
		}
		if len(ready) < drainedReplicas-1 {
			t.Fatalf("the drain left only the ready Pods %v in %s", ready, active)
		}
	}
}

// awaitReadyPods waits until a color has this many ready Pods, and returns all its Pods.
func awaitReadyPods(t *testing.T, s *harness.Shop, color string, want int) (list *unstructured.UnstructuredList) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%s has %d ready Pods", color, want), func() error {
		var err error
		if list, err = s.Admin.Resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: v1alpha2.ColorLabel + "=" + color}); err != nil {
			return err
		}
		if ready := harness.ReadyPods(t, list.Items...); len(ready) != want {
			return fmt.Errorf("got %v", ready)
		}
		return nil
	})
	return list
}

func evict(t *testing.T, s *harness.Shop, pod string) error {
	t.Helper()
	eviction := harness.Object(t, "apiVersion: policy/v1\nkind: Eviction\nmetadata: {name: "+pod+", namespace: "+s.Namespace+"}")
	_, err := s.Admin.Resource("pods", s.Namespace).Create(framework.Context(), eviction, metav1.CreateOptions{}, "eviction")
	return err
}
