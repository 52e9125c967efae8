// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package view turns cluster objects into human-readable reports. Each report prints as text, JSON or YAML. For
// example, ReportOf(world).Text(style) is the output of kubectl countersign status.
//
// A Report has the state of a Release and what the user can do. The plugin and the web UI show the same
// Report, so they cannot disagree.
//
// A Diff shows approvers what the candidate changes. People can edit the spec while an approver reads, so a Diff
// takes its content only from the stored revision, whose hash is the digest.
//
// The package reads no cluster, no clock and no terminal, so its tests need none of them. It judges votes with
// package approval, as the operator does.
package view
