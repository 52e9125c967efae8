// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package charts installs and upgrades unedited Helm charts with Countersign, and compares each result with plain Kubernetes.
//
// Each chart gets two namespaces on a real API server with simulated nodes. One has a policy, and the Release that kubectl
// countersign init writes. The other, its twin, has no Countersign. The test renders the chart to find changes, makes each
// change with Helm in both namespaces, and approves it. judges_test.go says what must hold, and known_failures_test.go lists
// the product's known defects. A finding is final: no change is retried.
//
//	make test-e2e SUITE=charts
//	make test-e2e SUITE=charts RUN=TestCharts/recreate/other_ports
//	make test-e2e SUITE=charts FLAGS=-dir=../my-charts
//	go -C test test ./e2e/charts -v -run TestCharts -plan
//
// chart_test.go describes the layout of a directory of charts. The operator connects to the simulated Pods, so the test runs in
// its own network namespace, which needs root on Linux. With -short, only the judges' unit tests run.
package charts
