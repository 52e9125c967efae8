// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	audited "github.com/countersign/countersign/internal/approval/record"
)

var gitAccounts = map[string]string{dana.name: "github:dana#1", dave.name: "github:dave#2"}

// gitCommit is a commit of the repository with the manifests. Only the simulations of TestCodeReviews have any.
type gitCommit struct {
	spec *v1alpha2.ReleaseSpec
	// reviewer is empty for a direct push.
	author, reviewer string
}

// codeReviewers checks I6 for code reviews. If a revision is a later commit than the active one, and another person has
// reviewed each commit since then, it returns their Git accounts. Such a person may have written one of the other commits.
func (o *oracle) codeReviewers(active, digest string) (accounts []string) {
	position := func(digest string) int {
		return slices.IndexFunc(o.commitsInGit, func(c gitCommit) bool { return contentOf(*c.spec) == o.offered[digest].content })
	}
	from, to := position(active), position(digest)
	if from < 0 || to <= from || o.returned[digest] {
		return nil
	}
	for _, c := range o.commitsInGit[from+1 : to+1] {
		if c.reviewer == "" || c.reviewer == c.author {
			return nil
		}
		accounts = append(accounts, gitAccounts[c.reviewer])
	}
	return accounts
}

func (o *oracle) codeReviewed(active, digest string) bool {
	return o.codeReviewers(active, digest) != nil
}

// approvalsByReview returns how many of the required approvals the code reviews replace. Only the rules that the evidence
// names count, and only if their policy accepts code reviews.
func (o *oracle) approvalsByReview(sw *audited.Switch, policies []*v1alpha2.ApprovalPolicy) (required int) {
	if len(sw.Evidence.Attestations) == 0 || !o.codeReviewed(sw.From, sw.To) {
		return 0
	}
	for _, p := range policies {
		for _, rule := range p.Spec.Rules {
			if rule.CodeReviews != nil && slices.Contains(sw.Evidence.Reviewed, p.Name+"/"+rule.Name) {
				required += int(rule.RequiredApprovals)
			}
		}
	}
	return required
}
