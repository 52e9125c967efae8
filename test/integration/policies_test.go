// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// TestPolicyExamples checks that the API server and the webhook accept the examples in
// docs/policies.md and the first policy of an installation.
func TestPolicyExamples(t *testing.T) {
	w := whole.start(t)
	raw, err := os.ReadFile(filepath.Join(configDirectory, "default", "policy.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range append(manifests(t, "samples/policies"), documents(t, raw)...) {
		_, err := w.admin.of(o).Apply(within(t), o.GetName(), o, metav1.ApplyOptions{FieldManager: "install", Force: true, DryRun: dryRun})
		if err != nil {
			t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
		}
	}
}

// TestPolicyReview checks that the webhook reports errors in an ApprovalPolicy.
func TestPolicyReview(t *testing.T) {
	w := whole.start(t)
	bad := all(drop("spec.rules"), windows("allow", window("0 9 30 2 *", "8h")))
	o := object(t, policyText)
	bad(o)
	_, err := w.admin.of(o).Create(within(t), o, metav1.CreateOptions{DryRun: dryRun})
	refused(t, "a window that never opens", err, "ApprovalPolicy checked would block all promotions", "windows.allow[0].schedule \"0 9 30 2 *\" never occurs")
}

// TestPolicyAtTheGate tests rules with RBAC, a change freeze, and an approver who loses the right
// to approve.
func TestPolicyAtTheGate(t *testing.T) {
	together(t)
	s := openShop(t)
	s.operator.logOnFailure(t)
	s.repolicy(t, `[{"op":"replace","path":"/spec/rules","value":[{"name":"owner","requiredApprovals":1,"approvers":"RBAC"}]},{"op":"add","path":"/spec/changeFreeze","value":{"reason":"INC-1"}}]`)
	s.grant(t, "dana")
	s.mustApply(t, "dev", s.manifest(t, "v1"))
	digest := s.awaitTested(t)
	t.Run("sec/33 sec/73 only people with the RBAC right can approve", func(t *testing.T) {
		refused(t, "mallory, without any role", s.vote(t, "mallory", "mallory", digest), "no rule names", s.namespace+"/owner")
		refused(t, "admin, who has all rights", s.vote(t, "admin", "admin", digest), "")
		s.allow(t, s.namespace, "cluster-admin", email("bob"))
		refused(t, "sec/73: bob, whose role allows everything", s.vote(t, "bob", "bob", digest),
			"bob@example.com may do everything in namespace "+s.namespace, "kubectl create rolebinding approvers -n "+s.namespace+" --clusterrole=release-approver --user=ACCOUNT")
		s.mustVote(t, "dana", digest)
	})
	s.await(t, "the change freeze stops it", func(r *v1alpha1.Release) bool {
		return r.Status.Approvals == "1/1" && strings.Contains(r.Status.WaitingFor, "(INC-1)")
	})
	t.Run("sec/33 an approver without the right no longer counts", func(t *testing.T) {
		if err := s.admin.resource("rolebindings", s.namespace).Delete(within(t), "owners", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		s.repolicy(t, `[{"op":"remove","path":"/spec/changeFreeze"}]`)
		s.await(t, "the vote does not count", func(r *v1alpha1.Release) bool { return r.Status.Approvals == "0/1" })
		if got := s.selector(t); got == "blue" {
			t.Errorf("Service shop selects %q", got)
		}
		s.grant(t, "dana")
		s.touch(t)
		s.awaitActive(t, digest)
	})
}

// repolicy patches the policy of the namespace.
func (s *shop) repolicy(t *testing.T, patch string) {
	t.Helper()
	_, err := s.admin.resource("approvalpolicies", "").Patch(within(t), s.namespace, types.JSONPatchType, []byte(patch), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// grant allows a user to approve for rule owner of the namespace's policy.
func (s *shop) grant(t *testing.T, who string) {
	t.Helper()
	s.install(t, []*unstructured.Unstructured{
		object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: owner, namespace: "+s.namespace+"}\n"+
			"rules: [{apiGroups: [countersign.dev], resources: [approvalrules], resourceNames: ["+s.namespace+".owner], verbs: [approve]}]"),
		object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBinding\nmetadata: {name: owners, namespace: "+s.namespace+"}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: owner}\n"+
			"subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: "+email(who)+"}]"),
	})
}

// touch makes the operator reconcile the Release.
func (s *shop) touch(t *testing.T) {
	t.Helper()
	if err := s.annotate(t, "dev", "example.com/touched", "yes"); err != nil {
		t.Fatal(err)
	}
}
