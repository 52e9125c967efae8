// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestAListedDeployment follows a Deployment from its adoption to the deletion of its Release.
func TestAListedDeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.Allow(t, s.Namespace, "edit", harness.Email("alice"))
	deployment := func(version string, replicas int64) *unstructured.Unstructured {
		template, _, _ := unstructured.NestedMap(s.ManifestInGit(t, version).Object, "spec", "template")
		o := harness.Object(t, strings.ReplaceAll(harness.ReferencedText, "NAME", "shop, namespace: "+s.Namespace+", labels: {team: shop}"))
		harness.All(harness.Set("spec.template", template), harness.Set("spec.replicas", replicas))(o)
		return o
	}
	get := func(name string) *unstructured.Unstructured {
		o, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	wantsNoPods := func() {
		t.Helper()
		framework.Eventually(t, "Kubernetes has seen the paused Deployment, and it has no ReplicaSet", func() error {
			d := get("shop")
			paused, _, _ := unstructured.NestedBool(d.Object, "spec", "paused")
			seen, _, _ := unstructured.NestedInt64(d.Object, "status", "observedGeneration")
			sets, err := s.Admin.Resource("replicasets", s.Namespace).List(framework.Context(),
				metav1.ListOptions{LabelSelector: "!" + v1alpha2.ReleaseLabel})
			if err != nil || !paused || seen != d.GetGeneration() || len(sets.Items) > 0 {
				return fmt.Errorf("paused: %t, generation %d of %d, %v (error: %q)", paused, seen, d.GetGeneration(), sets, harness.Text(err))
			}
			return nil
		})
	}
	next := func(who string, o *unstructured.Unstructured) string {
		t.Helper()
		s.Apply(t, who, o)
		generation := get("shop").GetGeneration()
		s.Await(t, "the operator has seen the Deployment", func(r *v1alpha2.Release) bool {
			return r.Status.WorkloadObservedGeneration == generation
		})
		return s.AwaitTested(t)
	}
	s.Apply(t, "dev", deployment("v1", 2))
	release := s.ManifestInGit(t, "v1")
	harness.All(harness.Drop("spec.template"), harness.Drop("spec.replicas"), harness.ListsBlueGreen("shop"))(release)
	s.Apply(t, "dev", release)
	first := s.AwaitTested(t)
	s.PromoteCandidate(t, first)
	s.AwaitStable(t)
	wantsNoPods()
	if labels := get("shop-blue").GetLabels(); labels["team"] != "shop" {
		t.Errorf("the active color has the labels %v, want those of the Deployment among them", labels)
	}

	t.Run("its replicas size the Release without an approval", func(t *testing.T) {
		s.Apply(t, "dev", deployment("v1", 3))
		if rel := s.Await(t, "three Pods", func(r *v1alpha2.Release) bool { return r.Status.Replicas == 3 }); rel.Status.Candidate != nil {
			t.Errorf("there is a candidate: %s", framework.Describe(rel))
		}
	})
	t.Run("sec/260 a change starts no Pod, and its author cannot approve it", func(t *testing.T) {
		digest := next("alice", deployment("v2", 3))
		wantsNoPods()
		if c := s.Release(t).Status.Candidate; !slices.Contains(c.Authors, harness.Email("alice")) || len(c.UnknownAuthors) > 0 {
			t.Errorf("the authors are %v and %+v, want alice among them", c.Authors, c.UnknownAuthors)
		}
		framework.ExpectDenied(t, "the vote of alice", s.TryApprove(t, "alice", digest), "cannot approve")
	})
	t.Run("sec/261 it stays paused if somebody replaces it or creates it again", func(t *testing.T) {
		deployments := s.People["dev"].Resource("deployments", s.Namespace)
		if _, err := deployments.Update(framework.Context(), deployment("v3", 3), metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		wantsNoPods()
		if err := deployments.Delete(framework.Context(), "shop", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		rel := s.Await(t, "the Release misses it", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "does not exist")
		})
		if rel.Status.Replicas != 3 {
			t.Errorf("without the Deployment, the Release has %d Pods", rel.Status.Replicas)
		}
		created, err := deployments.Create(framework.Context(), deployment("v3", 3), metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if paused, _, _ := unstructured.NestedBool(created.Object, "spec", "paused"); !paused {
			t.Error("the new Deployment is not paused")
		}
	})
	t.Run("deleting the Release does not start the unapproved template", func(t *testing.T) {
		framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
		framework.Eventually(t, "the Deployment has lost the label", func() error {
			if owner := get("shop").GetLabels()[v1alpha2.TemplateOfLabel]; owner != "" {
				return errors.New("it belongs to Release " + owner)
			}
			return nil
		})
		wantsNoPods()
	})
}
