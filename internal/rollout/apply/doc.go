// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package apply handles non-atomic applies: Helm, Argo CD and Flux write the objects of one change sequentially. Nothing
// marks the last write of such an apply. So this package answers two questions, and no other package has a timer for them:
//
//	What does the newest revision consist of?  Choose, in choose.go
//	Until when can more writes follow?         timers.go
//
// Both answers are pure functions of a World. Some reads depend on the newest revision, so package observe calls Choose in the
// middle of its reads.
package apply
