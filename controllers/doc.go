// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package controllers reconciles Releases. Each reconcile has five steps:
//
//	observe    reads the cluster
//	rollout    decides what to change
//	commit     records the decision in the status of the Release
//	act        changes Deployments, Services and other objects
//	telemetry  reports events and metrics
//
// These are the main packages. The pure ones use no client, clock or log, so that tests can cover
// every case.
//
//	access             asks RBAC who may approve
//	admission          the webhook: records authors, and signs votes
//	approval     pure  decides whether the votes satisfy the policies
//	caches             limits what the operator keeps in memory
//	checks             runs the checks of a Release
//	digest       pure  computes the hash that people approve
//	receipt            signs and verifies the statements of the webhook
//	rollout      pure  decides the next step of a Release
//	selftest           tests that the admission policies still work
//	configcopy   pure  names the copies of ConfigMaps and Secrets
//	speccheck    pure  finds mistakes in the spec of a Release
//
// This is one promotion from blue to green. The switch is in the status before any Service
// changes, so a new leader can complete it:
//
//	spec changes   green is ready   votes      status.switch   Services    endpoints
//	     |         and tested       |  |       is written      select      follow
//	     |              |           |  |            |          green          |
//	-----+--------------+-----------+--+------------+------------+------------+---> time
//	     blue serves traffic ................................... | green serves traffic
package controllers
