// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import "github.com/countersign/countersign/api/v1alpha1"

// PhaseGraph has the possible next phases of each phase. A new Release has an empty phase. Phases are
// only for people, and a decision can skip some of them. A repair can start in any phase. The
// simulation compares every step with this graph.
func PhaseGraph() map[v1alpha1.Phase][]v1alpha1.Phase {
	const (
		preparing = v1alpha1.PhasePreparing
		testing   = v1alpha1.PhaseTesting
		awaiting  = v1alpha1.PhaseAwaitingApproval
		switching = v1alpha1.PhaseSwitching
		observing = v1alpha1.PhaseObserving
		stable    = v1alpha1.PhaseStable
		down      = v1alpha1.PhaseUnavailable
		back      = v1alpha1.PhaseRollingBack
		halted    = v1alpha1.PhaseHalted
		paused    = v1alpha1.PhasePaused
		deleting  = v1alpha1.PhaseDeleting
	)
	return map[v1alpha1.Phase][]v1alpha1.Phase{
		"":        {preparing, paused, deleting},
		preparing: {testing, awaiting, switching, observing, stable, down, back, halted, paused, deleting},
		testing:   {preparing, awaiting, switching, observing, stable, down, back, halted, paused, deleting},
		awaiting:  {preparing, testing, switching, observing, stable, down, back, halted, paused, deleting},
		switching: {observing, preparing, testing, awaiting, stable, down, back, halted, paused, deleting},
		observing: {stable, down, back, preparing, testing, awaiting, switching, halted, paused, deleting},
		stable:    {down, preparing, switching, back, paused, deleting},
		down:      {stable, preparing, switching, back, paused, deleting},
		back:      {halted, preparing, testing, awaiting, switching, observing, stable, down, paused, deleting},
		halted:    {preparing, testing, awaiting, switching, observing, stable, down, back, paused, deleting},
		paused:    {preparing, testing, awaiting, switching, observing, stable, down, back, halted, deleting},
		deleting:  {},
	}
}
