// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestPolicyWithOnlyRequirements(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.ChangePolicy(t, `{"rules": null, "requirements": {"minObservationSeconds": 1}}`)
	s.AwaitValid(t, "True", "")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Set("spec.observationSeconds", int64(1))))
	s.Await(t, "the tested candidate waits for a policy with rules", func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
		return c != nil && c.Reason == v1alpha2.ReasonNoPolicy && r.Status.Candidate != nil && r.Status.Candidate.TestTime != nil
	})
	s.NeverMoves(t, "none")

	digest := s.Release(t).Status.Candidate.Digest
	s.ChangePolicy(t, `{"rules": [{"name": "qa", "requiredApprovals": 2, "users": ["`+harness.Email("alice")+`"]}]}`)
	s.AwaitValid(t, "False", "no other user can approve")
	framework.Eventually(t, "alice can vote", func() error { return s.TryApprove(t, "alice", digest) })
	s.ChangePolicy(t, `{"rules": [{"name": "qa", "requiredApprovals": 1, "users": ["`+harness.Email("alice")+`"]}]}`)
	s.AwaitValid(t, "True", "")
	s.AwaitActive(t, digest)
	if kept := s.AwaitRecord(t, digest).Switch.Evidence.PolicyContents; len(kept) != 1 || kept[0].Rules[0].RequiredApprovals != 1 || kept[0].MinObservationSeconds != 1 {
		t.Errorf("the record has the policies %+v, want the one at the switch", kept)
	}

	records, err := s.Admin.Resource("auditrecords", "").List(framework.Context(), metav1.ListOptions{})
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
