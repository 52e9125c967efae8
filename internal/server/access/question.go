// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package access

import (
	"context"

	authorizationv1 "k8s.io/api/authorization/v1"
)

// Question asks the API server whether one person has a permission.
type Question func(ctx context.Context, what authorizationv1.ResourceAttributes) (bool, error)

// Permits reports whether RBAC allows the person to approve under a rule in a namespace. rule is
// the ID of the rule. It returns false for people who may do everything.
func (ask Question) Permits(ctx context.Context, namespace, rule string) (bool, error) {
	allowed, err := ask(ctx, approvePermission(namespace, "approvalrules", rule))
	if err != nil || !allowed {
		return false, err
	}
	everything, err := ask.Unrestricted(ctx, namespace)
	if everything || err != nil {
		return false, err
	}
	return true, nil
}

// Unrestricted reports whether the person may do everything in a namespace. It asks for a resource
// that no role names. Only a role with wildcards allows it.
func (ask Question) Unrestricted(ctx context.Context, namespace string) (bool, error) {
	return ask(ctx, approvePermission(namespace, "nosuchresource", ""))
}
