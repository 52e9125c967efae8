// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package hook_test

import (
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/internal/workload/hook"
)

func decode[T any](t *testing.T, text string) *T {
	t.Helper()
	object := new(T)
	if err := yaml.UnmarshalStrict([]byte(text), object); err != nil {
		t.Fatal(err)
	}
	return object
}

func TestProblem(t *testing.T) {
	const (
		upgrade = "metadata: {annotations: {helm.sh/hook: 'pre-install, pre-upgrade'}}"
		byArgo  = "argocd.argoproj.io/tracking-id: 'shop:batch/Job:prod/migrate'"
	)
	for name, c := range map[string]struct{ job, account, want string }{
		"pre-upgrade":              {upgrade, "", ""},
		"PreSync":                  {"metadata: {annotations: {argocd.argoproj.io/hook: PreSync}}", "", ""},
		"post-upgrade":             {"metadata: {annotations: {helm.sh/hook: post-upgrade}}", "", ""},
		"post-upgrade by Argo CD":  {"metadata: {annotations: {helm.sh/hook: post-upgrade, " + byArgo + "}}", "", "only after the promotion"},
		"pre-install":              {"metadata: {annotations: {helm.sh/hook: pre-install}}", "", "Add pre-upgrade"},
		"pre-install by Argo CD":   {"metadata: {annotations: {helm.sh/hook: pre-install, " + byArgo + "}}", "", ""},
		"no hook":                  {"", "", ""},
		"several Pods":             {upgrade + "\nspec: {completions: 3}", "", "several Pods"},
		"its ServiceAccount stays": {upgrade, upgrade, ""},
		"its ServiceAccount ends": {upgrade,
			"metadata: {annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded}}", "before-hook-creation"},
	} {
		got := hook.Problem(decode[batchv1.Job](t, c.job), decode[corev1.ServiceAccount](t, c.account))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the problem is %q, want %q", name, got, c.want)
		}
	}
}

func TestHoldKeepsTheContent(t *testing.T) {
	hashOf := func(job *batchv1.Job) string {
		content, err := hook.Content(job)
		if err != nil {
			t.Fatal(err)
		}
		return hook.Hash(content)
	}
	for _, name := range []string{"migrate", "migrate-1.2.3"} {
		job := decode[batchv1.Job](t, "spec: {template: {metadata: {labels: {app: shop}}, spec: {containers: [{name: app, image: 'shop:1'}]}}}")
		job.Name = name
		written := hashOf(job)

		hook.Hold(job)
		job.Spec.Template.Labels[batchv1.ControllerUidLabel] = "from the API server"
		if hook.MayHaveRun(job) || hashOf(job) != written {
			t.Errorf("Job %s can run, or has another hash: %+v", name, job.Spec)
		}
		job.Spec.Template.Spec.Containers[0].Args = []string{"drop"}
		if hashOf(job) == written {
			t.Errorf("the hash of Job %s ignores its arguments", name)
		}
	}
}

func TestIsCreatedAgain(t *testing.T) {
	for annotations, want := range map[string]bool{
		`{}`:                          false,
		`{helm.sh/hook: pre-upgrade}`: true,
		`{helm.sh/hook: pre-delete}`:  false,
		`{helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: hook-succeeded}`: false,
	} {
		if got := hook.IsCreatedAgain(decode[corev1.ServiceAccount](t, "metadata: {annotations: "+annotations+"}")); got != want {
			t.Errorf("%s: got %t, want %t", annotations, got, want)
		}
	}
}
