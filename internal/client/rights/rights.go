// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rights finds the subjects that have an RBAC permission. Kubernetes answers that only for one user at a time, so the
// package reads the roles and their bindings itself. It cannot see the members of a group, or the permissions from another
// authorizer, such as a cloud provider's.
// See https://kubernetes.io/docs/reference/access-authn-authz/authorization/#checking-api-access
package rights

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
)

// RBAC has roles and bindings. Kubernetes writes the rules of an aggregated ClusterRole into that role.
type RBAC struct {
	ClusterRoles        []rbacv1.ClusterRole
	ClusterRoleBindings []rbacv1.ClusterRoleBinding
	Roles               []rbacv1.Role
	RoleBindings        []rbacv1.RoleBinding
}

// Right is any of some verbs on any of some resources, such as pods/exec. A right for a single object counts too.
type Right struct {
	Verbs     []string
	Group     string
	Resources []string
}

// To returns a Right. Spaces separate its verbs, and its resources.
func To(verbs, group, resources string) Right {
	return Right{Verbs: strings.Fields(verbs), Group: group, Resources: strings.Fields(resources)}
}

// Object is a subject or a binding. Namespace is empty for a User, a Group and a ClusterRoleBinding.
type Object struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// String returns, for example, "group developers" or "RoleBinding shop/edit".
func (o Object) String() string {
	switch {
	case o.Kind == rbacv1.UserKind || o.Kind == rbacv1.GroupKind:
		return strings.ToLower(o.Kind) + " " + o.Name
	case o.Namespace == "":
		return o.Kind + " " + o.Name
	}
	return fmt.Sprintf("%s %s/%s", o.Kind, o.Namespace, o.Name)
}

// HasAccountIn reports whether a subject is a ServiceAccount of a namespace, or a group of such accounts.
func (o Object) HasAccountIn(namespace string) bool {
	isGroup := o.Name == "system:serviceaccounts" || o.Name == "system:serviceaccounts:"+namespace
	return isGroup || o.Namespace == namespace || strings.HasPrefix(o.Name, "system:serviceaccount:"+namespace+":")
}

// Grant says which binding gives a subject a right.
type Grant struct {
	Subject Object `json:"subject"`
	Binding Object `json:"binding"`
}

// WhoMay returns the grants of any of the given permissions in a namespace. With an empty namespace, only ClusterRoleBindings count.
func (r *RBAC) WhoMay(namespace string, rights ...Right) (grants []Grant) {
	add := func(binding Object, role rbacv1.RoleRef, subjects []rbacv1.Subject) {
		rules := r.rulesOf(binding.Namespace, role)
		if !slices.ContainsFunc(rights, func(right Right) bool { return slices.ContainsFunc(rules, right.isInRule) }) {
			return
		}
		for _, subject := range subjects {
			grants = append(grants, Grant{Subject: subjectOf(subject, binding), Binding: binding})
		}
	}
	for _, binding := range r.RoleBindings {
		if binding.Namespace == namespace {
			add(Object{"RoleBinding", namespace, binding.Name}, binding.RoleRef, binding.Subjects)
		}
	}
	for _, binding := range r.ClusterRoleBindings {
		add(Object{"ClusterRoleBinding", "", binding.Name}, binding.RoleRef, binding.Subjects)
	}
	return grants
}

func subjectOf(subject rbacv1.Subject, binding Object) Object {
	if subject.Kind == rbacv1.ServiceAccountKind {
		return Object{subject.Kind, cmp.Or(subject.Namespace, binding.Namespace), subject.Name}
	}
	return Object{Kind: subject.Kind, Name: subject.Name}
}

func (r *RBAC) rulesOf(namespace string, ref rbacv1.RoleRef) []rbacv1.PolicyRule {
	for _, role := range r.Roles {
		if ref.Kind == "Role" && role.Namespace == namespace && role.Name == ref.Name {
			return role.Rules
		}
	}
	for _, role := range r.ClusterRoles {
		if ref.Kind == "ClusterRole" && role.Name == ref.Name {
			return role.Rules
		}
	}
	return nil
}

func (right Right) isInRule(rule rbacv1.PolicyRule) bool {
	resources := slices.Clone(right.Resources)
	for _, resource := range right.Resources {
		if _, subresource, found := strings.Cut(resource, "/"); found {
			resources = append(resources, "*/"+subresource)
		}
	}
	return allowsAny(rule.Verbs, right.Verbs...) && allowsAny(rule.APIGroups, right.Group) && allowsAny(rule.Resources, resources...)
}

func allowsAny(allowed []string, wanted ...string) bool {
	return slices.ContainsFunc(allowed, func(value string) bool { return value == "*" || slices.Contains(wanted, value) })
}
