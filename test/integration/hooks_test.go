// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/test/framework"
)

// preUpgrade are the annotations of a hook that Helm deletes when it has succeeded.
var preUpgrade = fieldsOf{"helm.sh/hook": "pre-install,pre-upgrade", "helm.sh/hook-delete-policy": "hook-succeeded"}

var withHookStep = set("spec.prePromotionJobs", []any{fieldsOf{"name": "migrate", "jobRef": fieldsOf{"name": "migrate-*"}}})

func (s *shop) object(apiVersion, kind, name string, metadata, fields fieldsOf) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: fields}
	o.Object["metadata"] = metadata
	o = o.DeepCopy()
	o.SetAPIVersion(apiVersion)
	o.SetKind(kind)
	o.SetNamespace(s.Namespace)
	o.SetName(name)
	return o
}

func (s *shop) hookJob(name, image string, annotations fieldsOf) *unstructured.Unstructured {
	container := fieldsOf{"name": "migrate", "image": image, "envFrom": []any{fieldsOf{"configMapRef": fieldsOf{"name": "schema"}}}}
	pod := fieldsOf{"restartPolicy": "Never", "containers": []any{container}}
	return s.object("batch/v1", "Job", name, fieldsOf{"annotations": annotations}, fieldsOf{"spec": fieldsOf{"template": fieldsOf{"spec": pod}}})
}

// runHook does what Helm does with a hook and its ConfigMap. It reports whether the hook has had a Pod.
func (s *shop) runHook(t *testing.T, version string) (ran bool) {
	t.Helper()
	schema := s.object("v1", "ConfigMap", "schema", fieldsOf{"annotations": preUpgrade}, fieldsOf{"data": fieldsOf{"SCHEMA": version}})
	job := s.hookJob(fmt.Sprint("migrate-", time.Now().UnixMilli()), "countersign.local/migrations:"+version, preUpgrade)
	s.Apply(t, "dev", schema)
	s.Apply(t, "dev", job)
	framework.Eventually(t, "the hook completes", func() error {
		now, err := s.admin.resource("jobs", s.Namespace).Get(framework.Context(), job.GetName(), metav1.GetOptions{})
		// An init container of the chart may wait for the success.
		if err != nil || !strings.Contains(fmt.Sprint(now.Object["status"]), "succeeded:1") {
			return fmt.Errorf("got %v (error: %q)", now, text(err))
		}
		return nil
	})
	ran = s.countWith(t, "pods", "job-name="+job.GetName()) > 0
	// A simulated Pod ends faster than any real one.
	framework.Eventually(t, "the operator has stored the hook", func() error {
		_, err := s.admin.resource("secrets", s.Namespace).Get(framework.Context(), job.GetName()+".countersign-hook", metav1.GetOptions{})
		return err
	})
	s.delete(t, job)
	s.delete(t, schema)
	return ran
}

func TestAHookOverwritesNoOtherSecret(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	s.Apply(t, "dev", s.manifest(t, "v1", withHookStep))
	s.Await(t, "the status names the missing Job", waitsForJob("migrate-*"))
	other := s.object("v1", "Secret", "migrate-1.countersign-hook", fieldsOf{}, fieldsOf{"data": fieldsOf{"key": "a2VwdA=="}})
	s.Apply(t, framework.Admin, other)
	s.Apply(t, "dev", s.hookJob("migrate-1", "countersign.local/migrations:v1", preUpgrade))

	// The next Job has to be newer, and creation times have whole seconds.
	nextSecond := time.Now().Add(time.Second)
	framework.Eventually(t, "the operator has tried to store the Job", func() error {
		log, err := os.ReadFile(s.Operator.Log)
		if !strings.Contains(string(log), "store hook "+s.Namespace+"/migrate-1: another Secret") || time.Now().Before(nextSecond) {
			return fmt.Errorf("its log does not say so yet (error: %q)", text(err))
		}
		return nil
	})
	s.runHook(t, "v1")
	secret, err := s.admin.resource("secrets", s.Namespace).Get(framework.Context(), other.GetName(), metav1.GetOptions{})
	if err != nil || fmt.Sprint(secret.Object["data"]) != fmt.Sprint(other.Object["data"]) {
		t.Errorf("the Secret is now %v (error: %q)", secret, text(err))
	}
}

