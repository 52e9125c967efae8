// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// heldStep is a step whose Pod waits until the test removes its scheduling gate. It reads ConfigMap database.
func heldStep(name string) harness.FieldsOf {
	return harness.FieldsOf{"name": name, "job": harness.FieldsOf{"template": harness.FieldsOf{"spec": harness.FieldsOf{
		"schedulingGates": []any{harness.FieldsOf{"name": "example.com/test"}},
		"containers":      []any{harness.FieldsOf{"name": "step", "image": "registry/tool:v1", "envFrom": []any{harness.FieldsOf{"configMapRef": harness.FieldsOf{"name": "database"}}}}},
	}}}}
}

// awaitStep waits until a step of a digest has a state.
func awaitStep(t testing.TB, s *harness.Shop, digest, name string, state v1alpha2.JobState) (job v1alpha2.PrePromotionJobStatus) {
	t.Helper()
	s.Await(t, "step "+name+" is "+string(state), func(r *v1alpha2.Release) bool {
		for _, job = range r.Status.PrePromotionJobs {
			if job.Digest == digest && job.Name == name && job.State == state {
				return true
			}
		}
		return false
	})
	return job
}

// podOfStep waits until Kubernetes has created the Pod of a step.
func podOfStep(t testing.TB, s *harness.Shop, job v1alpha2.PrePromotionJobStatus) (pod *unstructured.Unstructured) {
	t.Helper()
	framework.Eventually(t, "the step has a Pod", func() error {
		list, err := s.Admin.Resource("pods", s.Namespace).List(framework.Context(),
			metav1.ListOptions{LabelSelector: v1alpha2.JobLabel + "=" + job.Job.Name})
		if err != nil || len(list.Items) != 1 {
			return errors.New("it has not exactly one")
		}
		pod = &list.Items[0]
		return nil
	})
	return pod
}

