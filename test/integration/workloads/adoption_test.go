// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/records"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// approveAndRollBack promotes the first candidate, and rolls it back as its author.
func approveAndRollBack(t *testing.T, s harness.RunningChart, between func()) {
	t.Helper()
	s.PromoteCandidate(t, s.AwaitTested(t))
	between()
	st := s.Release(t).Status
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, st.Active.Digest)
	s.AwaitActive(t, st.RollbackTarget())
}

// wantsServed checks the version that the Service selects, and the value that its Pods read from a copy.
func wantsServed(t *testing.T, s harness.RunningChart, version, value string) {
	t.Helper()
	name := "shop-" + s.Selector(t)
	s.AwaitContent(t, "deployments", name, "demoapp:"+version+"@sha256:")
	for _, c := range s.List(t, "configmaps") {
		if c.GetLabels()[v1alpha2.ReleaseLabel] == harness.ShopName && fmt.Sprint(c.Object["data"]) == "map[value:"+value+"]" {
			s.AwaitContent(t, "deployments", name, c.GetName())
			return
		}
	}
	t.Errorf("no copy has the value %s", value)
}

// AwaitEndpoints waits until the Service has a ready endpoint whose Pod has a name with each prefix, and no other one.
func awaitEndpoints(t *testing.T, s harness.RunningChart, prefixes ...string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprint("the endpoints are ", prefixes), func() error {
		var pods []string
		for _, slice := range s.List(t, "endpointslices") {
			endpoints, _, _ := unstructured.NestedSlice(slice.Object, "endpoints")
			for _, e := range endpoints {
				pod, _, _ := unstructured.NestedString(e.(harness.FieldsOf), "targetRef", "name")
				if ready, _, _ := unstructured.NestedBool(e.(harness.FieldsOf), "conditions", "ready"); ready && slice.GetLabels()["kubernetes.io/service-name"] == harness.ShopName {
					pods = append(pods, pod)
				}
			}
		}
		if slices.Sort(pods); !slices.EqualFunc(pods, prefixes, strings.HasPrefix) {
			return fmt.Errorf("they are %v", pods)
		}
		return nil
	})
}

func TestApplyOfTheAdoptedVersionRollsBackWithAWorker(t *testing.T) {
	t.Parallel()
	for name, ranBefore := range map[string]bool{"the worker ran before": true, "the worker came with the Release": false} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenRunningChart(t)
			if ranBefore {
				s.Run(t, s.Mail(t, "v1"))
			}
			s.Arrive(t, harness.ListsInPlace("shop-mail"))
			s.Apply(t, "dev", s.Mail(t, "v1"))
			s.Change(t, s.Web(t, "v2", "settings-red"))
			s.PromoteCandidate(t, s.AwaitTested(t))
			target := s.Release(t).Status.Previous.Digest
			s.Apply(t, "dev", s.Web(t, "v1", "settings-red"))
			if last := s.AwaitActive(t, target).Status.History[0]; last.Reason != v1alpha2.SwitchRollback || last.Request != v1alpha2.ByApply {
				t.Errorf("the last switch is %+v, want a rollback by an apply", last)
			}
			if all := s.AwaitRecorded(t, "Promote Rollback"); all[1].Switch.To != target || records.Revisions(all[0])[target] == nil {
				t.Errorf("the record of the promotion lacks the target of the rollback %+v", all[1].Switch)
			}
			wantsServed(t, s, "v1", "red")
			s.AwaitField(t, "deployments", "shop-mail-active", "status.availableReplicas", int64(1))
		})
	}
}

func TestRollbackTargetOfAnAdoptionKeepsItsConfiguration(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	s.Arrive(t)
	s.Apply(t, "dev", s.Settings(t, "settings-blue", "blue"))
	s.Change(t, s.Web(t, "v2", "settings-blue"))
	t.Run("sec/760 the author edits a ConfigMap that only the old Pods use", func(t *testing.T) {
		s.Apply(t, "dev", s.Settings(t, "settings-red", "never-seen"))
		digest := s.Change(t, s.Web(t, "v3", "settings-blue")) // so the operator has decided since the edit
		if shown := s.Stored(t, digest).Adopted; shown == nil || !strings.Contains(fmt.Sprint(shown.Workloads), "demoapp:v1") || len(shown.Config) != 1 {
			t.Errorf("approvers see the rollback target %+v", shown)
		}
		approveAndRollBack(t, s, func() { wantsServed(t, s, "v3", "blue") })
		wantsServed(t, s, "v1", "red")
	})
}

