// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"net/http"
	"time"

	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// A review reads other objects for warnings and for early denials, and continues without them if the API server is slow.
// All these reads share one deadline. Otherwise their timeouts add up, and the write fails or loses its signature.

// endOfOptionalReads is the key of that deadline in a context.
type endOfOptionalReads struct{}

// withEndOfOptionalReads keeps a quarter of the time of a new request for its answer. The API server sends that time in the
// parameter timeout: see k8s.io/apiserver/pkg/admission/plugin/webhook/mutating.
func withEndOfOptionalReads(r *http.Request) *http.Request {
	limit, err := time.ParseDuration(r.URL.Query().Get("timeout"))
	if err != nil {
		limit = timeout
	}
	return r.WithContext(context.WithValue(r.Context(), endOfOptionalReads{}, time.Now().Add(limit-limit/4)))
}

// forOptionalReads returns a context that ends after limit, or earlier if the review has to answer.
// Many reviews run concurrently, so it also limits the decoded size of each response.
func forOptionalReads(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if end, isKnown := ctx.Value(endOfOptionalReads{}).(time.Time); isKnown {
		limit = min(limit, time.Until(end))
	}
	return context.WithTimeout(memsize.WithLimit(ctx, jsonsize.SmallLimit), limit)
}
