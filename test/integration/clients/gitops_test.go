// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"encoding/json"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestGitOps checks that a sync succeeds and keeps all votes, with each way in which a tool can
// write.
func TestGitOps(t *testing.T) {
	harness.SharedPool.Join(t)
	for _, manager := range []string{"argocd-controller", "kustomize-controller"} {
		t.Run("sec/24 D22 a sync by "+manager, func(t *testing.T) {
			s := harness.OpenShop(t)
			s.AddActor(t, "dev", s.People["bot"]) // the bot makes all changes
			s.AddThirdApprover(t)
			git := []*unstructured.Unstructured{s.ManifestInGit(t, "v1"), s.ServiceInGit(t)}
			s.Sync(t, manager, git)
			digest := s.AwaitDigest(t)
			if err := s.TryApprove(t, "alice", digest); err != nil {
				t.Fatalf("alice votes: %v", err)
			}
			s.Sync(t, manager, git)
			stripKubectl(t, s, manager)
			s.Sync(t, manager, git)
			wantsVoteKept(t, s, "a sync", digest)
			replace(t, s, git[0])
			wantsVoteKept(t, s, "a replace", digest)
			s.Sync(t, manager, git)
			s.Approve(t, "bob", digest)
			// The author behind the bot is unknown, so a third person must approve.
			s.Await(t, "sec/51 it needs another approval", func(r *v1alpha2.Release) bool {
				return r.Status.Approvals == "2/3" && strings.Contains(r.Status.WaitingFor, "an author is unknown")
			})
			s.Approve(t, "carol", digest)
			s.AwaitActive(t, digest)
			s.Sync(t, manager, git)
			if got := s.Selector(t); got != "blue" {
				t.Errorf("after a sync, Service shop selects %q", got)
			}
			s.AwaitStable(t)
			git[0] = s.ManifestInGit(t, "v2")
			s.Sync(t, manager, git)
			if next := s.AwaitDigest(t); next == digest {
				t.Error("the candidate is the active revision")
			}
		})
	}
}

// stripKubectl gives the ownership of kubectl's fields to the tool, as Flux does. The next sync
// then removes those that are not in Git.
func stripKubectl(t *testing.T, s *harness.Shop, manager string) {
	t.Helper()
	o, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	entries := o.GetManagedFields()
	taken := 0
	for i := range entries {
		if entries[i].Manager == "kubectl-annotate" {
			entries[i].Manager, entries[i].Operation = manager+"-taken", metav1.ManagedFieldsOperationApply
			taken++
		}
	}
	if taken == 0 {
		t.Fatal("kubectl owns no field")
	}
	raw, err := json.Marshal([]map[string]any{{"op": "replace", "path": "/metadata/managedFields", "value": entries}})
	if err != nil {
		t.Fatal(err)
	}
	client := s.People["bot"].Resource("releases", s.Namespace)
	if _, err := client.Patch(framework.Context(), harness.ShopName, types.JSONPatchType, raw, metav1.PatchOptions{FieldManager: manager}); err != nil {
		t.Fatalf("take over the fields of kubectl: %v", err)
	}
	_, err = client.Apply(framework.Context(), harness.ShopName, s.ManifestInGit(t, "v1"),
		metav1.ApplyOptions{FieldManager: manager + "-taken", Force: true})
	if err != nil {
		t.Fatalf("remove the fields of kubectl: %v", err)
	}
}

// replace replaces an object, as kubectl replace and Argo CD's option Replace=true do.
func replace(t *testing.T, s *harness.Shop, o *unstructured.Unstructured) {
	t.Helper()
	if _, err := s.People["bot"].Of(o).Update(framework.Context(), withVersion(o, s.Release(t).ResourceVersion), metav1.UpdateOptions{}); err != nil {
		t.Fatalf("replace: %v", err)
	}
}

func withVersion(o *unstructured.Unstructured, version string) *unstructured.Unstructured {
	o = o.DeepCopy()
	o.SetResourceVersion(version)
	return o
}

