// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollout decides what the operator does for a Release. Decide takes a world.World, the state of the
// cluster, and returns an effect.Decision: the new status, and the writes that follow from it. It reads and
// writes nothing itself, so tests and the simulation need no cluster.
//
// Decide calls the stages, each of which is a package. Each field of the status belongs to one stage, which sets it in its method
// FillStatus. The exception is status.active, which several stages compute. Two packages answer the most common questions: colors says
// what runs in blue and in green, and rollback says when the traffic returns to the previous revision.
//
// In all stages, in is the World and out collects the effects. So a reader can tell what a line does:
//
//	in.Replicas()  // queries the World
//	out.Do(...)    // adds a write to the decision
//
// This is the lifecycle of a revision:
//
//	Preparing -> Testing -> AwaitingApproval -> Promoting -> Observing -> Stable
//	    |           |              |                            |
//	    +-> Failed <+     Rejected, Aborted       RolledBack <- RollingBack
package rollout
