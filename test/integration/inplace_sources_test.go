// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// chartParts is a namespace in which a chart has a worker and two CronJobs.
type chartParts struct{ *shop }

func openChartParts(t *testing.T) chartParts {
	s := chartParts{openShop(t)}
	s.allow(t, s.Namespace, "edit", "group:developers", email("alice"))
	return s
}

func (s chartParts) worker(t *testing.T, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := object(t, workloadText("Deployment", "shop-mail", "{team: shop}", "{app: mail}"))
	o.SetNamespace(s.Namespace)
	all(append(changes, first("spec.template.spec.containers", "image", "countersign.local/demoapp:v1"))...)(o)
	return o
}

func (s chartParts) cronJob(t *testing.T, name string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := object(t, cronJobManifest("shop-"+name, "{team: shop}", "{team: shop}", "{app: "+name+"}"))
	o.SetNamespace(s.Namespace)
	all(changes...)(o)
	return o
}

// awaitField waits until a field of an object has a value.
func (s chartParts) awaitField(t *testing.T, resource, name, path string, want any) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%s of %s is %v", path, name, want), func() error {
		o, err := s.admin.resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if got, _, _ := unstructured.NestedFieldNoCopy(o.Object, fields(path)...); got != want {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// awaitPods waits until a number of Pods has the labels.
func (s chartParts) awaitPods(t *testing.T, selector string, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%d Pods have %s", want, selector), func() error {
		pods, err := s.admin.resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
		if err != nil || len(pods.Items) != want {
			return fmt.Errorf("%v (error: %q)", pods, text(err))
		}
		return nil
	})
}

