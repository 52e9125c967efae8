// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package apply deals with the fact that Helm and the GitOps tools write one change as many objects, one after another. Nothing
// marks the last write of such an apply. So this package answers two questions, and no other package has a timer for them:
//
//	What does the newest revision consist of?  Choose, in choose.go
//	Until when can more writes follow?         timers.go
//
// Both answers are pure functions of a World. Some reads depend on the newest revision, so package observe calls Choose in the
// middle of its reads.
package apply
