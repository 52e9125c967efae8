// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package approval decides whether people have approved a candidate. Its input is the policies,
// the votes, the authors of the change and the time. Its output is a Verdict that explains each
// vote:
//
//	verdict := approval.Evaluate(policies, subject, votes, now)
//	if verdict.Outcome == approval.Approved {
//		// promote the candidate
//	}
//
// A policy has rules, and each rule has seats. An approval fills a seat if its voter matches the
// rule and is not an author. Each person fills one seat only. The quorum is met when every seat is
// filled.
//
// Policies add up. A policy without rules has no seats and approves nothing, so a freeze or a
// requirement for all namespaces needs no approvers.
//
// The digest does not cover the policies, because their owners are trusted. Each call judges the
// votes by the policies that it gets, also if people voted under other ones.
//
// A rule can also accept code reviews. The reviewers of one change then take the place of voters, and the same matching
// has to fill the seats for each change. So one person fills one seat, and two colleagues can review each other's changes.
//
// No program can name the author of a change, because the API server authenticates only the program.
// People could otherwise make it name another person, and approve their own change. So a change by a
// program has an unknown author, unless attested manifests name its authors.
//
// The reconciler, the admission webhook and the kubectl plugin all call this package, so they
// always agree. Its functions read no clock and no API object. The order of policies, rules and
// votes does not matter. Empty or missing input never causes an approval.
package approval
