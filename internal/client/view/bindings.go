// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
)

// GuardBindings is the check for bindings that the migration from 0.3.0 has missed.
const GuardBindings = "role bindings"

// rolesWithoutPrefix are the ClusterRoles of version 0.3.0 and earlier. They now have the prefix countersign-.
var rolesWithoutPrefix = []string{
	"release-author", "release-approver", "release-viewer", "release-owner", "release-auditor", "policy-owner", "policy-viewer", "auditor",
}

// checkStaleBindings names the bindings of a renamed ClusterRole. They grant nothing, until any chart creates a role with that name.
func (c *Checkup) checkStaleBindings(installed *Installation) {
	if slices.Contains(installed.HiddenRBAC, "ClusterRoles") {
		return
	}
	check := func(binding string, ref rbacv1.RoleRef) {
		exists := slices.ContainsFunc(installed.RBAC.ClusterRoles, func(role rbacv1.ClusterRole) bool { return role.Name == ref.Name })
		if ref.Kind != "ClusterRole" || exists || !slices.Contains(rolesWithoutPrefix, ref.Name) {
			return
		}
		c.addFinding(GuardBindings, StateWarn, "%s refers to ClusterRole %s, which no longer exists", binding, ref.Name)
		c.advise("recreate the binding with ClusterRole countersign-"+ref.Name+" (docs/operations/migration.md)", "")
	}
	for _, binding := range installed.RBAC.ClusterRoleBindings {
		check("ClusterRoleBinding "+binding.Name, binding.RoleRef)
	}
	for _, binding := range installed.RBAC.RoleBindings {
		check("RoleBinding "+binding.Namespace+"/"+binding.Name, binding.RoleRef)
	}
}
