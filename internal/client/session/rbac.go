// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"cmp"
	"context"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/client/rights"
	"github.com/countersign/countersign/internal/workload/rulekinds"
)

// RBAC reads the ClusterRoles and their bindings, and the Roles and RoleBindings of some namespaces. hidden names the lists that the
// user is not allowed to read.
func (s *Session) RBAC(ctx context.Context, namespaces ...string) (all rights.RBAC, hidden []string, err error) {
	read := func(what, namespace string, list client.ObjectList) {
		listErr := s.Client.List(ctx, list, client.InNamespace(namespace))
		if apierrors.IsForbidden(listErr) {
			hidden = append(hidden, what)
		} else {
			err = cmp.Or(err, s.Explain(listErr, "list", what))
		}
	}
	var clusterRoles rbacv1.ClusterRoleList
	var clusterBindings rbacv1.ClusterRoleBindingList
	read("ClusterRoles", "", &clusterRoles)
	read("ClusterRoleBindings", "", &clusterBindings)
	all.ClusterRoles = clusterRoles.Items
	all.ClusterRoleBindings = clusterBindings.Items

	for _, namespace := range slices.Compact(slices.Sorted(slices.Values(namespaces))) {
		var roles rbacv1.RoleList
		var bindings rbacv1.RoleBindingList
		read("Roles in "+namespace, namespace, &roles)
		read("RoleBindings in "+namespace, namespace, &bindings)
		all.Roles = append(all.Roles, roles.Items...)
		all.RoleBindings = append(all.RoleBindings, bindings.Items...)
	}
	return all, hidden, err
}

// Routes reads the routes of the namespace. hidden names the kinds that the user is not allowed to list.
func (s *Session) Routes(ctx context.Context) (routes []unstructured.Unstructured, hidden []string, err error) {
	for _, kind := range rulekinds.Routes {
		list := kind.NewList()
		err := s.Client.List(ctx, list, client.InNamespace(s.Namespace))
		switch {
		case apierrors.IsForbidden(err):
			hidden = append(hidden, kind.Resource)
		case client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err): // the cluster need not have this kind
			return nil, nil, s.Explain(err, "list", kind.Resource)
		}
		routes = append(routes, list.Items...)
	}
	return routes, hidden, nil
}
