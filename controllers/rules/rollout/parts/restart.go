// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package parts

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// lastRestart returns the mark of the newest restart of a worker, or 0. A request can be on the Release, or on a
// Deployment of the worker. The second kind waits for the rotation that caused it.
//
//guard:i2
func (s *State) lastRestart(id world.PartID, have world.Part) int64 {
	if id.Kind != v1alpha1.PartWorker {
		return 0
	}
	mark := max(have.Restarts, restartMark(s.active.Restart))
	r := s.in.NewestRestart(mark, true, have.RestartRequest, s.in.SourceOfPart(id.Name).RestartRequest)
	if r.User == "" || s.in.RotationPending(s.active.Config) {
		return mark
	}
	if s.recorded(id).Written != "" {
		s.out.RecordEvent(effect.EventRestartStarted, fmt.Sprintf("%s requested a restart of %s", r.User, id))
	}
	return r.Time
}

// restartMark is the value of RestartsAnnotation for the workers, or 0. Each revision counts its restarts from 1, but
// a worker outlives revisions. So the mark is a time, and only grows.
func restartMark(r *v1alpha1.RestartStatus) int64 {
	if r == nil || r.AskedBy == "" || r.CancelTime != nil {
		return 0
	}
	return r.RequestTime.UnixMicro()
}

// WorkersHaveRestarted reports whether all Pods of the workers are newer than a request.
func (s *State) WorkersHaveRestarted(r *v1alpha1.RestartStatus) bool {
	return !slices.ContainsFunc(s.Status, func(st v1alpha1.PartStatus) bool {
		have := s.in.Part(world.PartID{Kind: st.Kind, Name: st.Name})
		return st.Kind == v1alpha1.PartWorker && (have.Restarts < restartMark(r) || !st.UpToDate || st.AvailableReplicas < st.Replicas)
	})
}

// runWithin is how far the time in a request for a run may differ from now. An older request may come from a backup.
const runWithin = 5 * time.Minute

// runOnce starts the approved Job of a CronJob on request, also if the CronJob is suspended. The name of the Job follows
// from the request, and the status records the request when the Job exists.
//
//guard:i19
func (s *State) runOnce(p *v1alpha1.Workload, have world.Part, st *v1alpha1.PartStatus) {
	st.RunRequest = s.recorded(world.IDOf(*p)).RunRequest
	request := s.in.SourceOfPart(p.Name).RunRequest
	if p.Kind != v1alpha1.PartCronJob || request == st.RunRequest || st.Written == "" || s.in.Now.Sub(time.Unix(request, 0)).Abs() > runWithin {
		return
	}
	if job := v1alpha1.RunName(s.in.Release.Name, p.Name, request); s.in.JobNamed(job) != nil {
		st.RunRequest = request
	} else {
		s.out.Do(effect.RunOnce{Seen: effect.SeenPartOf(have.ID, have), Job: job})
	}
}
