// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package web tests the web pages against a real API server with simulated nodes, the operator and
// the webhook. Two processes of countersign-web take turns behind a proxy, as in a Deployment. People
// sign in at the issuer of hack/cluster.
//
//	make test ONLY=web   # also installs Chromium and axe-core, and writes screenshots to dist/screenshots
//
// Without test/e2e/web/test.sh, the tests that need a browser are skipped.
package web
