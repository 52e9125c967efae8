// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package approval decides whether a candidate has its required approvals. Its input is the policies, the
// votes, the authors of the change and the time. Its output is a Verdict that explains each approval and
// rejection:
//
//	verdict := approval.Evaluate(policies, subject, votes, now)
//	if verdict.Outcome == approval.Approved {
//		// promote the candidate
//	}
//
// A policy has rules, and each rule requires a number of approvals.
// For example, a policy that requires one person from qa and one from security has two required
// approvals. An approval counts if the rule accepts its approver, and the approver is not an author. Each
// person counts only once, even if they are in both groups.
//
// A candidate needs every required approval of every policy that covers its namespace. A policy without rules
// approves nothing, but can add a change freeze or a requirement. If a policy changes after people have
// voted, the new policy judges their votes.
//
// A rule can accept code reviews instead of votes. The reviewers then have to give the required approvals for
// each change on its own. So if Alice and Bob review each other's changes, both changes can ship together.
//
// When a controller such as Argo CD applies a change, the API server authenticates only the controller. If the
// controller could name the author, a developer could make it name a colleague, and approve their own change. So
// such a change has an unknown author, unless a pipeline has attested the manifests.
//
// The reconciler, the webhook and the plugin all call this package, so they always agree. Its functions read no
// clock and no cluster. The order of policies, rules and votes does not matter, and missing input never causes
// an approval.
package approval
