// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

var someDigest = "@sha256:" + strings.Repeat("a", 64)

// requires sets the requirements of the policy, and waits until the webhook refuses a manifest because of them.
func (s *shop) requires(t *testing.T, requirements fieldsOf, bad *unstructured.Unstructured, says string) {
	t.Helper()
	raw, err := json.Marshal(fieldsOf{"spec": fieldsOf{"requirements": requirements}})
	if err == nil {
		_, err = s.admin.resource("approvalpolicies", "").Patch(within(t), s.namespace, types.MergePatchType, raw, metav1.PatchOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the webhook says: "+says, func() string {
		_, err := s.people["dev"].of(bad).Create(within(t), bad, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err == nil || !strings.Contains(err.Error(), says) {
			return fmt.Sprint("the answer is ", err)
		}
		return ""
	})
}

// awaitOnly waits until all Pods that have not begun to terminate run one image, and until no Job runs.
func (s *shop) awaitOnly(t *testing.T, version string) {
	t.Helper()
	eventually(t, "only "+version+" runs", func() string {
		for _, pod := range s.list(t, "pods") {
			if pod.GetDeletionTimestamp() == nil && !strings.Contains(fmt.Sprint(pod.Object["spec"]), "demoapp:"+version+"@") {
				return "there is Pod " + pod.GetName()
			}
		}
		if jobs := s.jobs(t); len(jobs) > 0 {
			return "there is Job " + jobs[0].GetName()
		}
		return ""
	})
}

// TestApprovalBeforeStart follows candidates under a policy, with the controllers of Kubernetes.
func TestApprovalBeforeStart(t *testing.T) {
	together(t)
	s := openShop(t)
	s.requires(t, fieldsOf{"start": "AfterApproval", "imageDigests": true}, s.manifest(t, "v1"), "add the digest, as in NAME@sha256:")
	hangs := tested(fieldsOf{"template": fieldsOf{"spec": fieldsOf{
		"nodeSelector": fieldsOf{"example.com/none": "yes"}, "containers": []any{fieldsOf{"name": "test", "image": "registry/test" + someDigest}},
	}}})
	waits := func(version string, changes ...func(*unstructured.Unstructured)) string {
		t.Helper()
		s.mustApply(t, "dev", s.manifest(t, version+someDigest, changes...))
		s.awaitCandidate(t)
		return s.await(t, "it asks for votes", func(r *v1alpha1.Release) bool { return r.Status.Phase == v1alpha1.PhaseAwaitingApproval }).Status.Candidate.Digest
	}
	// A ReplicaSet keeps the generation 1 until Kubernetes scales it, so this also finds Pods that have ended.
	wantsNeverStarted := func(version string) {
		t.Helper()
		var set *unstructured.Unstructured
		eventually(t, "Kubernetes has created the ReplicaSet of "+version, func() string {
			sets := s.list(t, "replicasets")
			i := slices.IndexFunc(sets, func(o unstructured.Unstructured) bool {
				return strings.Contains(fmt.Sprint(o.Object["spec"]), "demoapp:"+version+"@")
			})
			if i < 0 {
				return "there is none"
			}
			set = &sets[i]
			return ""
		})
		if n, _, _ := unstructured.NestedInt64(set.Object, "spec", "replicas"); n != 0 || set.GetGeneration() != 1 {
			t.Errorf("the ReplicaSet of %s has %d replicas in generation %d", version, n, set.GetGeneration())
		}
	}
	jobRuns := func(r *v1alpha1.Release) bool { c := checkOf(r); return c != nil && c.Job != nil && c.Job.UID != "" }

	first := waits("v1")
	s.mustVote(t, "alice", first)
	s.await(t, "one vote counts", func(r *v1alpha1.Release) bool { return r.Status.Approvals == "1/2" })
	wantsNeverStarted("v1")
	s.mustVote(t, "bob", first)
	s.awaitActive(t, first)
	s.awaitStable(t)

	second := waits("v2", hangs)
	t.Run("no Pod or Job of the candidate exists until the gate opens", func(t *testing.T) {
		wantsNeverStarted("v2")
		s.awaitOnly(t, "v1")
	})
	s.mustVote(t, "alice", second)
	s.mustVote(t, "bob", second)
	s.await(t, "its Job runs", jobRuns)
	t.Run("a candidate that loses its approval loses its Pods and its Job", func(t *testing.T) {
		s.mustVote(t, "bob", "")
		s.awaitOnly(t, "v1")
	})
	s.mustVote(t, "bob", second)
	s.await(t, "its Job runs again", jobRuns)
	t.Run("a changed template inherits no Pods", func(t *testing.T) {
		third := waits("v3")
		s.awaitOnly(t, "v1")
		wantsNeverStarted("v3")
		s.mustVote(t, "alice", third)
		s.mustVote(t, "bob", third)
		s.awaitActive(t, third)
	})
}

// TestRequiredCheckTemplates requires a Job before the switch and a query after it.
func TestRequiredCheckTemplates(t *testing.T) {
	together(t)
	s := openShop(t)
	job, query := object(t, templateText), object(t, templateText)
	job.SetName(s.namespace + "-job")
	query.SetName(s.namespace + "-query")
	set("spec", fieldsOf{"job": running(nil)["job"]})(job)
	set("spec.periodSeconds", int64(10))(query)
	s.install(t, []*unstructured.Unstructured{job, query})
	ofJob := fieldsOf{"name": "e2e", "templateRef": fieldsOf{"name": job.GetName()}}
	release := func(observation, failures int64) *unstructured.Unstructured {
		return s.manifest(t, "v1", set("spec.observationSeconds", observation), set("spec.checks", fieldsOf{
			"beforeSwitch": []any{ofJob},
			"afterSwitch":  []any{fieldsOf{"name": "errors", "templateRef": fieldsOf{"name": query.GetName()}, "failureThreshold": failures}},
		}))
	}
	s.requires(t, fieldsOf{"checkTemplates": []any{job.GetName(), query.GetName()}}, release(29, 3), "write at least 30")
	probe := checks("beforeSwitch", fieldsOf{"name": "e2e", "tcp": fieldsOf{"port": "http"}})
	refused(t, "a TCP probe", s.apply(t, "dev", s.manifest(t, "v1", probe)), "add a check with templateRef: {name: "+job.GetName()+"}")
	refused(t, "the other stage", s.apply(t, "dev", s.manifest(t, "v1", checks("afterSwitch", ofJob))), "beforeSwitch does not use CheckTemplate "+job.GetName())
	refused(t, "a threshold of the team", s.apply(t, "dev", release(600, 100)), "failureThreshold is 100")

	s.mustApply(t, "dev", release(30, 3))
	digest := s.awaitTested(t)
	if c := s.check(t); c.State != v1alpha1.CheckPassed || c.Job == nil {
		t.Errorf("the check is %+v", c)
	}
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	if c := s.awaitActive(t, digest).Status.Active.AfterSwitch; len(c) != 1 || c[0].PeriodSeconds != 10 {
		t.Errorf("the active revision has the checks %+v", c)
	}
}
