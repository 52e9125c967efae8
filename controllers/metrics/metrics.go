// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package metrics lists the Prometheus metrics of the operator and of the webhook. Each metric
// is defined in the package that measures it. docs/observability.md is generated from this list.
package metrics

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/countersign/countersign/controllers/admission"
	"github.com/countersign/countersign/controllers/checks"
	"github.com/countersign/countersign/controllers/notify"
	"github.com/countersign/countersign/controllers/selftest"
	"github.com/countersign/countersign/controllers/telemetry"
	"github.com/prometheus/client_golang/prometheus"
)

// Operator returns the metrics of the operator.
func Operator() []prometheus.Collector {
	return slices.Concat(telemetry.Collectors(), selftest.Collectors(), checks.Collectors(), notify.Collectors())
}

// Webhook returns the metrics of the admission webhook.
func Webhook() []prometheus.Collector { return admission.Collectors() }

// Version returns the version of the program.
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return "unknown"
}

// Build returns a metric with the version and the Git commit of the program.
func Build() prometheus.Collector {
	commit := "unknown"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				commit = s.Value
			}
		}
	}
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "countersign_build_info",
		Help:        "Always 1. The labels show the version of the process. If the operator and the webhook have different versions, all promotions are stopped: upgrade both to the same version.",
		ConstLabels: prometheus.Labels{"version": Version(), "commit": commit, "go": runtime.Version()},
	}, func() float64 { return 1 })
}

// Register registers metrics. A process that is both operator and webhook can register the same
// metric twice.
func Register(registry prometheus.Registerer, collectors ...prometheus.Collector) error {
	for _, c := range collectors {
		err := registry.Register(c)
		if already := (prometheus.AlreadyRegisteredError{}); err != nil && !errors.As(err, &already) {
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	return nil
}
