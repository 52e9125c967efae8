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
	update := func(object string) string { return `{"request":{"object":` + object + `,"oldObject":` + object + `}}` }
	withContainers := func(items string) string {
		return update(`{"spec":{"template":{"spec":{"containers":[` + items + `{}]}}}}`)
	}
	variables := `{"env":[` + strings.Repeat(`{"name":"A","value":"b"},`, 10_000) + `{}]},`
	aliases := "a: &a " + strings.Repeat("x", 120_000) + "\nb: [" + strings.Repeat("*a,", 1500) + "*a]\n"
	for name, test := range map[string]struct {
		body    string
		status  int
		isLarge bool
	}{
		"ordinary Deployment":          {withContainers(`{"name":"app"},`), http.StatusOK, false},
		"10,000 variables":             {withContainers(variables), http.StatusOK, true},
		"1 MiB of JSON in a ConfigMap": {update(`{"data":{"a":"` + strings.Repeat("{},", 350_000) + `"}}`), http.StatusOK, true},
		"short but dense":              {withContainers(strings.Repeat("{},", 3000)), http.StatusOK, true},
		"sec/972 empty containers":     {withContainers(strings.Repeat("{},", 200_000)), http.StatusRequestEntityTooLarge, false},
		"one oversized object":         {`{"request":{"object":[` + strings.Repeat("0,", 50_000) + `0]}}`, http.StatusRequestEntityTooLarge, false},
		"sec/970 YAML":                 {aliases, http.StatusBadRequest, false},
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
			handler := shared.withOwnSmall(1).limit(limitDecodedSize(&admission.Webhook{Handler: decode}))
			request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, DeploymentPath, strings.NewReader(test.body))
			request.Header.Set("Content-Type", "application/json")
			response := httptest.NewRecorder()
			memsizetest.ExpectAtMost(t, maxDecodedRequest, func() { handler.ServeHTTP(response, request) })
			if response.Code != test.status || isLarge != test.isLarge {
				t.Errorf("got status %d and large=%t, want %d and %t", response.Code, isLarge, test.status, test.isLarge)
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
		body := strings.NewReader(`{"a":[` + strings.Repeat("0,", items) + `0]}`)
		response := httptest.NewRecorder()
		handler := limitDecodedSize(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		handler.ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodPost, Path, body))
		if response.Code != want {
			t.Errorf("%d items: got status %d, want %d", items, response.Code, want)
		}
	}
}
