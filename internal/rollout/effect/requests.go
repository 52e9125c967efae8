// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"fmt"
	"time"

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

// Routes tells stage traffic where the Services belong. It must not change them.
type Routes struct {
	Active  *v1alpha2.ActiveStatus
	Adopted *v1alpha2.AdoptedStatus
}

// IdleColorUse tells stage serving how the candidate uses the idle color.
type IdleColorUse struct {
	// Idle is the color for the next candidate.
	Idle v1alpha2.Color
	// Candidate is the color of the current candidate, or empty.
	Candidate v1alpha2.Color
	// MayChange is true if the operator may change that color for the candidate.
	MayChange bool
	// ReplacesPrevious is true if this decision replaces the Deployment of the previous revision.
	ReplacesPrevious bool
	// WaitsForApprovalToStart is true until a candidate that starts after its approval has started.
	WaitsForApprovalToStart bool
	// IsPreview is true while the candidate waits with spec.previewReplicas.
	IsPreview bool
	// Unapproved is true while the gate is closed for such a candidate.
	Unapproved bool
	// StartsIrreversibleJob is true if this decision starts a pre-promotion Job of an irreversible candidate.
	StartsIrreversibleJob bool
	// StoppedSince is when the revision in the idle color failed, or a user stopped it. It is zero otherwise.
	StoppedSince time.Time
}

// IgnoredRequest is a break-glass request that does not count.
type IgnoredRequest struct{ Slot, Why string }

func (i IgnoredRequest) String() string {
	return fmt.Sprintf("The break-glass request with key %s does not count: %s", i.Slot, i.Why)
}
