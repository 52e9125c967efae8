// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

func TestTagInAWorkloadRefWarns(t *testing.T) {
	deployment := func(image string) runtime.RawExtension {
		d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop", Labels: map[string]string{v1alpha1.TemplateOfLabel: "shop"}}}
		d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "app", Image: image}}
		return runtime.RawExtension{Raw: encoded(t, d)}
	}
	for name, tc := range map[string]struct {
		image           string
		required, warns bool
	}{
		"a tag":               {"shop:2", true, true},
		"a digest":            {"shop@sha256:" + strings.Repeat("a", 64), true, false},
		"a tag and no policy": {"shop:2", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			policies := policyWith(func(s *v1alpha1.ApprovalPolicySpec) {
				if tc.required {
					s.Requirements.Start = v1alpha1.StartAfterApproval
				}
			})
			w := DeploymentWebhook{Reader: webhook(t, policies...).Reader, OperatorUser: "operator"}
			response := w.Handle(t.Context(), admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
				Operation: admissionv1.Update, Namespace: "shop", Name: "shop", DryRun: new(true), OldObject: deployment("shop:1"), Object: deployment(tc.image),
			}})
			if warns := strings.Contains(strings.Join(response.Warnings, " "), "policy prod requires digests"); !response.Allowed || warns != tc.warns {
				t.Errorf("allowed: %t, with the warnings %q", response.Allowed, response.Warnings)
			}
		})
	}
}

func TestResumingAWorkloadRefSaysHowToRestart(t *testing.T) {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "prod", Name: "web", Labels: map[string]string{v1alpha1.TemplateOfLabel: "shop"}}}
	resumed := runtime.RawExtension{Raw: encoded(t, d)}
	d.Spec.Paused = true
	response := (&DeploymentWebhook{OperatorUser: "operator"}).Handle(t.Context(), admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
		Operation: admissionv1.Update, Namespace: "prod", Name: "web", OldObject: runtime.RawExtension{Raw: encoded(t, d)}, Object: resumed,
	}})
	if want := "kubectl countersign restart shop -n prod"; len(response.Warnings) != 1 || !strings.HasSuffix(response.Warnings[0], want) {
		t.Errorf("the warnings are %q, want one that ends with %q", response.Warnings, want)
	}
}
