// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestShopWithoutPolicies checks the same with the operator, from the first apply to the deletion
// of the Release.
func TestShopWithoutPolicies(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.WithoutApprovalPolicies(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	uncovered := func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
		return c != nil && c.Reason == v1alpha2.ReasonNoPolicy && c.ObservedGeneration == r.Generation &&
			r.Status.Candidate != nil && r.Status.Candidate.Digest != "" && r.Status.Candidate.ObservedGeneration == r.Generation
	}
	s.Await(t, "the status says that no policy covers it", uncovered)
	s.Apply(t, "dana", s.ManifestInGit(t, "v2"))
	rel := s.Await(t, "the status says the same for a new spec", uncovered)
	t.Run("sec/62 voting is refused", func(t *testing.T) {
		framework.ExpectDenied(t, "a vote", s.TryApprove(t, "alice", rel.Status.Candidate.Digest),
			"no ApprovalPolicy with rules covers namespace "+s.Namespace)
		s.NeverMoves(t, "none")
	})
	if err := harness.DeleteForGood(t, s.Admin.Resource("releases", s.Namespace), harness.ShopName); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the Release is deleted", func() error {
		if _, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{}); err == nil {
			return errors.New("it still exists")
		}
		return nil
	})
}
