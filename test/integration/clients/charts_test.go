// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func awaitStatus(t *testing.T, s harness.RunningChart, says string) {
	t.Helper()
	s.Await(t, "the status says: "+says, func(r *v1alpha2.Release) bool {
		return strings.Contains(fmt.Sprint(r.Status.Warnings, r.Status.Conditions), says)
	})
}

func addService(t *testing.T, s harness.RunningChart, name string) {
	service := s.ServiceInGit(t)
	harness.All(harness.Set("metadata.name", name), harness.Set("spec.selector", harness.FieldsOf{"app": "shop"}))(service)
	s.Apply(t, "dev", service)
	s.Rewrite(t, harness.Set("spec.services", []any{harness.FieldsOf{"name": harness.ShopName}, harness.FieldsOf{"name": name}}))
}

func TestANewServiceJoinsTheActiveColor(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.PromotedChart(t)
	s.Apply(t, "dev", s.Web(t, "v2", "settings-red"))
	waiting, active := s.AwaitTested(t), s.Selector(t)
	name := strings.Repeat("a", 63) // its preview needs a shorter name
	addService(t, s, name)
	s.AwaitKubectlSays(t, "get service "+name+" -o jsonpath={.spec.selector}", `color":"`+active)
	s.AwaitNewDigest(t, waiting)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitKubectlSays(t, "get service "+name+" -o jsonpath={.spec.selector}", `color":"`+string(v1alpha2.Color(active).Other()))
}

func TestANewServiceThatSelectsAnotherWorkloadStallsTheRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.PromotedChart(t)
	spot := s.Web(t, "v1", "settings-red")
	harness.All(harness.Set("metadata.name", "spot"), harness.Set("spec.selector.matchLabels.tier", "spot"), harness.Set("spec.template.metadata.labels.tier", "spot"))(spot)
	s.Run(t, spot)
	addService(t, s, "admin")
	awaitStatus(t, s, "It also selects deployment/spot")
	got := s.ServiceNamed(t, "admin").Annotations
	delete(got, v1alpha2.ChangeReceiptPrefix+"services")
	if len(got) != 1 || got[v1alpha2.ConfigAuthorsAnnotation] == "" {
		t.Errorf("the Service has the annotations %v, want only the receipts for its author", got)
	}
}

func TestANewWorkerStopsUntilItsApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.PromotedChart(t)
	s.Run(t, s.Mail(t, "v2"))
	s.Rewrite(t, harness.ListsInPlace("shop-mail"))
	s.AwaitPods(t, "app=mail", 0)
	digest := s.AwaitTested(t)
	s.Says(t, "dev", "kubectl rollout status deployment/shop-mail --timeout=3s", false, "timed out")
	s.PromoteCandidate(t, digest)
	s.AwaitPods(t, "app=mail", 1)
	s.AwaitKubectlSays(t, "rollout status deployment/shop-mail --timeout="+framework.Timeout.String(), "successfully rolled out")

	s.AwaitKubectlSays(t, "rollout restart deployment/shop-mail-active", "restarts the approved Pods")
	s.AwaitKubectlSays(t, "get deployment shop-mail-active -o jsonpath={.spec.template.metadata.annotations}", v1alpha2.RestartsAnnotation)
}

func TestAListedDeploymentShowsTheApplication(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	s.Rewrite(t)
	s.Change(t, s.Web(t, "v2", "settings-red"))
	s.AwaitKubectlSays(t, "rollout status deployment/shop --timeout="+framework.Timeout.String(), "successfully rolled out") // during the adoption
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitPods(t, "app=shop,!"+v1alpha2.ColorLabel, 0)
	s.Apply(t, "dev", s.Web(t, "v3", "settings-red"))
	s.Reject(t, "bob", s.AwaitTested(t))
	s.AwaitKubectlSays(t, "scale release/shop --replicas=2", "scaled")
	s.AwaitKubectlSays(t, `patch deployment/shop -p {"spec":{"replicas":2}}`, "patched") // It shows the Pods at its own size.
	s.AwaitField(t, "deployments", harness.ShopName, "status.readyReplicas", int64(2))
	if out, err := s.Shell(t, "dev", "kubectl rollout status --watch=false deployment/shop"); err == nil {
		t.Errorf("after a veto, kubectl rollout status prints %q", out)
	}

	s.Delete(t, s.ManifestInGit(t, "v1"))
	s.AwaitField(t, "deployments", harness.ShopName, "status.readyReplicas", nil)
	if d, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{}); err != nil || d.GetAnnotations()[mirror.Annotation] != "" {
		t.Errorf("without its Release, the Deployment is %v, %v", d, err)
	}
}

