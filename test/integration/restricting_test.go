// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// changePolicy applies a merge patch to the spec of the shop's policy.
func (s *shop) changePolicy(t *testing.T, spec string) {
	t.Helper()
	if _, err := s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(`{"spec": `+spec+`}`), metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// awaitValid waits until the condition Valid of the shop's policy is about its current spec.
func (s *shop) awaitValid(t *testing.T, status, message string) {
	t.Helper()
	framework.Eventually(t, "the condition Valid is "+status, func() error {
		p, err := s.admin.resource("approvalpolicies", "").Get(framework.Context(), s.Namespace, metav1.GetOptions{})
		if err != nil {
			return err
		}
		// Helm and Flux would wait for a status.observedGeneration, and for conditions such as Ready.
		fields, _, _ := unstructured.NestedMap(p.Object, "status")
		conditions, _ := fields["conditions"].([]any)
		if len(fields) != 1 || len(conditions) != 1 {
			return fmt.Errorf("the status is %v", fields)
		}
		c := conditions[0].(map[string]any)
		if c["type"] != v1alpha2.ConditionValid || c["status"] != status || c["observedGeneration"] != p.GetGeneration() || !strings.Contains(c["message"].(string), message) {
			return fmt.Errorf("the condition is %v", c)
		}
		return nil
	})
}

func TestPolicyWithOnlyRequirements(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.changePolicy(t, `{"rules": null, "requirements": {"minObservationSeconds": 1}}`)
	s.awaitValid(t, "True", "")
	s.Apply(t, "dev", s.manifest(t, "v1", set("spec.observationSeconds", int64(1))))
	s.Await(t, "the tested candidate waits for a policy with rules", func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
		return c != nil && c.Reason == v1alpha2.ReasonNoPolicy && r.Status.Candidate != nil && r.Status.Candidate.TestTime != nil
	})
	s.neverMoves(t, "none")

	digest := s.Release(t).Status.Candidate.Digest
	s.changePolicy(t, `{"rules": [{"name": "qa", "requiredApprovals": 2, "users": ["`+email("alice")+`"]}]}`)
	s.awaitValid(t, "False", "no other user can approve")
	framework.Eventually(t, "alice can vote", func() error { return s.TryApprove(t, "alice", digest) })
	s.changePolicy(t, `{"rules": [{"name": "qa", "requiredApprovals": 1, "users": ["`+email("alice")+`"]}]}`)
	s.awaitValid(t, "True", "")
	s.AwaitActive(t, digest)
	if kept := s.awaitRecord(t, digest).Switch.Evidence.PolicyContents; len(kept) != 1 || kept[0].Rules[0].RequiredApprovals != 1 || kept[0].MinObservationSeconds != 1 {
		t.Errorf("the record has the policies %+v, want the one at the switch", kept)
	}

	records, err := s.admin.resource("auditrecords", "").List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	states := map[string]bool{}
	for _, r := range records.Items {
		if notes := r.GetAnnotations(); notes["countersign.dev/subject"] == "Policy/"+s.Namespace {
			if states[notes["countersign.dev/state"]] {
				t.Errorf("record %s repeats a spec of the policy", r.GetName())
			}
			states[notes["countersign.dev/state"]] = true
		}
	}
	if len(states) == 0 {
		t.Error("the policy has no record")
	}
}
