// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// The API server ignores a late response. Most webhooks then fail open, so a change would lose its author, or a workload would start.
// So all reads of a review end in time, counted from the arrival of the request:
//
//	kind of read  for example                          ends after          and then the review
//	optional      a warning, a check of the spec that  1/2 of the timeout  continues without it
//	              the operator repeats
//	required      a permission, a hold, a pause        4/5 of the timeout  assumes nothing, or tells the client to retry
//
// A signature needs no read. A request that must not fail open gets a response after 9/10 of the timeout.

// deadlines is the value, and the key, of these times in a context.
type deadlines struct{ optional, required, response time.Time }

func deadlinesWithin(limit time.Duration) deadlines {
	now := time.Now()
	return deadlines{optional: now.Add(limit / 2), required: now.Add(limit * 4 / 5), response: now.Add(limit * 9 / 10)}
}

// withDeadlines is for a new request. The API server sends its timeout as a parameter: see
// k8s.io/apiserver/pkg/admission/plugin/webhook/mutating.
func withDeadlines(r *http.Request) *http.Request {
	limit, err := time.ParseDuration(r.URL.Query().Get("timeout"))
	if err != nil {
		limit = timeout
	}
	return r.WithContext(context.WithValue(r.Context(), deadlines{}, deadlinesWithin(limit)))
}

func deadlinesOf(ctx context.Context) deadlines {
	if ofRequest, isKnown := ctx.Value(deadlines{}).(deadlines); isKnown {
		return ofRequest
	}
	return deadlinesWithin(timeout)
}

// forOptionalReads also limits the decoded size of each response, because many reviews run concurrently.
func forOptionalReads(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadline(memsize.WithLimit(ctx, jsonsize.SmallLimit), deadlinesOf(ctx).optional)
}

func forRequiredReads(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, deadlinesOf(ctx).required)
}

// isTransient reports whether a read can succeed if the client repeats its request.
func isTransient(err error) bool {
	isOverloaded := apierrors.IsTooManyRequests(err) || apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err)
	return isOverloaded || errors.Is(err, context.DeadlineExceeded)
}

// onlyTransient is for a guard against a mistake. It waits for a slow API server, but no other failure blocks a Release.
func onlyTransient(err error) error {
	if isTransient(err) {
		return err
	}
	return nil
}

// retryLater rejects a request whose required reads did not finish. The status code and its delay make client-go, and so kubectl, Helm
// and the GitOps tools, repeat the request up to ten times: see k8s.io/client-go/rest/with_retry.go.
func retryLater(message string) admission.Response {
	response := admission.Errored(http.StatusServiceUnavailable, errors.New(message+"\nNothing has changed. Repeat the command."))
	response.Result.Reason = metav1.StatusReasonServiceUnavailable
	response.Result.Details = &metav1.StatusDetails{RetryAfterSeconds: 1}
	return response
}
