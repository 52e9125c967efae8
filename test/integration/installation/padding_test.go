// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func emptyItems(n int) []any {
	items := make([]any, n)
	for i := range items {
		items[i] = harness.FieldsOf{}
	}
	return items
}

func TestNoUserMakesAWebhookFailOpen(t *testing.T) {
	harness.ExclusivePool.Join(t)
	const tooLarge = "is too large for Countersign to review"
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	second := s.Promote(t, "v2").Status.Active.Digest
	create := func(o *unstructured.Unstructured) error {
		_, err := s.People["dev"].Of(o).Create(framework.Context(), o, metav1.CreateOptions{FieldValidation: metav1.FieldValidationIgnore})
		return err
	}

	t.Run("sec/972 a padded hook", func(t *testing.T) {
		for _, conditions := range []int{40_000, 250_000} { // the second review is longer than 16 MiB
			job := s.HookJob("migrate-1", "countersign.local/migrations:v3", harness.PreUpgrade)
			job.Object["status"] = harness.FieldsOf{"conditions": emptyItems(conditions)}
			framework.ExpectDenied(t, "the hook", create(job), "Job migrate-1 "+tooLarge)
		}
	})

	t.Run("padding passes no webhook that does not answer", func(t *testing.T) {
		s.StopProcesses(t, s.Webhook)
		defer harness.StartProcesses(t, s.Webhook)
		job := s.HookJob("migrate-1", "countersign.local/migrations:v3", harness.PreUpgrade)
		job.Object["status"] = harness.FieldsOf{"conditions": emptyItems(1001)}
		framework.ExpectDenied(t, "the hook", create(job), "padding.countersign.dev")
		service := harness.Object(t, `{apiVersion: v1, kind: Service, metadata: {name: padded, namespace: `+s.Namespace+`}, spec: {ports: [{port: 80}]}}`)
		service.Object["status"] = harness.FieldsOf{"loadBalancer": harness.FieldsOf{"ingress": emptyItems(1001)}}
		framework.ExpectDenied(t, "the Service", create(service), "padding.countersign.dev")
	})

	t.Run("sec/972 a time that the webhook cannot decode", func(t *testing.T) {
		deployment := harness.Object(t, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: late, namespace: `+s.Namespace+`},
  spec: {selector: {matchLabels: {app: late}}, template: {metadata: {labels: {app: late}}, spec: {containers: [{name: app, image: late}]}}}}`)
		deployment.Object["status"] = harness.FieldsOf{"conditions": []any{harness.FieldsOf{"lastUpdateTime": "9999-12-31T23:00:00-02:00"}}}
		framework.ExpectDenied(t, "the Deployment", create(deployment), "Countersign cannot review Deployment late")
	})

	t.Run("1 MiB of markup in a ConfigMap has its author", func(t *testing.T) {
		for _, character := range []string{"<", ">"} {
			page := &corev1.ConfigMap{Namespace: s.Namespace, Name: "page"}
			page.Data = map[string]string{"a": strings.Repeat(character, 1<<20)}
			write := func() error { return s.Client(t, "dev").Update(t.Context(), page) } // protobuf does not escape the characters
			if character == "<" {
				write = func() error { return s.Client(t, "dev").Create(t.Context(), page) }
			}
			framework.Must(t, write())
			entries := strings.Count(page.Annotations[v1alpha2.ConfigAuthorsAnnotation], "v1 "+harness.Email("dev"))
			if want := map[string]int{"<": 1, ">": 2}[character]; entries != want {
				t.Errorf("the ConfigMap has %d signed changes, want %d", entries, want)
			}
		}
	})

	t.Run("sec/972 a padded rollback", func(t *testing.T) {
		request := harness.FieldsOf{"metadata": harness.FieldsOf{"annotations": harness.FieldsOf{v1alpha2.RollbackAnnotation: second}}}
		padded := harness.FieldsOf{"metadata": request["metadata"], "status": harness.FieldsOf{"conditions": emptyItems(40_000)}}
		framework.ExpectDenied(t, "the padded rollback", s.TryPatch(t, "dana", padded), "Release shop "+tooLarge)

		framework.Must(t, s.TryPatch(t, "dana", request))
		if got := s.AwaitActive(t, first).Status.History[0].RequestedBy; got != harness.Email("dana") {
			t.Errorf("the requester is %q", got)
		}
	})
}
