// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
)

func addClaim(pod *corev1.PodSpec) {
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "books"}
	pod.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
}

// sourceWith returns the Deployment shop, after some changes to its Pod.
func sourceWith(changes ...func(*corev1.PodSpec)) *appsv1.Deployment {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop", Labels: map[string]string{v1alpha2.TemplateOfLabel: "shop"}}}
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "app", Image: "shop@sha256:" + strings.Repeat("a", 64)}}
	for _, change := range changes {
		change(&d.Spec.Template.Spec)
	}
	return d
}

func releaseWithSource() *v1alpha2.Release {
	rel := manifest()
	rel.Spec.Template = corev1.PodTemplateSpec{}
	rel.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "shop"}}
	return rel
}

func changeSource(t *testing.T, policies []client.Object, was, now *appsv1.Deployment) admission.Response {
	t.Helper()
	server := webhook(t, append(policies, releaseWithSource())...).Live
	w := DeploymentWebhook{Reader: server, Live: server, OperatorUser: operator}
	return w.Handle(t.Context(), admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
		Operation: admissionv1.Update, Namespace: "shop", Name: "shop", DryRun: new(true),
		OldObject: runtime.RawExtension{Raw: encoded(t, was)}, Object: runtime.RawExtension{Raw: encoded(t, now)},
	}})
}

// People get a warning when a Release begins to name their Deployment, and when they change that Deployment.
func TestTemplateInASourceGetsTheWarnings(t *testing.T) {
	anyPolicy := func(*v1alpha2.ApprovalPolicySpec) {}
	useHostPID := func(pod *corev1.PodSpec) { pod.HostPID = true }
	useTag := func(pod *corev1.PodSpec) { pod.Containers[0].Image = "shop:2" }
	for name, tc := range map[string]struct {
		policy func(*v1alpha2.ApprovalPolicySpec)
		change func(*corev1.PodSpec)
		want   string
	}{
		"a claim":        {anyPolicy, addClaim, "Both colors use PersistentVolumeClaim books"},
		"a hostPID":      {anyPolicy, useHostPID, "Pod Security level: Deployment shop: spec.template does not meet"},
		"an allowed tag": {anyPolicy, useTag, ""},
		"an init container": {anyPolicy, func(pod *corev1.PodSpec) { pod.InitContainers = pod.Containers },
			"Candidates start after the approval, because workload shop may change data through init container app"},
		"a forbidden hostPID": {func(s *v1alpha2.ApprovalPolicySpec) { s.Requirements.PodSecurity = "baseline" }, useHostPID,
			"Policy prod does not allow the Pods of Release shop"},
		"a forbidden tag": {func(s *v1alpha2.ApprovalPolicySpec) { s.Requirements.ImageDigests = true }, useTag,
			"policy prod requires digests"},
		"a tag after the approval":     {func(s *v1alpha2.ApprovalPolicySpec) { s.Requirements.Start = v1alpha2.StartAfterApproval }, useTag, ""},
		"a hostPID after the approval": {func(s *v1alpha2.ApprovalPolicySpec) { s.Requirements.Start = v1alpha2.StartAfterApproval }, useHostPID, ""},
	} {
		policies := policyWith(tc.policy)
		for write, response := range map[string]admission.Response{
			"a new Release":        webhook(t, append(policies, sourceWith(tc.change))...).Handle(t.Context(), creating(t, person(dev), releaseWithSource())),
			"a changed Deployment": changeSource(t, policies, sourceWith(), sourceWith(tc.change)),
		} {
			got := strings.Join(withoutEffect(response.Warnings), "\n")
			if !response.Allowed || !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
				t.Errorf("%s in %s: allowed is %t, and the warnings are %q; want %q", name, write, response.Allowed, got, tc.want)
			}
		}
	}
}

func TestClaimThatADeploymentAlreadyHadGetsNoWarning(t *testing.T) {
	now := sourceWith(addClaim, func(pod *corev1.PodSpec) { pod.Hostname = "other" })
	if response := changeSource(t, []client.Object{prod()}, sourceWith(addClaim), now); len(withoutEffect(response.Warnings)) > 0 {
		t.Errorf("the warnings are %q", response.Warnings)
	}
}
