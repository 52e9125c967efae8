// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

const (
	// observation is the default of observationSeconds.
	observation = 600 * time.Second
	// firstCheckpoint is when the operator first writes the observed time into the status. A contender without
	// checkpoints is measured for a minute.
	firstCheckpoint = observation / 2
)

// sample is the usage of the processes at one moment.
type sample struct {
	at   time.Time
	used []testbed.Usage
}

// observation measures the first part of the observation, and scales its costs to the whole. That part ends when each
// application has a checkpoint. The statuses say how many seconds these checkpoints cover, so the result stays
// correct if the operator writes them more or less often.
func (m *meter) observation(ctx context.Context, apps []app, promotion time.Time) error {
	ctx, cancel := context.WithTimeoutCause(ctx, observation+time.Minute, fmt.Errorf("%s: not every application has a checkpoint", observed))
	defer cancel()
	fmt.Fprintf(m.testbed.Progress, "  observing until about %s\n", promotion.Add(firstCheckpoint).Format(time.TimeOnly))
	began := time.Now()
	done := func() bool { return time.Since(began) > time.Minute }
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
	scale := weights{checkpoint: observation.Seconds() / covered(), once: 1 / float64(len(apps))}
	sent, err := m.requests(began)
	m.figures.observe(samples, sent, scale)
	if err == nil && m.observed != nil {
		err = m.checkReplacement(ctx, apps, promotion)
	}
	return err
}

// checkReplacement returns an error if the costs lack the replacement of some previous Pods.
func (m *meter) checkReplacement(ctx context.Context, apps []app, promotion time.Time) error {
	var pods corev1.PodList
	if err := m.admin.List(ctx, &pods, client.MatchingLabels{v1alpha2.ColorLabel: string(v1alpha2.Blue)}); err != nil {
		return err
	}
	for _, pod := range pods.Items {
		if pod.CreationTimestamp.Time.Before(promotion) && slices.Contains(apps, app{pod.Namespace, pod.Labels[v1alpha2.ReleaseLabel]}) {
			return fmt.Errorf("%s: the count is incomplete, because Pod %s has not been replaced yet", observed, pod.Name)
		}
	}
	return nil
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

// weights say how often the work in the measured part happens in a whole observation, divided by the number of applications.
type weights struct {
	// checkpoint is for the writes of the status, which repeat.
	checkpoint float64
	// once is for all other work, such as the replacement of the previous Pods.
	once float64
}

func (w weights) of(r framework.Request) float64 {
	if r.Subresource == "status" {
		return w.checkpoint
	}
	return w.once
}

// observe adds the weighted costs of an observation. An idle API server uses more CPU in these minutes than
// all checkpoints do, and that share does not grow with the applications. So only the seconds with a request about
// an application count, less the mean of the other seconds. The other seconds and requests have rows of their own.
func (f figures) observe(samples []sample, sent []framework.Request, weights weights) {
	first, last := samples[0], samples[len(samples)-1]
	f[row{observed, requests}] = 0
	var work []framework.Request
	for _, r := range sent {
		if strings.HasPrefix(r.Namespace, testbed.NamespacePrefix) {
			work = append(work, r)
			f.count(observed, r, weights.of(r))
		} else {
			f[row{idle, idleRequests}] += 1 / last.at.Sub(first.at).Minutes()
		}
	}

	for p := range first.used {
		var quiet, quietCPU time.Duration
		var busyMinutes, busyCPU float64 // both are weighted
		for i, to := range samples[1:] {
			from := samples[i]
			cpu := to.used[p].CPU - from.used[p].CPU
			if weight := weights.between(from.at, to.at, work); weight > 0 {
				busyMinutes += weight * to.at.Sub(from.at).Minutes()
				busyCPU += weight * ms(cpu)
			} else {
				quiet += to.at.Sub(from.at)
				quietCPU += cpu
			}
		}
		inMinute := ms(quietCPU) / max(quiet, time.Second).Minutes()
		f[row{idle, idleCPURows[p]}] += inMinute
		f[row{observed, cpuRows[p]}] += max(0, busyCPU-inMinute*busyMinutes)
	}
}

// between returns the highest weight of the requests in a period, or 0 if there is no request.
func (w weights) between(from, to time.Time, work []framework.Request) (weight float64) {
	for _, r := range work {
		if r.Received.Add(-margin).Before(to) && r.Done.Add(margin).After(from) {
			weight = max(weight, w.of(r))
		}
	}
	return weight
}

// margin covers the decision before a request, and the watch events after it.
const margin = 250 * time.Millisecond

var idleCPURows = []string{idleServerCPU, idleOwnCPU, idleOwnCPU}
