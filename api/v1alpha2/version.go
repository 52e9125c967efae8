// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

// Version is the version of Countersign: of the operator, the plugin and the chart. It is a constant of the source, so that
// each way to build a commit gives the same binary. docs/reference/stability.md says what an upgrade keeps.
const Version = "v0.6.0"

// VersionAnnotation has the Version of the operator. It is on the ReleaseIndex in ProbeNamespace.
const VersionAnnotation = "countersign.dev/version"
