// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import "github.com/prometheus/client_golang/prometheus"

// Reasons why a notification was dropped.
const (
	dropFull    = "full"
	dropExpired = "expired"
	dropRefused = "refused"
	dropGone    = "gone"
	dropStopped = "stopped"
)

var (
	sent = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "countersign_notifications_sent_total",
		Help: "Notifications and chat messages that their endpoint accepted. " +
			"If it stays at 0, look at countersign_notifications_dropped_total.",
	})
	failed = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "countersign_notification_failures_total",
		Help: "Failed attempts to send a notification. The operator retries them. If the number keeps growing, check the endpoint.",
	})
	dropped = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "countersign_notifications_dropped_total",
		Help: "Notifications that were not delivered. Reasons: the queue was full (full), the retries took too long (expired), the " +
			"endpoint rejected them (`refused`, `gone`), or the operator stopped (stopped). The operator's log lists them. To see their " +
			"events: kubectl get events",
	}, []string{"reason"})
	waiting = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "countersign_notifications_waiting",
		Help: "Queued notifications. If the number keeps growing, check the endpoint in --notify-url, and the chat channels.",
	})
)

// Collectors returns the metrics of the notifications.
func Collectors() []prometheus.Collector {
	for _, reason := range []string{dropFull, dropExpired, dropRefused, dropGone, dropStopped} {
		dropped.WithLabelValues(reason) // Prometheus then sees the first event as an increase
	}
	return []prometheus.Collector{sent, failed, dropped, waiting}
}
