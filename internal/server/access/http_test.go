// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package access_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/countersign/countersign/internal/server/access"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// TestMetrics in the tests with an API server covers real tokens and roles.
func TestProtect(t *testing.T) {
	server := interceptor.NewClient(nil, interceptor.Funcs{Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
		switch o := o.(type) {
		case *authenticationv1.TokenReview:
			o.Status.Authenticated = o.Spec.Token != "made-up"
			o.Status.User = authenticationv1.UserInfo{Username: o.Spec.Token, Groups: []string{"team"}, Extra: map[string]authenticationv1.ExtraValue{"scope": {"read"}}}
			if o.Spec.Token == "no-login" {
				return io.EOF
			}
		case *authorizationv1.SubjectAccessReview:
			o.Status.Allowed = o.Spec.User != "outsider" && slices.Contains(o.Spec.Groups, "team") && slices.Contains(o.Spec.Extra["scope"], "read") &&
				*o.Spec.NonResourceAttributes == authorizationv1.NonResourceAttributes{Verb: "get", Path: "/metrics"}
			if o.Spec.User == "no-review" {
				return io.EOF
			}
		}
		return nil
	}})
	for header, want := range map[string]int{
		"Bearer prometheus": http.StatusOK, "bearer prometheus": http.StatusOK, "Bearer outsider": http.StatusForbidden,
		"": http.StatusUnauthorized, "Bearer ": http.StatusUnauthorized, "Basic prometheus": http.StatusUnauthorized, "Bearer made-up": http.StatusUnauthorized,
		"Bearer no-login": http.StatusInternalServerError, "Bearer no-review": http.StatusInternalServerError,
	} {
		request, response, served := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil), httptest.NewRecorder(), false
		request.Header.Set("Authorization", header)
		access.New(server).Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true })).ServeHTTP(response, request)
		if response.Code != want || served != (want == http.StatusOK) {
			t.Errorf("%q: status %d, want %d; served: %t", header, response.Code, want, served)
		}
	}
}
