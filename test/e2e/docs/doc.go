// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package docs runs the commands in README.md and docs/ on a real cluster, and compares their output with the pages.
// CONTRIBUTING.md explains how to mark a block of commands. It needs root on Linux.
//
//	make test-e2e SUITE=docs
//	make test-e2e SUITE=docs RUN=TestPages/approvals.md
//	make test-e2e SUITE=docs RUN=TestPages/picture.md FLAGS=-record   # also writes docs/images/release.svg
//
// The commands run in a copy of the checkout. Those of README.md always run first, because they start the cluster.
// The checks of marks and links need no cluster, and also run with -short.
package docs
