// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package smoke tests Countersign with real containers: promotion and rollback under load, Helm, several workloads, Jobs,
// ConfigMap snapshots, autoscaling and restarts. By default, it starts a local cluster with one node, and before it
// one with two nodes for the tests that need DNS. That needs root on Linux:
//
//	make test-e2e
//	make test-e2e RUN=TestPromotionAndRollback
//
// It can also use any disposable cluster whose nodes have the CPU architecture of this machine. That needs kubectl on the PATH:
//
//	export COUNTERSIGN_E2E_DISPOSABLE=true
//	export COUNTERSIGN_E2E_KUBECONFIG=/path/to/kubeconfig
//	export COUNTERSIGN_E2E_LOAD_IMAGE="kind load image-archive"
//	make test-e2e
//
// The tests of a cluster share one installation. Each uses its own namespace, and names its cluster-scoped objects after it. A test that
// depends on the local cluster calls framework.RequireLocal.
package smoke
