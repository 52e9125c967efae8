// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"slices"
	"sync"
)

// Warnings collects the API server's warnings.
type Warnings struct {
	mu    sync.Mutex
	texts []string
}

func (w *Warnings) HandleWarningHeader(_ int, _, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.texts = append(w.texts, text)
}

func (w *Warnings) All() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.texts)
}

// HeardWarnings collects what kubectl would print.
type HeardWarnings struct {
	sync.Mutex
	Lines []string
}

func (h *HeardWarnings) HandleWarningHeader(_ int, _, line string) {
	h.Lock()
	defer h.Unlock()
	h.Lines = append(h.Lines, line)
}
