// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// heldStep is a step whose Pod waits until the test removes its scheduling gate. It reads ConfigMap database.
func heldStep(name string) fieldsOf {
	return fieldsOf{"name": name, "job": fieldsOf{"template": fieldsOf{"spec": fieldsOf{
		"schedulingGates": []any{fieldsOf{"name": "example.com/test"}},
		"containers":      []any{fieldsOf{"name": "step", "image": "registry/tool:v1", "envFrom": []any{fieldsOf{"configMapRef": fieldsOf{"name": "database"}}}}},
	}}}}
}

// awaitStep waits until a step of a digest has a state.
func (s *shop) awaitStep(t testing.TB, digest, name string, state v1alpha2.JobState) (job v1alpha2.PrePromotionJobStatus) {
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
func (s *shop) podOfStep(t testing.TB, job v1alpha2.PrePromotionJobStatus) (pod *unstructured.Unstructured) {
	t.Helper()
	framework.Eventually(t, "the step has a Pod", func() error {
		list, err := s.admin.resource("pods", s.Namespace).List(framework.Context(),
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
func (s *shop) letRun(t testing.TB, job v1alpha2.PrePromotionJobStatus) {
	t.Helper()
	_, err := s.admin.resource("pods", s.Namespace).Patch(framework.Context(), s.podOfStep(t, job).GetName(), types.MergePatchType,
		[]byte(`{"spec":{"schedulingGates":null}}`), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// TestSteps runs steps with Kubernetes' own Job controller and garbage collector.
func TestSteps(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", "group:developers")
	collector := s.impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: "system:serviceaccount:kube-system:generic-garbage-collector", Groups: []string{"system:masters"},
	})
	steps := set("spec.prePromotionJobs", []any{heldStep("migrate")})
	approve := func(t *testing.T) (digest string) {
		digest = s.AwaitTested(t)
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		return digest
	}
	halted := func(t *testing.T, says string) (digest string) {
		c := s.Await(t, "it is halted", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseFailed }).Status.Candidate
		if c.Halted.Reason != v1alpha2.ReasonJobFailed || !strings.Contains(c.Halted.Message, says) || s.selector(t) != "blue" {
			t.Errorf("it is halted with %+v, want %q in it", c.Halted, says)
		}
		return c.Digest
	}
	const failure = `{"status":{"phase":"Failed","conditions":null,"containerStatuses":[{"name":"step","image":"x","imageID":"","ready":false,"restartCount":0,
		"state":{"terminated":{"exitCode":3,"message":"adding a column\nit exists already\n"}}}]}}`

	t.Run("a step runs after the approval, and people cannot forge its result", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v1", steps))
		s.Await(t, "it waits for the ConfigMap of the step", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "ConfigMap database does not exist")
		})
		s.Apply(t, "dev", object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: database, namespace: "+s.Namespace+"}\ndata: {HOST: db}"))
		s.AwaitTested(t)
		if jobs := s.jobs(t); len(jobs) > 0 {
			t.Fatalf("Job %s exists before the approval", jobs[0].GetName())
		}
		digest := approve(t)
		prePromotionJob := s.awaitStep(t, digest, "migrate", v1alpha2.JobRunning)
		pod, jobs := s.podOfStep(t, prePromotionJob), s.admin.resource("jobs", s.Namespace)
		if rel := s.Release(t); rel.Status.Phase != v1alpha2.PhaseRunningJobs || len(rel.Status.Candidate.Config) != 1 {
			t.Fatal(framework.Describe(rel))
		} else if text, _ := pod.MarshalJSON(); !strings.Contains(string(text), rel.Status.Candidate.Config[0].Copy) {
			t.Errorf("the Pod does not use the approved copy: %s", text)
		}
		_, err := jobs.Patch(framework.Context(), prePromotionJob.Job.Name, types.MergePatchType, []byte(`{"spec":{"suspend":true}}`), metav1.PatchOptions{})
		framework.ExpectDenied(t, "suspending it", err, jobPolicy)
		_, err = jobs.Patch(framework.Context(), prePromotionJob.Job.Name, types.MergePatchType, []byte(`{"status":{"succeeded":1}}`),
			metav1.PatchOptions{}, "status")
		framework.ExpectDenied(t, "writing its result", err, jobPolicy)
		framework.ExpectDenied(t, "deleting it", jobs.Delete(framework.Context(), prePromotionJob.Job.Name, metav1.DeleteOptions{}), jobPolicy)
		_, err = s.admin.resource("pods", s.Namespace).Patch(framework.Context(), pod.GetName(), types.MergePatchType,
			[]byte(`{"status":{"phase":"Succeeded"}}`), metav1.PatchOptions{}, "status")
		framework.ExpectDenied(t, "writing the result of its Pod", err, "only Kubernetes may")
		s.letRun(t, prePromotionJob)
		s.AwaitActive(t, digest)
		if prePromotionJobs := s.stored(t, digest).Spec.PrePromotionJobs; len(s.jobs(t)) != 1 || len(prePromotionJobs) != 1 || prePromotionJobs[0].Name != "migrate" {
			t.Errorf("there are %d Jobs, and the stored revision has the steps %v", len(s.jobs(t)), prePromotionJobs)
		}
	})
	t.Run("a failed step halts the candidate with the command for its logs", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v2", steps))
		pod := s.podOfStep(t, s.awaitStep(t, approve(t), "migrate", v1alpha2.JobRunning))
		if _, err := collector.resource("pods", s.Namespace).Patch(framework.Context(), pod.GetName(), types.MergePatchType, []byte(failure), metav1.PatchOptions{}, "status"); err != nil {
			t.Fatal(err)
		}
		digest := halted(t, "(kubectl logs "+pod.GetName()+" -n "+s.Namespace+" -c step)")
		if status := string(raw(t, s.Release(t).Status)); strings.Contains(status, "adding a column") {
			t.Errorf("the status has log lines: %s", status)
		}
		s.Annotate(t, "dev", v1alpha2.RetryAnnotation, digest)
	})
	t.Run("after a retry, a Job that disappears has an unknown result", func(t *testing.T) {
		prePromotionJob := s.awaitStep(t, approve(t), "migrate", v1alpha2.JobRunning)
		s.podOfStep(t, prePromotionJob)
		framework.Must(t, collector.resource("jobs", s.Namespace).Delete(framework.Context(), prePromotionJob.Job.Name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
		if halted(t, "result unknown"); hasJob(s.jobs(t), prePromotionJob.Job.Name) {
			t.Error("the operator has created the Job again")
		}
	})
	t.Run("a step has no deadline, and an abort deletes it if Kubernetes cannot create its Pod", func(t *testing.T) {
		podless := fieldsOf{"name": "migrate", "job": fieldsOf{"template": fieldsOf{"spec": fieldsOf{
			"priorityClassName": "missing", "containers": []any{fieldsOf{"name": "step", "image": "registry/tool:v1"}},
		}}}}
		s.Apply(t, "dev", s.manifest(t, "v4", set("spec.prePromotionJobs", []any{podless})))
		digest := approve(t)
		prePromotionJob := s.awaitStep(t, digest, "migrate", v1alpha2.JobRunning)
		s.Await(t, "the status says why it waits", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "cannot create its Pod")
		})
		job, err := s.admin.resource("jobs", s.Namespace).Get(framework.Context(), prePromotionJob.Job.Name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := job.MarshalJSON(); strings.Contains(string(text), "activeDeadlineSeconds") {
			t.Errorf("the Job has a deadline: %s", text)
		}
		s.Annotate(t, "dev", v1alpha2.AbortAnnotation, digest)
		s.awaitJobs(t, func(jobs []unstructured.Unstructured) bool { return !hasJob(jobs, prePromotionJob.Job.Name) })
	})
	t.Run("an invalid template is refused", func(t *testing.T) {
		bad := fieldsOf{"name": "migrate", "job": fieldsOf{"template": fieldsOf{"spec": fieldsOf{"container": "x"}}}}
		framework.ExpectDenied(t, "an unknown field", s.TryApply(t, "dev", s.manifest(t, "v3", set("spec.prePromotionJobs", []any{bad}))),
			"spec.prePromotionJobs[name=migrate].job.template is not a valid Pod template")
	})
	t.Run("a step outlasts a foreground deletion of its Release", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v3", steps))
		prePromotionJob := s.awaitStep(t, approve(t), "migrate", v1alpha2.JobRunning)
		s.podOfStep(t, prePromotionJob)
		framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}))
		s.Await(t, "only the operator keeps the Release", func(r *v1alpha2.Release) bool {
			return len(r.Finalizers) == 1 && r.Status.Phase == v1alpha2.PhaseDeleting && strings.Contains(r.Status.WaitingFor, "pre-promotion Job migrate to finish")
		})
		s.letRun(t, prePromotionJob)
		s.awaitJobs(t, func(jobs []unstructured.Unstructured) bool { return len(jobs) == 0 })
	})
}
