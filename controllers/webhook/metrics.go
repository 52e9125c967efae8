// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
	admissionv1 "k8s.io/api/admission/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

var decisions = prometheus.NewCounterVec(prometheus.CounterOpts{
	Name: "countersign_admission_decisions_total",
	Help: "Writes to Releases, ApprovalPolicies, ConfigMaps and Secrets that the webhook reviewed, " +
		"with the reason for each denial. " +
		"The reason Error means that the webhook itself failed: look at the log of countersign-webhook. " +
		"For other reasons, the denial told the user what to do instead.",
}, []string{"handler", "operation", "allowed", "reason"})

// Values of the label handler.
const (
	releaseHandler = "release"
	policyHandler  = "policy"
	configHandler  = "config"
)

// Collectors returns the metrics of the webhook.
func Collectors() []prometheus.Collector { return []prometheus.Collector{decisions} }

// countDecision counts a decision. Anyone who can connect to the webhook can send any operation. Each value
// of a label takes memory, so unknown operations count as "other".
func countDecision(handler string, req admission.Request, response admission.Response, reason string) {
	operation := "other"
	switch req.Operation {
	case admissionv1.Create, admissionv1.Update, admissionv1.Delete, admissionv1.Connect:
		operation = string(req.Operation)
	}
	decisions.WithLabelValues(handler, operation, fmt.Sprint(response.Allowed), reason).Inc()
}
