// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import "github.com/countersign/countersign/internal/rollout/effect"

// stepPermit returns the verification that precedes the start of a step. It is nil unless the gate is open for steps. The
// first step waits for everything that a switch waits for, except for Pods that only start later.
//
//guard:i20
func (g *State) stepPermit() *effect.VerifyGate {
	if len(g.in.Spec.Steps()) == 0 || !g.MayStart() {
		return nil
	}
	// The first step waits until the Pods have passed their checks, unless the Pods start after the steps.
	isFirstStep := g.candidate.OwnSteps() == nil
	podsStartFirst := !g.candidate.WaitsForApprovalToStart()
	if isFirstStep && podsStartFirst {
		if !g.waitsOnlyForStepsOrSize() || g.candidate.StepsDone() {
			return nil
		}
	}
	return new(g.Verification())
}
