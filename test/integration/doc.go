// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package integration tests the schemas, the admission policies and the operator on a real
// kube-apiserver with etcd. It contains only tests.
//
//	go -C hack test ./test/apiserver/
//	go -C hack test ./test/apiserver/ -run '^$' -bench VoteToSwitch
//
// The first run builds Kubernetes, which takes about 13 minutes on two cores. The tests share two
// control planes, which start when a test first needs them. Control plane policies has only the
// schemas, roles and policies. It has no webhook, so every refusal comes from the API server
// itself. Control plane whole also has the operator and the webhook as processes, the controllers
// of Kubernetes and simulated nodes.
//
// make test runs the tests that hack/test.sh names. make test-all runs all tests in two processes, with
// -args -operator=yes and -operator=no. A test of control plane whole that stays in its namespace
// begins with together(t), and runs in parallel with others.
package integration
