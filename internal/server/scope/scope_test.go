// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"context"
	"strings"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestParse(t *testing.T) {
	all, err := Parse("", "probe")
	if err != nil || !all.Has("shop") || all.ForCache() != nil {
		t.Errorf("an empty list gives %v, %v", all, err)
	}
	two, err := Parse("shop,billing", "probe")
	if err != nil || !two.Has("billing") || !two.Has("probe") || two.Has("default") || len(two.ForCache()) != 3 {
		t.Errorf("two namespaces give %v, %v", two, err)
	}
	for _, list := range []string{"team-*", "shop,", "shop billing"} {
		if _, err := Parse(list, "probe"); err == nil {
			t.Errorf("%q is accepted", list)
		}
	}
}

// allowedIn is a fake API server that grants all permissions in one namespace, and the role view in the others.
type allowedIn struct {
	client.Writer
	namespace string
}

func (a allowedIn) Create(_ context.Context, object client.Object, _ ...client.CreateOption) error {
	review := object.(*authorizationv1.SelfSubjectAccessReview)
	request := review.Spec.ResourceAttributes
	review.Status.Allowed = request.Namespace == a.namespace || request.Resource != "secrets"
	return nil
}

func TestALostRoleBindingAffectsOnlyItsNamespace(t *testing.T) {
	listed, _ := Parse("shop,billing", "probe")
	s, _, err := listed.WithoutDenied(t.Context(), allowedIn{namespace: "shop"})
	if err != nil || !s.Has("shop") || s.Has("billing") || !strings.Contains(s.Explain("billing"), "RoleBinding") {
		t.Errorf("got %v, %v", s, err)
	}
	if s, _, _ := listed.WithoutDenied(t.Context(), allowedIn{}); s.Has("default") {
		t.Error("without any permissions, the scope has all namespaces")
	}
}
