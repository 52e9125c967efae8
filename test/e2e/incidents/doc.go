// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package incidents tests the rollback policy with real containers. It replays bad versions from public post-mortems, and harmless
// events that must not roll back a good version. It needs root on Linux.
//
//	make test-e2e SUITE=incidents
//	make test-e2e SUITE=incidents RUN=TestIncidents/without-checks
//	make test-e2e SUITE=incidents RUN=TestIncidents//oom
//
// Each incident uses the default probes and thresholds, and the Release that kubectl countersign init writes. It runs without-checks,
// and with-checks: an HTTP check of a real route, and the sample CheckTemplates success-rate and latency. The subtests in the
// group cases cover individual rules.
//
// The run prints a table of outcomes, and saves it as the artifact outcomes.md. A second of errors is one in which a request
// failed, or took more than two seconds. Users send two requests per second.
package incidents
