// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import "io"

// RunNested is [testing.T.Run] for a command. It runs the cleanups of body before it returns, so that a loop can start a new
// cluster in each iteration. If body fails or skips, parent fails immediately.
func RunNested(parent T, name string, body func(T)) {
	s := nestedScope{scope: &scope{name: parent.Name() + "/" + name}, parent: parent}
	completed := s.call(func() { body(s) })
	s.close()
	if !completed || s.Failed() {
		parent.Fatalf("%s failed", name)
	}
}

// nestedScope has its own cleanups, and its parent's log.
type nestedScope struct {
	*scope
	parent T
}

func (s nestedScope) Output() io.Writer               { return s.parent.Output() }
func (s nestedScope) Logf(format string, args ...any) { s.parent.Logf(format, args...) }
