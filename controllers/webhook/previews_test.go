// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

func TestResumingASourceSaysHowToRestart(t *testing.T) {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "prod", Name: "web", Labels: map[string]string{v1alpha2.TemplateOfLabel: "shop"}}}
	resumed := runtime.RawExtension{Raw: encoded(t, d)}
	d.Spec.Paused = true
	response := (&DeploymentWebhook{OperatorUser: "operator"}).Handle(t.Context(), admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
		Operation: admissionv1.Update, Namespace: "prod", Name: "web", OldObject: runtime.RawExtension{Raw: encoded(t, d)}, Object: resumed,
	}})
	if want := "kubectl rollout restart deployment -n prod -l countersign.dev/release=shop. A restart keeps"; len(response.Warnings) != 1 || !strings.Contains(response.Warnings[0], want) {
		t.Errorf("the warnings are %q, want one with %q", response.Warnings, want)
	}
}
