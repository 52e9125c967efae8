// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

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
	"github.com/countersign/countersign/test/integration/harness"
)

func TestAHookOverwritesNoOtherSecret(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithHookStep))
	s.Await(t, "the status names the missing Job", harness.WaitsForJob("migrate-*"))
	other := s.Object("v1", "Secret", "migrate-1.countersign-hook", harness.FieldsOf{}, harness.FieldsOf{"data": harness.FieldsOf{"key": "a2VwdA=="}})
	s.Apply(t, framework.Admin, other)
	s.Apply(t, "dev", s.HookJob("migrate-1", "countersign.local/migrations:v1", harness.PreUpgrade))

	// The next Job has to be newer, and creation times have whole seconds.
	nextSecond := time.Now().Add(time.Second)
	framework.Eventually(t, "the operator has tried to store the Job", func() error {
		log, err := os.ReadFile(s.Operator.Log)
		if !strings.Contains(string(log), "store hook "+s.Namespace+"/migrate-1: another Secret") || time.Now().Before(nextSecond) {
			return fmt.Errorf("its log does not say so yet (error: %q)", harness.Text(err))
		}
		return nil
	})
	s.RunHook(t, "v1")
	secret, err := s.Admin.Resource("secrets", s.Namespace).Get(framework.Context(), other.GetName(), metav1.GetOptions{})
	if err != nil || fmt.Sprint(secret.Object["data"]) != fmt.Sprint(other.Object["data"]) {
		t.Errorf("the Secret is now %v (error: %q)", secret, harness.Text(err))
	}
}

func TestAHookIsAStep(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	upgrade := func(version string) *v1alpha2.Release {
		t.Helper()
		s.Apply(t, "dev", s.ManifestInGit(t, version, harness.WithHookStep))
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
	if !s.RunHook(t, "v1") {
		t.Error("a hook that no step names has not run")
	}
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithHookStep))
	s.Await(t, "the status reports that run", harness.HasWarning("has already run, without an approval"))
	first := upgrade("v1")
	s.StepRan(t, first, "v1")

	// The next hook starts no Pod, and makes no candidate with the old code.
	if s.RunHook(t, "v2") {
		t.Error("a hook has run before its approval")
	}
	second := upgrade("v2")
	s.StepRan(t, second, "v2")
	if number := second.Status.RevisionNumber; number != first.Status.RevisionNumber+1 {
		t.Errorf("the upgrade is revision %d, after revision %d", number, first.Status.RevisionNumber)
	}

	// A rollback with Helm sends no hook.
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithHookStep))
	if back := s.AwaitActive(t, first.Status.Active.Digest); strings.Contains(fmt.Sprint(back.Status.History), "unknown") {
		t.Errorf("the rollback has an unknown author: %+v", back.Status.History)
	}
	s.Await(t, "the hook of v2 makes no candidate", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

	// An upgrade that changes only the hook is a candidate too.
	s.RunHook(t, "v3")
	if candidate := s.Release(t).Status.Candidate; candidate != nil {
		t.Errorf("the hook has not waited for the rest of its upgrade: %+v", candidate)
	}
	s.StepRan(t, upgrade("v1"), "v3")
}

// TestAHookWaitsInAFullNamespace runs alone, because its Releases use all CPU. Stopping its own control plane is much
// faster than deleting them.
func TestAHookWaitsInAFullNamespace(t *testing.T) {
	harness.StartOperatorPlane(t).AssignTo(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))

	// Release shop is the last by name. The others have no Service, so they start no Pods.
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithHookStep))
	for number := 1; number < webhook.MaxReleases; number++ {
		name := fmt.Sprint("app", number)
		other := s.ManifestInGit(t, "v1",
			harness.Set("spec.services", []any{harness.FieldsOf{"name": name}}),
			harness.Set("spec.prePromotionJobs", []any{
				harness.FieldsOf{"name": "migrate", "jobRef": harness.FieldsOf{"name": "db-migrate-" + name}},
				harness.FieldsOf{"name": "seed", "jobRef": harness.FieldsOf{"name": "db-seed-" + name + "-*"}},
			}))
		other.SetName(name)
		s.Apply(t, "dev", other)
	}

	if s.RunHook(t, "v1") {
		t.Error("the hook of the last Release has run before its approval")
	}
	for name, wantHeld := range map[string]bool{"db-migrate-app999": true, "db-seed-app999-7": true, "db-seed-app1000-7": false} {
		job := s.HookJob(name, "countersign.local/migrations:v1", harness.PreUpgrade)
		created, err := s.People["dev"].Of(job).Create(framework.Context(), job, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err != nil {
			t.Fatalf("dev creates hook %s: %v", name, err)
		}
		if isHeld := created.GetAnnotations()[v1alpha2.HookAnnotation] != ""; isHeld != wantHeld {
			t.Errorf("hook %s is held: %t, want %t", name, isHeld, wantHeld)
		}
	}
}

