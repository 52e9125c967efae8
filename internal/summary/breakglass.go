// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
)

// BreakGlassReasons quotes the reason and the ticket of each request. It follows a sentence that names the requesters.
func BreakGlassReasons(review v1alpha2.PendingReview) string {
	first := fmt.Sprintf("%s, ticket %s", Quote(review.Reason), Quote(review.Ticket))
	if review.SecondReason == "" {
		return "Their reason: " + first
	}
	return fmt.Sprintf("The reason of %s: %s. The reason of %s: %s, ticket %s",
		review.By, first, review.SecondBy, Quote(review.SecondReason), Quote(review.SecondTicket))
}
