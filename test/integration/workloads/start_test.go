// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// awaitOnly waits until all Pods that have not begun to terminate run one image, and until no Job runs.
func awaitOnly(t *testing.T, s *harness.Shop, version string) {
	t.Helper()
	framework.Eventually(t, "only "+version+" runs", func() error {
		for _, pod := range s.List(t, "pods") {
			if pod.GetDeletionTimestamp() == nil && !strings.Contains(fmt.Sprint(pod.Object["spec"]), "demoapp:"+version+"@") {
				return errors.New("there is Pod " + pod.GetName())
			}
		}
		if jobs := s.Jobs(t); len(jobs) > 0 {
			return errors.New("there is Job " + jobs[0].GetName())
		}
		return nil
	})
}

// TestApprovalBeforeStart follows candidates under a policy, with the controllers of Kubernetes.
func TestApprovalBeforeStart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Requires(t, harness.FieldsOf{"start": "AfterApproval", "imageDigests": true}, s.ManifestInGit(t, "v1"), "add the digest, as in NAME@sha256:")
	hangs := harness.Tested(harness.FieldsOf{"template": harness.FieldsOf{"spec": harness.FieldsOf{
		"nodeSelector": harness.FieldsOf{"example.com/none": "yes"}, "containers": []any{harness.FieldsOf{"name": "test", "image": "registry/test" + harness.SomeDigest}},
	}}})
	waits := func(version string, changes ...func(*unstructured.Unstructured)) string {
		t.Helper()
		s.Apply(t, "dev", s.ManifestInGit(t, version+harness.SomeDigest, changes...))
		s.AwaitDigest(t)
		return s.Await(t, "it asks for votes", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseAwaitingApproval
		}).Status.Candidate.Digest
	}
	// A ReplicaSet keeps the generation 1 until Kubernetes scales it, so this also finds Pods that have ended.
	wantsNeverStarted := func(version string) {
		t.Helper()
		var set *unstructured.Unstructured
		framework.Eventually(t, "Kubernetes has created the ReplicaSet of "+version, func() error {
			sets := s.List(t, "replicasets")
			i := slices.IndexFunc(sets, func(o unstructured.Unstructured) bool {
				return strings.Contains(fmt.Sprint(o.Object["spec"]), "demoapp:"+version+"@")
			})
			if i < 0 {
				return errors.New("there is none")
			}
			set = &sets[i]
			return nil
		})
		if n, _, _ := unstructured.NestedInt64(set.Object, "spec", "replicas"); n != 0 || set.GetGeneration() != 1 {
			t.Errorf("the ReplicaSet of %s has %d replicas in generation %d", version, n, set.GetGeneration())
		}
	}
	jobRuns := func(r *v1alpha2.Release) bool {
		c := harness.CheckOf(r)
		return c != nil && c.Job != nil && c.Job.UID != ""
	}

	first := waits("v1")
	s.Approve(t, "alice", first)
	s.Await(t, "one vote counts", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "1/2" })
	wantsNeverStarted("v1")
	s.Approve(t, "bob", first)
	s.AwaitActive(t, first)
	s.AwaitStable(t)

	second := waits("v2", hangs)
	t.Run("no Pod or Job of the candidate exists until the gate opens", func(t *testing.T) {
		wantsNeverStarted("v2")
		awaitOnly(t, s, "v1")
	})
	s.Approve(t, "alice", second)
	s.Approve(t, "bob", second)
	s.Await(t, "its Job runs", jobRuns)
	t.Run("a candidate that loses its approval loses its Pods and its Job", func(t *testing.T) {
		s.Annotate(t, "bob", v1alpha2.VotePrefix+"bob", "")
		awaitOnly(t, s, "v1")
	})
	s.Approve(t, "bob", second)
	s.Await(t, "its Job runs again", jobRuns)
	t.Run("a changed template inherits no Pods", func(t *testing.T) {
		third := waits("v3")
		awaitOnly(t, s, "v1")
		wantsNeverStarted("v3")
		s.PromoteCandidate(t, third)
	})
}

// TestRequiredCheckTemplates requires a Job before the switch and a query after it.
func TestRequiredCheckTemplates(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	job, query := harness.Object(t, harness.TemplateText), harness.Object(t, harness.TemplateText)
	job.SetName(s.Namespace + "-job")
	query.SetName(s.Namespace + "-query")
	harness.Set("spec", harness.FieldsOf{"job": harness.Running(nil)["job"]})(job)
	harness.Set("spec.periodSeconds", int64(10))(query)
	s.InstallObjects(t, job, query)
	ofJob := harness.FieldsOf{"name": "e2e", "templateRef": harness.FieldsOf{"name": job.GetName()}}
	release := func(observation, failures int64) *unstructured.Unstructured {
		return s.ManifestInGit(t, "v1", harness.Set("spec.observationSeconds", observation), harness.Set("spec.checks", harness.FieldsOf{
			"prePromotion":  []any{ofJob},
			"postPromotion": []any{harness.FieldsOf{"name": "errors", "templateRef": harness.FieldsOf{"name": query.GetName()}, "failureThreshold": failures}},
		}))
	}
	s.Requires(t, harness.FieldsOf{"checkTemplates": []any{job.GetName(), query.GetName()}}, release(29, 3), "write at least 30")
	probe := harness.Checks("prePromotion", harness.FieldsOf{"name": "e2e", "tcp": harness.FieldsOf{"port": "http"}})
	framework.ExpectDenied(t, "a TCP probe", s.TryApply(t, "dev", s.ManifestInGit(t, "v1", probe)),
		"add a check with templateRef: {name: "+job.GetName()+"}")
	framework.ExpectDenied(t, "the other stage", s.TryApply(t, "dev", s.ManifestInGit(t, "v1", harness.Checks("postPromotion", ofJob))),
		"prePromotion does not use CheckTemplate "+job.GetName())
	framework.ExpectDenied(t, "a threshold of the team", s.TryApply(t, "dev", release(600, 100)), "failureThreshold is 100")

	s.Apply(t, "dev", release(30, 3))
	digest := s.AwaitTested(t)
	if c := s.Check(t); c.State != v1alpha2.CheckPassed || c.Job == nil {
		t.Errorf("the check is %+v", c)
	}
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	if c := s.AwaitActive(t, digest).Status.Active.PostPromotion; len(c) != 1 || c[0].PeriodSeconds != 10 {
		t.Errorf("the active revision has the checks %+v", c)
	}
}
