// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// shop is a Release that requires one approval from qa, and one from security or reviewers.
type shop struct {
	*framework.App
	// path is the Release's page in the web UI.
	path string
}

// newShop returns a shop whose v1 awaits approval. An empty namespace gets a generated name.
func newShop(t testing.TB, namespace string) shop {
	t.Helper()
	s := newEmptyShop(t, namespace)
	s.Apply(t, framework.Developer, framework.NewService(s.Namespace, s.Name))
	s.Deploy(t, "v1")
	return s
}

// newEmptyShop creates only the namespace, its policy and the approvers' permissions.
func newEmptyShop(t testing.TB, namespace string) shop {
	t.Helper()
	addReviewers := func(policy *v1alpha2.ApprovalPolicySpec) {
		security := &policy.Rules[1]
		security.Groups = append(security.Groups, "reviewers")
	}
	app := webUI(t).NewApp(t, framework.AppOptions{Namespace: namespace, Policy: addReviewers, WithoutService: true})
	app.Grant(t, "countersign-release-approver", "reviewers")
	return shop{App: app, path: "/" + app.Namespace + "/" + app.Name}
}

// patchPolicy merges JSON into the spec of the ApprovalPolicy.
func (s shop) patchPolicy(t *testing.T, spec string) {
	t.Helper()
	s.Kubectl(t, framework.Admin, "patch", "approvalpolicy", s.Namespace, "--type=merge", "-p", `{"spec": `+spec+`}`)
}

// expectBobsVote checks bob's annotation on the Release. An empty value means none.
func (s shop) expectBobsVote(t *testing.T, want string) {
	t.Helper()
	got := s.Release(t).Annotations[v1alpha2.VotePrefix+"bob"]
	if got != want {
		t.Fatalf("bob's vote is %q, want %q", got, want)
	}
}

func hasOneApproval(r *v1alpha2.Release) bool { return r.Status.Approvals == "1/2" }

func withEnv(env ...corev1.EnvVar) framework.ReleaseOption {
	return framework.WithContainer(func(c *corev1.Container) { c.Env = env })
}

func withPreviewURL(previewURL string) framework.ReleaseOption {
	return func(spec *v1alpha2.ReleaseSpec) {
		metav1.SetMetaDataAnnotation(&spec.Template.ObjectMeta, v1alpha2.PreviewURLAnnotation, previewURL)
	}
}
