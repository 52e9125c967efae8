// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestAdviceForUnknownAuthors does what the status says, and expects that people can then promote the change.
func TestAdviceForUnknownAuthors(t *testing.T) {
	harness.SharedPool.Join(t)
	denyUnknownAuthors := func(t *testing.T, s *harness.Shop) {
		s.AddThirdApprover(t)
		s.ChangePolicy(t, `{"unknownAuthorPolicy": "Deny"}`)
		s.AwaitValid(t, "True", "")
	}
	promote := func(t *testing.T, s *harness.Shop, approvers ...string) {
		digest := s.Await(t, "it accepts approvals", func(r *v1alpha2.Release) bool {
			c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
			return c != nil && c.Reason == v1alpha2.ReasonAwaitingApproval && r.Status.Candidate.TestTime != nil
		}).Status.Candidate.Digest
		for _, approver := range approvers {
			s.Approve(t, approver, digest)
		}
		s.AwaitActive(t, digest)
	}

	t.Run("a person creates the objects again", func(t *testing.T) {
		s := harness.OpenShop(t)
		denyUnknownAuthors(t, s)
		s.Allow(t, s.Namespace, "edit", "group:developers")
		s.Remove(t, "dev", "services", harness.ShopName)
		s.Apply(t, "bot", s.ServiceInGit(t))
		s.Apply(t, "bot", s.ManifestInGit(t, "v1"))
		s.AwaitApproved(t, v1alpha2.ReasonAuthorsUnknown,
			"the role countersign-release-owner has to delete the Release and each object that this author wrote. Then create them again")

		s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
		s.Remove(t, "dev", "releases", harness.ShopName)
		s.Remove(t, "dev", "services", harness.ShopName)
		s.Apply(t, "dev", s.ServiceInGit(t))
		s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
		promote(t, s, "alice", "bob")
	})
	t.Run("a person applies the active revision first", func(t *testing.T) {
		s := harness.OpenShop(t)
		denyUnknownAuthors(t, s)
		s.Promote(t, "v1")
		s.AwaitStable(t)
		s.Apply(t, "bot", s.ManifestInGit(t, "v2"))
		s.AwaitApproved(t, v1alpha2.ReasonAuthorsUnknown, "apply the active revision, wait until the Release has no candidate")

		s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
		s.AwaitApproved(t, v1alpha2.ReasonNoCandidate)
		s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
		promote(t, s, "alice", "bob", "carol") // The change repeats one whose author is unknown.
	})
	t.Run("the policy allows an extra approval", func(t *testing.T) {
		s := harness.OpenShop(t)
		denyUnknownAuthors(t, s)
		s.Apply(t, "bot", s.ManifestInGit(t, "v1"))
		s.AwaitApproved(t, v1alpha2.ReasonAuthorsUnknown, "set unknownAuthorPolicy to RequireExtraApproval")

		s.ChangePolicy(t, `{"unknownAuthorPolicy": "RequireExtraApproval"}`)
		promote(t, s, "alice", "bob", "carol")
	})
}
