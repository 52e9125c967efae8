// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestTheRecordOfADeletedPolicyNamesTheUser(t *testing.T) {
	authenticatedPool.Join(t) // alice may delete all policies
	s := harness.OpenShop(t)
	named := metav1.ObjectMeta{Name: s.Namespace}
	s.Create(t, &rbacv1.ClusterRole{ObjectMeta: named, Rules: []rbacv1.PolicyRule{{
		APIGroups: []string{v1alpha2.GroupVersion.Group}, Resources: []string{"approvalpolicies"}, Verbs: []string{"delete", "deletecollection"},
	}}}, &rbacv1.ClusterRoleBinding{
		ObjectMeta: named,
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: s.Namespace},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: harness.Email("alice")}},
	})
	admin := s.Client(t, framework.Admin)
	alice := s.Client(t, "alice")

	for way, remove := range map[string]func(client.Object) error{
		"one": func(policy client.Object) error { return alice.Delete(t.Context(), policy) },
		"foreground": func(policy client.Object) error {
			return alice.Delete(t.Context(), policy, client.PropagationPolicy(metav1.DeletePropagationForeground))
		},
		"collection": func(policy client.Object) error {
			return alice.DeleteAllOf(t.Context(), policy, client.MatchingFields{"metadata.name": policy.GetName()})
		},
	} {
		policy := framework.NewPolicy(s.Namespace + "-" + way)
		framework.Must(t, admin.Create(t.Context(), policy))
		s.AwaitPolicyRecord(t, policy.Name, false)
		framework.Eventually(t, "alice deletes the policy", func() error { return remove(policy) })
		if got := s.AwaitPolicyRecord(t, policy.Name, true); !slices.Equal(got.By, []string{harness.Email("alice")}) || got.UnknownPerson {
			t.Errorf("%s: the record names %q, and a person is unknown: %t", way, got.By, got.UnknownPerson)
		}
	}
}
