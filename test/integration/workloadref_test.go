// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const templatePolicy = "workloads-run-as-approved.countersign.dev"

const referencedText = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: shop}}
  template: {metadata: {labels: {app: shop}}, spec: {containers: [{name: app, image: "shop:1"}]}}
`

// templateStage has the Deployment of a workloadRef, and another one.
func templateStage(t *testing.T) *stage {
	s := newStage(t)
	for _, name := range []string{"shop", "own"} {
		s.put(t, "dev", object(t, strings.ReplaceAll(referencedText, "NAME", name)))
	}
	s.alter(t, "operator", "deployments/shop", all(label(v1alpha1.TemplateOfLabel, "shop"), set("spec.paused", true)))
	return s
}

func TestTemplatePolicy(t *testing.T) {
	s := templateStage(t)
	for _, r := range templateRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

func templateRules() []rule {
	return []rule{{
		policy: templatePolicy, row: "sec/261", says: "You cannot resume ",
		refused: []attempt{
			{what: "resumed", who: "dev", on: "deployments/shop", change: set("spec.paused", false)},
			{what: "moved to another Release", who: "dev", on: "deployments/shop", change: label(v1alpha1.TemplateOfLabel, "other")},
		},
		admitted: []attempt{
			{what: "another template", who: "dev", on: "deployments/shop", change: set("spec.template.spec.serviceAccountName", "other")},
			{what: "deleted", who: "dev", on: "deployments/shop"},
			{what: "resumed by the operator", who: "operator", on: "deployments/shop", change: set("spec.paused", false)},
			{what: "another Deployment", who: "dev", on: "deployments/own", change: set("spec.replicas", int64(2))},
		},
	}, {
		policy: templatePolicy, row: "sec/260", says: "You cannot write who changed ",
		refused: []attempt{
			{what: "a record of another person", who: "dev", on: "deployments/own", change: annotate(v1alpha1.ConfigAuthorsAnnotation, "v1 alice@example.com x")},
			{what: "an invented record below one's own", who: "dev", on: "deployments/shop",
				change: annotate(v1alpha1.ConfigAuthorsAnnotation, "v1 "+email("dev")+" x,v1 alice@example.com y")},
		},
		admitted: []attempt{
			{what: "a record of one's own", who: "dev", on: "deployments/own", change: annotate(v1alpha1.ConfigAuthorsAnnotation, "v1 "+email("dev")+" x")},
		},
	}}
}

// TestWorkloadRef follows a Deployment from its adoption to the deletion of its Release.
func TestWorkloadRef(t *testing.T) {
	together(t)
	s := openShop(t)
	s.operator.logOnFailure(t)
	s.allow(t, s.namespace, "edit", "group:developers")
	s.allow(t, s.namespace, "edit", email("alice"))
	deployment := func(version string, replicas int64) *unstructured.Unstructured {
		template, _, _ := unstructured.NestedMap(s.manifest(t, version).Object, "spec", "template")
		o := object(t, strings.ReplaceAll(referencedText, "NAME", "shop, namespace: "+s.namespace+", labels: {team: shop}"))
		all(set("spec.template", template), set("spec.replicas", replicas))(o)
		return o
	}
	get := func(name string) *unstructured.Unstructured {
		o, err := s.admin.resource("deployments", s.namespace).Get(within(t), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	wantsNoPods := func() {
		t.Helper()
		eventually(t, "Kubernetes has seen the paused Deployment, and it has no ReplicaSet", func() string {
			d := get("shop")
			paused, _, _ := unstructured.NestedBool(d.Object, "spec", "paused")
			seen, _, _ := unstructured.NestedInt64(d.Object, "status", "observedGeneration")
			sets, err := s.admin.resource("replicasets", s.namespace).List(within(t), metav1.ListOptions{LabelSelector: "!" + v1alpha1.ReleaseLabel})
			if err != nil || !paused || seen != d.GetGeneration() || len(sets.Items) > 0 {
				return fmt.Sprintf("paused: %t, generation %d of %d, %v, %v", paused, seen, d.GetGeneration(), sets, err)
			}
			return ""
		})
	}
	next := func(who string, o *unstructured.Unstructured) string {
		t.Helper()
		s.mustApply(t, who, o)
		generation := get("shop").GetGeneration()
		s.await(t, "the operator has seen the Deployment", func(r *v1alpha1.Release) bool { return r.Status.WorkloadObservedGeneration == generation })
		return s.awaitTested(t)
	}
	eventually(t, "the namespace is governed", func() string {
		if _, err := s.admin.resource("releaseindexes", s.namespace).Get(within(t), v1alpha1.IndexName, metav1.GetOptions{}); err != nil {
			return err.Error()
		}
		return ""
	})
	s.mustApply(t, "dev", deployment("v1", 2))
	release := s.manifest(t, "v1")
	all(drop("spec.template"), drop("spec.replicas"), set("spec.workloadRef", fieldsOf{"name": "shop"}))(release)
	s.mustApply(t, "dev", release)
	first := s.awaitTested(t)
	s.mustVote(t, "alice", first)
	s.mustVote(t, "bob", first)
	s.awaitActive(t, first)
	s.awaitStable(t)
	wantsNoPods()
	if labels := get("shop-blue").GetLabels(); labels["team"] != "shop" {
		t.Errorf("the active color has the labels %v, want those of the Deployment among them", labels)
	}

	t.Run("its replicas size the Release without an approval", func(t *testing.T) {
		s.mustApply(t, "dev", deployment("v1", 3))
		if rel := s.await(t, "three Pods", func(r *v1alpha1.Release) bool { return r.Status.Replicas == 3 }); rel.Status.Candidate != nil {
			t.Errorf("there is a candidate: %s", standing(rel))
		}
	})
	t.Run("sec/260 a change starts no Pod, and its author cannot approve it", func(t *testing.T) {
		digest := next("alice", deployment("v2", 3))
		wantsNoPods()
		if c := s.release(t).Status.Candidate; !slices.Contains(c.Authors, email("alice")) || c.UnknownAuthor != nil {
			t.Errorf("the authors are %v and %+v, want alice among them", c.Authors, c.UnknownAuthor)
		}
		refused(t, "the vote of alice", s.vote(t, "alice", "alice", digest), "cannot approve")
	})
	t.Run("sec/261 it stays paused if somebody replaces it or creates it again", func(t *testing.T) {
		deployments := s.people["dev"].resource("deployments", s.namespace)
		if _, err := deployments.Update(within(t), deployment("v3", 3), metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		wantsNoPods()
		if err := deployments.Delete(within(t), "shop", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		rel := s.await(t, "the Release misses it", func(r *v1alpha1.Release) bool { return strings.Contains(r.Status.WaitingFor, "does not exist") })
		if rel.Status.Replicas != 3 {
			t.Errorf("without the Deployment, the Release has %d Pods", rel.Status.Replicas)
		}
		created, err := deployments.Create(within(t), deployment("v3", 3), metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if paused, _, _ := unstructured.NestedBool(created.Object, "spec", "paused"); !paused {
			t.Error("the new Deployment is not paused")
		}
	})
	t.Run("deleting the Release does not start the unapproved template", func(t *testing.T) {
		if err := s.admin.resource("releases", s.namespace).Delete(within(t), shopName, metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the Deployment has lost the label", func() string { return get("shop").GetLabels()[v1alpha1.TemplateOfLabel] })
		wantsNoPods()
	})
}
