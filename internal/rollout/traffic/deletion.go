// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// FinishForDeletion notes in the status how far a promotion got before the Release was deleted. It writes no Service.
func FinishForDeletion(in *world.World) Services {
	t := FromStatus(in)
	sw := t.SwitchInFlight()
	if sw == nil || !sw.Reason.Promotes() {
		return t
	}
	all, some := t.switchedServices(sw)
	switch {
	case sw.PatchTime != nil:
		t.settleIfEndpointsFollow(sw)
	case all && some:
		t.completeSwitch(sw)
	}
	return t
}

// DrainedTime returns until when a deletion waits, because nodes may still send traffic to the other color. It can be zero.
func (t *Services) DrainedTime() time.Time {
	sw := t.Switch
	until := t.forwardsUntil()
	switch {
	case sw == nil || !until.IsZero():
		return until
	case sw.Reason == v1alpha2.SwitchEndOverlap:
		return sw.StartTime.Add(forwardingDelay)
	case sw.InFlight() && sw.PatchTime != nil:
		return sw.PatchTime.Add(forwardingDelay) // the endpoints usually follow earlier
	}
	return time.Time{}
}
