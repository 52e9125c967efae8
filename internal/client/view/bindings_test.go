// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestDoctorNamesStaleBindings(t *testing.T) {
	installed := &Installation{}
	installed.RBAC.ClusterRoles = []rbacv1.ClusterRole{{ObjectMeta: metav1.ObjectMeta{Name: "auditor"}}} // the cluster's own role
	for _, role := range []string{"release-approver", "auditor", "countersign-release-owner", "missing"} {
		installed.RBAC.RoleBindings = append(installed.RBAC.RoleBindings, rbacv1.RoleBinding{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "qa"},
			RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: role},
		})
	}
	var c Checkup
	c.checkStaleBindings(installed)
	if len(c.Findings) != 1 {
		t.Fatalf("got %+v, want one finding", c.Findings)
	}
	contains(t, c.Findings[0].Says, "RoleBinding shop/qa refers to ClusterRole release-approver")
}
