// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package controllers has no code. Its subpackages register with the controller-runtime manager:
//
//	manager         flags and wiring; it is the only package that imports all others
//	release         reconciles Releases: read, decide, commit, act
//	releaseindex    tells the admission policies which namespaces and objects to protect
//	approvalpolicy  reports whether each ApprovalPolicy is valid
//	audit           stores AuditRecords, and uploads them to a bucket
//	selftest        verifies that the admission policies and the webhook are enforced
//	signingkey      creates and rotates the keys that sign approvals
//	webhook         signs authors and approvals at admission
//
// The controllers read and write. Their decisions are pure functions in internal/; start with internal/rollout.
package controllers
