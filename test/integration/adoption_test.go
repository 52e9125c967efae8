// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// runningChart is a namespace in which Deployment shop serves before there is a Release.
type runningChart struct{ chartParts }

// openRunningChart starts v1, which reads red from ConfigMap settings-red.
func openRunningChart(t *testing.T) runningChart {
	s := runningChart{openChartParts(t)}
	service := s.serviceInGit(t)
	set("spec.selector", fieldsOf{"app": "shop"})(service)
	s.Apply(t, "dev", service)
	s.Apply(t, "dev", s.settings(t, "settings-red", "red"))
	s.run(t, s.web(t, "v1", "settings-red"))
	return s
}

func (s runningChart) settings(t *testing.T, name, value string) *unstructured.Unstructured {
	return object(t, fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: %s}\ndata: {value: %s}", name, s.Namespace,
		value))
}

func (s runningChart) web(t *testing.T, version, settings string) *unstructured.Unstructured {
	template, _, _ := unstructured.NestedMap(s.manifest(t, version).Object, "spec", "template")
	o := object(t, strings.ReplaceAll(referencedText, "NAME", "shop, namespace: "+s.Namespace))
	all(set("spec.template", template), first("spec.template.spec.containers", "envFrom", []any{fieldsOf{"configMapRef": fieldsOf{"name": settings}}}))(o)
	return o
}

// mail returns the Deployment of a worker, whose argument tells its versions apart.
func (s runningChart) mail(t *testing.T, version string) *unstructured.Unstructured {
	return s.worker(t, first("spec.template.spec.containers", "args", []any{"mail-" + version}))
}

// run applies a Deployment, and waits for its Pod.
func (s runningChart) run(t *testing.T, deployment *unstructured.Unstructured) {
	t.Helper()
	s.Apply(t, "dev", deployment)
	s.awaitField(t, "deployments", deployment.GetName(), "status.availableReplicas", int64(1))
}

// arrive applies the Release. Its observation outlasts the test.
func (s runningChart) arrive(t *testing.T, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	o := s.manifest(t, "v1")
	all(drop("spec.template"), listsBlueGreen(shopName), set("spec.observationSeconds", int64(3600)), all(changes...))(o)
	s.Apply(t, "dev", o)
}

// change applies objects, and returns the digest of the candidate that has all these changes.
func (s runningChart) change(t *testing.T, objects ...*unstructured.Unstructured) (digest string) {
	t.Helper()
	digest = s.AwaitTested(t)
	for _, o := range objects {
		s.Apply(t, "dev", o)
		digest = s.awaitNewDigest(t, digest)
	}
	return digest
}

// approveAndRollBack promotes the first candidate, and rolls it back as its author.
func (s runningChart) approveAndRollBack(t *testing.T, between func()) {
	t.Helper()
	s.PromoteCandidate(t, s.AwaitTested(t))
	between()
	st := s.Release(t).Status
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, st.Active.Digest)
	s.AwaitActive(t, st.RollbackTarget())
}

// awaitContent waits until the spec of an object has a text.
func (s chartParts) awaitContent(t *testing.T, resource, name, want string) {
	t.Helper()
	framework.Eventually(t, name+" has "+want, func() error {
		o, err := s.admin.resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil || !strings.Contains(fmt.Sprint(o.Object["spec"]), want) {
			return fmt.Errorf("got %v (error: %q)\n%v", o, text(err), framework.Describe(s.Release(t)))
		}
		return nil
	})
}

// wantsServed checks the version that the Service selects, and the value that its Pods read from a copy.
func (s runningChart) wantsServed(t *testing.T, version, value string) {
	t.Helper()
	name := "shop-" + s.selector(t)
	s.awaitContent(t, "deployments", name, "demoapp:"+version+"@sha256:")
	for _, c := range s.list(t, "configmaps") {
		if c.GetLabels()[v1alpha2.ReleaseLabel] == shopName && fmt.Sprint(c.Object["data"]) == "map[value:"+value+"]" {
			s.awaitContent(t, "deployments", name, c.GetName())
			return
		}
	}
	t.Errorf("no copy has the value %s", value)
}

