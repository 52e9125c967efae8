// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package checks runs the checks of Releases that send requests, and the preconditions of policies. A check can take seconds, so it
// runs in the background, and the reconciler only declares which checks should run:
//
//	prober.Sync(release, runs)        // starts new checks, and stops all others
//	results := prober.Results(release)
//
// When a result changes, the Prober triggers a reconcile. Each result names the digest that it is for, so a
// result of an earlier revision never counts for a new revision.
//
// The Prober only reports results. Package health decides what they mean for a rollback.
//
// A query that ends in "or vector(0)" has a result even if Prometheus has never scraped the Pods. So a
// Prometheus check first asks whether there is data about the tested Pods.
//
// A check with a CheckTemplate reads the address and the login of its server from the current CheckTemplate. So
// no revision stores a credential, and the operator never sends a new login to an old address.
//
// The package uses four words. A run is one check of one revision. A target is a Pod that the run checks. A question
// is a function that sends one request to a target. A round asks each target of a run once.
package checks

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Package rollout defines these types, because it decides which checks run.
type (
	Target = world.CheckTarget
	Run    = effect.CheckRun
	Result = world.CheckResult
)

// Runner runs checks in the background.
type Runner interface {
	// Sync starts the given runs of a Release, and stops all others.
	Sync(release types.NamespacedName, runs []Run)
	// Results returns the latest result of each declared run.
	Results(release types.NamespacedName) []Result
	// Forget stops all checks of a Release.
	Forget(release types.NamespacedName)
	// Since returns the time since which the Runner has worked without a break.
	Since() time.Time
}
