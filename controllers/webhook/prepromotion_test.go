// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// silentServer is an API server that never answers.
type silentServer struct{}

func (silentServer) Get(ctx context.Context, _ client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	<-ctx.Done()
	return ctx.Err()
}

func (silentServer) List(ctx context.Context, _ client.ObjectList, _ ...client.ListOption) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestASlowAPIServerStartsNoPod(t *testing.T) {
	creation := func(metadata string) admission.Request {
		object := runtime.RawExtension{Raw: []byte(`{"metadata":` + metadata + `}`)}
		return admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Namespace: "shop", Object: object}}
	}
	synctest.Test(t, func(t *testing.T) {
		w := &Webhook{Live: silentServer{}}
		hook := w.HandleJob(t.Context(), creation(`{"name":"migrate","annotations":{"helm.sh/hook":"pre-upgrade"}}`))
		if hook.Allowed || !strings.Contains(hook.Result.Message, "Repeat the command") || hook.Result.Details.RetryAfterSeconds == 0 {
			t.Errorf("a hook gets %+v", hook.Result)
		}
		if job := w.HandleJob(t.Context(), creation(`{"name":"report"}`)); !job.Allowed {
			t.Errorf("an ordinary Job gets %+v", job.Result)
		}
		replicaSet := creation(`{"ownerReferences":[{"kind":"Deployment","name":"mail","controller":true}]}`)
		if w.handleFirstPods(t.Context(), replicaSet).Allowed {
			t.Error("the first ReplicaSet of a Deployment may start")
		}
	})
}

// serverWithoutLists has a Deployment from Helm, and fails each list immediately.
type serverWithoutLists struct{}

func (serverWithoutLists) Get(_ context.Context, _ client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	object.SetLabels(map[string]string{"app.kubernetes.io/instance": "shop"})
	return nil
}

func (serverWithoutLists) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return errors.New("too many requests")
}

func TestAFailedListStartsNoFirstPod(t *testing.T) {
	replicaSet := runtime.RawExtension{Raw: []byte(`{"metadata":{"ownerReferences":[{"kind":"Deployment","name":"mail","controller":true}]}}`)}
	w := &Webhook{Live: serverWithoutLists{}, Now: time.Now}
	response := w.handleFirstPods(t.Context(), admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Object: replicaSet}})
	if response.Allowed || !strings.Contains(response.Result.Message, "as soon as the API server says") {
		t.Errorf("the first ReplicaSet gets %+v", response.Result)
	}
}
