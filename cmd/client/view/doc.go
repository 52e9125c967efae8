// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package view turns objects of the cluster into reports. Each report prints as text, JSON
// or YAML. For example, ReportOf(world).Text(style) is the output of kubectl countersign
// status.
//
// A Report has the state of a Release and what the user can do. The commands status and explain, the page of a
// Release and the inbox all show the same one, so they cannot disagree. A Diff has the content of the candidate. It takes that
// content only from the stored revision, because the spec and its objects can change while the digest stays.
//
// The package reads no cluster, no clock and no terminal, so tests need none. It judges
// votes with package approval, like the operator, and compares revisions with package revision.
package view
