// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"slices"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	auditrecord "github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/test/framework"
)

func TestTheRecordOfADeletedPolicyNamesTheUser(t *testing.T) {
	authenticatedPool.join(t) // alice may delete all policies
	s := openShop(t)
	named := metav1.ObjectMeta{Name: s.Namespace}
	s.Create(t, &rbacv1.ClusterRole{ObjectMeta: named, Rules: []rbacv1.PolicyRule{{
		APIGroups: []string{v1alpha2.GroupVersion.Group}, Resources: []string{"approvalpolicies"}, Verbs: []string{"delete", "deletecollection"},
	}}}, &rbacv1.ClusterRoleBinding{
		ObjectMeta: named,
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: s.Namespace},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: email("alice")}},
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
		s.awaitPolicyRecord(t, policy.Name, false)
		framework.Eventually(t, "alice deletes the policy", func() error { return remove(policy) })
		if got := s.awaitPolicyRecord(t, policy.Name, true); !slices.Equal(got.By, []string{email("alice")}) || got.UnknownPerson {
			t.Errorf("%s: the record names %q, and a person is unknown: %t", way, got.By, got.UnknownPerson)
		}
	}
}

func (s *shop) awaitPolicyRecord(t *testing.T, name string, isDeleted bool) (found *auditrecord.Record) {
	t.Helper()
	framework.Eventually(t, "the policy has its record", func() error {
		var stored v1alpha2.AuditRecordList
		if err := s.Client(t, framework.Admin).List(t.Context(), &stored); err != nil {
			return err
		}
		for _, o := range stored.Items {
			line, err := auditrecord.Unpack(o.Data)
			framework.Must(t, err)
			found, err = auditrecord.Parse(line)
			framework.Must(t, err)
			if found.Control != nil && found.Control.Name == name && (found.Control.Policy == nil) == isDeleted {
				return nil
			}
		}
		return fmt.Errorf("none of %d records is about %s", len(stored.Items), name)
	})
	return found
}
