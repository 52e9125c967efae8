// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// gitCommit is a commit of the repository with the manifests. Only the simulations of TestCodeReviews have any.
type gitCommit struct {
	spec *v1alpha1.ReleaseSpec
	// reviewer is empty for a direct push.
	author, reviewer string
}

// codeReviewed checks I6 for code reviews. It reports whether a revision is a later commit than the active one, and another
// person has reviewed each commit since then. That person may have written one of the other commits.
func (o *oracle) codeReviewed(active, digest string) bool {
	position := func(digest string) int {
		return slices.IndexFunc(o.commitsInGit, func(c gitCommit) bool { return contentOf(*c.spec) == o.offered[digest].content })
	}
	from, to := position(active), position(digest)
	return 0 <= from && from < to && !o.returned[digest] &&
		!slices.ContainsFunc(o.commitsInGit[from+1:to+1], func(c gitCommit) bool { return c.reviewer == "" || c.reviewer == c.author })
}
