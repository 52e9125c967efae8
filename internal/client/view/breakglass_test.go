// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestBothBreakGlassRequestsAreShown(t *testing.T) {
	review := v1alpha2.PendingReview{
		Digest: "sha256:v2", By: "erin", Ticket: "INC-1", Reason: "payments fail",
		SecondBy: "carol", SecondTicket: "INC-2", SecondReason: "as discussed",
	}
	w := afterPromotion()
	w.status().Phase = v1alpha2.PhaseStable
	ready := metav1.Condition{Type: v1alpha2.ConditionReady, Status: metav1.ConditionTrue}
	w.status().Conditions = append(w.status().Conditions, ready)
	w.status().BreakGlassReviews = []v1alpha2.PendingReview{review}
	for where, text := range map[string]string{"the prompt": Review(review), "the outcome": OutcomeOf(w).Detail} {
		for _, part := range []string{"erin and carol", "INC-1", "payments fail", "INC-2", "as discussed"} {
			if !strings.Contains(text, part) {
				t.Errorf("%s lacks %q: %s", where, part, text)
			}
		}
	}
}
