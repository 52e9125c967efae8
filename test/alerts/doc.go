// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package alerts tests the alerts and the dashboard in config/observability, and the queries of checks,
// with Prometheus' own code. It is a separate module, because only these tests need Prometheus.
package alerts
