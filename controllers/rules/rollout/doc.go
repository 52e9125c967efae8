// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollout decides what the operator does for a Release. Decide reads a world.World, the state of the
// cluster, and returns an effect.Decision: the new status, and the writes that follow from it.
//
// Each stage is a package, and imports only earlier ones. ARCHITECTURE.md lists them. A stage owns some fields of the
// status (see its Fill), and each of its calls returns a new value.
//
// This is the life of a revision:
//
//	Preparing -> Testing -> AwaitingApproval -> Switching -> Observing -> Stable
//	    |           |              |                            |
//	    +-----------+--> Halted <--+---------- RollingBack <----+
package rollout
