// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package rollout decides what the operator does for a Release. Decide reads a World, the state of the
// cluster, and returns the new status with the writes that follow from it:
//
//	World -> inspection -> traffic -> serving -> candidate -> gate -> traffic -> upkeep -> Decision
//
// A revision takes this way. In each decision, each stage takes one step:
//
//	candidate: deploy to the idle color, test      gate: count votes
//	traffic:   switch the Services to it           serving: observe it, and roll back if it fails
//
// A stage reads the stages before it. It owns some fields of the status (see plan.status) and has
// its own list of actions, so no stage can undo what another one did. Other stages ask traffic for
// a switch, and only traffic starts one.
package rollout
