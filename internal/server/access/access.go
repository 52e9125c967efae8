// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package access checks a user's RBAC permissions with SubjectAccessReviews. An approval rule with approvers:
// RBAC lists no people, and accepts anyone who has a certain permission. For example, rule qa of policy prod
// accepts users with this permission:
//
//	rules:
//	- apiGroups: [countersign.dev]
//	  resources: [approvalrules]
//	  resourceNames: [prod.qa]
//	  verbs: [approve]
//
// A role that allows everything does not count. Otherwise each administrator would be an approver.
//
// Protect uses RBAC in the same way to decide who may read the metrics.
package access

import (
	"context"
	"fmt"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Person is a user with the attributes that the API server authenticated.
type Person struct {
	User   string
	Groups []string
	Extra  map[string]authorizationv1.ExtraValue
}

// Authorizer creates SubjectAccessReviews, which are the API for questions about the permissions of
// any user.
type Authorizer struct {
	client client.Client
}

// New returns an Authorizer. The client must not have a cache, because SubjectAccessReviews cannot be listed.
// See https://kubernetes.io/docs/reference/access-authn-authz/authorization/#checking-api-access
func New(c client.Client) Authorizer {
	return Authorizer{client: c}
}

// ForManager returns an Authorizer for the API server of a manager.
func ForManager(mgr manager.Manager) (Authorizer, error) {
	c, err := client.New(mgr.GetConfig(), client.Options{
		HTTPClient: mgr.GetHTTPClient(),
		Scheme:     mgr.GetScheme(),
		Mapper:     mgr.GetRESTMapper(),
	})
	if err != nil {
		return Authorizer{}, fmt.Errorf("create a client for RBAC reviews: %w", err)
	}
	return New(c), nil
}

// Permits reports whether RBAC allows a person to approve under a rule in a namespace. rule is the
// ID of the rule. ServiceAccounts and nodes never get this permission.
func (a Authorizer) Permits(ctx context.Context, who Person, namespace, rule string) (bool, error) {
	if who.User == "" || strings.HasPrefix(who.User, "system:") {
		return false, nil
	}
	return a.questionAbout(who).Permits(ctx, namespace, rule)
}

// Unrestricted reports whether a person may do everything in a namespace.
func (a Authorizer) Unrestricted(ctx context.Context, who Person, namespace string) (bool, error) {
	return a.questionAbout(who).Unrestricted(ctx, namespace)
}

// May reports whether RBAC allows an action for a user or a service account.
func (a Authorizer) May(ctx context.Context, who Person, what authorizationv1.ResourceAttributes) (bool, error) {
	return a.questionAbout(who)(ctx, what)
}

// questionAbout returns the question for one person.
func (a Authorizer) questionAbout(who Person) Question {
	return func(ctx context.Context, what authorizationv1.ResourceAttributes) (bool, error) {
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User: who.User, Groups: who.Groups, Extra: who.Extra, ResourceAttributes: &what,
		}}
		if err := a.client.Create(ctx, review); err != nil {
			return false, fmt.Errorf("check whether %s may %s %s/%s in namespace %s: %w",
				who.User, what.Verb, what.Resource, what.Name, what.Namespace, err)
		}
		return review.Status.Allowed && !review.Status.Denied, nil
	}
}

// approvePermission returns the permission to approve under a rule. The resource does not exist in the API.
// RBAC accepts any name.
func approvePermission(namespace, resource, rule string) authorizationv1.ResourceAttributes {
	return authorizationv1.ResourceAttributes{
		Namespace: namespace,
		Verb:      "approve",
		Group:     "countersign.dev",
		Resource:  resource,
		Name:      rule,
	}
}
