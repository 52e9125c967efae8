// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/countersign/countersign/api/v1alpha2"
)

var (
	roundsTotal = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "countersign_check_runs_total",
		Help: "Check runs, by result. Jobs are not included. If many runs are inconclusive, fix the check: status.checks of the Release " +
			"says what was missing.",
	}, []string{"kind", "stage", "result"})
	roundDuration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "countersign_check_duration_seconds",
		Help:    "Duration of one check run, across all Pods. If it reaches timeoutSeconds, inspect the endpoint that the check calls.",
		Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
	}, []string{"kind"})
)

// Collectors returns the metrics of the checks.
func Collectors() []prometheus.Collector { return []prometheus.Collector{roundsTotal, roundDuration} }

// measureRound counts a round, unless there were no Pods to check.
func measureRound(run Run, err error, seconds float64) {
	result := "passed"
	switch {
	case errors.Is(err, errNotReady):
		return
	case errors.Is(err, errPodsChanged), isUnclear(err):
		result = "inconclusive"
	case err != nil:
		result = "failed"
	}
	kind := kindOf(run.Check)
	roundsTotal.WithLabelValues(kind, string(run.Stage), result).Inc()
	roundDuration.WithLabelValues(kind).Observe(seconds)
}

func kindOf(c v1alpha2.Check) string {
	switch {
	case c.HTTP != nil:
		return "http"
	case c.TCP != nil:
		return "tcp"
	case c.GRPC != nil:
		return "grpc"
	case c.Prometheus != nil:
		return "prometheus"
	case c.ReadinessProbe:
		return "readinessProbe"
	case c.API != nil:
		return "api"
	}
	return "none"
}
