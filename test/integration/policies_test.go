// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestPolicyExamples checks that the API server and the webhook accept the examples in
// docs/user-guide/policies.md and the first policy of an installation.
func TestPolicyExamples(t *testing.T) {
	plane := sharedPool.join(t)
	raw, err := os.ReadFile(filepath.Join(configDirectory, "default", "policy.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range append(manifests(t, "samples/policies"), documents(t, raw)...) {
		_, err := plane.admin.of(o).Apply(framework.Context(), o.GetName(), o,
			metav1.ApplyOptions{FieldManager: "install", Force: true, DryRun: dryRun})
		if err != nil {
			t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
		}
	}
}

// TestPolicyReview checks that the webhook reports errors in an ApprovalPolicy.
func TestPolicyReview(t *testing.T) {
	plane := sharedPool.join(t)
	bad := all(drop("spec.rules"), windows("allow", window("0 9 30 2 *", "8h")))
	o := object(t, policyText)
	bad(o)
	_, err := plane.admin.of(o).Create(framework.Context(), o, metav1.CreateOptions{DryRun: dryRun})
	framework.ExpectDenied(t, "a window that never opens", err, "ApprovalPolicy checked would block all promotions",
		"windows.allow[0].schedule \"0 9 30 2 *\" never occurs")
}

// TestPolicyAtTheGate tests rules with RBAC, a change freeze, and an approver who loses the right
// to approve.
func TestPolicyAtTheGate(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.repolicy(t, `[{"op":"replace","path":"/spec/rules","value":[{"name":"owner","requiredApprovals":1,"approvers":"RBAC"}]},{"op":"add","path":"/spec/changeFreeze","value":{"reason":"INC-1"}}]`)
	s.grant(t, "dana")
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitTested(t)
	t.Run("sec/33 sec/73 only people with the RBAC right can approve", func(t *testing.T) {
		framework.ExpectDenied(t, "mallory, without any role", s.TryApprove(t, "mallory", digest), "no rule names", s.Namespace+"/owner")
		framework.ExpectDenied(t, "admin, who has all rights", s.TryApprove(t, "admin", digest), "")
		s.allow(t, s.Namespace, "cluster-admin", email("bob"))
		framework.ExpectDenied(t, "sec/73: bob, whose role allows everything", s.TryApprove(t, "bob", digest),
			"bob@example.com has every permission in namespace "+s.Namespace, "kubectl create rolebinding ", " -n "+s.Namespace+" --clusterrole=countersign-release-approver --user=ACCOUNT")
		s.Approve(t, "dana", digest)
	})
	s.Await(t, "the change freeze stops it", func(r *v1alpha2.Release) bool {
		return r.Status.Approvals == "1/1" && strings.Contains(r.Status.WaitingFor, "(INC-1)")
	})
	t.Run("sec/33 an approver without the right no longer counts", func(t *testing.T) {
		framework.Must(t, s.admin.resource("rolebindings", s.Namespace).Delete(framework.Context(), "owners", metav1.DeleteOptions{}))
		s.repolicy(t, `[{"op":"remove","path":"/spec/changeFreeze"}]`)
		s.Await(t, "the vote does not count", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/1" })
		if got := s.selector(t); got == "blue" {
			t.Errorf("Service shop selects %q", got)
		}
		s.grant(t, "dana")
		s.touch(t)
		s.AwaitActive(t, digest)
	})
}

// repolicy patches the policy of the namespace.
func (s *shop) repolicy(t *testing.T, patch string) {
	t.Helper()
	_, err := s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.JSONPatchType, []byte(patch),
		metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// grant allows a user to approve for rule owner of the namespace's policy.
func (s *shop) grant(t *testing.T, who string) {
	t.Helper()
	s.install(t,
		object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: owner, namespace: "+s.Namespace+"}\n"+
			"rules: [{apiGroups: [countersign.dev], resources: [approvalrules], resourceNames: ["+s.Namespace+".owner], verbs: [approve]}]"),
		object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBinding\nmetadata: {name: owners, namespace: "+s.Namespace+"}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: owner}\n"+
			"subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: "+email(who)+"}]"),
	)
}

// touch makes the operator reconcile the Release.
func (s *shop) touch(t *testing.T) {
	t.Helper()
	s.Annotate(t, "dev", "example.com/touched", "yes")
}
