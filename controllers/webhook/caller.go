// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"net/http"
)

// fromAPIServerKey marks the context of a review whose caller is authenticated.
type fromAPIServerKey struct{}

// withCaller returns the context of a request, for isFromAPIServer. The server verifies a client certificate only with
// --webhook-client-ca.
func withCaller(r *http.Request) context.Context {
	return context.WithValue(r.Context(), fromAPIServerKey{}, r.TLS != nil && len(r.TLS.VerifiedChains) > 0)
}

// isFromAPIServer reports whether the webhook knows that the API server sent a review. By default, any Pod can send one, with any user.
//
// A signature in the response needs no such proof, because an admission policy compares it with the user of the write that stores it.
// Whatever the webhook stores itself does need it.
// See https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#authenticate-apiservers
func isFromAPIServer(ctx context.Context) bool {
	isAuthenticated, _ := ctx.Value(fromAPIServerKey{}).(bool)
	return isAuthenticated
}
