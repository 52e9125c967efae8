// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
)

func TestSlowReadsDoNotFailTheCreationOfARelease(t *testing.T) {
	rel := manifest()
	rel.Spec.Template = corev1.PodTemplateSpec{}
	rel.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "shop"}, {Name: "mail", Strategy: v1alpha2.InPlace}}
	rel.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "migrate", Args: []string{"migrate"}}}
	raw, err := json.Marshal(rel)
	if err != nil {
		t.Fatal(err)
	}
	var req admission.Request
	req.Namespace = rel.Namespace
	req.UID = "n1"
	req.Operation = admissionv1.Create
	req.UserInfo.Username = dev
	req.UserInfo.Extra = map[string]authenticationv1.ExtraValue{identity.CredentialID: {"JTI=1"}}
	req.Object.Raw = raw

	w := webhook(t, prod())
	w.Live = interceptor.NewClient(w.Live.(client.WithWatch), interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, _ client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
			<-ctx.Done()
			return ctx.Err()
		},
	})
	for query, limit := range map[string]time.Duration{"?timeout=5s": 5 * time.Second, "?timeout=2s": 2 * time.Second, "": timeout} {
		synctest.Test(t, func(t *testing.T) {
			var response admission.Response
			review := func(_ http.ResponseWriter, r *http.Request) { response = w.Handle(r.Context(), req) }
			began := time.Now() // the clock is simulated
			sent := httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path+query, nil)
			newLimiter(1, 1).limit(http.HandlerFunc(review)).ServeHTTP(httptest.NewRecorder(), sent)
			if took := time.Since(began); !response.Allowed || took >= limit {
				t.Errorf("%q: after %v, the answer is %+v", query, took, response.Result)
			}
		})
	}
}
