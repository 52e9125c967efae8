// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
)

// TestAdviceForUnknownAuthors does what the status says, and expects that people can then promote the change.
func TestAdviceForUnknownAuthors(t *testing.T) {
	sharedPool.join(t)
	denyUnknownAuthors := func(t *testing.T, s *shop) {
		s.addThirdApprover(t)
		s.changePolicy(t, `{"unknownAuthorPolicy": "Deny"}`)
		s.awaitValid(t, "True", "")
	}
	promote := func(t *testing.T, s *shop, approvers ...string) {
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
		s := openShop(t)
		denyUnknownAuthors(t, s)
		s.allow(t, s.Namespace, "edit", "group:developers")
		s.remove(t, "dev", "services", shopName)
		s.Apply(t, "bot", s.serviceInGit(t))
		s.Apply(t, "bot", s.manifest(t, "v1"))
		s.awaitApproved(t, v1alpha2.ReasonAuthorsUnknown,
			"the role countersign-release-owner has to delete the Release and each object that this author wrote. Then create them again")

		s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
		s.remove(t, "dev", "releases", shopName)
		s.remove(t, "dev", "services", shopName)
		s.Apply(t, "dev", s.serviceInGit(t))
		s.Apply(t, "dev", s.manifest(t, "v1"))
		promote(t, s, "alice", "bob")
	})
	t.Run("a person applies the active revision first", func(t *testing.T) {
		s := openShop(t)
		denyUnknownAuthors(t, s)
		s.Promote(t, "v1")
		s.AwaitStable(t)
		s.Apply(t, "bot", s.manifest(t, "v2"))
		s.awaitApproved(t, v1alpha2.ReasonAuthorsUnknown, "apply the active revision, wait until the Release has no candidate")

		s.Apply(t, "dev", s.manifest(t, "v1"))
		s.awaitApproved(t, v1alpha2.ReasonNoCandidate)
		s.Apply(t, "dev", s.manifest(t, "v2"))
		promote(t, s, "alice", "bob", "carol") // The change repeats one whose author is unknown.
	})
	t.Run("the policy allows an extra approval", func(t *testing.T) {
		s := openShop(t)
		denyUnknownAuthors(t, s)
		s.Apply(t, "bot", s.manifest(t, "v1"))
		s.awaitApproved(t, v1alpha2.ReasonAuthorsUnknown, "set unknownAuthorPolicy to RequireExtraApproval")

		s.changePolicy(t, `{"unknownAuthorPolicy": "RequireExtraApproval"}`)
		promote(t, s, "alice", "bob", "carol")
	})
}
