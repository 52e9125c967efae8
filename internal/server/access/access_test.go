// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package access_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/countersign/countersign/internal/server/access"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// apiServer answers like the API server and records the questions.
type apiServer struct {
	sync.Mutex
	allows func(authorizationv1.SubjectAccessReviewSpec) authorizationv1.SubjectAccessReviewStatus
	err    error
	asked  []string
}

func (a *apiServer) authorizer() access.Authorizer {
	return access.New(fake.NewClientBuilder().WithScheme(scheme.Scheme).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			a.Lock()
			defer a.Unlock()
			review := o.(*authorizationv1.SubjectAccessReview)
			a.asked = append(a.asked, right(*review.Spec.ResourceAttributes))
			review.Status = a.allows(review.Spec)
			return a.err
		},
	}).Build())
}

// right returns the permission that a role would need, as namespace, verb, group, resource and
// name.
func right(what authorizationv1.ResourceAttributes) string {
	resource := what.Resource
	if what.Subresource != "" {
		resource += "/" + what.Subresource
	}
	return strings.TrimSpace(strings.Join([]string{what.Namespace, what.Verb, what.Group, resource, what.Name}, " "))
}

// allowed simulates a role with exactly these permissions.
func allowed(rights ...string) func(authorizationv1.SubjectAccessReviewSpec) authorizationv1.SubjectAccessReviewStatus {
	return func(spec authorizationv1.SubjectAccessReviewSpec) (status authorizationv1.SubjectAccessReviewStatus) {
		for _, r := range rights {
			status.Allowed = status.Allowed || r == "*" || r == right(*spec.ResourceAttributes)
		}
		return status
	}
}

func TestPermits(t *testing.T) {
	const approve = "prod approve countersign.dev approvalrules p.owner"
	denied := func(authorizationv1.SubjectAccessReviewSpec) authorizationv1.SubjectAccessReviewStatus {
		return authorizationv1.SubjectAccessReviewStatus{Allowed: true, Denied: true}
	}
	bob := access.Person{User: "bob", Groups: []string{"team"}}
	for name, tc := range map[string]struct {
		reason string
		who    access.Person
		api    *apiServer
		want   bool
		asked  int
	}{
		"Allowed":      {"a role allows it", bob, &apiServer{allows: allowed(approve)}, true, 2},
		"NotAllowed":   {"without a role, there is no permission", bob, &apiServer{allows: allowed()}, false, 1},
		"OtherRule":    {"each rule needs its own permission", bob, &apiServer{allows: allowed("prod approve countersign.dev approvalrules p.qa")}, false, 1},
		"Denied":       {"a denial overrides a permission", bob, &apiServer{allows: denied}, false, 1},
		"NoAnswer":     {"without an answer, there is no permission", bob, &apiServer{allows: allowed(approve), err: errors.New("timeout")}, false, 1},
		"sec/73 Admin": {"a role that allows everything does not count", bob, &apiServer{allows: allowed("*")}, false, 2},
		"sec/54 sec/73 Masters": {"the group system:masters does not count", access.Person{User: "root", Groups: []string{"system:masters"}},
			&apiServer{allows: allowed("*")}, false, 2},
		"sec/34 Program": {"programs cannot approve, regardless of their permissions", access.Person{User: "system:serviceaccount:ci:bot"}, &apiServer{allows: allowed(approve)}, false, 0},
		"Nobody":         {"a user without a name has no permission", access.Person{}, &apiServer{allows: allowed(approve)}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := tc.api.authorizer().Permits(t.Context(), tc.who, "prod", "p.owner")
			if got != tc.want || (err != nil) != (tc.api.err != nil) || len(tc.api.asked) != tc.asked {
				t.Errorf("%s: got %v, %v, asked %q", tc.reason, got, err, tc.api.asked)
			}
		})
	}
}
