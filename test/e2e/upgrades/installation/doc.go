// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package installation tests the lifecycle of Countersign itself, on a real node and under load: a Helm installation of the
// last commit, an upgrade to this checkout, a crash of the leader, an accidental uninstallation, and a complete removal.
// Another test upgrades Releases of 0.5.0 that depend on its defaults, and a third installs it with watchNamespaces.
// A fourth follows the uninstallation guide, and then upgrades the applications with Helm.
//
//	make test-e2e SUITE=upgrades/installation
//	make test-e2e SUITE=upgrades/installation FLAGS=-from=HEAD~10
//
// It needs root on Linux.
package installation
