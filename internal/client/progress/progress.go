// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package progress tells a person that a silent command is still at work:
//
//	meter := &progress.Meter{}
//	go meter.Report(ctx, os.Stderr)
//	ctx = meter.In(ctx)
//	…
//	progress.Count(ctx, "verified record", 256)
//
// It prints whole lines, because a login helper can use the same terminal.
package progress

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/internal/text/wording"
)

// period is how long a command may be silent.
const period = 2 * time.Second

// Meter counts the work of one command. The zero value is ready to use.
type Meter struct {
	mu     sync.Mutex
	counts map[string]int
	// hasAdvanced and hasPrinted are about the current period.
	hasAdvanced, hasPrinted bool
}

type meterKey struct{}

// In returns a context whose work the Meter counts.
func (m *Meter) In(ctx context.Context) context.Context { return context.WithValue(ctx, meterKey{}, m) }

// Count notes n finished units of work. unit is a noun in the singular. Without a Meter, it does nothing.
func Count(ctx context.Context, unit string, n int) {
	m, isMetered := ctx.Value(meterKey{}).(*Meter)
	if !isMetered {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.counts == nil {
		m.counts = map[string]int{}
	}
	m.counts[unit] += n
	m.hasAdvanced = true
}

// Report prints a line after each silent period in which the work has advanced, until ctx ends. So a question gets no line after it.
// The first silent period always gets one, because a request can hang.
func (m *Meter) Report(ctx context.Context, out io.Writer) {
	for isFirst := true; ; isFirst = false {
		select {
		case <-ctx.Done():
			return
		case <-time.After(period):
		}
		m.mu.Lock()
		if !m.hasPrinted && (isFirst || m.hasAdvanced) {
			_, _ = fmt.Fprintln(out, m.describe())
		}
		m.hasAdvanced = false
		m.hasPrinted = false
		m.mu.Unlock()
	}
}

func (m *Meter) describe() string {
	var done []string
	for _, unit := range slices.Sorted(maps.Keys(m.counts)) {
		done = append(done, wording.Plural(m.counts[unit], unit))
	}
	if len(done) == 0 {
		return "Still working."
	}
	return "Still working, after " + strings.Join(done, " and ") + "."
}

// Watch returns a stream whose output ends a silent period.
func (m *Meter) Watch(stream io.Writer) io.Writer { return watchedStream{m, stream} }

type watchedStream struct {
	meter *Meter
	io.Writer
}

func (s watchedStream) Write(data []byte) (int, error) {
	s.meter.mu.Lock()
	defer s.meter.mu.Unlock()
	s.meter.hasPrinted = true
	return s.Writer.Write(data)
}

// CountRequests wraps the transport of a client.
func CountRequests(next http.RoundTripper) http.RoundTripper { return transport{next} }

type transport struct{ next http.RoundTripper }

func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	defer Count(request.Context(), "request", 1)
	return t.next.RoundTrip(request)
}

// WrappedRoundTripper lets client-go close the idle connections of the underlying transport.
func (t transport) WrappedRoundTripper() http.RoundTripper { return t.next }
