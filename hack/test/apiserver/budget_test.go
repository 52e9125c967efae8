// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestBudgets evicts Pods as the drain of a node does. Kubernetes' own controller calculates how
// many evictions a PodDisruptionBudget allows.
func TestBudgets(t *testing.T) {
	together(t)
	s := openShop(t)
	three := set("spec.replicas", int64(3))
	s.promote(t, "v1", three)
	s.awaitStable(t)
	s.promote(t, "v2", three)
	t.Run("D27 one of three Pods can be evicted at a time", func(t *testing.T) {
		for _, color := range []string{"blue", "green"} {
			s.awaitAllowed(t, color)
			s.wantsOneEvicted(t, color)
		}
	})
	s.awaitStable(t)
	t.Run("D27 the active color is protected while the previous one is scaled down", func(t *testing.T) {
		s.mustApply(t, "dev", s.manifest(t, "v2", three, set("spec.scaleDownDelaySeconds", int64(1))))
		s.mustVoteAll(t)
		s.awaitStable(t)
		s.awaitNoBudget(t, "green")
		s.awaitAllowed(t, "blue")
		s.wantsOneEvicted(t, "blue")
	})
	t.Run("the budget of another owner replaces it, so that Pods can be evicted", s.othersBudget)
	t.Run("a deleted one is created again", func(t *testing.T) {
		s.await(t, "the operator has read its budget", func(r *v1alpha1.Release) bool {
			return len(r.Status.Budgets) == 1 && r.Status.Budgets[0].MaxUnavailable == "25%"
		})
		if err := s.admin.resource("poddisruptionbudgets", s.namespace).Delete(within(t), "shop-blue", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		s.await(t, "the status lists it", func(r *v1alpha1.Release) bool {
			return len(r.Status.Budgets) == 1 && len(r.Status.Budgets[0].RepairTimes) == 1 && r.Status.Budgets[0].MaxUnavailable == "25%"
		})
	})
	t.Run("a deleted Release leaves its budget", s.budgetIsOrphaned)
}

// mustVoteAll approves the newest candidate and waits for its promotion.
func (s *shop) mustVoteAll(t *testing.T) {
	t.Helper()
	digest := s.awaitTested(t)
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	s.awaitActive(t, digest)
}

func (s *shop) budget(t *testing.T, color string) (*unstructured.Unstructured, error) {
	t.Helper()
	return s.admin.resource("poddisruptionbudgets", s.namespace).Get(within(t), "shop-"+color, metav1.GetOptions{})
}

// awaitAllowed waits until a color has all Pods and its PodDisruptionBudget allows one eviction.
func (s *shop) awaitAllowed(t *testing.T, color string) {
	t.Helper()
	eventually(t, "one Pod of "+color+" may be evicted", func() string {
		b, err := s.budget(t, color)
		if err != nil {
			return err.Error()
		}
		allowed, _, _ := unstructured.NestedInt64(b.Object, "status", "disruptionsAllowed")
		healthy, _, _ := unstructured.NestedInt64(b.Object, "status", "currentHealthy")
		if allowed != 1 || healthy != 3 {
			return fmt.Sprintf("%d of %d Pods can be evicted", allowed, healthy)
		}
		return ""
	})
}

// wantsOneEvicted evicts the Pods of a color one right after another. New Pods become ready
// quickly, so several evictions may succeed. One of them must be refused.
func (s *shop) wantsOneEvicted(t *testing.T, color string) {
	t.Helper()
	for n := range 30 {
		pods := s.pods(t, color)
		if len(pods) < 2 {
			t.Fatalf("%s has %d Pods", color, len(pods))
		}
		err := s.evict(t, pods[n%2])
		if n > 0 && apierrors.IsTooManyRequests(err) {
			return
		}
		if err != nil {
			t.Fatalf("eviction %d of %s: %v", n+1, color, err)
		}
	}
	t.Errorf("all Pods of %s were evicted without a refusal", color)
}

// pods returns the Pods of a color that are not terminating.
func (s *shop) pods(t *testing.T, color string) (names []string) {
	t.Helper()
	list, err := s.admin.resource("pods", s.namespace).List(within(t), metav1.ListOptions{LabelSelector: v1alpha1.ColorLabel + "=" + color})
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		if list.Items[i].GetDeletionTimestamp() == nil {
			names = append(names, list.Items[i].GetName())
		}
	}
	return names
}

func (s *shop) evict(t *testing.T, pod string) error {
	t.Helper()
	eviction := object(t, "apiVersion: policy/v1\nkind: Eviction\nmetadata: {name: "+pod+", namespace: "+s.namespace+"}")
	_, err := s.admin.resource("pods", s.namespace).Create(within(t), eviction, metav1.CreateOptions{}, "eviction")
	return err
}

func (s *shop) awaitNoBudget(t *testing.T, color string) {
	t.Helper()
	eventually(t, color+" has no budget", func() string {
		if _, err := s.budget(t, color); !apierrors.IsNotFound(err) {
			return "it still exists: " + text(err)
		}
		return ""
	})
}

// othersBudget checks that the operator deletes its PodDisruptionBudget if the team has one for the
// same Pods. With two of them, the API server would refuse all evictions.
func (s *shop) othersBudget(t *testing.T) {
	other := object(t, "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: team, namespace: "+s.namespace+"}\n"+
		"spec: {maxUnavailable: 1, selector: {matchLabels: {app: shop}}}")
	s.awaitAllowed(t, "blue") // until earlier evictions are over
	s.install(t, []*unstructured.Unstructured{other})
	s.awaitNoBudget(t, "blue")
	s.await(t, "the status lists it", func(r *v1alpha1.Release) bool {
		return len(r.Status.Budgets) == 1 && r.Status.Budgets[0].Other == "team"
	})
	eventually(t, "a Pod can be evicted", func() string {
		pods := s.pods(t, "blue")
		if len(pods) == 0 {
			return "there is no Pod"
		}
		if err := s.evict(t, pods[0]); err != nil {
			b, _ := s.admin.of(other).Get(within(t), other.GetName(), metav1.GetOptions{})
			return fmt.Sprintf("%v; the budget is %v", err, b.Object["status"])
		}
		return ""
	})
	s.delete(t, other)
	s.awaitAllowed(t, "blue")
}

func (s *shop) budgetIsOrphaned(t *testing.T) {
	s.allow(t, s.namespace, "release-owner", email("carol"))
	carol := s.as(t, "carol")
	eventually(t, "carol deletes the Release, after the API server has seen her new role", func() string {
		return text(deleteForGood(t, carol.resource("releases", s.namespace), shopName))
	})
	eventually(t, "the Release is deleted", func() string {
		if list := s.list(t, "releases"); len(list) > 0 {
			return "it still exists"
		}
		return ""
	})
	b, err := s.budget(t, "blue")
	if err != nil || len(b.GetLabels()) > 0 || len(b.GetOwnerReferences()) != 1 {
		t.Fatalf("it is %v: %v", b, err)
	}
	d := s.admin.resource("deployments", s.namespace)
	if err := d.Delete(within(t), "shop-blue", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	s.awaitNoBudget(t, "blue")
}
