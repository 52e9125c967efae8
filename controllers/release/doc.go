// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package release reconciles Releases. Each reconcile takes the same steps:
//
//	read     package observe reads the cluster into a World
//	decide   rollout.Decide returns the new status and the writes
//	confirm  before traffic enters a color, the operator asks the API server, and decides again
//	commit   the status records the decision
//	act      package act changes Deployments, Services and other objects
//	report   a Reporter sends events and metrics
//
// Package checks runs the checks meanwhile, and package caches limits what the operator keeps in memory.
//
// Releases wait in a priority queue, with possible rollbacks first (priority.go). Each namespace has a limited
// number of workers (queue.go).
//
// This is one promotion from blue to green. The switch is in the status before any Service
// changes, so a new leader can complete it:
//
//	spec changes   green is ready   votes      status.switch   Services    endpoints
//	     |         and tested       |  |       is written      select      follow
//	     |              |           |  |            |          green          |
//	-----+--------------+-----------+--+------------+------------+------------+---> time
//	     blue serves traffic ................................... | green serves traffic
package release
