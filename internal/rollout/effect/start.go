// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// VerifyGate precedes an action that starts code of the candidate, and writes nothing. The operator reads the policies and
// the configuration again, as before a switch. If they have changed, it skips all later actions.
type VerifyGate struct {
	// Reason is how the gate was opened. BreakGlass is the request if they use break-glass.
	Reason     v1alpha2.SwitchReason
	BreakGlass *approval.BreakGlassRequest
	// Policies, Config and ValidUntil are as in ShiftTraffic.
	Policies   []approval.Policy
	Config     []v1alpha2.ConfigSnapshot
	ValidUntil time.Time
}

// FindVerifyGate returns the first VerifyGate among some actions, or nil.
func FindVerifyGate(actions []Action) *VerifyGate {
	for _, a := range actions {
		if start, is := a.(VerifyGate); is {
			return &start
		}
	}
	return nil
}

// StartsCode reports whether the Decision starts code of the candidate because the gate is open.
func (d Decision) StartsCode() bool { return FindVerifyGate(d.Actions) != nil }

// GateReason returns how the gate is opened for the promotion or the start in a Decision. It is empty if there is neither.
func (d Decision) GateReason() v1alpha2.SwitchReason {
	if d.Promotes() {
		return d.Status.Switch.Reason
	}
	if start := FindVerifyGate(d.Actions); start != nil {
		return start.Reason
	}
	return ""
}
