// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package release reconciles Releases. Each reconcile runs the same stages:
//
//	read     package observe reads the cluster into a World
//	decide   rollout.Decide returns the new status and the writes
//	confirm  before traffic enters a color, the operator asks the API server, and decides again
//	commit   the operator writes the decision to the status
//	act      package act changes Deployments, Services and other objects
//	report   a Reporter sends events and metrics
//
// Package checks runs the checks meanwhile, and package caches limits what the operator keeps in memory.
//
// Many Releases can change at the same time. Those that may need a rollback come first in the queue
// (priority.go), and a busy namespace cannot keep the others waiting (queue.go).
//
// This is one promotion from blue to green. The operator writes the switch to the status before it changes any
// Service, so a new leader can complete the switch after a crash:
//
//	spec changes   green is ready   votes      status.switch   Services    endpoints
//	     |         and tested       |  |       is written      select      follow
//	     |              |           |  |            |          green          |
//	-----+--------------+-----------+--+------------+------------+------------+---> time
//	     blue serves traffic ................................... | green serves traffic
package release
