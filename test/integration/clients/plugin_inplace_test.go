// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

// partsForPlugin is a Release without Services, and the Deployment and the CronJob that it names.
const partsForPlugin = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template: {metadata: {labels: {app: shop}}, spec: {containers: [{name: app, image: "countersign.local/demoapp:VERSION"}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: shop-invoices}
spec:
  schedule: "SCHEDULE"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:v1"}]}}}}
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  observationSeconds: 1
  workloads: [{name: shop, strategy: InPlace}, {name: shop-invoices, kind: CronJob}]
  prePromotionJobs: STEPS
`

// TestPluginShowsParts checks that the plugin shows the parts of a revision, with only role countersign-release-approver.
func TestPluginShowsParts(t *testing.T) {
	harness.SharedPool.Join(t)
	p := harness.NewPlugin(t, harness.OpenShop(t))
	p.Allow(t, p.Namespace, "edit", harness.Email("dev"))
	apply := func(text string) {
		for document := range strings.SplitSeq(text, "---\n") {
			o := harness.Object(t, document)
			o.SetNamespace(p.Namespace)
			p.Apply(t, "dev", o)
		}
	}
	apply(strings.NewReplacer("VERSION", "v1", "SCHEDULE", "0 0 1 1 *", "STEPS", "[]").Replace(partsForPlugin))
	p.Says(t, "dev", true, harness.Words("wait shop --for tested --timeout 2m"), "It is not tested")
	first := p.AwaitTested(t)
	p.Says(t, "alice", true, harness.Words("diff shop"), "Deployment shop\n       1 + ", "CronJob shop-invoices\n       1 + ", "Nothing yet. It starts only after the approval", "Verified: these")
	p.PromoteCandidate(t, first)
	p.AwaitStable(t)
	p.Says(t, "alice", true, harness.Words("status shop"), "shop-active", "shop-invoices-active", "scheduled")
	awaitDeletionWarning(t, p.Shop, "Each active workload keeps running as long as its Deployment or CronJob in spec.workloads exists")

	const migrate = `[{name: migrate, job: {template: {spec: {containers: [{name: app, image: "countersign.local/demoapp:v2"}]}}}}]`
	apply(strings.NewReplacer("VERSION", "v2", "SCHEDULE", "0 0 2 1 *", "STEPS", migrate).Replace(partsForPlugin))
	p.Says(t, "dev", true, harness.Words("wait shop --for tested --timeout 2m"))
	p.Says(t, "alice", true, harness.Words("diff shop"), "(in workload shop): v1 → v2", "(in CronJob shop-invoices): 0 0 1 1 * → 0 0 2 1 *", "Runs the new Job migrate", "Verified: these")
}

// reading makes the first container of a Release read a ConfigMap.
func reading(configMap string, o *unstructured.Unstructured) *unstructured.Unstructured {
	containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	containers[0].(harness.FieldsOf)["envFrom"] = []any{harness.FieldsOf{"configMapRef": harness.FieldsOf{"name": configMap}}}
	harness.Set("spec.template.spec.containers", containers)(o)
	return o
}

// The operator keeps the digest while a newer spec has a problem. The author can restore the earlier spec after people have read the diff.
func TestDiffShowsTheStepsOfItsDigest(t *testing.T) {
	harness.SharedPool.Join(t)
	p := harness.NewPlugin(t, harness.OpenShop(t))
	step := func(name string) func(*unstructured.Unstructured) {
		pod := harness.FieldsOf{"spec": harness.FieldsOf{"containers": []any{harness.FieldsOf{"name": "step", "image": "registry/" + name + ":v1"}}}}
		return harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": name, "job": harness.FieldsOf{"template": pod}}})
	}
	p.Apply(t, "dev", p.ManifestInGit(t, "v1", step("dangerous")))
	digest := p.AwaitTested(t)
	p.Apply(t, "dev", reading("missing", p.ManifestInGit(t, "v1", step("harmless"),
		harness.Set("spec.services", []any{harness.FieldsOf{"name": "shop"}, harness.FieldsOf{"name": "metrics"}}))))
	p.Await(t, "the operator has seen the spec", func(r *v1alpha2.Release) bool { return r.Status.ObservedGeneration == r.Generation })
	out := p.Says(t, "alice", true, harness.Words("diff shop"), digest, "The spec has changed, so this candidate cannot be approved", "Runs the new Job dangerous", "registry/dangerous:v1")
	if status := p.Says(t, "alice", true, harness.Words("status shop -o wide")); strings.Contains(out, "harmless") || strings.Contains(status, "Job harmless will run") {
		t.Errorf("the plugin shows a step of the newer spec:\n%s", out)
	}
	p.Says(t, "alice", false, harness.Words("approve shop --digest "+digest), "is newer than the digest")
	p.Says(t, "bob", true, harness.Words("reject shop --digest "+digest), "rejected")
}

// The first approval makes the old Pods the rollback target, also with a ConfigMap that only they use.
func TestDiffShowsWhatRanBeforeAnAdoption(t *testing.T) {
	harness.SharedPool.Join(t)
	p := harness.NewPlugin(t, harness.OpenShop(t))
	p.Allow(t, p.Namespace, "edit", harness.Email("dev"))
	deployment := func(like *unstructured.Unstructured) {
		template, _, _ := unstructured.NestedMap(like.Object, "spec", "template")
		o := harness.Object(t, strings.ReplaceAll(harness.ReferencedText, "NAME", "shop, namespace: "+p.Namespace))
		harness.Set("spec.template", template)(o)
		p.Apply(t, "dev", o)
	}
	p.InstallObjects(t,
		harness.Object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: legacy, namespace: "+p.Namespace+"}\ndata: {VERSION: never-seen}"),
		harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+p.Namespace+"}\nspec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}"),
	)
	deployment(reading("legacy", p.ManifestInGit(t, "v1")))
	release := p.ManifestInGit(t, "v1")
	harness.All(harness.Drop("spec.template"), harness.Drop("spec.replicas"), harness.ListsBlueGreen("shop"))(release)
	p.Apply(t, "dev", release)
	first := p.AwaitTested(t)
	deployment(p.ManifestInGit(t, "v2"))
	p.AwaitNewDigest(t, first)
	p.Says(t, "alice", true, harness.Words("diff shop"), "(in container app): v1 → v2", "Rollback target: ConfigMap legacy\n  + data.VERSION: never-seen", "Verified: these")
}

func TestPluginFollowsSeveralBlueGreenWorkloads(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	p := harness.NewPlugin(t, s.Shop)
	s.Ship(t, "v1", harness.WithAPI)
	s.Propose(t, "v2", `apps: {shop: {}, api: {}}, release: {services: [{name: shop}, {name: api}],
		workloads: [{name: shop}, {name: api}, {name: search, optional: true}]}`)
	p.Says(t, "dev", true, harness.Words("wait shop --for tested --timeout 2m"), "is tested")
	p.Says(t, "alice", true, harness.Words("status shop"), "(active, blue)", "(preview, green)", "Deployment shop-green", "Deployment api-green", "api-active")
	p.Says(t, "alice", true, harness.Words("diff shop"),
		"Changes the strategy of workload api from InPlace to BlueGreen", "Deployment api\n", "Adjacent versions must be compatible")

	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitStable(t)
	p.Says(t, "alice", true, harness.Words("status shop"), "(active, green)", "Deployment shop-green", "Deployment api-green")
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	p.Says(t, "dev", true, harness.Words("leave shop"), "runs without Countersign")
	s.AwaitReached(t, "shop", "shop:v2")
	s.AwaitReached(t, "api", "api:v2")
}
