// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/framework"
)

const (
	wantPromotions = 3
	wantRollbacks  = 1
	wantSwitches   = wantPromotions + wantRollbacks
)

// reportResult checks the outcome, and prints the result line. The times of approvals and switches come from the API
// server's audit log.
func (d *demo) reportResult(t framework.T, traffic load.Summary, unhealthyAt time.Time) {
	requests, err := framework.Requests(d.Local.AuditLog())
	framework.Must(t, err)
	writes := framework.Switches(requests, framework.OperatorUser, d.Namespace, d.Name)
	if len(writes) < wantSwitches {
		t.Fatalf("the audit log has %d writes of Service %s, want one for each of %d switches", len(writes), d.Name, wantSwitches)
	}
	switches := writes[len(writes)-wantSwitches:] // earlier writes took ownership of the Service
	promotionLatency := d.medianPromotionLatency(t, requests, switches[:wantPromotions])
	rollbackLatency := switches[wantPromotions].Sub(unhealthyAt)
	perCycle := countRequestsOfCycle(requests, switches[0])
	t.Logf("# API requests that the operator sent for version 2, from kubectl apply to the end of the observation: %d", perCycle)

	var promotions, rollbacks int
	for _, entry := range d.Release(t).Status.History {
		switch entry.Reason {
		case v1alpha2.SwitchPromote:
			promotions++
		case v1alpha2.SwitchRollback:
			rollbacks++
		}
	}
	failed := traffic.Failed + traffic.Unexpected
	mixed := countMixedResponses(traffic)
	trafficFields := "node=simulated traffic=unmeasured"
	if d.RunsContainers() {
		trafficFields = fmt.Sprintf("sent=%d failed=%d mixed=%d sick=%d", traffic.Sent, failed, mixed, traffic.Sick)
	}
	fields := fmt.Sprintf("%s promotions=%d rollbacks=%d vote_to_switch_ms=%.1f unhealthy_to_rollback_ms=%d requests_per_cycle=%d",
		trafficFields, promotions, rollbacks, promotionLatency.Seconds()*1000, rollbackLatency.Milliseconds(), perCycle)
	if t.Failed() || failed > 0 || mixed > 0 || promotions != wantPromotions || rollbacks != wantRollbacks {
		t.Logf("demo: FAILED %s", fields)
		t.Fatalf("want no error, no failed request, no mixed versions, %d promotions and %d rollback", wantPromotions, wantRollbacks)
	}
	t.Logf("demo: ok %s", fields)
}

// countMixedResponses counts those whose frontend and backend had different versions.
func countMixedResponses(traffic load.Summary) (count int) {
	for _, seen := range traffic.Versions {
		if frontend, backend, hasBoth := strings.Cut(seen.Version, "/"); hasBoth && frontend != backend {
			count += seen.Answers
		}
	}
	return count
}

// medianPromotionLatency returns the median time from the last approval to the switch of the Service.
func (d *demo) medianPromotionLatency(t framework.T, requests []framework.Request, promotions []time.Time) time.Duration {
	var latencies []time.Duration
	for _, switched := range promotions {
		approved, err := framework.LastVote(requests, []string{"alice@example.com", "bob@example.com"}, d.Namespace, d.Name, switched)
		framework.Must(t, err)
		latencies = append(latencies, switched.Sub(approved))
	}
	slices.Sort(latencies)
	return latencies[len(latencies)/2]
}

// countRequestsOfCycle counts the operator's API requests between the developer's next two applies, without Leases and watches.
func countRequestsOfCycle(requests []framework.Request, after time.Time) (count int) {
	var applies []time.Time
	for _, r := range requests {
		isOfFrontend := r.Resource == "deployments" && r.Name == "shop"
		isApply := r.User == "dev@example.com" && r.Verb == "patch" && isOfFrontend && r.Code == http.StatusOK
		if isApply && r.Received.After(after) {
			applies = append(applies, r.Received)
		}
	}
	if len(applies) < 2 {
		return 0
	}
	for _, r := range framework.Between(requests, framework.OperatorUser, applies[0], applies[1]) {
		if r.Resource != "leases" && r.Verb != "watch" {
			count++
		}
	}
	return count
}
