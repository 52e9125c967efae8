// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"runtime"
	"runtime/debug"

	"github.com/prometheus/client_golang/prometheus"
)

// build returns the version and the Git commit of the program.
func build() (version, commit string) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown", "unknown"
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			return info.Main.Version, s.Value
		}
	}
	return info.Main.Version, "unknown"
}

// Version returns the version of the program.
func Version() string {
	version, _ := build()
	return version
}

// BuildInfo returns the metric with the version, which both the operator and the webhook serve.
func BuildInfo() prometheus.Collector {
	version, commit := build()
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "countersign_build_info",
		Help:        "Always 1. The labels show the version of the process. If the operator and the webhook have different versions, all promotions are stopped: upgrade both to the same version.",
		ConstLabels: prometheus.Labels{"version": version, "commit": commit, "go": runtime.Version()},
	}, func() float64 { return 1 })
}
