// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package installation tests the lifecycle of Countersign itself, on a real node and under load: a Helm installation of the
// previous version, an upgrade to this checkout, a crash of the leader, an accidental uninstallation, and a complete removal.
// Another test upgrades Releases of 0.5.0 that depend on its defaults, and a third installs it with watchNamespaces.
// A fourth follows the uninstallation guide, and then upgrades the applications with Helm. Two more install the
// files of make dist outside the checkout.
//
//	make test-e2e SUITE=upgrades/installation
//	make test-e2e SUITE=upgrades/installation RUN=Lifecycle FLAGS=-from=ec4d4d25   # version 0.4.0
//
// It needs root on Linux.
package installation
