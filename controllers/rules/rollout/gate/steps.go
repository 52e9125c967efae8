// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import "github.com/countersign/countersign/controllers/rules/rollout/effect"

// StepPermit returns the verification that precedes the start of a step. It is nil unless the gate is open for steps. The
// first step waits for everything that a switch waits for, except for Pods that only start later.
//
//guard:i20
func (g *Ruling) StepPermit() effect.Action {
	if len(g.Spec.Written.Steps) == 0 || !g.MayStart() || !g.candidate.Held() && g.candidate.OwnSteps() == nil && (g.beforeSteps() != nil || g.candidate.StepsDone()) {
		return nil
	}
	return g.Verification()
}