// awaitEndpoints waits until the Service has a ready endpoint whose Pod has a name with each prefix, and no other one.
func (s runningChart) awaitEndpoints(t *testing.T, prefixes ...string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprint("the endpoints are ", prefixes), func() error {
		var pods []string
		for _, slice := range s.list(t, "endpointslices") {
			endpoints, _, _ := unstructured.NestedSlice(slice.Object, "endpoints")
			for _, e := range endpoints {
				pod, _, _ := unstructured.NestedString(e.(fieldsOf), "targetRef", "name")
				if ready, _, _ := unstructured.NestedBool(e.(fieldsOf), "conditions", "ready"); ready && slice.GetLabels()["kubernetes.io/service-name"] == shopName {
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
			sharedPool.join(t)
			s := openRunningChart(t)
			if ranBefore {
				s.run(t, s.mail(t, "v1"))
			}
			s.arrive(t, listsInPlace("shop-mail"))
			s.Apply(t, "dev", s.mail(t, "v1"))
			s.change(t, s.web(t, "v2", "settings-red"))
			s.PromoteCandidate(t, s.AwaitTested(t))
			target := s.Release(t).Status.Previous.Digest
			s.Apply(t, "dev", s.web(t, "v1", "settings-red"))
			if last := s.AwaitActive(t, target).Status.History[0]; last.Reason != v1alpha2.SwitchRollback || last.Request != v1alpha2.ByApply {
				t.Errorf("the last switch is %+v, want a rollback by an apply", last)
			}
			if all := s.awaitRecorded(t, "Promote Rollback"); all[1].Switch.To != target || records.Revisions(all[0])[target] == nil {
				t.Errorf("the record of the promotion lacks the target of the rollback %+v", all[1].Switch)
			}
			s.wantsServed(t, "v1", "red")
			s.awaitField(t, "deployments", "shop-mail-active", "status.availableReplicas", int64(1))
		})
	}
}

func TestRollbackTargetOfAnAdoptionKeepsItsConfiguration(t *testing.T) {
	sharedPool.join(t)
	s := openRunningChart(t)
	s.arrive(t)
	s.Apply(t, "dev", s.settings(t, "settings-blue", "blue"))
	s.change(t, s.web(t, "v2", "settings-blue"))
	t.Run("sec/760 the author edits a ConfigMap that only the old Pods use", func(t *testing.T) {
		s.Apply(t, "dev", s.settings(t, "settings-red", "never-seen"))
		digest := s.change(t, s.web(t, "v3", "settings-blue")) // so the operator has decided since the edit
		if shown := s.stored(t, digest).Adopted; shown == nil || !strings.Contains(fmt.Sprint(shown.Workloads), "demoapp:v1") || len(shown.Config) != 1 {
			t.Errorf("approvers see the rollback target %+v", shown)
		}
		s.approveAndRollBack(t, func() { s.wantsServed(t, "v3", "blue") })
		s.wantsServed(t, "v1", "red")
	})
}

// The operator may not keep or recreate the ServiceAccount of Pods that no approver has seen, so the status has to name it.
func TestAdoptionNamesAPrunedServiceAccount(t *testing.T) {
	sharedPool.join(t)
	s := openRunningChart(t)
	account := s.object("v1", "ServiceAccount", "old", fieldsOf{}, fieldsOf{})
	s.Apply(t, "dev", account)
	withAccount := s.web(t, "v1", "settings-red")
	set("spec.template.spec.serviceAccountName", "old")(withAccount)
	s.Apply(t, "dev", withAccount)
	s.awaitField(t, "deployments", "shop", "status.observedGeneration", int64(2))
	s.arrive(t)
	s.AwaitTested(t)
	withDefault := s.web(t, "v2", "settings-red")
	set("spec.template.spec.serviceAccountName", "default")(withDefault)
	s.Apply(t, "dev", withDefault)
	s.delete(t, account)

	rel := s.Await(t, "the status names the ServiceAccount", func(r *v1alpha2.Release) bool {
		return strings.Contains(strings.Join(r.Status.Warnings, " "), "ServiceAccount old")
	})
	t.Log(rel.Status.Warnings)
	s.Apply(t, "dev", account)
	s.approveAndRollBack(t, func() { s.wantsServed(t, "v2", "red") })
	s.wantsServed(t, "v1", "red")
}

// Kustomize names a ConfigMap by its content, and Argo CD or Flux prunes the old one after it has applied the rest.
func TestAdoptionOutlivesAPrunedConfigMap(t *testing.T) {
	sharedPool.join(t)
	s := openRunningChart(t)
	s.addThirdApprover(t)
	s.arrive(t)
	unchanged := s.AwaitTested(t)
	s.Apply(t, "dev", s.settings(t, "settings-blue", "blue"))
	s.Apply(t, "dev", s.web(t, "v1", "settings-blue"))
	s.delete(t, s.settings(t, "settings-red", "red"))
	s.awaitField(t, "configmaps", "settings-red", "data.value", "red") // so Kubernetes can replace an old Pod
	s.awaitNewDigest(t, unchanged)
	if rel := s.Release(t); meta.IsStatusConditionTrue(rel.Status.Conditions, v1alpha2.ConditionStalled) {
		t.Errorf("the Release is stalled: %s", framework.Describe(rel))
	}
	s.delete(t, s.settings(t, "settings-red", "red"))
	// No watch reports a ConfigMap that the spec no longer names, so the operator can need until its next poll.
	s.awaitField(t, "configmaps", "settings-red", "data.value", "red")
	restored, err := s.admin.resource("configmaps", s.Namespace).Get(framework.Context(), "settings-red", metav1.GetOptions{})
	if err != nil || restored.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation] != "" {
		t.Fatalf("the restored ConfigMap names the operator as its author: %v, %v", restored, err)
	}
	s.Await(t, "the status names the ConfigMap whose record of authors the tool has deleted", func(r *v1alpha2.Release) bool {
		return strings.Contains(framework.Describe(r), "ConfigMap settings-red is new or has changed")
	})
	s.Approve(t, "carol", s.AwaitTested(t))
	s.approveAndRollBack(t, func() { s.wantsServed(t, "v1", "blue") })
	s.wantsServed(t, "v1", "red")
}