func TestJobsThatCannotBeSteps(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	const image = "countersign.local/migrations:v1"

	s.Apply(t, "dev", s.HookJob("seed", image, harness.FieldsOf{"helm.sh/hook": "post-install"}))
	namesSeed := harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": "seed", "jobRef": harness.FieldsOf{"name": "seed"}}})
	s.AwaitDenial(t, "dev", s.ManifestInGit(t, "v1", namesSeed), "Job seed is not an upgrade hook", "helm.sh/hook")

	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithHookStep))
	s.Await(t, "the status names the missing Job", harness.WaitsForJob("migrate-*"))
	for says, annotations := range map[string]harness.FieldsOf{
		"is not an upgrade hook":   {"helm.sh/hook": "post-install"},
		"only after the promotion": {"argocd.argoproj.io/hook": "PostSync"},
	} {
		framework.ExpectDenied(t, fmt.Sprint("a Job with ", annotations), s.TryApply(t, "dev", s.HookJob("migrate-1", image, annotations)), says)
	}

	s.Apply(t, "dev", s.Object("v1", "ServiceAccount", "migrator", harness.FieldsOf{"annotations": harness.PreUpgrade}, harness.FieldsOf{}))
	job := s.HookJob("migrate-1", image, harness.PreUpgrade)
	harness.Set("spec.template.spec.serviceAccountName", "migrator")(job)
	s.AwaitDenial(t, "dev", job, "ServiceAccount migrator", "before-hook-creation")

	// A hook for another event is none of the step's business.
	s.Apply(t, "dev", s.HookJob("migrate-back", image, harness.FieldsOf{"helm.sh/hook": "pre-rollback"}))

	s.Apply(t, "dev", s.HookJob("migrate-2", image, harness.FieldsOf{"helm.sh/hook": "post-upgrade"}))
	s.Await(t, "the status says when the step runs", harness.HasWarning("as a pre-promotion Job it runs before the switch"))

	forged := harness.FieldsOf{v1alpha2.ConfigAuthorsAnnotation: "v1 " + harness.Email("alice") + " envelope"}
	framework.ExpectDenied(t, "a receipt in the name of another user", s.TryApply(t, "dev", s.HookJob("seed", image, forged)),
		"You cannot write who changed Job")
}

func workload(s *harness.Shop, kind, name, image, instance string) *unstructured.Unstructured {
	labels := harness.FieldsOf{"app": name}
	pod := harness.FieldsOf{"containers": []any{harness.FieldsOf{"name": "app", "image": image, "env": []any{harness.FieldsOf{"name": "MODE", "value": "one"}}}}}
	spec := harness.FieldsOf{"selector": harness.FieldsOf{"matchLabels": labels}, "template": harness.FieldsOf{"metadata": harness.FieldsOf{"labels": labels}, "spec": pod}}
	metadata := harness.FieldsOf{}
	if instance != "" {
		metadata["labels"] = harness.FieldsOf{"app.kubernetes.io/instance": instance}
	}
	return s.Object("apps/v1", kind, name, metadata, harness.FieldsOf{"spec": spec})
}

func awaitPodOf(t *testing.T, s *harness.Shop, app string) {
	t.Helper()
	framework.Eventually(t, app+" has a Pod", func() error {
		if s.CountWith(t, "pods", "app="+app) == 0 {
			return errors.New("it has none")
		}
		return nil
	})
}

func TestANewWorkloadWaitsForItsRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	s.Promote(t, "v1")

	// The last Deployment belongs to no chart, so Kubernetes has tried to start all three when it has a Pod.
	s.Apply(t, "dev", workload(s, "Deployment", "shop-billing", "countersign.local/worker:v1", "shop"))
	s.Apply(t, "dev", workload(s, "Deployment", "cache", "countersign.local/cache:v1", "shop"))
	s.Apply(t, "dev", workload(s, "Deployment", "plain", "countersign.local/cache:v1", ""))
	awaitPodOf(t, s, "plain")
	s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v1", harness.ListsInPlace("shop-billing")))

	awaitPodOf(t, s, "cache")
	s.AwaitTested(t)
	rel := s.Release(t)
	if s.CountWith(t, "replicasets", "app=shop-billing") > 0 || len(rel.Status.Candidate.Images) != 2 {
		t.Errorf("the worker has started before its approval, or its tag is not among %q", rel.Status.Candidate.Images)
	}
}

func TestApproversSeeAStatefulSetChange(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	hasState := func(state v1alpha2.UnmanagedWorkloadState) func(*v1alpha2.Release) bool {
		return func(r *v1alpha2.Release) bool {
			isOfOpenShop := func(other v1alpha2.UnmanagedWorkloadStatus) bool { return other.Kind == "RoleBinding" }
			others := slices.DeleteFunc(slices.Clone(r.Status.UnmanagedWorkloads), isOfOpenShop)
			return len(others) == 1 && others[0].Name == "records" && others[0].State == state
		}
	}
	s.Apply(t, "dev", workload(s, "StatefulSet", "records", "countersign.local/records:v1", ""))
	s.Apply(t, "dev", workload(s, "StatefulSet", "foreign", "countersign.local/records:v1", "another-chart"))
	s.Promote(t, "v1")
	s.Await(t, "the promotion remembers the StatefulSet", hasState(v1alpha2.WorkloadUnchanged))
	s.AwaitStable(t)

	s.Apply(t, "dev", workload(s, "StatefulSet", "records", "countersign.local/records:v2", ""))
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	s.Await(t, "the status says that it has changed", hasState(v1alpha2.WorkloadChanged))
}

func TestAStepNamesItsContainer(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	withSidecar := func(o *unstructured.Unstructured) {
		containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
		harness.Set("spec.template.spec.containers", slices.Insert(containers, 0, any(harness.FieldsOf{"name": "metrics", "image": "countersign.local/metrics:v1"})))(o)
	}
	withStep := harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": "migrate", "args": []any{"migrate"}}})
	ambiguous := s.ManifestInGit(t, "v1", withStep)
	withSidecar(ambiguous)
	framework.ExpectDenied(t, "a step without a container", s.TryApply(t, "dev", ambiguous), "write one of: metrics, app")

	harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"kubectl.kubernetes.io/default-container": "app"})(ambiguous)
	s.Apply(t, "dev", ambiguous)
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, s.AwaitTested(t))
	rel := s.AwaitActive(t, digest)
	job, err := s.Admin.Resource("jobs", s.Namespace).Get(framework.Context(), rel.Status.PrePromotionJobs[0].Job.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if containers, _, _ := unstructured.NestedSlice(job.Object, "spec", "template", "spec", "containers"); containers[0].(harness.FieldsOf)["name"] != "app" {
		t.Errorf("the step runs in %v", containers)
	}
}

func TestAFirstInstallationWithAHookAndTagsUnderARefusal(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	if !harness.Oldest { // it has no MutatingAdmissionPolicies
		const inject = `has(object.metadata.labels) && 'countersign.dev/pin' in object.metadata.labels || object.metadata.?name.orValue('') == 'made' ?
			[JSONPatch{op: "add", path: "/spec/initContainers", value: [{"name": "injected", "image": "mesh"}]}] : []`
		s.MutateHere(t, "", "CREATE", inject, harness.OtherPod("a", "", "", ""), "injected")
	}
	s.Regulate(t, "")

	// The tool would wait for this hook until it gives up.
	onlyOnce := s.HookJob("seed", "countersign.local/migrations:v1", harness.FieldsOf{"helm.sh/hook": "pre-install"})
	framework.ExpectDenied(t, "a hook that neither the policy nor a step runs", s.TryApply(t, "dev", onlyOnce), "denies its Pods",
		"Add pre-upgrade")

	if s.RunHook(t, "v1") {
		t.Error("the hook has run")
	}
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithHookStep))
	rel := s.Await(t, "people can vote", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseAwaitingApproval })
	digest := rel.Status.Candidate.Digest
	if pods := s.CountWith(t, "pods", "!"+v1alpha2.PinLabel); pods > 0 {
		t.Errorf("%d Pods have started before the approval", pods)
	}
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.StepRan(t, s.AwaitActive(t, digest), "v1")
}