// stepRan fails unless the Job of the step has the image and the ConfigMap of a version of the hook.
func (s *shop) stepRan(t *testing.T, rel *v1alpha2.Release, version string) {
	t.Helper()
	job, err := s.admin.resource("jobs", s.Namespace).Get(framework.Context(), rel.Status.PrePromotionJobs[0].Job.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	schema, err := s.admin.resource("configmaps", s.Namespace).Get(framework.Context(), rel.Status.Active.Config[0].Copy, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(job.Object["spec"], schema.Object["data"])
	for _, part := range []string{"migrations:" + version + "@sha256:", schema.GetName(), "SCHEMA:" + version} {
		if !strings.Contains(text, part) {
			t.Errorf("the step lacks %q: %s", part, text)
		}
	}
}

func hasWarning(text string) func(*v1alpha2.Release) bool {
	return func(r *v1alpha2.Release) bool { return strings.Contains(strings.Join(r.Status.Warnings, "\n"), text) }
}

func TestAHookIsAStep(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	upgrade := func(version string) *v1alpha2.Release {
		t.Helper()
		s.Apply(t, "dev", s.manifest(t, version, withHookStep))
		digest := s.AwaitTested(t)
		if unknown := s.Release(t).Status.Candidate.UnknownAuthors; len(unknown) > 0 {
			t.Errorf("it is unknown who changed %s", unknown)
		}
		s.PromoteCandidate(t, s.AwaitTested(t))
		rel := s.AwaitActive(t, digest)
		s.AwaitStable(t)
		return rel
	}

	// The first hook comes before its Release, so it runs. That run is reported, and does not count.
	if !s.runHook(t, "v1") {
		t.Error("a hook that no step names has not run")
	}
	s.Apply(t, "dev", s.manifest(t, "v1", withHookStep))
	s.Await(t, "the status reports that run", hasWarning("has already run, without an approval"))
	first := upgrade("v1")
	s.stepRan(t, first, "v1")

	// The next hook starts no Pod, and makes no candidate with the old code.
	if s.runHook(t, "v2") {
		t.Error("a hook has run before its approval")
	}
	second := upgrade("v2")
	s.stepRan(t, second, "v2")
	if number := second.Status.RevisionNumber; number != first.Status.RevisionNumber+1 {
		t.Errorf("the upgrade is revision %d, after revision %d", number, first.Status.RevisionNumber)
	}

	// A rollback with Helm sends no hook.
	s.Apply(t, "dev", s.manifest(t, "v1", withHookStep))
	if back := s.AwaitActive(t, first.Status.Active.Digest); strings.Contains(fmt.Sprint(back.Status.History), "unknown") {
		t.Errorf("the rollback has an unknown author: %+v", back.Status.History)
	}
	s.Await(t, "the hook of v2 makes no candidate", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

	// An upgrade that changes only the hook is a candidate too.
	s.runHook(t, "v3")
	if candidate := s.Release(t).Status.Candidate; candidate != nil {
		t.Errorf("the hook has not waited for the rest of its upgrade: %+v", candidate)
	}
	s.stepRan(t, upgrade("v1"), "v3")
}

// TestAHookWaitsInAFullNamespace runs alone, because its Releases use all CPU. Stopping its own control plane is much
// faster than deleting them.
func TestAHookWaitsInAFullNamespace(t *testing.T) {
	startOperatorPlane(t).assignTo(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))

	// Release shop is the last by name. The others have no Service, so they start no Pods.
	s.Apply(t, "dev", s.manifest(t, "v1", withHookStep))
	for number := 1; number < webhook.MaxReleases; number++ {
		name := fmt.Sprint("app", number)
		other := s.manifest(t, "v1",
			set("spec.services", []any{fieldsOf{"name": name}}),
			set("spec.prePromotionJobs", []any{
				fieldsOf{"name": "migrate", "jobRef": fieldsOf{"name": "db-migrate-" + name}},
				fieldsOf{"name": "seed", "jobRef": fieldsOf{"name": "db-seed-" + name + "-*"}},
			}))
		other.SetName(name)
		s.Apply(t, "dev", other)
	}

	if s.runHook(t, "v1") {
		t.Error("the hook of the last Release has run before its approval")
	}
	for name, wantHeld := range map[string]bool{"db-migrate-app999": true, "db-seed-app999-7": true, "db-seed-app1000-7": false} {
		job := s.hookJob(name, "countersign.local/migrations:v1", preUpgrade)
		created, err := s.people["dev"].of(job).Create(framework.Context(), job, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err != nil {
			t.Fatalf("dev creates hook %s: %v", name, err)
		}
		if isHeld := created.GetAnnotations()[v1alpha2.HookAnnotation] != ""; isHeld != wantHeld {
			t.Errorf("hook %s is held: %t, want %t", name, isHeld, wantHeld)
		}
	}
}

func TestJobsThatCannotBeSteps(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	const image = "countersign.local/migrations:v1"

	s.Apply(t, "dev", s.hookJob("seed", image, fieldsOf{"helm.sh/hook": "post-install"}))
	namesSeed := set("spec.prePromotionJobs", []any{fieldsOf{"name": "seed", "jobRef": fieldsOf{"name": "seed"}}})
	s.awaitDenial(t, "dev", s.manifest(t, "v1", namesSeed), "Job seed is not an upgrade hook", "helm.sh/hook")

	s.Apply(t, "dev", s.manifest(t, "v1", withHookStep))
	s.Await(t, "the status names the missing Job", waitsForJob("migrate-*"))
	for says, annotations := range map[string]fieldsOf{
		"is not an upgrade hook":   {"helm.sh/hook": "post-install"},
		"only after the promotion": {"argocd.argoproj.io/hook": "PostSync"},
	} {
		framework.ExpectDenied(t, fmt.Sprint("a Job with ", annotations), s.TryApply(t, "dev", s.hookJob("migrate-1", image, annotations)), says)
	}

	s.Apply(t, "dev", s.object("v1", "ServiceAccount", "migrator", fieldsOf{"annotations": preUpgrade}, fieldsOf{}))
	job := s.hookJob("migrate-1", image, preUpgrade)
	set("spec.template.spec.serviceAccountName", "migrator")(job)
	s.awaitDenial(t, "dev", job, "ServiceAccount migrator", "before-hook-creation")

	// A hook for another event is none of the step's business.
	s.Apply(t, "dev", s.hookJob("migrate-back", image, fieldsOf{"helm.sh/hook": "pre-rollback"}))

	s.Apply(t, "dev", s.hookJob("migrate-2", image, fieldsOf{"helm.sh/hook": "post-upgrade"}))
	s.Await(t, "the status says when the step runs", hasWarning("as a pre-promotion Job it runs before the switch"))

	forged := fieldsOf{v1alpha2.ConfigAuthorsAnnotation: "v1 " + email("alice") + " envelope"}
	framework.ExpectDenied(t, "a receipt in the name of another user", s.TryApply(t, "dev", s.hookJob("seed", image, forged)),
		"You cannot write who changed Job")
}

func (s *shop) workload(kind, name, image, instance string) *unstructured.Unstructured {
	labels := fieldsOf{"app": name}
	pod := fieldsOf{"containers": []any{fieldsOf{"name": "app", "image": image, "env": []any{fieldsOf{"name": "MODE", "value": "one"}}}}}
	spec := fieldsOf{"selector": fieldsOf{"matchLabels": labels}, "template": fieldsOf{"metadata": fieldsOf{"labels": labels}, "spec": pod}}
	metadata := fieldsOf{}
	if instance != "" {
		metadata["labels"] = fieldsOf{"app.kubernetes.io/instance": instance}
	}
	return s.object("apps/v1", kind, name, metadata, fieldsOf{"spec": spec})
}

func (s *shop) countWith(t *testing.T, resource, selector string) int {
	t.Helper()
	list, err := s.admin.resource(resource, s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		t.Fatal(err)
	}
	return len(list.Items)
}

func (s *shop) awaitPodOf(t *testing.T, app string) {
	t.Helper()
	framework.Eventually(t, app+" has a Pod", func() error {
		if s.countWith(t, "pods", "app="+app) == 0 {
			return errors.New("it has none")
		}
		return nil
	})
}

func TestANewWorkloadWaitsForItsRelease(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	s.Promote(t, "v1")

	// The last Deployment belongs to no chart, so Kubernetes has tried to start all three when it has a Pod.
	s.Apply(t, "dev", s.workload("Deployment", "shop-billing", "countersign.local/worker:v1", "shop"))
	s.Apply(t, "dev", s.workload("Deployment", "cache", "countersign.local/cache:v1", "shop"))
	s.Apply(t, "dev", s.workload("Deployment", "plain", "countersign.local/cache:v1", ""))
	s.awaitPodOf(t, "plain")
	s.applyApplication(t, "dev", s.manifest(t, "v1", listsInPlace("shop-billing")))

	s.awaitPodOf(t, "cache")
	s.AwaitTested(t)
	rel := s.Release(t)
	if s.countWith(t, "replicasets", "app=shop-billing") > 0 || len(rel.Status.Candidate.Images) != 2 {
		t.Errorf("the worker has started before its approval, or its tag is not among %q", rel.Status.Candidate.Images)
	}
}

func TestApproversSeeAStatefulSetChange(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	hasState := func(state v1alpha2.UnmanagedWorkloadState) func(*v1alpha2.Release) bool {
		return func(r *v1alpha2.Release) bool {
			isOfOpenShop := func(other v1alpha2.UnmanagedWorkloadStatus) bool { return other.Kind == "RoleBinding" }
			others := slices.DeleteFunc(slices.Clone(r.Status.UnmanagedWorkloads), isOfOpenShop)
			return len(others) == 1 && others[0].Name == "records" && others[0].State == state
		}
	}
	s.Apply(t, "dev", s.workload("StatefulSet", "records", "countersign.local/records:v1", ""))
	s.Apply(t, "dev", s.workload("StatefulSet", "foreign", "countersign.local/records:v1", "another-chart"))
	s.Promote(t, "v1")
	s.Await(t, "the promotion remembers the StatefulSet", hasState(v1alpha2.WorkloadUnchanged))
	s.AwaitStable(t)

	s.Apply(t, "dev", s.workload("StatefulSet", "records", "countersign.local/records:v2", ""))
	s.Apply(t, "dev", s.manifest(t, "v2"))
	s.Await(t, "the status says that it has changed", hasState(v1alpha2.WorkloadChanged))
}

func TestAStepNamesItsContainer(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	withSidecar := func(o *unstructured.Unstructured) {
		containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
		set("spec.template.spec.containers", slices.Insert(containers, 0, any(fieldsOf{"name": "metrics", "image": "countersign.local/metrics:v1"})))(o)
	}
	withStep := set("spec.prePromotionJobs", []any{fieldsOf{"name": "migrate", "args": []any{"migrate"}}})
	ambiguous := s.manifest(t, "v1", withStep)
	withSidecar(ambiguous)
	framework.ExpectDenied(t, "a step without a container", s.TryApply(t, "dev", ambiguous), "write one of: metrics, app")

	set("spec.template.metadata.annotations", fieldsOf{"kubectl.kubernetes.io/default-container": "app"})(ambiguous)
	s.Apply(t, "dev", ambiguous)
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, s.AwaitTested(t))
	rel := s.AwaitActive(t, digest)
	job, err := s.admin.resource("jobs", s.Namespace).Get(framework.Context(), rel.Status.PrePromotionJobs[0].Job.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if containers, _, _ := unstructured.NestedSlice(job.Object, "spec", "template", "spec", "containers"); containers[0].(fieldsOf)["name"] != "app" {
		t.Errorf("the step runs in %v", containers)
	}
}

// regulate gives the policy of the shop the strict settings of the sample regulated, and more fields of its spec.
func (s *shop) regulate(t *testing.T, more string) {
	t.Helper()
	patch := `{"spec":{` + more + `"unknownAuthorPolicy":"Deny","requirements":{"start":"AfterApproval"},"unmanagedWorkloads":{"action":"Deny"}}}`
	if _, err := s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	s.awaitRefusal(t, s.object("v1", "Pod", "probe", fieldsOf{}, fieldsOf{"spec": fieldsOf{"containers": []any{fieldsOf{"name": "a", "image": "a"}}}}))
}

func (s *shop) tryPod(t *testing.T, pod *unstructured.Unstructured) error {
	t.Helper()
	_, err := s.admin.resource("pods", s.Namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	return err
}

func (s *shop) awaitRefusal(t *testing.T, pod *unstructured.Unstructured) {
	t.Helper()
	framework.Eventually(t, "the policy refuses a Pod", func() error {
		if err := s.tryPod(t, pod); err == nil || !strings.Contains(err.Error(), "belongs to no Release") {
			return fmt.Errorf("got the error %q", text(err))
		}
		return nil
	})
}

func TestAFirstInstallationWithAHookAndTagsUnderARefusal(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	if !oldest { // it has no MutatingAdmissionPolicies
		const inject = `has(object.metadata.labels) && 'countersign.dev/pin' in object.metadata.labels || object.metadata.?name.orValue('') == 'made' ?
			[JSONPatch{op: "add", path: "/spec/initContainers", value: [{"name": "injected", "image": "mesh"}]}] : []`
		s.mutateHere(t, "", "CREATE", inject, otherPod("a", "", "", ""), "injected")
	}
	s.regulate(t, "")

	// The tool would wait for this hook until it gives up.
	onlyOnce := s.hookJob("seed", "countersign.local/migrations:v1", fieldsOf{"helm.sh/hook": "pre-install"})
	framework.ExpectDenied(t, "a hook that neither the policy nor a step runs", s.TryApply(t, "dev", onlyOnce), "denies its Pods",
		"Add pre-upgrade")

	if s.runHook(t, "v1") {
		t.Error("the hook has run")
	}
	s.Apply(t, "dev", s.manifest(t, "v1", withHookStep))
	rel := s.Await(t, "people can vote", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseAwaitingApproval })
	digest := rel.Status.Candidate.Digest
	if pods := s.countWith(t, "pods", "!"+v1alpha2.PinLabel); pods > 0 {
		t.Errorf("%d Pods have started before the approval", pods)
	}
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.stepRan(t, s.AwaitActive(t, digest), "v1")
}

func TestAdoptionUnderARefusal(t *testing.T) {
	plane := sharedPool.join(t)
	old := &shop{App: plane.cluster.App(t, plane.newNamespaceWith(t, "{}"), shopName), controlPlane: plane}
	for _, name := range []string{"shop", "cache"} { // they are older than the policy
		deployment := old.workload("Deployment", name, "countersign.local/demoapp:v1", "")
		set("spec.template.spec.containers", []any{fieldsOf{
			"name": "app", "image": "countersign.local/demoapp:v1", "env": []any{fieldsOf{"name": "MODE", "value": "one"}},
			"ports": []any{fieldsOf{"containerPort": int64(8080)}}, "readinessProbe": fieldsOf{"tcpSocket": fieldsOf{"port": int64(8080)}},
		}})(deployment)
		plane.install(t, deployment)
	}
	idle := old.workload("Deployment", "idle", "countersign.local/demoapp:v1", "")
	set("spec.replicas", int64(0))(idle)
	plane.install(t, idle)
	label := []byte(`{"metadata":{"labels":{"admission.countersign.dev/governed":"true"}}}`)
	if _, err := plane.admin.resource("namespaces", "").Patch(framework.Context(), old.Namespace, types.MergePatchType, label, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	s := openShopIn(t, plane, old.Namespace)
	s.allow(t, s.Namespace, "edit", email("dev"))
	s.awaitPodOf(t, "shop")
	var running *unstructured.Unstructured
	framework.Eventually(t, "the Pods run", func() error {
		list, err := s.admin.resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{FieldSelector: "status.phase=Running"})
		if err != nil || len(list.Items) < 2 {
			return fmt.Errorf("got %v (error: %q)", list, text(err))
		}
		running = s.object("v1", "Pod", "copy", fieldsOf{}, fieldsOf{"spec": list.Items[0].Object["spec"]})
		return nil
	})

	s.regulate(t, "")
	s.Apply(t, "dev", s.object("countersign.dev/v1alpha2", "Release", shopName, fieldsOf{}, fieldsOf{"spec": fieldsOf{
		"services":  []any{fieldsOf{"name": "shop"}},
		"workloads": []any{fieldsOf{"name": "shop"}, fieldsOf{"name": "idle", "strategy": "InPlace"}}, // no Pod runs the template of idle
	}}))
	s.Await(t, "the status names the way out", func(r *v1alpha2.Release) bool {
		return strings.Contains(framework.Describe(r), "spec.adoptions")
	})

	until := func(d time.Duration) string {
		return fmt.Sprintf(`"adoptions":[{"namespace":%q,"until":%q}],`, s.Namespace, time.Now().Add(d).UTC().Format(time.RFC3339))
	}
	s.regulate(t, until(time.Hour))
	framework.Eventually(t, "a Pod that ran can start again", func() error { return s.tryPod(t, running) })
	for what, change := range map[string]fieldsOf{
		"another value": {"env": []any{fieldsOf{"name": "MODE", "value": "two"}}},
		"arguments":     {"args": []any{"sh"}},
		"another image": {"image": "countersign.local/demoapp:v2"},
	} {
		changed := running.DeepCopy()
		maps.Copy(changed.Object["spec"].(fieldsOf)["containers"].([]any)[0].(fieldsOf), change)
		framework.ExpectDenied(t, "a Pod with "+what, s.tryPod(t, changed), "belongs to no Release")
	}
	s.Await(t, "the unknown author costs one more approval", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/3" })

	// The adoption ends by itself.
	s.regulate(t, until(3*time.Second))
	s.awaitRefusal(t, running)
	s.Await(t, "the policy refuses the unknown author again", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate.AdoptionDeadline == nil && strings.Contains(framework.Describe(r), "denies unknown authors")
	})
}