func TestRollbackOfTheFirstPromotionRestoresAWorker(t *testing.T) {
	t.Parallel()
	for name, version := range map[string]string{"the web Pods change too": "v2", "only the worker changes": "v1"} {
		t.Run(name, func(t *testing.T) {
			sharedPool.join(t)
			s := openRunningChart(t)
			s.run(t, s.mail(t, "v1"))
			s.arrive(t, listsInPlace("shop-mail"))
			if s.change(t, s.mail(t, "v2")); version != "v1" {
				s.change(t, s.web(t, version, "settings-red"))
			}
			s.approveAndRollBack(t, func() {
				s.awaitContent(t, "deployments", "shop-mail-active", "mail-v2")
				s.awaitPods(t, "app=mail,!"+v1alpha2.ReleaseLabel, 0)
			})
			s.awaitContent(t, "deployments", "shop-mail-active", "mail-v1")
			s.wantsServed(t, "v1", "red")
		})
	}
}

// invoices returns a CronJob whose Jobs never end, because their Pods have a scheduling gate.
func (s runningChart) invoices(t *testing.T, version string) *unstructured.Unstructured {
	const pod = "spec.jobTemplate.spec.template.spec."
	return s.cronJob(t, "invoices", set("spec.concurrencyPolicy", "Forbid"), first(pod+"containers", "args", []any{"invoices-" + version}),
		first(pod+"containers", "image", "countersign.local/demoapp:v1@"+digestOne), // a late start requires digests
		set(pod+"schedulingGates", []any{fieldsOf{"name": "example.com/test"}}))
}

