// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestPolicyExamples checks that the API server and the webhook accept the examples in
// docs/user-guide/policies.md and the first policy of an installation.
func TestPolicyExamples(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	raw, err := os.ReadFile(filepath.Join(harness.ConfigDirectory, "default", "policy.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range append(harness.Manifests(t, "samples/policies"), harness.Documents(t, raw)...) {
		_, err := plane.Admin.Of(o).Apply(framework.Context(), o.GetName(), o,
			metav1.ApplyOptions{FieldManager: "install", Force: true, DryRun: harness.DryRun})
		if err != nil {
			t.Errorf("%s %s: %v", o.GetKind(), o.GetName(), err)
		}
	}
}

// TestPolicyReview checks that the webhook reports errors in an ApprovalPolicy.
func TestPolicyReview(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	bad := harness.All(harness.Drop("spec.rules"), harness.Windows("allow", harness.Window("0 9 30 2 *", "8h")))
	o := harness.Object(t, harness.PolicyText)
	bad(o)
	_, err := plane.Admin.Of(o).Create(framework.Context(), o, metav1.CreateOptions{DryRun: harness.DryRun})
	framework.ExpectDenied(t, "a window that never opens", err, "ApprovalPolicy checked would block all promotions",
		"windows.allow[0].schedule \"0 9 30 2 *\" never occurs")
}

// TestPolicyAtTheGate tests rules with RBAC, a change freeze, and an approver who loses the right
// to approve.
func TestPolicyAtTheGate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Repolicy(t, `[{"op":"replace","path":"/spec/rules","value":[{"name":"owner","requiredApprovals":1,"approvers":"RBAC"}]},{"op":"add","path":"/spec/changeFreeze","value":{"reason":"INC-1"}}]`)
	s.GrantOwnerRule(t, "dana")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	t.Run("sec/33 sec/73 only people with the RBAC right can approve", func(t *testing.T) {
		framework.ExpectDenied(t, "mallory, without any role", s.TryApprove(t, "mallory", digest), "no rule names", s.Namespace+"/owner")
		framework.ExpectDenied(t, "admin, who has all rights", s.TryApprove(t, "admin", digest), "")
		s.Allow(t, s.Namespace, "cluster-admin", harness.Email("bob"))
		framework.ExpectDenied(t, "sec/73: bob, whose role allows everything", s.TryApprove(t, "bob", digest),
			"bob@example.com has every permission in namespace "+s.Namespace, "kubectl create rolebinding ", " -n "+s.Namespace+" --clusterrole=countersign-release-approver --user=ACCOUNT")
		s.Approve(t, "dana", digest)
	})
	s.Await(t, "the change freeze stops it", func(r *v1alpha2.Release) bool {
		return r.Status.Approvals == "1/1" && strings.Contains(r.Status.WaitingFor, "(INC-1)")
	})
	t.Run("sec/33 an approver without the right no longer counts", func(t *testing.T) {
		framework.Must(t, s.Admin.Resource("rolebindings", s.Namespace).Delete(framework.Context(), "owners", metav1.DeleteOptions{}))
		s.Repolicy(t, `[{"op":"remove","path":"/spec/changeFreeze"}]`)
		s.Await(t, "the vote does not count", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/1" })
		if got := s.Selector(t); got == "blue" {
			t.Errorf("Service shop selects %q", got)
		}
		s.GrantOwnerRule(t, "dana")
		touch(t, s)
		s.AwaitActive(t, digest)
	})
}

// touch makes the operator reconcile the Release.
func touch(t *testing.T, s *harness.Shop) {
	t.Helper()
	s.Annotate(t, "dev", "example.com/touched", "yes")
}
