// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/internal/server/memsize/memsizetest"
)

func TestDecodedSizeOfReviews(t *testing.T) {
	update := func(object string) string {
		return `{"request":{"uid":"n1","object":` + object + `,"oldObject":` + object + `}}`
	}
	withContainers := func(items string) string {
		return update(`{"spec":{"template":{"spec":{"containers":[` + items + `{}]}}}}`)
	}
	variables := `{"env":[` + strings.Repeat(`{"name":"A","value":"b"},`, 10_000) + `{}]},`
	aliases := "a: &a " + strings.Repeat("x", 120_000) + "\nb: [" + strings.Repeat("*a,", 1500) + "*a]\n"
	for name, test := range map[string]struct {
		body    string
		status  int
		isLarge bool
		denied  bool
	}{
		"ordinary Deployment":          {withContainers(`{"name":"app"},`), http.StatusOK, false, false},
		"10,000 variables":             {withContainers(variables), http.StatusOK, true, false},
		"1 MiB of JSON in a ConfigMap": {update(`{"data":{"a":"` + strings.Repeat("{},", 350_000) + `"}}`), http.StatusOK, true, false},
		"short but dense":              {withContainers(strings.Repeat("{},", 3000)), http.StatusOK, true, false},
		"sec/972 empty containers":     {withContainers(strings.Repeat("{},", 200_000)), http.StatusOK, false, true},
		"one oversized object":         {`{"request":{"object":[` + strings.Repeat("0,", 50_000) + `0]}}`, http.StatusOK, false, true},
		"sec/970 YAML":                 {aliases, http.StatusBadRequest, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			shared := newLimiter(0, 1)
			isLarge := false
			decode := admission.HandlerFunc(func(_ context.Context, req admission.Request) admission.Response {
				isLarge = len(shared.large) > 0
				if err := decodeObjects(req, "Deployment", &appsv1.Deployment{}, &appsv1.Deployment{}); err != nil {
					t.Error(err)
				}
				return admission.Allowed("")
			})
			handler := shared.withOwnSmall(1).limit(endpoint{handler: decode, operator: operator})
			request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, DeploymentPath, strings.NewReader(test.body))
			request.Header.Set("Content-Type", "application/json")
			response := httptest.NewRecorder()
			memsizetest.ExpectAtMost(t, maxDecodedRequest, func() { handler.ServeHTTP(response, request) })
			if response.Code != test.status || isLarge != test.isLarge {
				t.Errorf("got status %d and large=%t, want %d and %t", response.Code, isLarge, test.status, test.isLarge)
			}
			if denied := strings.Contains(response.Body.String(), "too large for Countersign"); denied != test.denied {
				t.Errorf("got the response %s, want denied=%t", response.Body, test.denied)
			}
		})
	}
}

func TestLargeReviewsShareTheirMemory(t *testing.T) {
	if !decodedBytes.TryAcquire(maxDecodedRequest) {
		t.Fatal("an earlier review did not release its memory")
	}
	defer decodedBytes.Release(maxDecodedRequest)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for items, want := range map[int]int{100: http.StatusOK, 10_000: http.StatusServiceUnavailable} {
		body := strings.NewReader(`{"request":{"object":[` + strings.Repeat("0,", items) + `0]}}`)
		response := httptest.NewRecorder()
		handler := endpoint{handler: admission.HandlerFunc(HandleBudget), operator: operator}
		handler.ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodPost, Path, body))
		if response.Code != want {
			t.Errorf("%d items: got status %d, want %d", items, response.Code, want)
		}
	}
}
