// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

func TestWrongTypesNameTheFieldAndTheFix(t *testing.T) {
	release := webhook(t, prod())
	policy := &PolicyWebhook{}
	template := admission.HandlerFunc(handleCheckTemplate)
	for _, tc := range []struct {
		handler    admission.Handler
		spec, says string
	}{
		{release, `{"checks":{"postPromotion":[{"name":"a","http":{"port":80,"statuses":["204",200]}}]}}`,
			`spec.checks.postPromotion[0].http.statuses[1] is 200; write it in quotes: "200"`},
		{release, `{"observationSeconds":"5m"}`, `spec.observationSeconds is "5m"; write a whole number`},
		{release, `{"replicas":12345678901}`, `spec.replicas is 12345678901; write a whole number of at most 9 digits`},
		{release, `{"paused":"yes"}`, `spec.paused is "yes"; write true or false`},
		{release, `{"services":{"name":"shop"}}`, `spec.services is an object; write a list`},
		{release, `{"services":["shop"]}`, `spec.services[0] is "shop"; write an object`},
		{release, `{"template":{"metadata":{"labels":{"version":2}}}}`, `metadata.labels["version"] is 2; write it in quotes: "2"`},
		{release, `{"template":{"spec":{"containers":[{"resources":{"limits":{"memory":"1GB"}}}]}}}`,
			`spec.containers[0].resources.limits["memory"] is "1GB"; write a quantity`},
		{release, `{"template":{"spec":{"containers":[{"livenessProbe":{"httpGet":{"port":true}}}]}}}`,
			`livenessProbe.httpGet.port is true; write a whole number or a string`},
		{policy, `{"validFor":"7d"}`, `spec.validFor is "7d"; write a duration with the unit h, m or s, such as 30m, or 168h for 7 days`},
		{policy, `{"validFor":"7d","breakGlass":{"reviewWithin":48}}`, `spec.breakGlass.reviewWithin is 48; write a duration`},
		{policy, `{"windows":{"allow":[{"duration":"1w"}]}}`, `spec.windows.allow[0].duration is "1w"; write a duration`},
		{policy, `{"rules":[{"name":["qa"]}]}`, `spec.rules[0].name is a list; write a single string`},
		{template, `{"api":{},"periodSeconds":"30s"}`, `spec.periodSeconds is "30s"; write a whole number`},
	} {
		req := creating(t, person(dev), manifest())
		req.Object.Raw = []byte(`{"metadata":{"name":"shop"},"spec":` + tc.spec + `}`)
		response := tc.handler.Handle(t.Context(), req)
		if response.Allowed {
			t.Errorf("%s is allowed", tc.spec)
			continue
		}
		if message := response.Result.Message; !strings.Contains(message, tc.says) || strings.Contains(message, "unmarshal") {
			t.Errorf("%s: the message is %q, want %q", tc.spec, message, tc.says)
		}
	}
}
