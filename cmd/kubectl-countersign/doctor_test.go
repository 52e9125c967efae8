// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
)

// regulatedPipeline is a pipeline in a namespace with the sample policy regulated, whose groups have their role.
func regulatedPipeline(t *testing.T, attestations *v1alpha2.Attestations) *terminal {
	t.Helper()
	sample, err := os.ReadFile("../../config/samples/policies/regulated.yaml")
	if err != nil {
		t.Fatal(err)
	}
	first, _, _ := strings.Cut(string(sample), "\n---\n")
	policy := &v1alpha2.ApprovalPolicy{}
	if err := yaml.UnmarshalStrict([]byte(first), policy); err != nil {
		t.Fatal(err)
	}
	policy.Spec.Namespaces = []string{"shop"}
	policy.Spec.Requirements.Attestations = attestations

	named := metav1.ObjectMeta{Name: "approver"}
	role := &rbacv1.ClusterRole{ObjectMeta: named, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"countersign.dev"}, Resources: []string{"releases"}, Verbs: []string{"get", "patch"}},
		{APIGroups: []string{"", "apps"}, Resources: []string{"configmaps", "controllerrevisions"}, Verbs: []string{"get"}},
	}}
	binding := &rbacv1.ClusterRoleBinding{ObjectMeta: named, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: role.Name}}
	for _, group := range []string{"qa", "security", "sre-oncall"} {
		binding.Subjects = append(binding.Subjects, rbacv1.Subject{Kind: rbacv1.GroupKind, Name: group})
	}
	objects := slices.DeleteFunc(scene(t, "waiting"), func(o client.Object) bool {
		_, isPolicy := o.(*v1alpha2.ApprovalPolicy)
		return isPolicy
	})
	s := sit(t, append(objects, policy, role, binding))
	s.person = view.Person{User: "system:serviceaccount:ci:pipeline"}
	return s
}

func TestDoctorStrictFailsOnAWarning(t *testing.T) {
	s := regulatedPipeline(t, nil)
	s.wants(t, nil, "doctor", true, "0 failed, 1 warning", "Remedy: set requirements.attestations.images")
	s.wants(t, nil, "doctor --strict", false, "--strict allows no warnings")
	s.wants(t, nil, "doctor --strict -o json", false, `"state": "warn"`)

	s = regulatedPipeline(t, &v1alpha2.Attestations{Images: []string{"registry.example.com/*"}})
	s.wants(t, nil, "doctor --strict", true, "0 failed, 0 warnings", "info break-glass", "(sre-oncall)", "info rollback", "info reinstate")
}

func TestDoctorListsTheWorstFirst(t *testing.T) {
	out, _ := sitAt(t, "gate-broken", nil).run(nil, "doctor", "-o", "json")
	var checkup view.Checkup
	if err := json.Unmarshal([]byte(out), &checkup); err != nil {
		t.Fatal(err)
	}
	var states []string
	for _, finding := range checkup.Findings {
		states = append(states, finding.State)
	}
	if got := slices.Compact(states); !slices.Equal(got, []string{"fail", "warn", "pass"}) {
		t.Errorf("the order is %v", got)
	}
}

func TestDoctorTriesAPolicyFile(t *testing.T) {
	const policy = `{apiVersion: countersign.dev/v1alpha2, kind: ApprovalPolicy, metadata: {name: stricter}, spec: {
  namespaces: [shop], requirements: {start: AfterApproval}, rules: [{name: qa, requiredApprovals: 1, groups: [qa]}]}}`
	s := sit(t, scene(t, "waiting"))
	for _, tc := range []struct {
		from, to string
		succeeds bool
		want     string
	}{
		{"", "", true, "ApprovalPolicy stricter sets requirements.start: AfterApproval"},
		{"[shop]", "[bank]", false, "has namespace shop in spec.namespaces"},
		{"requirements", "requirement", false, `unknown field "requirement"`},
	} {
		file := "---\n" + strings.Replace(policy, tc.from, tc.to, 1)
		s.wants(t, strings.NewReader(file), "doctor --policy -", tc.succeeds, tc.want)
	}
}
