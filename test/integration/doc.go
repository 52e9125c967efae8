// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package integration tests the CRDs, the admission policies and the operator on a real kube-apiserver. It needs no root.
//
//	make test-integration
//	go -C test test ./integration/approvals -run TestBreakGlass
//	go -C test test ./integration/installation -run '^$' -bench VoteToSwitch
//
// Each subpackage has the tests of one subject. Package harness has what several of them share.
//
// $COUNTERSIGN_KUBERNETES selects the release: oldest, packaged or newest. If $COUNTERSIGN_RACE is set, the operator and
// the webhook run with the race detector.
package integration
