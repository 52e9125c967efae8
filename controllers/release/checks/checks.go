// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package checks runs the checks of Releases in the background. The reconciler declares which
// checks should run:
//
//	runner.Sync(release, runs)        // starts new checks, and stops all others
//	results := runner.Results(release)
//
// When a result changes, the runner triggers a reconcile. Each result belongs to one digest and one
// round, so a result of an earlier revision never counts for a new one.
//
// The rounds of the two colors are not in step. So before a result allows a rollback, the Prober repeats the checks of
// the other color. Otherwise a fault of both would look like a fault of one.
//
// A query first asks whether Prometheus has data about the tested Pods. Otherwise, "or vector(0)" would give a result without
// an observation. A check reads its address and its login from the current CheckTemplate. So no revision stores a credential,
// and a new login never goes to an old address.
package checks

import (
	"time"

	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/types"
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
	// Since returns since when the Runner works without a break.
	Since() time.Time
}
