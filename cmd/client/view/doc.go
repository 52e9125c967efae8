// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package view turns objects of the cluster into reports. Each report prints as text, JSON
// or YAML. For example, StatusOf(world).Text(style) is the output of kubectl countersign
// status.
//
// The package reads no cluster, no clock and no terminal, so tests need none. It judges
// votes with package approval and computes digests with package digest, like the operator.
package view