// The operator may not keep or recreate the ServiceAccount of Pods that no approver has seen, so the status has to name it.
func TestAdoptionNamesAPrunedServiceAccount(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	account := s.Object("v1", "ServiceAccount", "old", harness.FieldsOf{}, harness.FieldsOf{})
	s.Apply(t, "dev", account)
	withAccount := s.Web(t, "v1", "settings-red")
	harness.Set("spec.template.spec.serviceAccountName", "old")(withAccount)
	s.Apply(t, "dev", withAccount)
	s.AwaitField(t, "deployments", "shop", "status.observedGeneration", int64(2))
	s.Arrive(t)
	s.AwaitTested(t)
	withDefault := s.Web(t, "v2", "settings-red")
	harness.Set("spec.template.spec.serviceAccountName", "default")(withDefault)
	s.Apply(t, "dev", withDefault)
	s.Delete(t, account)

	rel := s.Await(t, "the status names the ServiceAccount", func(r *v1alpha2.Release) bool {
		return strings.Contains(strings.Join(r.Status.Warnings, " "), "ServiceAccount old")
	})
	t.Log(rel.Status.Warnings)
	s.Apply(t, "dev", account)
	approveAndRollBack(t, s, func() { wantsServed(t, s, "v2", "red") })
	wantsServed(t, s, "v1", "red")
}

// Kustomize names a ConfigMap by its content, and Argo CD or Flux prunes the old one after it has applied the rest.
func TestAdoptionOutlivesAPrunedConfigMap(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	s.AddThirdApprover(t)
	s.Arrive(t)
	unchanged := s.AwaitTested(t)
	s.Apply(t, "dev", s.Settings(t, "settings-blue", "blue"))
	s.Apply(t, "dev", s.Web(t, "v1", "settings-blue"))
	s.Delete(t, s.Settings(t, "settings-red", "red"))
	s.AwaitField(t, "configmaps", "settings-red", "data.value", "red") // so Kubernetes can replace an old Pod
	s.AwaitNewDigest(t, unchanged)
	if rel := s.Release(t); meta.IsStatusConditionTrue(rel.Status.Conditions, v1alpha2.ConditionStalled) {
		t.Errorf("the Release is stalled: %s", framework.Describe(rel))
	}
	s.Delete(t, s.Settings(t, "settings-red", "red"))
	// No watch reports a ConfigMap that the spec no longer names, so the operator can need until its next poll.
	s.AwaitField(t, "configmaps", "settings-red", "data.value", "red")
	restored, err := s.Admin.Resource("configmaps", s.Namespace).Get(framework.Context(), "settings-red", metav1.GetOptions{})
	if err != nil || restored.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation] != "" {
		t.Fatalf("the restored ConfigMap names the operator as its author: %v, %v", restored, err)
	}
	s.Await(t, "the status names the ConfigMap whose record of authors the tool has deleted", func(r *v1alpha2.Release) bool {
		return strings.Contains(framework.Describe(r), "ConfigMap settings-red is new or has changed")
	})
	s.Approve(t, "carol", s.AwaitTested(t))
	approveAndRollBack(t, s, func() { wantsServed(t, s, "v1", "blue") })
	wantsServed(t, s, "v1", "red")
}

func TestRollbackOfTheFirstPromotionRestoresAWorker(t *testing.T) {
	t.Parallel()
	for name, version := range map[string]string{"the web Pods change too": "v2", "only the worker changes": "v1"} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenRunningChart(t)
			s.Run(t, s.Mail(t, "v1"))
			s.Arrive(t, harness.ListsInPlace("shop-mail"))
			if s.Change(t, s.Mail(t, "v2")); version != "v1" {
				s.Change(t, s.Web(t, version, "settings-red"))
			}
			approveAndRollBack(t, s, func() {
				s.AwaitContent(t, "deployments", "shop-mail-active", "mail-v2")
				s.AwaitPods(t, "app=mail,!"+v1alpha2.ReleaseLabel, 0)
			})
			s.AwaitContent(t, "deployments", "shop-mail-active", "mail-v1")
			wantsServed(t, s, "v1", "red")
		})
	}
}

// invoices returns a CronJob whose Jobs never end, because their Pods have a scheduling gate.
func invoices(t *testing.T, s harness.RunningChart, version string) *unstructured.Unstructured {
	const pod = "spec.jobTemplate.spec.template.spec."
	return s.CronJob(t, "invoices", harness.Set("spec.concurrencyPolicy", "Forbid"), harness.First(pod+"containers", "args", []any{"invoices-" + version}),
		harness.First(pod+"containers", "image", "countersign.local/demoapp:v1@"+harness.DigestOne), // a late start requires digests
		harness.Set(pod+"schedulingGates", []any{harness.FieldsOf{"name": "example.com/test"}}))
}

