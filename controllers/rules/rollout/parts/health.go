// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package parts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

func (s *State) observing() bool { return s.active.CompletionTime == nil }

// judge says what is wrong with a part, and whether the active revision is the cause.
//
//guard:i11
func (s *State) judge(p *v1alpha1.Workload, have world.Part, st *v1alpha1.PartStatus) {
	id, written := world.IDOf(*p), st.Written != ""
	h := s.in.HealthOf(have.Deployment, s.active.ProgressDeadlineSeconds, time.Time{})
	s.out.WakeBy(h.ValidUntil)
	changing := !written && p.Kind == v1alpha1.PartWorker && s.render(s.content, p).Template.Labels[v1alpha1.ContentLabel] != have.RevisionHash
	st.FailedBefore = s.recorded(id).FailedBefore
	if changing {
		st.FailedBefore = h.CrashLoops || h.FailedRepeatedly && !h.Ready
	}
	switch {
	case st.Message != "":
	case !written:
		st.Message = "the operator writes its " + id.ObjectKind()
	case h.CrashLoops:
		st.Message = cmp.Or(h.Trouble, "its Pods keep crashing")
	case h.IsUnsteady() || st.AvailableReplicas < st.Replicas:
		st.Message = cmp.Or(h.Trouble, h.InitMessage)
	}
	if h.CrashLoops || st.Replicas > 0 && !slices.ContainsFunc(have.Pods, world.Pod.IsServing) {
		s.WorkerOutage = cmp.Or(s.WorkerOutage, "Worker "+p.Name+" has no working Pod"+because(st.Message))
	}
	if st.UpToDate && st.AvailableReplicas >= st.Replicas && !h.IsUnsteady() && (h.Ready || st.Replicas == 0) {
		return
	}
	s.WaitingFor = cmp.Or(s.WaitingFor, id.String()+" to become available"+because(st.Message))
	if !s.observing() || st.FailedBefore || !s.changed(p) || s.awaitsOldPods(p) {
		return
	}
	if !written {
		h = world.Health{} // those are the Pods of other content
	}
	s.watchDeadlines(id, h, !written || have.Replicas > 0 && !h.Ready && !waitsForRoom(have), st)
}

// watchDeadlines fails the revision for a part that keeps failing, or that is down for too long.
//
//guard:i11
func (s *State) watchDeadlines(id world.PartID, h world.Health, down bool, st *v1alpha1.PartStatus) {
	s.MayStillFail = s.MayStillFail || down || h.IsUnsteady()
	fail := func(what string) {
		s.Failure = cmp.Or(s.Failure, fmt.Sprintf("The %s %s%s", id, what, because(st.Message)))
	}
	switch {
	case h.CrashLoops:
		fail("is in a crash loop")
	case h.StartTimedOut:
		fail(fmt.Sprintf("has a Pod that did not become ready within %d seconds", s.active.ProgressDeadlineSeconds))
	}
	if !down && !h.FailedRepeatedly {
		return
	}
	if st.UnreadyTime = s.recorded(id).UnreadyTime; st.UnreadyTime == nil || st.UnreadyTime.Before(&s.active.StartTime) {
		st.UnreadyTime = s.in.TimestampPtr()
	}
	limit := s.active.ProgressDeadlineSeconds
	if h.FailedRepeatedly {
		limit = s.active.ReadinessGraceSeconds
	}
	deadline := s.in.DeadlineAfter(st.UnreadyTime.Time, limit)
	if s.out.WakeBy(deadline); s.in.HasPassed(deadline) {
		fail(fmt.Sprintf("was not ready for %d seconds", limit))
	}
}

// waitsForRoom reports whether a worker waits for quota, a node or a volume, or for its old Pods to end. Its content is
// not the cause of that.
//
//guard:i11
func waitsForRoom(have world.Part) bool {
	isNew := func(pod world.Pod) bool {
		return !pod.Terminating && !pod.Ended && pod.RevisionHash == have.RevisionHash
	}
	if slices.ContainsFunc(have.Pods, isNew) {
		return !slices.ContainsFunc(have.Pods, func(pod world.Pod) bool { return isNew(pod) && !pod.Unschedulable })
	}
	return have.OverQuota || slices.ContainsFunc(have.Pods, func(pod world.Pod) bool { return pod.Terminating })
}

// changed reports whether a rollback would change a part. Otherwise it could not help.
//
//guard:i11
func (s *State) changed(p *v1alpha1.Workload) bool {
	was := s.previous.Workload(p.Kind, p.Name)
	return was == nil || hash(s.render(s.previous, was)) != hash(s.render(s.content, p))
}

// because returns a cause after a colon, or nothing.
func because(cause string) string {
	if cause == "" {
		return ""
	}
	return ": " + text.Clip(cause, 256)
}
