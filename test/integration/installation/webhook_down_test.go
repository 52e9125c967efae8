// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestRollbackAndDeletionWithoutWebhook stops the webhook and leaves its configuration. Alice has only the role countersign-release-approver.
func TestRollbackAndDeletionWithoutWebhook(t *testing.T) {
	harness.ExclusivePool.Join(t)
	const rollback, by = v1alpha2.RollbackAnnotation, v1alpha2.RollbackAnnotation + v1alpha2.RequesterSuffix
	s := harness.OpenShop(t)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	second := s.Promote(t, "v2").Status.Active.Digest
	s.Annotate(t, "bob", rollback, second)
	if got := s.AwaitActive(t, first).Status.History[0].RequestedBy; got != harness.Email("bob") {
		t.Errorf("with the webhook, the requester is %q", got)
	}
	third := s.Promote(t, "v3").Status.Active.Digest
	s.WithoutProcesses(t, s.Webhook)
	request := func(o *unstructured.Unstructured) {
		harness.All(harness.Annotate(rollback, third), harness.Annotate(by, ""))(o)
	}
	update := func(change func(*unstructured.Unstructured)) error {
		releases := s.Admin.Resource("releases", s.Namespace)
		for {
			o, err := releases.Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			change(o)
			if _, err := releases.Update(framework.Context(), o, metav1.UpdateOptions{DryRun: harness.DryRun}); !apierrors.IsConflict(err) {
				return err
			}
		}
	}
	manager := func(operation metav1.ManagedFieldsOperationType) func(*unstructured.Unstructured) {
		return func(o *unstructured.Unstructured) {
			o.SetManagedFields(append(o.GetManagedFields(), metav1.ManagedFieldsEntry{
				Manager: "sync", Operation: operation, APIVersion: o.GetAPIVersion(), FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:template":{}}}`),
			}))
		}
	}
	t.Run("nothing else passes with a rollback", func(t *testing.T) {
		if err := update(request); err != nil {
			t.Fatalf("the rollback alone: %v", err)
		}
		for what, more := range map[string]func(*unstructured.Unstructured){
			"the spec": harness.Set("spec.replicas", int64(7)), "a label": harness.Label("a", "b"), "an annotation": harness.Annotate("example.com/a", "b"),
			"a restart": harness.Annotate(v1alpha2.RestartAnnotation, third+"/1"), "a removed vote": harness.Annotate(v1alpha2.VotePrefix+"bob", ""),
			"a finalizer": harness.Set("metadata.finalizers", []any{}), "a manager that applies": manager(metav1.ManagedFieldsOperationApply),
			"a manager that updates": manager(metav1.ManagedFieldsOperationUpdate),
			"an owner":               harness.Set("metadata.ownerReferences", []any{map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "name": "x", "uid": "x"}}),
		} {
			framework.ExpectDenied(t, what+" with a rollback", update(harness.All(request, more)), "failed calling webhook")
			framework.ExpectDenied(t, what+" alone", update(more), "failed calling webhook")
		}
	})
	t.Run("the policies judge the rollback", func(t *testing.T) {
		framework.ExpectDenied(t, "another digest", update(harness.All(request, harness.Annotate(rollback, first))), "does not match the current state")
		framework.ExpectDenied(t, "the earlier requester stays", s.TryAnnotate(t, "alice", rollback, third),
			"add countersign.dev/rollback-by- to your command")
		withdraw := map[string]any{"metadata": map[string]any{"annotations": map[string]any{rollback: nil, by: nil}}}
		framework.ExpectDenied(t, "a sync removes the request", s.TryPatch(t, "bot", withdraw), "Only people and the requester")
		if err := update(harness.Asks("rollback", "", "")); err != nil {
			t.Errorf("a person removes the request: %v", err)
		}
	})
	t.Run("sec/62 on-call rolls back with the plugin", func(t *testing.T) {
		harness.NewPlugin(t, s).Says(t, "alice", true, harness.Words("rollback shop"), "Requested a rollback")
		s.AwaitActive(t, first)
	})
	t.Run("the namespace can be deleted", func(t *testing.T) {
		namespaces := s.Admin.Resource("namespaces", "")
		if err := namespaces.Delete(framework.Context(), s.Namespace, metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		framework.Eventually(t, "the namespace is gone", func() error {
			o, err := namespaces.Get(framework.Context(), s.Namespace, metav1.GetOptions{})
			if apierrors.IsNotFound(err) {
				return nil
			}
			return fmt.Errorf("got %v (error: %q)", o, harness.Text(err))
		})
	})
}
