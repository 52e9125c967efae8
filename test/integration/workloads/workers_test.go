// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestWorkersAndCronJobsFollowTheActiveRevision(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "cluster-admin", s.People["bot"].Name)
	if !harness.Oldest { // it has no MutatingAdmissionPolicies
		s.MutateHere(t, "apps", "CREATE, UPDATE", harness.DefaultsPatch, harness.WorkloadText("Deployment", "example", "{app: a}", "{app: a}"), "imagePullSecrets")
	}
	s.AddThirdApprover(t)
	s.Configure(t, "one")
	release := func(version, parts string, meanwhile func()) string {
		t.Helper()
		s.ApplyParts(t, parts)
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, version, harness.WithWorkers))
		digest := s.AwaitTested(t)
		meanwhile()
		s.VoteConfigured(t, digest)
		s.AwaitActive(t, digest)
		return digest
	}
	first := release("v1", "v1", func() {
		if s.PartObject(t, "deployments", "shop-mail") != nil || s.PartObject(t, "cronjobs", "shop-invoices") != nil {
			t.Error("a part runs before the approval")
		}
	})
	s.AwaitParts(t, "v1")
	s.AwaitStable(t)
	auditPod := s.OneOf(t, "pods", ","+v1alpha2.InPlaceLabel+"=shop-audit")

	// An autoscaler sizes a worker, and somebody deletes the CronJob.
	scale := []byte(`{"spec":{"replicas":2}}`)
	if _, err := s.People["bot"].Resource("deployments", s.Namespace).Patch(framework.Context(), "shop-audit", types.MergePatchType, scale, metav1.PatchOptions{}, "scale"); err != nil {
		t.Fatal(err)
	}
	s.Delete(t, s.PartObject(t, "cronjobs", "shop-invoices"))
	s.AwaitParts(t, "v1")

	second := release("v2", "stuck", func() {
		if err := s.PartsRun(t, "v1"); err != nil {
			t.Errorf("a part has changed before the approval: %v", err)
		}
	})
	framework.Eventually(t, "the parts follow", func() error { return s.PartsRun(t, "stuck") })
	s.Await(t, "the observation waits for the worker", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "workload shop-mail to become available")
	})
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, second)
	s.AwaitActive(t, first)
	s.AwaitParts(t, "v1")
	replicas, _, _ := unstructured.NestedInt64(s.PartObject(t, "deployments", "shop-audit").Object, "spec", "replicas")
	if _, err := s.Admin.Resource("pods", s.Namespace).Get(framework.Context(), strings.TrimPrefix(auditPod, "pods/"), metav1.GetOptions{}); err != nil || replicas != 2 {
		t.Errorf("the unchanged worker has %d replicas, want 2. Its first Pod: %v", replicas, err)
	}

	// The parts outlive a Release that leaves for good, and the next one takes them over.
	s.AskToLeave(t)
	uid := s.PartObject(t, "deployments", "shop-mail").GetUID()
	s.Delete(t, s.ManifestInGit(t, "v1"))
	framework.Eventually(t, "the Release is gone", func() error {
		if rel, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{}); err == nil {
			return fmt.Errorf("got %v", rel.Object["status"])
		}
		return nil
	})
	for resource, part := range map[string]string{"deployments": "shop-mail", "cronjobs": "shop-invoices"} {
		if o := s.PartObject(t, resource, part); o == nil || o.GetLabels()[v1alpha2.ReleaseLabel] != "" || o.GetOwnerReferences()[0].Kind != "Service" {
			t.Fatalf("the deleted Release has left %v", o)
		}
	}
	release("v3", "v3", func() {})
	if s.AwaitParts(t, "v3"); s.PartObject(t, "deployments", "shop-mail").GetUID() != uid {
		t.Error("the new Release has replaced the Deployment")
	}

	s.Delete(t, harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop-blue, namespace: "+s.Namespace+"}")) // the deleted Release has left it
	s.Promote(t, "v4")
	framework.Eventually(t, "the removed parts are gone", func() error {
		if parts := s.Release(t).Status.InPlaceWorkloads; len(parts) > 0 || s.PartObject(t, "deployments", "shop-mail") != nil || s.PartObject(t, "cronjobs", "shop-invoices") != nil {
			return fmt.Errorf("got %v", parts)
		}
		return nil
	})
}

// Worker mail has the strategy Recreate, so its first Pods wait for the old Pods of its source. Later revisions must not.
func TestSourceCannotKeepAWorkerAtItsContent(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.AddThirdApprover(t)
	s.Configure(t, "one")
	release := func(version string) {
		t.Helper()
		s.ApplyParts(t, version)
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, version, harness.WithWorkers))
		digest := s.AwaitTested(t)
		s.VoteConfigured(t, digest)
		s.AwaitActive(t, digest)
		s.AwaitParts(t, version)
	}
	release("v1")
	s.AwaitStable(t)
	// Deployment shop-mail adopts this ReplicaSet, whose Pod never ends.
	s.Apply(t, "dev", harness.Object(t, harness.Transform(harness.WorkloadText("ReplicaSet", "planted, namespace: "+s.Namespace, "{part: mail, planted: x}",
		"{part: mail, planted: x}"),
		harness.Set("spec.template.metadata.finalizers", []any{"example.com/keep"}))))
	release("v2")
}
