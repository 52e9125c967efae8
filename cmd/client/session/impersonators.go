// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"path"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
)

// Impersonators returns the subjects that RBAC allows to impersonate users, sorted, such as "Group admins" or
// "ServiceAccount teleport/agent". Users belong to no namespace, so only a ClusterRoleBinding can give this right.
func (s *Session) Impersonators(ctx context.Context) ([]string, error) {
	roles := &rbacv1.ClusterRoleList{}
	bindings := &rbacv1.ClusterRoleBindingList{}
	if err := errors.Join(s.Client.List(ctx, roles), s.Client.List(ctx, bindings)); err != nil {
		return nil, err
	}
	roleImpersonates := map[string]bool{}
	for i := range roles.Items {
		roleImpersonates[roles.Items[i].Name] = slices.ContainsFunc(roles.Items[i].Rules, impersonatesUsers)
	}
	var subjects []string
	for i := range bindings.Items {
		for _, subject := range bindings.Items[i].Subjects {
			if roleImpersonates[bindings.Items[i].RoleRef.Name] {
				subjects = append(subjects, subject.Kind+" "+path.Join(subject.Namespace, subject.Name))
			}
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects), nil
}

// impersonatesUsers reports whether a rule allows classic or constrained impersonation of users.
func impersonatesUsers(rule rbacv1.PolicyRule) bool {
	has := func(list []string, wanted string) bool {
		return slices.Contains(list, wanted) || slices.Contains(list, "*")
	}
	classic := has(rule.APIGroups, "") && has(rule.Verbs, "impersonate")
	constrained := has(rule.APIGroups, "authentication.k8s.io") && has(rule.Verbs, "impersonate:user-info")
	return has(rule.Resources, "users") && (classic || constrained)
}
