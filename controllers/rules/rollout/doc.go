// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollout decides what the operator does for a Release. Decide reads a world.World, the state of the
// cluster, and returns an effect.Decision: the new status, and the writes that follow from it.
//
// Each stage is a package, and imports only those above it. It owns some fields of the status (see its Fill),
// and each of its calls returns a new value:
//
//	traffic    How far did the last switch get? Does the Release own its Services?
//	serving    Is the active revision healthy? What can a rollback restore?
//	candidate  What is the next step for the newest revision?
//	gate       Who approved it, and what else is in the way?
//	upkeep     What can be restored or cleaned up?
//	status     What do people and tools have to know?
//
// This is the life of a revision:
//
//	Preparing -> Testing -> AwaitingApproval -> Switching -> Observing -> Stable
//	    |           |              |                            |
//	    +-----------+--> Halted <--+---------- RollingBack <----+
package rollout