func TestAdoptionUnderARefusal(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	old := &harness.Shop{App: plane.Server.App(t, plane.NewNamespaceWith(t, "{}"), harness.ShopName), ControlPlane: plane}
	for _, name := range []string{"shop", "cache"} { // they are older than the policy
		deployment := workload(old, "Deployment", name, "countersign.local/demoapp:v1", "")
		harness.Set("spec.template.spec.containers", []any{harness.FieldsOf{
			"name": "app", "image": "countersign.local/demoapp:v1", "env": []any{harness.FieldsOf{"name": "MODE", "value": "one"}},
			"ports": []any{harness.FieldsOf{"containerPort": int64(8080)}}, "readinessProbe": harness.FieldsOf{"tcpSocket": harness.FieldsOf{"port": int64(8080)}},
		}})(deployment)
		plane.InstallObjects(t, deployment)
	}
	idle := workload(old, "Deployment", "idle", "countersign.local/demoapp:v1", "")
	harness.Set("spec.replicas", int64(0))(idle)
	plane.InstallObjects(t, idle)
	label := []byte(`{"metadata":{"labels":{"admission.countersign.dev/governed":"true"}}}`)
	if _, err := plane.Admin.Resource("namespaces", "").Patch(framework.Context(), old.Namespace, types.MergePatchType, label, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	s := harness.OpenShopIn(t, plane, old.Namespace)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	awaitPodOf(t, s, "shop")
	var running *unstructured.Unstructured
	framework.Eventually(t, "the Pods run", func() error {
		list, err := s.Admin.Resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{FieldSelector: "status.phase=Running"})
		if err != nil || len(list.Items) < 2 {
			return fmt.Errorf("got %v (error: %q)", list, harness.Text(err))
		}
		running = s.Object("v1", "Pod", "copy", harness.FieldsOf{}, harness.FieldsOf{"spec": list.Items[0].Object["spec"]})
		return nil
	})

	s.Regulate(t, "")
	s.Apply(t, "dev", s.Object("countersign.dev/v1alpha2", "Release", harness.ShopName, harness.FieldsOf{}, harness.FieldsOf{"spec": harness.FieldsOf{
		"services":  []any{harness.FieldsOf{"name": "shop"}},
		"workloads": []any{harness.FieldsOf{"name": "shop"}, harness.FieldsOf{"name": "idle", "strategy": "InPlace"}}, // no Pod runs the template of idle
	}}))
	s.Await(t, "the status names the way out", func(r *v1alpha2.Release) bool {
		return strings.Contains(framework.Describe(r), "spec.adoptions")
	})

	until := func(d time.Duration) string {
		return fmt.Sprintf(`"adoptions":[{"namespace":%q,"until":%q}],`, s.Namespace, time.Now().Add(d).UTC().Format(time.RFC3339))
	}
	s.Regulate(t, until(time.Hour))
	framework.Eventually(t, "a Pod that ran can start again", func() error { return s.TryPod(t, running) })
	for what, change := range map[string]harness.FieldsOf{
		"another value": {"env": []any{harness.FieldsOf{"name": "MODE", "value": "two"}}},
		"arguments":     {"args": []any{"sh"}},
		"another image": {"image": "countersign.local/demoapp:v2"},
	} {
		changed := running.DeepCopy()
		maps.Copy(changed.Object["spec"].(harness.FieldsOf)["containers"].([]any)[0].(harness.FieldsOf), change)
		framework.ExpectDenied(t, "a Pod with "+what, s.TryPod(t, changed), "belongs to no Release")
	}
	s.Await(t, "the unknown author costs one more approval", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/3" })

	// The adoption ends by itself.
	s.Regulate(t, until(3*time.Second))
	s.AwaitRefusal(t, running)
	s.Await(t, "the policy refuses the unknown author again", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate.AdoptionDeadline == nil && strings.Contains(framework.Describe(r), "denies unknown authors")
	})
}
