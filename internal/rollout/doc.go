// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollout decides what the operator does for a Release. Decide takes a world.World, the state of the
// cluster, and returns an effect.Decision: the new status, and the writes that follow from it. It reads and
// writes nothing itself, so tests and the simulation need no cluster.
//
// Decide calls seven stages: traffic, serving, candidate, gate, verification, retention and status. Each stage is a package, and
// imports only the stages before it. Each field of the status belongs to one stage, which sets it in its method
// FillStatus.
//
// The state of each stage has the fields in and out. So a reader can tell what a line does:
//
//	c.in.Replicas()      // queries the World
//	c.DesiredReplicas()  // queries the stage
//	c.out.Scale(...)     // adds a write to the decision
//
// This is the lifecycle of a revision:
//
//	Preparing -> Testing -> AwaitingApproval -> Promoting -> Observing -> Stable
//	    |           |              |                            |
//	    +-> Failed <+     Rejected, Aborted       RolledBack <- RollingBack
package rollout
