// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package upgrades applies random sequences of changes to a chart, and compares each result with plain Kubernetes.
//
// Each seed has two namespaces on a real API server with Kubernetes' controllers. In one, the chart has a Release. The other,
// its twin, has no Countersign, and gets only the approved changes. The nodes are simulated, so the test needs no root. A seed
// uses Helm 3, Helm 4, or individual writes in a random order. A failure is final: no seed is retried.
//
//	make test-e2e SUITE=upgrades RUN=TestRandomUpgrades
//	make test-e2e SUITE=upgrades RUN=TestRandomUpgrades/seed-029
//	COUNTERSIGN_UPGRADES_SEEDS=1-100 make test-e2e SUITE=upgrades RUN=TestRandomUpgrades
//
// These environment variables configure the test:
//
//	COUNTERSIGN_UPGRADES_SEEDS    seeds and ranges, separated by commas (default 1-7,29)
//	COUNTERSIGN_UPGRADES_CHANGES  number of changes per seed (default 15)
//	COUNTERSIGN_UPGRADES_SHRINK   if set, search for a shorter sequence with the same kind of failure
package upgrades
