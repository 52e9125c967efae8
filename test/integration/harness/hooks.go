// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// PreUpgrade are the annotations of a hook that Helm deletes when it has succeeded.
var PreUpgrade = FieldsOf{"helm.sh/hook": "pre-install,pre-upgrade", "helm.sh/hook-delete-policy": "hook-succeeded"}

var WithHookStep = Set("spec.prePromotionJobs", []any{FieldsOf{"name": "migrate", "jobRef": FieldsOf{"name": "migrate-*"}}})

func (s *Shop) Object(apiVersion, kind, name string, metadata, fields FieldsOf) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: fields}
	o.Object["metadata"] = metadata
	o = o.DeepCopy()
	o.SetAPIVersion(apiVersion)
	o.SetKind(kind)
	o.SetNamespace(s.Namespace)
	o.SetName(name)
	return o
}

func (s *Shop) HookJob(name, image string, annotations FieldsOf) *unstructured.Unstructured {
	container := FieldsOf{"name": "migrate", "image": image, "envFrom": []any{FieldsOf{"configMapRef": FieldsOf{"name": "schema"}}}}
	pod := FieldsOf{"restartPolicy": "Never", "containers": []any{container}}
	return s.Object("batch/v1", "Job", name, FieldsOf{"annotations": annotations}, FieldsOf{"spec": FieldsOf{"template": FieldsOf{"spec": pod}}})
}

// RunHook does what Helm does with a hook and its ConfigMap. It reports whether the hook has had a Pod.
func (s *Shop) RunHook(t *testing.T, version string) (ran bool) {
	t.Helper()
	schema := s.Object("v1", "ConfigMap", "schema", FieldsOf{"annotations": PreUpgrade}, FieldsOf{"data": FieldsOf{"SCHEMA": version}})
	job := s.HookJob(fmt.Sprint("migrate-", time.Now().UnixMilli()), "countersign.local/migrations:"+version, PreUpgrade)
	s.Apply(t, "dev", schema)
	s.Apply(t, "dev", job)
	framework.Eventually(t, "the hook completes", func() error {
		now, err := s.Admin.Resource("jobs", s.Namespace).Get(framework.Context(), job.GetName(), metav1.GetOptions{})
		// An init container of the chart may wait for the success.
		if err != nil || !strings.Contains(fmt.Sprint(now.Object["status"]), "succeeded:1") {
			return fmt.Errorf("got %v (error: %q)", now, Text(err))
		}
		return nil
	})
	ran = s.CountWith(t, "pods", "job-name="+job.GetName()) > 0
	// A simulated Pod ends faster than any real one.
	framework.Eventually(t, "the operator has stored the hook", func() error {
		_, err := s.Admin.Resource("secrets", s.Namespace).Get(framework.Context(), job.GetName()+".countersign-hook", metav1.GetOptions{})
		return err
	})
	s.Delete(t, job)
	s.Delete(t, schema)
	return ran
}

// StepRan fails unless the Job of the step has the image and the ConfigMap of a version of the hook.
func (s *Shop) StepRan(t *testing.T, rel *v1alpha2.Release, version string) {
	t.Helper()
	job, err := s.Admin.Resource("jobs", s.Namespace).Get(framework.Context(), rel.Status.PrePromotionJobs[0].Job.Name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	schema, err := s.Admin.Resource("configmaps", s.Namespace).Get(framework.Context(), rel.Status.Active.Config[0].Copy, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(job.Object["spec"], schema.Object["data"])
	for _, part := range []string{"migrations:" + version + "@sha256:", schema.GetName(), "SCHEMA:" + version} {
		if !strings.Contains(text, part) {
			t.Errorf("the step lacks %q: %s", part, text)
		}
	}
}

func HasWarning(text string) func(*v1alpha2.Release) bool {
	return func(r *v1alpha2.Release) bool { return strings.Contains(strings.Join(r.Status.Warnings, "\n"), text) }
}

func (s *Shop) CountWith(t *testing.T, resource, selector string) int {
	t.Helper()
	list, err := s.Admin.Resource(resource, s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		t.Fatal(err)
	}
	return len(list.Items)
}

func (s *Shop) TryPod(t *testing.T, pod *unstructured.Unstructured) error {
	t.Helper()
	_, err := s.Admin.Resource("pods", s.Namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	return err
}

func (s *Shop) AwaitRefusal(t *testing.T, pod *unstructured.Unstructured) {
	t.Helper()
	framework.Eventually(t, "the policy refuses a Pod", func() error {
		if err := s.TryPod(t, pod); err == nil || !strings.Contains(err.Error(), "belongs to no Release") {
			return fmt.Errorf("got the error %q", Text(err))
		}
		return nil
	})
}
