// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package integration tests the CRDs, the admission policies and the operator on a real kube-apiserver. It needs no root.
//
//	make test-integration
//	go -C test test ./integration -run TestBreakGlass
//	go -C test test ./integration -run '^$' -bench VoteToSwitch
//
// A test begins by joining one of three pools, whose control planes start on first use:
//
//   - policyPool has only the CRDs, the roles and the admission policies, so every denial comes from the API server itself.
//   - sharedPool also has the operator and the webhook as processes, the controllers of Kubernetes, and simulated nodes.
//     Several tests use it at the same time, each in its own namespace.
//   - exclusivePool has the same, for one test at a time. That test can stop the operator or delete a policy.
//
// The pools limit the parallelism, so leave -parallel unset. The duration that go test reports includes the wait for a
// pool. Each test logs its duration without that wait.
//
// $COUNTERSIGN_KUBERNETES selects the release: oldest, packaged or newest. If $COUNTERSIGN_RACE is set, the operator and
// the webhook run with the race detector.
package integration
