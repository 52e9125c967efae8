// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package controllers has no code, only this map of the operator and the webhook. An arrow means "imports", and
// .golangci.yml allows no others.
//
//	release    the reconciler: read, decide, commit, act             -> rules, process
//	admission  the webhook, its keys and the self-test               -> rules, process, config
//	audit      stores the AuditRecords, and uploads them to a bucket -> rules, process
//	telemetry  events, metrics, traces and notifications             -> rules
//	rules      all decisions, as functions without a client or clock
//	process    ports, certificates and limits; it knows no Release
//
// Start with internal/rollout, which decides each step of a release.
package controllers
