// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"time"

	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/gate"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/status"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/upkeep"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Decide computes the next writes from a World. It handles every input and is deterministic.
// After all its actions are done, another call returns no actions.
func Decide(w world.World) effect.Decision {
	w.Results = w.WithoutStopped()
	if w.Deleting() {
		return remove(&w)
	}
	if w.Restore != nil {
		return restore(&w)
	}
	if d, waits := awaitLabel(&w); waits {
		return d
	}
	faults := inspect(&w)                                  // what do people have to fix?
	flow := traffic.Resume(&w)                             // how far did the recorded switch get?
	active := serving.Watch(flow)                          // healthy? It may ask for a rollback or a repair
	flow = traffic.Own(flow, active.Routes(), active.Move) // first, because a candidate waits while the traffic is busy
	cand := candidate.Advance(faults.First(effect.Blocker), flow, active)
	cand = candidate.Hold(cand, gate.Closed(flow, active, cand)) // before Slot, which tells serving that the candidate is unapproved
	active = serving.CopyAdopted(active, cand.Slot())
	cand = candidate.Test(cand, active)
	ruling := gate.Judge(flow, active, cand)
	cand = candidate.ReportIgnored(cand, ruling.Ignored)
	cand = candidate.RunSteps(cand, ruling.StepPermit())
	active = serving.BeforeStep(active, cand.Irrevocable) // after RunSteps, which sets it
	cand = candidate.Start(cand, ruling.Permit())
	cand = candidate.Grow(cand, ruling.OnlyTooSmall())
	ruling = gate.Promote(ruling, cand) // the one place that lets a candidate take the traffic
	active = serving.Keep(active, cand.Slot(), ruling.Move)
	flow = traffic.Move(flow, active.Routes(), cmp.Or(active.Move, ruling.Move), ruling.ValidUntil())
	flow = traffic.RecordStart(flow, cand.Status, cand.Actions, ruling.Actions) // after all calls that can start code
	rest := upkeep.Plan(flow, active, cand, ruling)
	return onlyGuardedPods(&w, status.Report(faults, flow, active, cand, ruling, rest))
}

// remove decides for a deleted Release. No revision advances, but a promotion that has moved the traffic is recorded.
func remove(w *world.World) effect.Decision {
	flow := traffic.Finish(w)
	active := serving.Follow(flow)
	cand := candidate.Follow(flow, active)
	rest := upkeep.Remove(flow, active, cand)
	if rest.Move != nil {
		flow = traffic.Move(flow, active.Routes(), rest.Move, time.Time{})
	}
	return status.Report(effect.Stage{World: w}, flow, active, cand, gate.Recorded(flow, active, cand), rest)
}

// restore decides for a Release from a backup. It writes nothing until an administrator has confirmed the revision.
func restore(w *world.World) effect.Decision {
	flow := traffic.Recorded(w)
	active := serving.Restore(flow)
	cand := candidate.Recorded(flow, active)
	cand.Status, cand.Checks = nil, nil // the operator has seen the Release before its other objects
	flow = traffic.Move(flow, active.Routes(), active.Move, time.Time{})
	return status.Report(effect.Stage{World: w}, flow, active, cand, gate.Recorded(flow, active, cand), upkeep.Result{})
}