// runInvoices starts a Job of the chart's CronJob, and returns a function that ends that Job.
func (s runningChart) runInvoices(t *testing.T) (end func()) {
	t.Helper()
	s.Apply(t, "dev", s.invoices(t, "v1"))
	s.ranLongAgo(t, "shop-invoices")
	s.awaitPods(t, "app=invoices", 1)
	framework.Eventually(t, "the CronJob lists its Job", func() error {
		if got := fmt.Sprint(s.list(t, "cronjobs")[0].Object["status"]); !strings.Contains(got, "active:") {
			return errors.New(got)
		}
		return nil
	})
	job := s.list(t, "jobs")[0].GetName()
	return func() {
		for _, p := range s.list(t, "pods") {
			if strings.HasPrefix(p.GetName(), job) {
				if _, err := s.admin.of(&p).Patch(framework.Context(), p.GetName(), types.MergePatchType, []byte(`{"spec":{"schedulingGates":null}}`), metav1.PatchOptions{}); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

func TestCronJobKeepsItsScheduleWhileAnAdoptionWaits(t *testing.T) {
	sharedPool.join(t)
	s := openRunningChart(t)
	endLastJob := s.runInvoices(t)
	s.arrive(t, listsCronJobs("shop-invoices"))
	s.AwaitTested(t)
	const ours = "shop-invoices-active"
	t.Run("it waits for the last Job of its source", func(t *testing.T) {
		s.awaitField(t, "cronjobs", "shop-invoices", "spec.suspend", true)
		s.awaitField(t, "cronjobs", ours, "spec.concurrencyPolicy", "Forbid")
		s.awaitField(t, "cronjobs", ours, "spec.suspend", true)
		endLastJob()
		s.awaitField(t, "cronjobs", ours, "spec.suspend", false)
	})
	t.Run("sec/761 it takes no change before the approval", func(t *testing.T) {
		next := s.invoices(t, "v2")
		set("spec.schedule", "0 0 2 1 *")(next)
		s.change(t, next)
		s.ranLongAgo(t, ours)
		s.awaitPods(t, "app=invoices,"+v1alpha2.CronJobLabel, 1)
		if pods := fmt.Sprint(s.list(t, "pods")); strings.Contains(pods, "invoices-v2") {
			t.Errorf("a Pod runs the unapproved change: %s", pods)
		}
		s.awaitField(t, "cronjobs", ours, "spec.schedule", "0 0 1 1 *")
	})
	t.Run("it follows the first promotion and its rollback", func(t *testing.T) {
		s.approveAndRollBack(t, func() { s.awaitContent(t, "cronjobs", ours, "invoices-v2") })
		s.awaitContent(t, "cronjobs", ours, "invoices-v1")
	})
}

func TestAdoptionRunsNoCronJobThatThePolicyRefuses(t *testing.T) {
	sharedPool.join(t)
	s := openRunningChart(t)
	s.runInvoices(t)()
	refuse := `{"spec":{"unmanagedWorkloads":{"action":"Deny"},"requirements":{"start":"AfterApproval"}}}`
	if _, err := s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(refuse), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the policy refuses other workloads", func() error {
		if index := fmt.Sprint(s.list(t, "releaseindexes")); !strings.Contains(index, "policy:"+s.Namespace) {
			return errors.New(index)
		}
		return nil
	})
	o := s.manifest(t, "v1", listsCronJobs("shop-invoices"))
	all(drop("spec.services"), drop("spec.template"), drop("spec.replicas"))(o)
	s.Apply(t, "dev", o)
	t.Run("sec/761 the status says that it misses its runs", func(t *testing.T) {
		s.Await(t, "a warning", func(r *v1alpha2.Release) bool {
			return r.Status.AdoptedDigest != "" && strings.Contains(strings.Join(r.Status.Warnings, " "), "CronJob shop-invoices is suspended")
		})
		if ours := s.partObject(t, "cronjobs", "shop-invoices"); ours != nil {
			t.Errorf("the operator runs %v", ours)
		}
	})
}

func TestSecondDeploymentBehindTheServiceStallsTheAdoption(t *testing.T) {
	sharedPool.join(t)
	s := openRunningChart(t)
	canary := s.web(t, "v2", "settings-red")
	canary.SetName("canary")
	all(set("spec.selector.matchLabels.track", "canary"), set("spec.template.metadata.labels.track", "canary"))(canary)
	s.run(t, canary)
	s.awaitEndpoints(t, "canary-", "shop-")
	s.arrive(t)
	s.Await(t, "the Release is stalled, and names the Deployment", func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionStalled)
		return c != nil && c.Reason == v1alpha2.ReasonAdoptedUnusable && strings.Contains(c.Message, "deployment/canary")
	})
	s.Apply(t, "dev", s.web(t, "v3", "settings-red"))
	s.Await(t, "the operator has decided again", func(r *v1alpha2.Release) bool { return r.Status.WorkloadObservedGeneration > 2 })
	if got := fmt.Sprint(s.readService(t).Spec.Selector); got != "map[app:shop]" || len(s.pods(t, "blue")) > 0 {
		t.Errorf("the Service selects %s, and the candidate has the Pods %v", got, s.pods(t, "blue"))
	}
	s.awaitEndpoints(t, "canary-", "shop-")

	s.delete(t, canary)
	s.AwaitTested(t)
	s.awaitEndpoints(t, "shop-")
}
