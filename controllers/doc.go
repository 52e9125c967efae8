// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package controllers only holds this map of the operator and the webhook. An arrow means "imports", and
// .golangci.yml allows no others.
//
//	release    the reconciler: read, decide, commit, act           -> rules, process
//	admission  everything that makes the API server refuse or sign -> rules, process, config
//	audit      the chain of records, its bound and its bucket      -> rules, process
//	telemetry  events, metrics, traces and notifications           -> rules
//	rules      pure: everything that can allow a switch
//	process    ports, certificates and limits; it knows no Release
//
// Start with rules/rollout, which decides each step of a release.
package controllers
