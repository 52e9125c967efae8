// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// SwitchRequest is a switch that a stage requests. Only stage traffic starts it.
type SwitchRequest struct {
	Reason  v1alpha2.SwitchReason
	To      v1alpha2.RevisionStatus
	Message string
	// NewPods is true if the target has had no traffic since its Pods were replaced (see Decision.ColorToReread).
	NewPods bool
	// Request, RequestedBy and Evidence are as in the status.
	Request     v1alpha2.RollbackRequest
	RequestedBy string
	Evidence    v1alpha2.RollbackEvidence
	// BreakGlass is the break-glass request that allows a promotion, or nil.
	BreakGlass *approval.BreakGlassRequest
}

// IgnoredRequest is a break-glass request that does not count.
type IgnoredRequest struct{ Suffix, Why string }

func (i IgnoredRequest) String() string {
	return fmt.Sprintf("The break-glass request with key %s does not count: %s", i.Suffix, i.Why)
}
