// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import "github.com/prometheus/client_golang/prometheus"

var (
	passedGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_gate_intact",
		Help: "1 if this part of the approval gate passed its last self-test, 0 if it failed. While any part is at 0, all promotions are " +
			"stopped. The webhook is also at 0 while it does not respond. To restore a part, apply the installation again. Only the " +
			"leader's value is current.",
	}, []string{"guard"})
	verifiedGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_gate_verified_timestamp_seconds",
		Help: "Time when this part of the approval gate last passed its self-test. After 5 minutes without a response, all promotions " +
			"are stopped until the next success: check the API server's load. Only the leader's value is current.",
	}, []string{"guard"})
	stoppedGauge = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "countersign_promotions_stopped",
		Help: "1 while the self-test stops all promotions, 0 otherwise. countersign_gate_intact shows which part of the gate failed. " +
			"Only the leader's value is current.",
	})
)

// Collectors returns the metrics of the self-test.
func Collectors() []prometheus.Collector {
	return []prometheus.Collector{passedGauge, verifiedGauge, stoppedGauge}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
