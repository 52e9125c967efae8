// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package web tests the web UI against a real API server with simulated nodes, the operator and the webhook. Two replicas of
// countersign-web run behind a round-robin proxy, and users sign in at the OIDC issuer of hack/cluster.
//
//	make test-e2e SUITE=web                    # also writes screenshots to dist/screenshots
//	make test-e2e SUITE=web RUN=^TestSecurity  # login, sessions and forged requests
//	go -C test test ./e2e/web -run=NONE -bench=. -benchtime=1x
//
// The first test that opens a browser installs Chromium and some npm packages. Tests with the prefix TestSecurity must need
// neither, because CI runs them. All tests run serially, because some of them change the ID tokens of the shared issuer.
package web
