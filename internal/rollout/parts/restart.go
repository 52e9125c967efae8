// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package parts

import (
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// newestRestartMark returns the mark of the newest restart of a worker, or 0. A request can be on the Release, or on a
// Deployment of the worker. A request on a Deployment waits for the rotation that caused it.
//
//guard:i2
func (s *State) newestRestartMark(id world.PartID, object world.Part) int64 {
	if id.Kind != v1alpha1.PartWorker {
		return 0
	}
	mark := max(object.Restarts, restartMark(s.active.Restart))
	request := s.in.NewestRestart(mark, true, object.RestartRequest, s.in.SourceOfPart(id.Name).RestartRequest)
	if request.User == "" || s.in.RotationPending(s.active.Config) {
		return mark
	}
	if s.lastStatus(id).Written != "" {
		s.out.RecordEvent(effect.EventRestartStarted, fmt.Sprintf("%s requested a restart of %s", request.User, id))
	}
	return request.Time
}

// restartMark is the value of RestartsAnnotation for the workers, or 0. Each revision counts its restarts from 1, but
// a worker outlives revisions. So the mark is a time, and only grows.
func restartMark(restart *v1alpha1.RestartStatus) int64 {
	if restart == nil || restart.AskedBy == "" || restart.CancelTime != nil {
		return 0
	}
	return restart.RequestTime.UnixMicro()
}

// WorkersHaveRestarted reports whether all Pods of the workers are newer than the request for a restart.
func (s *State) WorkersHaveRestarted(restart *v1alpha1.RestartStatus) bool {
	isUnfinished := func(status v1alpha1.PartStatus) bool {
		if status.Kind != v1alpha1.PartWorker {
			return false
		}
		worker := s.in.Part(world.PartID{Kind: status.Kind, Name: status.Name})
		return worker.Restarts < restartMark(restart) || !status.UpToDate || status.AvailableReplicas < status.Replicas
	}
	return !slices.ContainsFunc(s.Status, isUnfinished)
}

// runWithin is how far the time in a request for a run may differ from now. An older request may come from a backup.
const runWithin = 5 * time.Minute

// runOnceIfRequested starts the approved Job of a CronJob on request, also if the CronJob is suspended. The name of the Job
// follows from the request, and the status stores the request once the Job exists.
//
//guard:i19
func (s *State) runOnceIfRequested(part *v1alpha1.Workload, object world.Part, status *v1alpha1.PartStatus) {
	status.RunRequest = s.lastStatus(world.IDOf(*part)).RunRequest
	if part.Kind != v1alpha1.PartCronJob || status.Written == "" {
		return
	}
	request := s.in.SourceOfPart(part.Name).RunRequest
	isStale := s.in.Now.Sub(time.Unix(request, 0)).Abs() > runWithin
	if request == status.RunRequest || isStale {
		return
	}
	job := v1alpha1.RunName(s.in.Release.Name, part.Name, request)
	if s.in.JobNamed(job) != nil {
		status.RunRequest = request
	} else {
		s.out.Do(effect.RunOnce{Seen: effect.SeenPartOf(object.ID, object), Job: job})
	}
}
