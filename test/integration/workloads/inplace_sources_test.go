// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// ranLongAgo makes Kubernetes start a CronJob at once, unless it is suspended.
func ranLongAgo(t *testing.T, s harness.ChartParts, name string) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"status": {"lastScheduleTime": %q}}`, time.Now().AddDate(-2, 0, 0).UTC().Format(time.RFC3339))
	controller := s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: "system:serviceaccount:kube-system:cronjob-controller", Groups: []string{"system:masters"}})
	if _, err := controller.Resource("cronjobs", s.Namespace).Patch(framework.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
}

// TestSourcesOfInPlaceWorkloads follows the objects of a chart from their adoption to the deletion of their Release.
func TestSourcesOfInPlaceWorkloads(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenChartParts(t)
	const oldPods, heldBy = "app=mail,!" + v1alpha2.ReleaseLabel, "metadata.labels.countersign~dev/template-of"
	running, recreate := harness.Set("spec.suspend", false), harness.Set("spec.strategy.type", "Recreate")
	s.Apply(t, "dev", s.Worker(t, recreate))
	s.Apply(t, "dev", s.CronJob(t, "invoices", running))
	s.Apply(t, "dev", s.CronJob(t, "purge", harness.Set("spec.suspend", true)))
	s.AwaitPods(t, oldPods, 1)
	s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v1", harness.ListsInPlace("shop-mail"), harness.ListsCronJobs("shop-invoices", "shop-purge", "shop-late")))

	t.Run("a missing object waits, and starts nothing when it arrives", func(t *testing.T) {
		s.Await(t, "the Release names it", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "CronJob shop-late in spec.workloads does not exist")
		})
		late := s.CronJob(t, "late")
		created, err := s.People["dev"].Of(late).Create(framework.Context(), late, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if suspended, _, _ := unstructured.NestedBool(created.Object, "spec", "suspend"); !suspended {
			t.Error("the new CronJob is not suspended")
		}
	})
	digest := s.AwaitTested(t)
	t.Run("before the approval, the old Pods keep working, and a CronJob that has never run does not start", func(t *testing.T) {
		s.AwaitField(t, "deployments", "shop-mail", "spec.paused", true)
		s.AwaitField(t, "cronjobs", "shop-invoices", "spec.suspend", true)
		if ours := s.PartObject(t, "cronjobs", "shop-invoices"); ours != nil {
			t.Errorf("the operator runs %v", ours)
		}
		s.AwaitPods(t, oldPods, 1)
	})
	t.Run("a manifest with suspend: false has no conflict, and changes nothing", func(t *testing.T) {
		o := s.CronJob(t, "invoices", running)
		before, err := s.Admin.Of(o).Get(framework.Context(), o.GetName(), metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		after, err := s.People["dev"].Of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubectl"})
		if err != nil || after.GetGeneration() != before.GetGeneration() || after.GetAnnotations()[v1alpha2.ScheduledAnnotation] == "" {
			t.Errorf("%v: %v became %v", err, before, after)
		}
	})
	s.PromoteCandidate(t, digest)
	t.Run("the parts take over, and a CronJob that its manifest suspends stays so", func(t *testing.T) {
		s.AwaitField(t, "deployments", "shop-mail-active", "status.availableReplicas", int64(1))
		s.AwaitPods(t, oldPods, 0)
		s.AwaitField(t, "cronjobs", "shop-purge-active", "spec.suspend", true)
		s.AwaitField(t, "cronjobs", "shop-invoices-active", "spec.suspend", false)
		ranLongAgo(t, s, "shop-invoices-active")
		s.AwaitPods(t, "app=invoices,"+v1alpha2.CronJobLabel, 1)
		s.AwaitPods(t, "app=invoices,!"+v1alpha2.CronJobLabel, 0)
	})
	s.AwaitStable(t)
	t.Run("the manifests size and suspend without an approval", func(t *testing.T) {
		s.Apply(t, "dev", s.Worker(t, recreate, harness.Set("spec.replicas", int64(2))))
		s.Apply(t, "dev", s.CronJob(t, "invoices", harness.Set("spec.suspend", true)))
		s.Apply(t, "dev", s.CronJob(t, "purge"))
		s.AwaitField(t, "deployments", "shop-mail-active", "spec.replicas", int64(2))
		s.AwaitField(t, "cronjobs", "shop-invoices-active", "spec.suspend", true)
		s.AwaitField(t, "cronjobs", "shop-purge-active", "spec.suspend", false)
		if rel := s.Release(t); rel.Status.Candidate != nil {
			t.Errorf("there is a candidate: %s", framework.Describe(rel))
		}
	})
	t.Run("sec/260 a change of only minReadySeconds or a schedule has its author", func(t *testing.T) {
		s.Apply(t, "alice", s.Worker(t, recreate, harness.Set("spec.minReadySeconds", int64(1))))
		s.Apply(t, "dana", s.CronJob(t, "purge", harness.Set("spec.schedule", "0 0 2 1 *")))
		c := s.Await(t, "both are authors", func(r *v1alpha2.Release) bool {
			c := r.Status.Candidate
			return c != nil && c.Digest != "" && slices.Contains(c.Authors, harness.Email("alice")) && slices.Contains(c.Authors, harness.Email("dana"))
		}).Status.Candidate
		if len(c.UnknownAuthors) > 0 {
			t.Errorf("the author of %s is unknown", c.UnknownAuthors)
		}
		framework.ExpectDenied(t, "the vote of alice", s.TryApprove(t, "alice", c.Digest), "cannot approve")
		s.AwaitField(t, "cronjobs", "shop-purge-active", "spec.schedule", "0 0 1 1 *")
		s.AwaitPods(t, oldPods, 0)
	})
	t.Run("deleting the Release does not start the unapproved CronJob", func(t *testing.T) {
		framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
		s.AwaitField(t, "cronjobs", "shop-purge", heldBy, nil)
		s.AwaitField(t, "cronjobs", "shop-purge", "spec.suspend", true)
	})
}

func TestMistakesInPartsAreRefused(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenChartParts(t)
	other := s.ManifestInGit(t, "v1", harness.WithoutServices, harness.Drop("spec.template"), harness.Drop("spec.replicas"), harness.ListsCronJobs("shop-taken"))
	harness.Set("spec.paused", true)(other)
	other.SetName("other")
	s.Apply(t, "dev", other)
	for says, change := range map[string]func(*unstructured.Unstructured){
		`lists Deployment shop twice`:         harness.ListsInPlace(harness.ShopName),
		`because it belongs to Release other`: harness.ListsCronJobs("shop-taken"),
	} {
		o := s.ManifestInGit(t, "v1", harness.Drop("spec.template"), harness.ListsBlueGreen(harness.ShopName), change)
		s.AwaitDenial(t, "dev", o, says)
	}
}

// The webhook of Releases does not read the sources of parts, so the operator reports their mistakes.
func TestMistakesInSourcesStallTheRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenChartParts(t)
	s.Apply(t, "dev", s.Worker(t, harness.Set("spec.template.metadata.annotations.countersign~dev/check", "e2e")))
	s.Apply(t, "dev", s.CronJob(t, "invoices", harness.Set("spec.jobTemplate.metadata.annotations.countersign~dev/check", "e2e")))
	s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v1", harness.ListsInPlace("shop-mail"), harness.ListsCronJobs("shop-invoices")))
	stalls := func(says string) {
		s.Await(t, says, func(r *v1alpha2.Release) bool { return strings.Contains(fmt.Sprint(r.Status.Conditions), says) })
	}
	stalls("Deployment shop-mail: spec.template.metadata.annotations has countersign.dev/check")
	s.Apply(t, "dev", s.Worker(t))
	stalls("CronJob shop-invoices: spec.jobTemplate.metadata.annotations has countersign.dev/check")
}