// letRun removes the scheduling gate. The simulated kubelet then lets the Pod succeed.
func letRun(t testing.TB, s *harness.Shop, job v1alpha2.PrePromotionJobStatus) {
	t.Helper()
	_, err := s.Admin.Resource("pods", s.Namespace).Patch(framework.Context(), podOfStep(t, s, job).GetName(), types.MergePatchType,
		[]byte(`{"spec":{"schedulingGates":null}}`), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// TestSteps runs steps with Kubernetes' own Job controller and garbage collector.
func TestSteps(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", "group:developers")
	collector := s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: "system:serviceaccount:kube-system:generic-garbage-collector", Groups: []string{"system:masters"},
	})
	steps := harness.Set("spec.prePromotionJobs", []any{heldStep("migrate")})
	approve := func(t *testing.T) (digest string) {
		digest = s.AwaitTested(t)
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		return digest
	}
	halted := func(t *testing.T, says string) (digest string) {
		c := s.Await(t, "it is halted", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseFailed }).Status.Candidate
		if c.Halted.Reason != v1alpha2.ReasonJobFailed || !strings.Contains(c.Halted.Message, says) || s.Selector(t) != "blue" {
			t.Errorf("it is halted with %+v, want %q in it", c.Halted, says)
		}
		return c.Digest
	}
	const failure = `{"status":{"phase":"Failed","conditions":null,"containerStatuses":[{"name":"step","image":"x","imageID":"","ready":false,"restartCount":0,
		"state":{"terminated":{"exitCode":3,"message":"adding a column\nit exists already\n"}}}]}}`

	t.Run("a step runs after the approval, and people cannot forge its result", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", steps))
		s.Await(t, "it waits for the ConfigMap of the step", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "ConfigMap database does not exist")
		})
		s.Apply(t, "dev", harness.Object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: database, namespace: "+s.Namespace+"}\ndata: {HOST: db}"))
		s.AwaitTested(t)
		if jobs := s.Jobs(t); len(jobs) > 0 {
			t.Fatalf("Job %s exists before the approval", jobs[0].GetName())
		}
		digest := approve(t)
		prePromotionJob := awaitStep(t, s, digest, "migrate", v1alpha2.JobRunning)
		pod, jobs := podOfStep(t, s, prePromotionJob), s.Admin.Resource("jobs", s.Namespace)
		if rel := s.Release(t); rel.Status.Phase != v1alpha2.PhaseRunningJobs || len(rel.Status.Candidate.Config) != 1 {
			t.Fatal(framework.Describe(rel))
		} else if text, _ := pod.MarshalJSON(); !strings.Contains(string(text), rel.Status.Candidate.Config[0].Copy) {
			t.Errorf("the Pod does not use the approved copy: %s", text)
		}
		_, err := jobs.Patch(framework.Context(), prePromotionJob.Job.Name, types.MergePatchType, []byte(`{"spec":{"suspend":true}}`), metav1.PatchOptions{})
		framework.ExpectDenied(t, "suspending it", err, harness.JobPolicy)
		_, err = jobs.Patch(framework.Context(), prePromotionJob.Job.Name, types.MergePatchType, []byte(`{"status":{"succeeded":1}}`),
			metav1.PatchOptions{}, "status")
		framework.ExpectDenied(t, "writing its result", err, harness.JobPolicy)
		framework.ExpectDenied(t, "deleting it", jobs.Delete(framework.Context(), prePromotionJob.Job.Name, metav1.DeleteOptions{}), harness.JobPolicy)
		_, err = s.Admin.Resource("pods", s.Namespace).Patch(framework.Context(), pod.GetName(), types.MergePatchType,
			[]byte(`{"status":{"phase":"Succeeded"}}`), metav1.PatchOptions{}, "status")
		framework.ExpectDenied(t, "writing the result of its Pod", err, "only Kubernetes may")
		letRun(t, s, prePromotionJob)
		s.AwaitActive(t, digest)
		if prePromotionJobs := s.Stored(t, digest).Spec.PrePromotionJobs; len(s.Jobs(t)) != 1 || len(prePromotionJobs) != 1 || prePromotionJobs[0].Name != "migrate" {
			t.Errorf("there are %d Jobs, and the stored revision has the steps %v", len(s.Jobs(t)), prePromotionJobs)
		}
	})
	t.Run("a failed step halts the candidate with the command for its logs", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v2", steps))
		pod := podOfStep(t, s, awaitStep(t, s, approve(t), "migrate", v1alpha2.JobRunning))
		if _, err := collector.Resource("pods", s.Namespace).Patch(framework.Context(), pod.GetName(), types.MergePatchType, []byte(failure), metav1.PatchOptions{}, "status"); err != nil {
			t.Fatal(err)
		}
		digest := halted(t, "(kubectl logs "+pod.GetName()+" -n "+s.Namespace+" -c step)")
		if status := string(harness.Raw(t, s.Release(t).Status)); strings.Contains(status, "adding a column") {
			t.Errorf("the status has log lines: %s", status)
		}
		s.Annotate(t, "dev", v1alpha2.RetryAnnotation, digest)
	})
	t.Run("after a retry, a Job that disappears has an unknown result", func(t *testing.T) {
		prePromotionJob := awaitStep(t, s, approve(t), "migrate", v1alpha2.JobRunning)
		podOfStep(t, s, prePromotionJob)
		framework.Must(t, collector.Resource("jobs", s.Namespace).Delete(framework.Context(), prePromotionJob.Job.Name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
		if halted(t, "result unknown"); hasJob(s.Jobs(t), prePromotionJob.Job.Name) {
			t.Error("the operator has created the Job again")
		}
	})
	t.Run("a step has no deadline, and an abort deletes it if Kubernetes cannot create its Pod", func(t *testing.T) {
		podless := harness.FieldsOf{"name": "migrate", "job": harness.FieldsOf{"template": harness.FieldsOf{"spec": harness.FieldsOf{
			"priorityClassName": "missing", "containers": []any{harness.FieldsOf{"name": "step", "image": "registry/tool:v1"}},
		}}}}
		s.Apply(t, "dev", s.ManifestInGit(t, "v4", harness.Set("spec.prePromotionJobs", []any{podless})))
		digest := approve(t)
		prePromotionJob := awaitStep(t, s, digest, "migrate", v1alpha2.JobRunning)
		s.Await(t, "the status says why it waits", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "cannot create its Pod")
		})
		job, err := s.Admin.Resource("jobs", s.Namespace).Get(framework.Context(), prePromotionJob.Job.Name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := job.MarshalJSON(); strings.Contains(string(text), "activeDeadlineSeconds") {
			t.Errorf("the Job has a deadline: %s", text)
		}
		s.Annotate(t, "dev", v1alpha2.AbortAnnotation, digest)
		awaitJobs(t, s, func(jobs []unstructured.Unstructured) bool { return !hasJob(jobs, prePromotionJob.Job.Name) })
	})
	t.Run("an invalid template is refused", func(t *testing.T) {
		bad := harness.FieldsOf{"name": "migrate", "job": harness.FieldsOf{"template": harness.FieldsOf{"spec": harness.FieldsOf{"container": "x"}}}}
		framework.ExpectDenied(t, "an unknown field", s.TryApply(t, "dev", s.ManifestInGit(t, "v3", harness.Set("spec.prePromotionJobs", []any{bad}))),
			"spec.prePromotionJobs[name=migrate].job.template is not a valid Pod template")
	})
	t.Run("a step outlasts a foreground deletion of its Release", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v3", steps))
		prePromotionJob := awaitStep(t, s, approve(t), "migrate", v1alpha2.JobRunning)
		podOfStep(t, s, prePromotionJob)
		framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}))
		s.Await(t, "only the operator keeps the Release", func(r *v1alpha2.Release) bool {
			return len(r.Finalizers) == 1 && r.Status.Phase == v1alpha2.PhaseDeleting && strings.Contains(r.Status.WaitingFor, "pre-promotion Job migrate to finish")
		})
		letRun(t, s, prePromotionJob)
		awaitJobs(t, s, func(jobs []unstructured.Unstructured) bool { return len(jobs) == 0 })
	})
}
