// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package framework is what all test suites, the demo and the benchmarks use to drive Countersign. It starts a cluster,
// installs this checkout, builds and applies Releases, approves them, waits for their status, and sends load.
//
//	var cluster = framework.Share(func(t framework.T) *framework.Cluster {
//		c := framework.StartCluster(t, framework.ClusterOptions{Name: "example"})
//		c.Install(t, framework.InstallOptions{})
//		return c
//	})
//
//	func TestMain(m *testing.M) { framework.Main(m) }
//
//	func TestPromotionLosesNoRequest(t *testing.T) {
//		app := cluster(t).NewApp(t, framework.AppOptions{})
//		app.Promote(t, "v1")
//		app.AwaitStable(t)
//		load := app.StartLoad(t, framework.LoadOptions{})
//		app.Promote(t, "v2")
//		load.ExpectNoErrors(t)
//	}
//
// A function that takes a [T] fails the test on any error. Its variant with the prefix Try returns the error instead, for
// tests that expect a denial. A failed test saves the state of its namespace in [ArtifactDir].
//
// With -short, every test that needs a cluster is skipped.
package framework