func wantsVoteKept(t *testing.T, s *harness.Shop, what, digest string) {
	t.Helper()
	rel := s.Release(t)
	if rel.Annotations[v1alpha2.VotePrefix+"alice"] != digest || rel.Annotations[v1alpha2.ReceiptPrefix+"alice"] == "" {
		t.Errorf("%s removed alice's vote: %v", what, rel.Annotations)
	}
	if rel.Annotations[v1alpha2.AuthorsReceiptAnnotation] == "" {
		t.Errorf("%s removed the list of authors: %v", what, rel.Annotations)
	}
	if len(rel.Finalizers) != 1 {
		t.Errorf("%s removed the finalizer: %v", what, rel.Finalizers)
	}
}

// TestSelectorInGit checks that a sync with a selector keeps the keys of the operator. Without the webhook, it is refused.
// Without the policies too, the operator must stop restoring the selector after some attempts.
func TestSelectorInGit(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	git := s.ServiceInGit(t)
	harness.Set("spec.selector", map[string]any{"app": "shop"})(git)
	sync := func() error {
		_, err := s.People["bot"].Of(git).Apply(framework.Context(), git.GetName(), git,
			metav1.ApplyOptions{FieldManager: "argocd-controller", Force: true})
		return err
	}
	t.Run("sec/49 D23 a sync with a selector moves no traffic", func(t *testing.T) {
		if err := sync(); err != nil || s.Selector(t) != "blue" {
			t.Errorf("Service shop selects %q: %v", s.Selector(t), err)
		}
	})
	s.WithoutProcesses(t, s.Webhook)
	t.Run("sec/49 D23 it is refused without the webhook", func(t *testing.T) {
		framework.ExpectDenied(t, "a sync", sync(), "cannot change the selector of Service shop", "when the webhook of Countersign runs")
	})
	s.WithoutPolicies(t)
	t.Run("sec/49 D23 the status names the other writer", func(t *testing.T) {
		s.Await(t, "the Release stalls", func(r *v1alpha2.Release) bool {
			if err := sync(); err != nil {
				t.Fatal(err)
			}
			for _, c := range r.Status.Conditions {
				if c.Type == v1alpha2.ConditionStalled && c.Reason == v1alpha2.ReasonSelectorConflict {
					return true
				}
			}
			return false
		})
	})
}

// TestServiceThatHadSelector takes ownership of a Service that people applied with a selector, and then
// changes to server-side apply, as kubectl does. The manifest no longer has the selector, and must not
// remove that of the operator.
func TestServiceThatHadSelector(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	services := s.People["dev"].Resource("services", s.Namespace)
	applied := `{"metadata":{"annotations":{"kubectl.kubernetes.io/last-applied-configuration":"{\"spec\":{\"selector\":{\"app\":\"old\"}}}"}},"spec":{"selector":{"app":"old"}}}`
	if _, err := services.Patch(framework.Context(), harness.ShopName, types.MergePatchType, []byte(applied), metav1.PatchOptions{FieldManager: "kubectl-client-side-apply"}); err != nil {
		t.Fatal(err)
	}
	s.Promote(t, "v1")
	s.AwaitStable(t)
	svc := s.ReadService(t)
	managers := sets.New[string]()
	annotation := fieldpath.NewSet(fieldpath.MakePathOrDie("metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"))
	for _, entry := range csaupgrade.FindFieldsOwners(svc.ManagedFields, metav1.ManagedFieldsOperationUpdate, annotation) {
		managers.Insert(entry.Manager)
	}
	patch, err := csaupgrade.UpgradeManagedFieldsPatch(svc, managers, "git")
	if err != nil || len(patch) == 0 {
		t.Fatalf("nothing to migrate from the managers %v: %v", managers, err)
	}
	if _, err := services.Patch(framework.Context(), harness.ShopName, types.JSONPatchType, patch, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
	git := s.ServiceInGit(t)
	for range 2 {
		if _, err := services.Apply(framework.Context(), harness.ShopName, git, metav1.ApplyOptions{FieldManager: "git", Force: true}); err != nil {
			t.Errorf("a sync: %v", err)
		}
	}
	if got := s.Selector(t); got != "blue" {
		t.Errorf("Service shop selects %q", got)
	}
}
