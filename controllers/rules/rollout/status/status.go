// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package status is the last stage. Report joins the results of the other stages, and adds what people and tools
// read: the phase, the conditions and the column WAITING-FOR. These fields are a summary, so no stage bases a
// decision on them.
//
// Some risks stop nothing, such as an autoscaler that has no effect. They appear in status.warnings, because a
// warning at kubectl apply would miss objects that change later.
package status

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/gate"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/upkeep"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// report has the results of all stages, and the new status.
type report struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	inspection effect.Output
	traffic    traffic.State
	serving    serving.State
	candidate  candidate.State
	gate       gate.State
	upkeep     upkeep.State
	st         v1alpha1.ReleaseStatus
}

// Report joins the results of all stages. Only people and tools read what it adds to the status.
func Report(in *world.World, inspection effect.Output, flow traffic.State, active serving.State, cand candidate.State, ruling gate.State, rest upkeep.State) effect.Decision {
	r := report{in: in, out: effect.NewOutput(in), inspection: inspection, traffic: flow, serving: active, candidate: cand, gate: ruling, upkeep: rest}
	flow.FillStatus(&r.st)
	active.FillStatus(&r.st)
	cand.FillStatus(&r.st)
	ruling.FillStatus(&r.st)
	rest.FillStatus(&r.st)
	r.fill()
	r.notify()
	r.warn()

	// The operator stops at the first error, so what an unapproved spec needs comes last. It must not delay a rollback,
	// or the active revision. Only the finalizer of a new Release comes first.
	d := effect.Decision{Status: r.st, ColorToReread: flow.ColorToReread, ApplyRequestsRollback: cand.RequestsRollback()}
	later := effect.Output{Actions: slices.Concat(active.Output().LaterActions, flow.Output().LaterActions, cand.Output().LaterActions)}
	for _, s := range []effect.Output{inspection, flow.Output(), active.Output(), rest.Output(), later, cand.Output(), ruling.Output(), r.out, {Actions: slices.Concat(active.Output().LastActions, cand.Output().LastActions)}} {
		d.Add(s)
	}
	return d
}

// fill sets the fields of the status that this stage owns.
func (r *report) fill() {
	st := &r.st
	st.Writes, st.ObservedGeneration, st.URL = r.in.Release.Status.Writes, r.in.Release.Generation, r.in.URL
	st.UID = r.in.Release.Status.UID
	st.WorkloadObservedGeneration, st.OperatorVersion = r.in.SourceGenerations(), r.in.OperatorVersion
	st.Checks = slices.Concat(r.candidate.Checks, r.serving.Checks)
	if a := st.Active; a != nil {
		st.Replicas, st.Selector = r.in.Deployment(a.Color).Total, r.in.SelectorOf(a.Color)
	}
	if r.in.HasNoServices() {
		st.Replicas, st.Selector = r.mainWorker()
	}
	st.Phase = r.phase()
	st.WaitingFor = text.Clip(r.waitingFor(), 256)
	st.Conditions = slices.Clone(r.in.Release.Status.Conditions)
	r.conditions()
}

// blocker is the most important fault that prevents a promotion, or nil.
func (r *report) blocker() *effect.Wait {
	return cmp.Or(r.inspection.FirstWait(effect.Blocker), r.serving.Output().FirstWait(effect.Blocker), r.traffic.Output().FirstWait(effect.Blocker), r.candidate.Output().FirstWait(effect.Blocker))
}

// firstFault is the most important fault, or nil. Those about the active revision come first, because users notice them.
func (r *report) firstFault() *effect.Wait {
	return cmp.Or(r.serving.Output().FirstWait(effect.Alarm), r.blocker(), r.upkeep.Output().FirstWait(effect.Alarm), r.candidate.Output().FirstWait(effect.Refusal), r.candidate.Output().FirstWait(effect.Alarm))
}

func (r *report) phase() v1alpha1.Phase {
	c, w := r.st.Candidate, world.Deployment{}
	if c != nil {
		w = r.in.Deployment(c.Color)
	}
	switch {
	case r.in.IsDeleting():
		return v1alpha1.PhaseDeleting
	case r.traffic.IsRollingBack() && !r.stuck():
		return v1alpha1.PhaseRollingBack
	case r.traffic.SwitchInFlight() != nil && !r.stuck():
		return v1alpha1.PhaseSwitching
	case r.serving.RedeployingPrevious || r.candidate.RequestsRollback():
		return v1alpha1.PhasePreparing
	case r.serving.IsObserving() && (c == nil || r.serving.KeepsPrevious()):
		return v1alpha1.PhaseObserving
	case c != nil && (c.Halted != nil || r.gate.Verdict.Outcome == approval.Rejected):
		return v1alpha1.PhaseHalted
	case c != nil && r.in.Spec.Written.Paused:
		return v1alpha1.PhasePaused
	case c == nil && r.unavailable():
		return v1alpha1.PhaseUnavailable
	case c == nil && r.st.Active != nil:
		return v1alpha1.PhaseStable
	case r.runsSteps():
		return v1alpha1.PhaseRunningSteps
	case r.candidate.IsRunningSteps():
		return v1alpha1.PhaseAwaitingApproval // the gate has closed between two steps
	case r.candidate.WaitsForApprovalToStart() && c.Digest != "" && !r.gate.MayStart() && r.blocker() == nil:
		return v1alpha1.PhaseAwaitingApproval
	case c == nil || c.Digest == "" || r.candidate.WaitsForApprovalToStart() || !w.IsComplete(r.candidate.DesiredReplicas()) || w.RunningOutdatedPod() != nil:
		return v1alpha1.PhasePreparing // AwaitingApproval means that only approvals are missing
	case c.TestTime == nil || r.candidate.Output().FirstWait(effect.Alarm) != nil || r.candidate.IsUndoingRollback():
		return v1alpha1.PhaseTesting
	}
	return v1alpha1.PhaseAwaitingApproval
}

// unavailable reports whether the active revision should have Pods, and has no ready one.
func (r *report) unavailable() bool {
	if r.in.HasNoServices() {
		return r.stoppedWorker() != ""
	}
	return r.st.Active != nil && !r.in.IsScaledToZero() && r.in.Deployment(r.st.Active.Color).Ready == 0
}

// stuck reports whether a switch cannot settle, because its target has no ready Pod and so no
// endpoints. Nothing else waits for such a switch.
func (r *report) stuck() bool {
	return r.traffic.PatchingSwitch() == nil && r.in.Deployment(r.st.Switch.To.Color).Ready == 0
}
