// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package harness has the control planes, users and applications that several packages of integration tests share. A helper that
// only one package needs belongs in that package.
//
// A test begins by joining one of three pools, whose control planes start on first use:
//
//   - [PolicyPool] has only the CRDs, the roles and the admission policies, so every denial comes from the API server itself.
//   - [SharedPool] also has the operator and the webhook as processes, the controllers of Kubernetes, and simulated nodes.
//     Several tests use it at the same time, each in its own namespace.
//   - [ExclusivePool] has the same, for one test at a time. That test can stop the operator or delete a policy.
//
// The pools limit the parallelism, so leave -parallel unset. The duration that go test reports includes the wait for a
// pool. Each test logs its duration without that wait.
package harness
