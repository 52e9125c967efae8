// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/server/access"
)

func creationByDev(t *testing.T, rel *v1alpha2.Release) (req admission.Request) {
	req.Namespace = rel.Namespace
	req.UID = "n1"
	req.Operation = admissionv1.Create
	req.UserInfo.Username = dev
	req.UserInfo.Extra = map[string]authenticationv1.ExtraValue{identity.CredentialID: {"JTI=1"}}
	req.Object.Raw = encoded(t, rel)
	return req
}

func TestSlowReadsDoNotFailTheCreationOfARelease(t *testing.T) {
	rel := manifest()
	rel.Spec.Template = corev1.PodTemplateSpec{}
	rel.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "shop"}, {Name: "mail", Strategy: v1alpha2.InPlace}}
	rel.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "migrate", Args: []string{"migrate"}}}
	req := creationByDev(t, rel)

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

// slowRBAC allows what the test's own RBAC allows, after a delay.
type slowRBAC struct {
	Permitter
	delay time.Duration
}

func (s slowRBAC) May(ctx context.Context, who access.Person, what authorizationv1.ResourceAttributes) (bool, error) {
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case <-time.After(s.delay):
		return s.Permitter.May(ctx, who, what)
	}
}

func TestSlowPermissionsOnlyDelayARelease(t *testing.T) {
	rel := manifest()
	rel.Spec.Template = corev1.PodTemplateSpec{}
	rel.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "shop"}, {Name: "report", Kind: "CronJob"}}
	rel.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "migrate", JobRef: &v1alpha2.HookRef{Name: "migrate"}}}
	req := creationByDev(t, rel)

	for delay, wantAllowed := range map[time.Duration]bool{time.Second: true, 6 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			w := webhook(t, prod())
			w.Access = slowRBAC{w.Access, delay}
			began := time.Now()
			response := w.Handle(t.Context(), req)
			isRetried := !response.Allowed && response.Result.Details != nil && strings.Contains(response.Result.Message, "Repeat the command")
			if took := time.Since(began); took >= timeout || response.Allowed != wantAllowed || isRetried == wantAllowed {
				t.Errorf("if RBAC needs %s, the response after %s is %+v", delay, took, response.Result)
			}
		})
	}
}

// The time in the limiter counts, because the API server lets a workload start if the response is late.
func TestQueuedFirstPodsAreDeniedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Webhook{Live: silentServer{}}
		var req admission.Request
		req.Object.Raw = []byte(`{"metadata":{"ownerReferences":[{"kind":"Job","name":"migrate","controller":true}]}}`)
		began := time.Now()
		var denials atomic.Int32
		handler := newLimiter(2, 1).limit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if !w.handleFirstPods(r.Context(), req).Allowed && time.Since(began) < timeout {
				denials.Add(1)
			}
		}))
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, FirstPodsPath+"?timeout=5s", nil))
			})
		}
		all.Wait()
		if denials.Load() != 10 {
			t.Errorf("%d of 10 Pods are denied in time", denials.Load())
		}
	})
}
