// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"maps"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// trustPipeline gives the bot the roles that a GitOps tool needs.
func (s *shop) trustPipeline(t *testing.T) {
	t.Helper()
	s.allow(t, s.namespace, "release-owner", s.people["bot"].name)
	eventually(t, "the pipeline may delete Releases", func() string {
		return text(s.people["bot"].resource("releases", s.namespace).Delete(within(t), shopName, metav1.DeleteOptions{DryRun: dryRun}))
	})
}

// remove deletes an object, and waits until it is gone.
func (s *shop) remove(t *testing.T, who, resource, name string) {
	t.Helper()
	if err := s.people[who].resource(resource, s.namespace).Delete(within(t), name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	s.awaitGone(t, resource, name)
}

func (s *shop) awaitGone(t *testing.T, resource, name string) {
	t.Helper()
	eventually(t, resource+"/"+name+" is gone", func() string {
		if _, err := s.admin.resource(resource, s.namespace).Get(within(t), name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return "it still exists " + text(err)
		}
		return ""
	})
}

// serviceWith returns the manifest of Service shop with a selector.
func (s *shop) serviceWith(t *testing.T, app string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := s.serviceInGit(t)
	all(append(changes, set("spec.selector", fieldsOf{"app": app}))...)(o)
	return o
}

func (s *shop) awaitSelector(t *testing.T, want map[string]string) {
	t.Helper()
	eventually(t, fmt.Sprint("Service shop selects ", want), func() string {
		if got := s.readService(t).Spec.Selector; !maps.Equal(got, want) {
			return fmt.Sprint(got)
		}
		return ""
	})
}

// routedTo is the selector of a Service whose manifest selects the label app: shop.
func routedTo(color string) map[string]string {
	return map[string]string{"app": "shop", v1alpha1.ReleaseLabel: shopName, v1alpha1.ColorLabel: color}
}

func TestCandidateLeavesNoReplicaSet(t *testing.T) {
	together(t)
	s := openShop(t)
	s.promote(t, "v1")
	s.awaitStable(t)
	s.mustApply(t, "dev", s.manifest(t, "v5"))
	s.awaitTested(t)
	s.promote(t, "v2")
	t.Run("sec/821 only promoted revisions have one", func(t *testing.T) {
		eventually(t, "each color has one ReplicaSet", func() string {
			if sets := s.list(t, "replicasets"); len(sets) != 2 {
				return fmt.Sprint("there are ", len(sets))
			}
			return ""
		})
	})
}

// TestServiceIsReplaced follows a pipeline that may delete the Service, and wants its name for another Pod.
func TestServiceIsReplaced(t *testing.T) {
	together(t)
	s := openShop(t)
	s.promote(t, "v1")
	s.awaitStable(t)
	s.trustPipeline(t)
	replace := func(t *testing.T, o *unstructured.Unstructured) {
		t.Helper()
		s.remove(t, "bot", "services", shopName)
		created, err := s.people["bot"].of(o).Apply(within(t), shopName, o, metav1.ApplyOptions{FieldManager: "kubectl"})
		if err != nil {
			t.Fatal(err)
		}
		if selector, has, _ := unstructured.NestedMap(created.Object, "spec", "selector"); has {
			t.Errorf("the new Service selects %v", selector)
		}
	}
	t.Run("its manifest gets the active color", func(t *testing.T) {
		replace(t, s.serviceWith(t, "shop"))
		s.awaitSelector(t, routedTo("blue"))
	})
	t.Run("sec/820 another selector gets the active color", func(t *testing.T) {
		replace(t, s.serviceWith(t, "side"))
		s.awaitSelector(t, map[string]string{v1alpha1.ReleaseLabel: shopName, v1alpha1.ColorLabel: "blue"})
	})
	t.Run("sec/820 other ports get no Pods, also after the spec drops the Service", func(t *testing.T) {
		replace(t, s.serviceWith(t, "side", first("spec.ports", "targetPort", int64(9090))))
		unrouted := map[string]string{v1alpha1.ReleaseLabel: shopName, v1alpha1.ColorLabel: v1alpha1.ColorNone}
		s.awaitSelector(t, unrouted)
		other := s.serviceInGit(t)
		other.SetName("other")
		s.mustApply(t, "bot", other)
		s.mustApply(t, "bot", s.manifest(t, "v1", set("spec.services", []any{fieldsOf{"name": "other"}})))
		s.awaitTested(t)
		s.awaitSelector(t, unrouted)
	})
	t.Run("sec/820 an owner is refused", func(t *testing.T) {
		s.remove(t, "bot", "services", shopName)
		refused(t, "an owner", s.apply(t, "bot", s.serviceWith(t, "side", set("metadata.ownerReferences", owners))), "You cannot choose where Service shop leads")
	})
}

func TestReleaseLeavesBeforeItsFirstPromotion(t *testing.T) {
	together(t)
	s := openChartParts(t)
	s.runOldPods(t)
	s.mustApply(t, "dev", s.worker(t, set("spec.replicas", int64(0))))
	s.mustApply(t, "dev", s.cronJob(t, "invoices"))
	s.mustApply(t, "dev", s.cronJob(t, "changed"))
	s.mustApply(t, "dev", s.cronJob(t, "purge", set("spec.suspend", true)))
	release := s.manifest(t, "v1", partsNamed("workers", "mail"), partsNamed("cronJobs", "invoices", "changed", "purge"))
	all(drop("spec.template"), set("spec.workloadRef", fieldsOf{"name": shopName}))(release)
	s.mustApply(t, "dev", release)
	s.awaitTested(t)
	s.awaitField(t, "cronjobs", "shop-changed", "spec.suspend", true)
	s.mustApply(t, "dev", s.cronJob(t, "changed", set("spec.schedule", "0 0 2 1 *")))
	s.remove(t, "admin", "releases", shopName)
	s.awaitSelector(t, map[string]string{"app": "shop"})
	s.awaitField(t, "deployments", "shop", "spec.paused", nil)
	s.awaitField(t, "deployments", "shop-mail", "spec.paused", nil)
	s.awaitField(t, "cronjobs", "shop-invoices", "spec.suspend", false)
	s.awaitField(t, "cronjobs", "shop-changed", "spec.suspend", true)
	s.awaitField(t, "cronjobs", "shop-purge", "spec.suspend", true)
}
