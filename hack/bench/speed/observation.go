// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/hack/bench/stand"
	"github.com/countersign/countersign/hack/test/e2e/story"
)

const (
	// observation is the default of observationSeconds.
	observation = 600 * time.Second
	// firstCheckpoint is when the operator first writes the observed time into the status. A contender without
	// checkpoints is measured for as long.
	firstCheckpoint = observation / 2
)

// sample is the usage of the processes at one moment.
type sample struct {
	at   time.Time
	used []stand.Usage
}

// observation measures the first part of the observation, and scales its costs to the whole. That part ends when each
// application has a checkpoint. The statuses say how many seconds these checkpoints cover, so the result stays
// correct if the operator writes them more or less often.
func (m *meter) observation(ctx context.Context, apps []app, promotion time.Time) error {
	ctx, cancel := context.WithTimeoutCause(ctx, observation+time.Minute, fmt.Errorf("%s: not every application has a checkpoint", observed))
	defer cancel()
	fmt.Fprintf(m.stand.Progress, "  observing until about %s\n", promotion.Add(firstCheckpoint).Format(time.TimeOnly))
	if err := m.calm(ctx, aftermath); err != nil {
		return err
	}
	began := time.Now()
	done := func() bool { return time.Since(promotion) > firstCheckpoint && time.Since(began) > time.Minute }
	covered := func() float64 { return float64(len(apps)) * time.Since(began).Seconds() }
	if m.observed != nil {
		m.board.expect(counted, apps)
		before := m.observed.Load()
		done = func() bool { _, left := m.board.seen(); return left == 0 }
		covered = func() float64 { return float64(m.observed.Load() - before) }
	}
	samples, err := m.sampleUntil(ctx, done)
	if err != nil {
		return err
	}
	each := observation.Seconds() / covered()
	sent, err := m.requests(began)
	m.figures.observe(samples, sent, each)
	return err
}

// sampleUntil reads the usage each second. After done returns true, it reads once more, for the work that follows.
func (m *meter) sampleUntil(ctx context.Context, done func() bool) (samples []sample, err error) {
	for last := false; ; {
		used, err := m.usage()
		if samples = append(samples, sample{time.Now(), used}); err != nil || last {
			return samples, err
		}
		if last = done(); pause(ctx, time.Second) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// observe adds the costs of an observation, multiplied by each. An idle API server uses more CPU in these minutes than
// all checkpoints do, and that share does not grow with the applications. So only the seconds with a request about
// an application count, less the mean of the other seconds. The other seconds and requests have rows of their own.
func (f figures) observe(samples []sample, sent []story.Request, each float64) {
	first, last := samples[0], samples[len(samples)-1]
	f[row{observed, requests}] = 0
	var work []story.Request
	for _, r := range sent {
		if strings.HasPrefix(r.Namespace, stand.Namespaces) {
			work = append(work, r)
			f.count(observed, r, each)
		} else {
			f[row{idle, idleRequests}] += 1 / last.at.Sub(first.at).Minutes()
		}
	}
	busy, busyCPU := time.Duration(0), make([]time.Duration, len(first.used))
	for i, to := range samples[1:] {
		from := samples[i]
		if slices.ContainsFunc(work, func(r story.Request) bool {
			return r.Received.Add(-margin).Before(to.at) && r.Done.Add(margin).After(from.at)
		}) {
			busy += to.at.Sub(from.at)
			for p := range busyCPU {
				busyCPU[p] += to.used[p].CPU - from.used[p].CPU
			}
		}
	}
	quiet := last.at.Sub(first.at) - busy
	for p := range busyCPU {
		inMinute := ms(last.used[p].CPU-first.used[p].CPU-busyCPU[p]) / max(quiet, time.Second).Minutes()
		f[row{idle, idleCPURows[p]}] += inMinute
		f[row{observed, cpuRows[p]}] += each * max(0, ms(busyCPU[p])-inMinute*busy.Minutes())
	}
}

// margin covers the decision before a request, and the watch events after it.
const margin = 250 * time.Millisecond

var idleCPURows = []string{idleServerCPU, idleOwnCPU, idleOwnCPU}
