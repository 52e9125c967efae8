// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

// readAgain is the delay until the operator reads more ConfigMaps with attestations.
const readAgain = time.Second

// trace records what the attestations say about the candidate. Its contributors only grow.
//
//guard:i6
func (c *State) trace() {
	st := c.Status
	if st == nil || st.RevisionHash != c.in.RevisionHash {
		return
	}
	traced := c.in.TraceProvenance(st, c.serving.Active)
	st.Contributors = traced.Contributors(st.Contributors)
	if c.in.Attestations.Unread > 0 {
		c.out.WakeBy(c.in.Now.Add(readAgain))
		if st.Provenance != nil { // a new leader must not end the Pods of an approved candidate, and the gate waits anyway
			return
		}
	}
	st.Provenance = traced.Brief()
	st.CodeReviews = c.codeReviews()
}

// codeReviews judges the code reviews of the candidate, or returns nil if no rule accepts any. Package provenance
// judges the images and the manifests. The cases here are about everything else that differs from the active revision.
//
//guard:i6
func (c *State) codeReviews() *v1alpha1.CodeReviews {
	if !slices.ContainsFunc(c.in.Policies, approval.Policy.AcceptsReviews) {
		return nil
	}
	st, active, problem := c.Status, c.serving.Active, ""
	vetoed := slices.ContainsFunc(slices.Collect(maps.Values(c.in.Release.Status.Rejected)), func(hash string) bool { return hash != st.RevisionHash })
	switch {
	case active == nil:
		problem = "it is the first promotion"
	case c.in.Spec.Written.Irreversible:
		problem = "it is irreversible"
	case c.RolledBack != nil && c.RolledBack.RevisionHash == st.RevisionHash:
		problem = "this revision was rolled back"
	case vetoed:
		problem = "somebody vetoed an earlier candidate, and this candidate may contain the same changes"
	}
	if problem != "" {
		return &v1alpha1.CodeReviews{Problem: problem}
	}
	reviews := c.in.CodeReviews(st, active, c.RolledBack)
	if len(reviews.Rules) == 0 {
		return reviews
	}
	git := c.in.FromGit(active, approval.TrustedForReviews(c.in.Policies))
	for _, changed := range c.in.ChangedConfig(active) {
		if !git.Has(changed.Kind, changed.Name) {
			return &v1alpha1.CodeReviews{Problem: fmt.Sprintf("%s %s differs from the active revision, and no attested commit has that change", changed.Kind, changed.Name)}
		}
	}
	if unknown := approval.DescribeUnknownAuthor(c.in.ApprovalSubject(st)); unknown != "" {
		return &v1alpha1.CodeReviews{Problem: unknown}
	}
	return reviews
}
