// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/audit"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/controllers/releaseindex"
	"github.com/countersign/countersign/controllers/selftest"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/telemetry"
	"github.com/countersign/countersign/internal/telemetry/notify"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// labelLimit is higher than the number of labels of any metric.
const labelLimit = 6

func metricTables() (string, error) {
	operator, err := families(operatorMetrics())
	if err != nil {
		return "", err
	}
	webhook, err := families(webhook.Collectors())
	if err != nil {
		return "", err
	}
	both, err := families([]prometheus.Collector{telemetry.BuildInfo()})
	if err != nil {
		return "", err
	}
	var w strings.Builder
	for _, part := range []struct {
		title    string
		families []*dto.MetricFamily
	}{{"Metrics of the operator", operator}, {"Metrics of the webhook", webhook}, {"Metrics of both", both}} {
		fmt.Fprintf(&w, "\n### %s\n\n| Metric | Type | Labels | Meaning |\n|---|---|---|---|\n", part.title)
		for _, f := range part.families {
			metricType := strings.ToLower(f.GetType().String())
			fmt.Fprintf(&w, "| `%s` | %s | %s | %s |\n", f.GetName(), metricType, labels(f), summarize(f.GetHelp()))
		}
	}
	return w.String(), nil
}

func operatorMetrics() []prometheus.Collector {
	return slices.Concat(telemetry.Collectors(), selftest.Collectors(), releaseindex.Collectors(), checks.Collectors(), notify.Collectors(), audit.Collectors())
}

// families returns the metrics in the order of their names, each with one series.
func families(collectors []prometheus.Collector) ([]*dto.MetricFamily, error) {
	registry := prometheus.NewRegistry()
	for _, c := range collectors {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
		if err := populate(c); err != nil {
			return nil, err
		}
	}
	return registry.Gather()
}

// populate creates a series, because a metric with labels has no description without one.
func populate(c prometheus.Collector) error {
	var with func(...string) error
	switch vec := c.(type) {
	case *prometheus.CounterVec:
		with = func(values ...string) error { _, err := vec.GetMetricWithLabelValues(values...); return err }
	case *prometheus.GaugeVec:
		with = func(values ...string) error { _, err := vec.GetMetricWithLabelValues(values...); return err }
	case *prometheus.HistogramVec:
		with = func(values ...string) error { _, err := vec.GetMetricWithLabelValues(values...); return err }
	default:
		return nil
	}
	var err error
	for n := range labelLimit {
		if err = with(make([]string, n)...); err == nil {
			return nil
		}
	}
	return fmt.Errorf("a metric has more than %d labels: %w", labelLimit-1, err)
}

func labels(f *dto.MetricFamily) string {
	var names []string
	for _, pair := range f.GetMetric()[0].GetLabel() {
		names = append(names, "`"+pair.GetName()+"`")
	}
	return strings.Join(names, ", ")
}