// ranLongAgo makes Kubernetes start a CronJob at once, unless it is suspended.
func (s chartParts) ranLongAgo(t *testing.T, name string) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"status": {"lastScheduleTime": %q}}`, time.Now().AddDate(-2, 0, 0).UTC().Format(time.RFC3339))
	controller := s.impersonating(t, "admin", rest.ImpersonationConfig{UserName: "system:serviceaccount:kube-system:cronjob-controller", Groups: []string{"system:masters"}})
	if _, err := controller.resource("cronjobs", s.Namespace).Patch(framework.Context(), name, types.MergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
}

// TestSourcesOfInPlaceWorkloads follows the objects of a chart from their adoption to the deletion of their Release.
func TestSourcesOfInPlaceWorkloads(t *testing.T) {
	sharedPool.join(t)
	s := openChartParts(t)
	const oldPods, heldBy = "app=mail,!" + v1alpha2.ReleaseLabel, "metadata.labels.countersign~dev/template-of"
	running, recreate := set("spec.suspend", false), set("spec.strategy.type", "Recreate")
	s.Apply(t, "dev", s.worker(t, recreate))
	s.Apply(t, "dev", s.cronJob(t, "invoices", running))
	s.Apply(t, "dev", s.cronJob(t, "purge", set("spec.suspend", true)))
	s.awaitPods(t, oldPods, 1)
	s.applyApplication(t, "dev", s.manifest(t, "v1", listsInPlace("shop-mail"), listsCronJobs("shop-invoices", "shop-purge", "shop-late")))

	t.Run("a missing object waits, and starts nothing when it arrives", func(t *testing.T) {
		s.Await(t, "the Release names it", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "CronJob shop-late in spec.workloads does not exist")
		})
		late := s.cronJob(t, "late")
		created, err := s.people["dev"].of(late).Create(framework.Context(), late, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if suspended, _, _ := unstructured.NestedBool(created.Object, "spec", "suspend"); !suspended {
			t.Error("the new CronJob is not suspended")
		}
	})
	digest := s.AwaitTested(t)
	t.Run("before the approval, the old Pods keep working, and a CronJob that has never run does not start", func(t *testing.T) {
		s.awaitField(t, "deployments", "shop-mail", "spec.paused", true)
		s.awaitField(t, "cronjobs", "shop-invoices", "spec.suspend", true)
		if ours := s.partObject(t, "cronjobs", "shop-invoices"); ours != nil {
			t.Errorf("the operator runs %v", ours)
		}
		s.awaitPods(t, oldPods, 1)
	})
	t.Run("a manifest with suspend: false has no conflict, and changes nothing", func(t *testing.T) {
		o := s.cronJob(t, "invoices", running)
		before, err := s.admin.of(o).Get(framework.Context(), o.GetName(), metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		after, err := s.people["dev"].of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubectl"})
		if err != nil || after.GetGeneration() != before.GetGeneration() || after.GetAnnotations()[v1alpha2.ScheduledAnnotation] == "" {
			t.Errorf("%v: %v became %v", err, before, after)
		}
	})
	s.PromoteCandidate(t, digest)
	t.Run("the parts take over, and a CronJob that its manifest suspends stays so", func(t *testing.T) {
		s.awaitField(t, "deployments", "shop-mail-active", "status.availableReplicas", int64(1))
		s.awaitPods(t, oldPods, 0)
		s.awaitField(t, "cronjobs", "shop-purge-active", "spec.suspend", true)
		s.awaitField(t, "cronjobs", "shop-invoices-active", "spec.suspend", false)
		s.ranLongAgo(t, "shop-invoices-active")
		s.awaitPods(t, "app=invoices,"+v1alpha2.CronJobLabel, 1)
		s.awaitPods(t, "app=invoices,!"+v1alpha2.CronJobLabel, 0)
	})
	s.AwaitStable(t)
	t.Run("the manifests size and suspend without an approval", func(t *testing.T) {
		s.Apply(t, "dev", s.worker(t, recreate, set("spec.replicas", int64(2))))
		s.Apply(t, "dev", s.cronJob(t, "invoices", set("spec.suspend", true)))
		s.Apply(t, "dev", s.cronJob(t, "purge"))
		s.awaitField(t, "deployments", "shop-mail-active", "spec.replicas", int64(2))
		s.awaitField(t, "cronjobs", "shop-invoices-active", "spec.suspend", true)
		s.awaitField(t, "cronjobs", "shop-purge-active", "spec.suspend", false)
		if rel := s.Release(t); rel.Status.Candidate != nil {
			t.Errorf("there is a candidate: %s", framework.Describe(rel))
		}
	})
	t.Run("sec/260 a change of only minReadySeconds or a schedule has its author", func(t *testing.T) {
		s.Apply(t, "alice", s.worker(t, recreate, set("spec.minReadySeconds", int64(1))))
		s.Apply(t, "dana", s.cronJob(t, "purge", set("spec.schedule", "0 0 2 1 *")))
		c := s.Await(t, "both are authors", func(r *v1alpha2.Release) bool {
			c := r.Status.Candidate
			return c != nil && c.Digest != "" && slices.Contains(c.Authors, email("alice")) && slices.Contains(c.Authors, email("dana"))
		}).Status.Candidate
		if len(c.UnknownAuthors) > 0 {
			t.Errorf("the author of %s is unknown", c.UnknownAuthors)
		}
		framework.ExpectDenied(t, "the vote of alice", s.TryApprove(t, "alice", c.Digest), "cannot approve")
		s.awaitField(t, "cronjobs", "shop-purge-active", "spec.schedule", "0 0 1 1 *")
		s.awaitPods(t, oldPods, 0)
	})
	t.Run("deleting the Release does not start the unapproved CronJob", func(t *testing.T) {
		framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{}))
		s.awaitField(t, "cronjobs", "shop-purge", heldBy, nil)
		s.awaitField(t, "cronjobs", "shop-purge", "spec.suspend", true)
	})
}

func TestMistakesInPartsAreRefused(t *testing.T) {
	sharedPool.join(t)
	s := openChartParts(t)
	other := s.manifest(t, "v1", withoutServices, drop("spec.template"), drop("spec.replicas"), listsCronJobs("shop-taken"))
	set("spec.paused", true)(other)
	other.SetName("other")
	s.Apply(t, "dev", other)
	for says, change := range map[string]func(*unstructured.Unstructured){
		`lists Deployment shop twice`:         listsInPlace(shopName),
		`because it belongs to Release other`: listsCronJobs("shop-taken"),
	} {
		o := s.manifest(t, "v1", drop("spec.template"), listsBlueGreen(shopName), change)
		s.awaitDenial(t, "dev", o, says)
	}
}

// The webhook of Releases does not read the sources of parts, so the operator reports their mistakes.
func TestMistakesInSourcesStallTheRelease(t *testing.T) {
	sharedPool.join(t)
	s := openChartParts(t)
	s.Apply(t, "dev", s.worker(t, set("spec.template.metadata.annotations.countersign~dev/check", "e2e")))
	s.Apply(t, "dev", s.cronJob(t, "invoices", set("spec.jobTemplate.metadata.annotations.countersign~dev/check", "e2e")))
	s.applyApplication(t, "dev", s.manifest(t, "v1", listsInPlace("shop-mail"), listsCronJobs("shop-invoices")))
	stalls := func(says string) {
		s.Await(t, says, func(r *v1alpha2.Release) bool { return strings.Contains(fmt.Sprint(r.Status.Conditions), says) })
	}
	stalls("Deployment shop-mail: spec.template.metadata.annotations has countersign.dev/check")
	s.Apply(t, "dev", s.worker(t))
	stalls("CronJob shop-invoices: spec.jobTemplate.metadata.annotations has countersign.dev/check")
}
