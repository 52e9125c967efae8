// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// FinishForDeletion records how far a promotion got before the Release was deleted. It writes no Service.
//
//guard:i17
func FinishForDeletion(in *world.World) State {
	t := FromStatus(in)
	sw := t.SwitchInFlight()
	if sw == nil || !sw.Reason.Promotes() {
		return t
	}
	if all, some := t.progress(sw); sw.PatchTime != nil {
		t.settle(sw)
	} else if all && some {
		t.land(sw)
	}
	return t
}

// DrainedTime is until when a deletion waits, because nodes may still send traffic to the other color.
//
//guard:i4
func (t *State) DrainedTime() time.Time {
	sw, until := t.Switch, t.forwardsUntil()
	switch {
	case sw == nil || !until.IsZero():
	case sw.Reason == v1alpha1.SwitchEndOverlap:
		return sw.StartTime.Add(forwarding)
	case sw.InFlight() && sw.PatchTime != nil:
		return sw.PatchTime.Add(forwarding) // the endpoints usually follow earlier
	}
	return until
}