func TestPeopleSuspendAndRunACronJob(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	args := func(version string) func(*unstructured.Unstructured) {
		return harness.All(harness.Set("spec.schedule", "0 0 29 2 *"), harness.First("spec.jobTemplate.spec.template.spec.containers", "args", []any{"report-" + version}))
	}
	s.Apply(t, "dev", s.CronJob(t, "report", args("v1")))
	s.Rewrite(t, harness.ListsCronJobs("shop-report"))
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitField(t, "cronjobs", "shop-report-active", "spec.suspend", false)

	s.AwaitKubectlSays(t, `patch cronjob shop-report -p {"spec":{"suspend":true}}`,
		"kubectl annotate cronjob shop-report -n "+s.Namespace+" "+v1alpha2.ScheduledAnnotation+"-")
	s.AwaitKubectlSays(t, "annotate cronjob shop-report "+v1alpha2.ScheduledAnnotation+"-", "annotated")
	s.AwaitField(t, "cronjobs", "shop-report-active", "spec.suspend", true)
	s.AwaitKubectlSays(t, `patch cronjob shop-report -p {"spec":{"suspend":false}}`, "patched")
	s.AwaitField(t, "cronjobs", "shop-report-active", "spec.suspend", false)

	s.Apply(t, "dev", s.CronJob(t, "report", args("v2")))
	for _, from := range []string{"shop-report", "shop-report-active"} {
		s.AwaitKubectlSays(t, "create job by-hand --dry-run=server --from=cronjob/"+from, "kubectl countersign run shop")
	}
	harness.NewPlugin(t, s.Shop).Says(t, "dev", true, []string{"run", harness.ShopName}, "Requested Job shop-report-active-")
	s.Await(t, "the status has the request", func(r *v1alpha2.Release) bool { return r.Status.InPlaceWorkloads[0].RunRequest > 0 })
	pinsTags := func(job unstructured.Unstructured) bool { return job.GetLabels()[v1alpha2.PinLabel] != "" } // of the candidate v2
	if jobs := slices.DeleteFunc(s.List(t, "jobs"), pinsTags); len(jobs) != 1 || !strings.Contains(fmt.Sprint(jobs[0]), "report-v1") {
		t.Errorf("the Jobs are %v, want one with the approved template", jobs)
	}
}

func TestAStepAsACommandFollowsTheImageAndBlocksNoRollback(t *testing.T) {
	harness.SharedPool.Join(t)
	step := func(name string) func(*unstructured.Unstructured) {
		return harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": name, "args": []any{name}}})
	}
	s := harness.PromotedChart(t, step("expand"))
	first := s.Release(t).Status.Active.Digest
	s.Rewrite(t, step("contract"))
	s.Apply(t, "dev", s.Web(t, "v2", "settings-red"))
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitContent(t, "jobs", s.Release(t).Status.PrePromotionJobs[0].Job.Name, "demoapp:v2@sha256:")
	s.Apply(t, "dev", s.Web(t, "v1", "settings-red")) // the Release is not in the chart, and keeps its step
	s.AwaitActive(t, first)
	s.Await(t, "the Release is stable", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseStable })
}

func TestADelayedStartGetsOneWarning(t *testing.T) {
	harness.ExclusivePool.Join(t)
	const says = "Candidates start after the approval, because workload shop may change data through init container migrate"
	s, heard := harness.OpenRunningChart(t), &harness.Warnings{}
	migrates := func(version string) *unstructured.Unstructured {
		o := s.Web(t, version, "settings-red")
		harness.Set("spec.template.spec.initContainers", []any{harness.FieldsOf{"name": "migrate", "image": "countersign.local/demoapp:" + version}})(o)
		return o
	}
	s.Run(t, migrates("v1"))
	s.CaptureWarnings(t, "dev", heard)
	s.Rewrite(t)
	s.AwaitField(t, "deployments", harness.ShopName, "spec.paused", true)
	s.Apply(t, "dev", migrates("v2")) // It does not introduce the init container, so it gets no second warning.
	if strings.Count(strings.Join(heard.All(), ""), says) != 1 {
		t.Errorf("the Release and the change of its Deployment got the warnings %q", heard.All())
	}
}

func TestAnAutoscalerOfAReleaseWithoutReplicasGetsAWarning(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	s.Apply(t, "dev", harness.Object(t, `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: shop, namespace: `+s.Namespace+`},
 spec: {maxReplicas: 4, scaleTargetRef: {apiVersion: countersign.dev/v1alpha2, kind: Release, name: shop}}}`))
	s.Rewrite(t, harness.Drop("spec.replicas"))
	awaitStatus(t, s, "kubectl scale release shop")
	s.AwaitKubectlSays(t, "scale release shop --replicas=1", "scaled")
	s.Await(t, "the warning is gone", func(r *v1alpha2.Release) bool { return len(r.Status.Warnings) == 0 })
}

func TestAReleaseWithTheLongestNameIsPromoted(t *testing.T) {
	harness.SharedPool.Join(t)
	s, name := harness.OpenRunningChart(t), strings.Repeat("payments-", 6)+"prod-eu01"
	s.Apply(t, "dev", s.Mail(t, "v1"))
	s.Rewrite(t, harness.Set("metadata.name", name), harness.ListsInPlace("shop-mail"), harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": "migrate", "args": []any{"migrate"}}}))
	s.AwaitKubectlSays(t, "get release "+name, "AwaitingApproval")
	o, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	digest, _, _ := unstructured.NestedString(o.Object, "status", "candidate", "digest")
	for _, who := range []string{"alice", "bob"} {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha2.VotePrefix+who, digest)
		options := metav1.PatchOptions{FieldManager: "kubectl-annotate"}
		if _, err := s.People[who].Of(o).Patch(framework.Context(), name, types.MergePatchType, patch, options); err != nil {
			t.Fatal(err)
		}
	}
	s.AwaitKubectlSays(t, "get release "+name, "Stable")
}