// runInvoices starts a Job of the chart's CronJob, and returns a function that ends that Job.
func runInvoices(t *testing.T, s harness.RunningChart) (end func()) {
	t.Helper()
	s.Apply(t, "dev", invoices(t, s, "v1"))
	ranLongAgo(t, s.ChartParts, "shop-invoices")
	s.AwaitPods(t, "app=invoices", 1)
	framework.Eventually(t, "the CronJob lists its Job", func() error {
		if got := fmt.Sprint(s.List(t, "cronjobs")[0].Object["status"]); !strings.Contains(got, "active:") {
			return errors.New(got)
		}
		return nil
	})
	job := s.List(t, "jobs")[0].GetName()
	return func() {
		for _, p := range s.List(t, "pods") {
			if strings.HasPrefix(p.GetName(), job) {
				if _, err := s.Admin.Of(&p).Patch(framework.Context(), p.GetName(), types.MergePatchType, []byte(`{"spec":{"schedulingGates":null}}`), metav1.PatchOptions{}); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

func TestCronJobKeepsItsScheduleWhileAnAdoptionWaits(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	endLastJob := runInvoices(t, s)
	s.Arrive(t, harness.ListsCronJobs("shop-invoices"))
	s.AwaitTested(t)
	const ours = "shop-invoices-active"
	t.Run("it waits for the last Job of its source", func(t *testing.T) {
		s.AwaitField(t, "cronjobs", "shop-invoices", "spec.suspend", true)
		s.AwaitField(t, "cronjobs", ours, "spec.concurrencyPolicy", "Forbid")
		s.AwaitField(t, "cronjobs", ours, "spec.suspend", true)
		endLastJob()
		s.AwaitField(t, "cronjobs", ours, "spec.suspend", false)
	})
	t.Run("sec/761 it takes no change before the approval", func(t *testing.T) {
		next := invoices(t, s, "v2")
		harness.Set("spec.schedule", "0 0 2 1 *")(next)
		s.Change(t, next)
		ranLongAgo(t, s.ChartParts, ours)
		s.AwaitPods(t, "app=invoices,"+v1alpha2.CronJobLabel, 1)
		if pods := fmt.Sprint(s.List(t, "pods")); strings.Contains(pods, "invoices-v2") {
			t.Errorf("a Pod runs the unapproved change: %s", pods)
		}
		s.AwaitField(t, "cronjobs", ours, "spec.schedule", "0 0 1 1 *")
	})
	t.Run("it follows the first promotion and its rollback", func(t *testing.T) {
		approveAndRollBack(t, s, func() { s.AwaitContent(t, "cronjobs", ours, "invoices-v2") })
		s.AwaitContent(t, "cronjobs", ours, "invoices-v1")
	})
}

func TestAdoptionRunsNoCronJobThatThePolicyRefuses(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	runInvoices(t, s)()
	refuse := `{"spec":{"unmanagedWorkloads":{"action":"Deny"},"requirements":{"start":"AfterApproval"}}}`
	if _, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(refuse), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the policy refuses other workloads", func() error {
		if index := fmt.Sprint(s.List(t, "releaseindexes")); !strings.Contains(index, "policy:"+s.Namespace) {
			return errors.New(index)
		}
		return nil
	})
	o := s.ManifestInGit(t, "v1", harness.ListsCronJobs("shop-invoices"))
	harness.All(harness.Drop("spec.services"), harness.Drop("spec.template"), harness.Drop("spec.replicas"))(o)
	s.Apply(t, "dev", o)
	t.Run("sec/761 the status says that it misses its runs", func(t *testing.T) {
		s.Await(t, "a warning", func(r *v1alpha2.Release) bool {
			return r.Status.AdoptedDigest != "" && strings.Contains(strings.Join(r.Status.Warnings, " "), "CronJob shop-invoices is suspended")
		})
		if ours := s.PartObject(t, "cronjobs", "shop-invoices"); ours != nil {
			t.Errorf("the operator runs %v", ours)
		}
	})
}

func TestSecondDeploymentBehindTheServiceStallsTheAdoption(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	canary := s.Web(t, "v2", "settings-red")
	canary.SetName("canary")
	harness.All(harness.Set("spec.selector.matchLabels.track", "canary"), harness.Set("spec.template.metadata.labels.track", "canary"))(canary)
	s.Run(t, canary)
	awaitEndpoints(t, s, "canary-", "shop-")
	s.Arrive(t)
	s.Await(t, "the Release is stalled, and names the Deployment", func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionStalled)
		return c != nil && c.Reason == v1alpha2.ReasonAdoptedUnusable && strings.Contains(c.Message, "deployment/canary")
	})
	s.Apply(t, "dev", s.Web(t, "v3", "settings-red"))
	s.Await(t, "the operator has decided again", func(r *v1alpha2.Release) bool { return r.Status.WorkloadObservedGeneration > 2 })
	if got := fmt.Sprint(s.ReadService(t).Spec.Selector); got != "map[app:shop]" || len(s.PodNames(t, "blue")) > 0 {
		t.Errorf("the Service selects %s, and the candidate has the Pods %v", got, s.PodNames(t, "blue"))
	}
	awaitEndpoints(t, s, "canary-", "shop-")

	s.Delete(t, canary)
	s.AwaitTested(t)
	awaitEndpoints(t, s, "shop-")
}
