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

// Most workers have no probe, so their Pods are ready between two crashes. A Pod that has crashed counts as healthy
// when it has run for recoveryTime. Until then, crashLimit crashes are a crash loop.
const (
	crashLimit   = 3
	recoveryTime = 30 * time.Second
)

// health is what some Pods show about a worker.
type health struct {
	// ready is true if one of them works.
	ready bool
	// failing is true if one is not ready by its own fault. A single crash does not count.
	failing bool
	// unsteady is true if one has yet to show that it can run. loops and hangs are true if one has shown that it cannot.
	unsteady, loops, hangs bool
	// trouble is what Kubernetes says about them, or empty.
	trouble string
}

// healthOf looks at the Pods that have the newest template of a worker.
//
//guard:i11
func (s *State) healthOf(have world.Part) (h health) {
	for _, pod := range have.Pods {
		if pod.Terminating || pod.Ended || pod.RevisionHash != have.RevisionHash {
			continue
		}
		recovering := pod.Crashes > 0 && !s.Passed(pod.RestartTime.Add(recoveryTime))
		if recovering {
			s.WakeBy(pod.RestartTime.Add(recoveryTime))
		}
		if !pod.StartTime.IsZero() && s.observing() {
			deadline := s.DeadlineAfter(pod.StartTime, s.active.ProgressDeadlineSeconds)
			s.WakeBy(deadline)
			h.hangs = h.hangs || s.Passed(deadline)
		}
		h.ready, h.failing = h.ready || pod.Ready, h.failing || pod.Failed && pod.Crashes != 1
		h.unsteady = h.unsteady || pod.Failed || recovering || !pod.StartTime.IsZero()
		h.loops = h.loops || pod.Crashes >= crashLimit && (pod.Failed || recovering)
		h.trouble = cmp.Or(h.trouble, pod.Trouble)
	}
	if h.trouble == "" && have.Trouble != "" {
		h.trouble = "Kubernetes cannot create its Pods: " + have.Trouble
	}
	return h
}

func (s *State) observing() bool { return s.active.CompletionTime == nil }

// judge says what is wrong with a part, and whether the active revision is the cause.
//
//guard:i11
func (s *State) judge(p *v1alpha1.Workload, have world.Part, st *v1alpha1.PartStatus) {
	id, h, written := world.IDOf(*p), s.healthOf(have), st.Written != ""
	changing := !written && p.Kind == v1alpha1.PartWorker && s.render(s.content, p).Template.Labels[v1alpha1.ContentLabel] != have.RevisionHash
	if st.FailedBefore = s.recorded(id).FailedBefore; changing {
		st.FailedBefore = h.loops || h.failing && !h.ready
	}
	switch {
	case st.Message != "":
	case !written:
		st.Message = "the operator writes its " + id.ObjectKind()
	case h.loops:
		st.Message = cmp.Or(h.trouble, "its Pods keep crashing")
	case h.unsteady || st.AvailableReplicas < st.Replicas:
		st.Message = h.trouble
	}
	if h.loops || st.Replicas > 0 && !slices.ContainsFunc(have.Pods, world.Pod.Serves) {
		s.Down = cmp.Or(s.Down, "Worker "+p.Name+" has no working Pod"+because(st.Message))
	}
	if st.UpToDate && st.AvailableReplicas >= st.Replicas && !h.unsteady && (h.ready || st.Replicas == 0) {
		return
	}
	s.Waits = cmp.Or(s.Waits, id.String()+" to become available"+because(st.Message))
	if !s.observing() || st.FailedBefore || !s.changed(p) || s.awaitsOldPods(p) {
		return
	}
	if !written {
		h = health{} // those are the Pods of other content
	}
	s.watchDeadlines(id, h, !written || have.Replicas > 0 && !h.ready && !waitsForRoom(have), st)
}

// watchDeadlines fails the revision for a part that keeps failing, or that is down for too long.
//
//guard:i11
func (s *State) watchDeadlines(id world.PartID, h health, down bool, st *v1alpha1.PartStatus) {
	s.Undecided = s.Undecided || down || h.unsteady
	fail := func(what string) {
		s.Failure = cmp.Or(s.Failure, fmt.Sprintf("The %s %s%s", id, what, because(st.Message)))
	}
	switch {
	case h.loops:
		fail("is in a crash loop")
	case h.hangs:
		fail(fmt.Sprintf("has a Pod that did not become ready within %d seconds", s.active.ProgressDeadlineSeconds))
	}
	if !down && !h.failing {
		return
	}
	if st.UnreadyTime = s.recorded(id).UnreadyTime; st.UnreadyTime == nil || st.UnreadyTime.Before(&s.active.StartTime) {
		st.UnreadyTime = s.TimePtr()
	}
	limit := s.active.ProgressDeadlineSeconds
	if h.failing {
		limit = s.active.ReadinessGraceSeconds
	}
	deadline := s.DeadlineAfter(st.UnreadyTime.Time, limit)
	if s.WakeBy(deadline); s.Passed(deadline) {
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
		return !slices.ContainsFunc(have.Pods, func(pod world.Pod) bool { return isNew(pod) && !pod.Unplaced })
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
