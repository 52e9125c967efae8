// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// stage is common to all stages: each one reads the World and has its own effects.
type stage struct {
	*World
	actions []Action
	notices []Notice
	runs    []CheckRun
	wakeAt  time.Time
	// blockers are faults that prevent a promotion, the most important first. alarms do not,
	// because a promotion may fix them.
	blockers, alarms []fault
}

// fault is something that people have to fix.
type fault struct{ reason, message string }

func (s *stage) do(a Action) { s.actions = append(s.actions, a) }

// scale sets the replicas of a color.
func (s *stage) scale(c v1alpha1.Color, replicas int32) {
	w := s.Workload(c)
	s.do(Scale{Color: c, Generation: w.Generation, ResourceVersion: w.ResourceVersion, Replicas: replicas, Resume: w.Paused})
}

func (s *stage) note(warning bool, reason, message string) {
	s.notices = append(s.notices, Notice{Warning: warning, Reason: reason, Message: approval.OneLine(message)})
}

func (s *stage) block(reason, message string) {
	s.blockers = append(s.blockers, fault{reason, message})
}

func (s *stage) alarm(reason, message string) { s.alarms = append(s.alarms, fault{reason, message}) }

// wake schedules another decision at t, if that is in the future.
func (s *stage) wake(t time.Time) {
	if t.After(s.Now) {
		s.wakeAt = approval.Earliest(s.wakeAt, t)
	}
}

// due reports whether t has passed. If not, it schedules another decision for then.
func (s *stage) due(t time.Time) bool {
	s.wake(t)
	return !t.After(s.Now)
}

// expired reports whether some seconds have passed since a time. After a break of the operator, they begin again.
func (s *stage) expired(since time.Time, seconds int32) bool {
	if s.WatchedSince.After(since) {
		since = s.WatchedSince
	}
	return s.due(since.Add(time.Duration(seconds) * time.Second))
}

// add appends the effects of a stage to a decision. Revisions share copies of ConfigMaps and
// Secrets, so two stages can ask for the same write.
func (d *Decision) add(s *stage) {
	for _, a := range s.actions {
		switch a.(type) {
		case CopyConfig, MarkConfig, DeleteConfig:
			if slices.Contains(d.Actions, a) {
				continue
			}
		}
		d.Actions = append(d.Actions, a)
	}
	d.Notices = append(d.Notices, s.notices...)
	for _, run := range s.runs {
		if r := s.result(run); s.stopped(r) {
			run.Stopped = r.Pod
		}
		d.Checks = append(d.Checks, run)
	}
	d.WakeBy(s.wakeAt)
}

func (s *World) now() metav1.Time { return metav1.NewTime(s.Now.Truncate(time.Second)) }

func (s *World) nowPtr() *metav1.Time { t := s.now(); return &t }

func (s *World) microNow() *metav1.MicroTime {
	t := metav1.NewMicroTime(s.Now.Truncate(time.Microsecond))
	return &t
}

func (s *World) spec() *v1alpha1.ReleaseSpec { return &s.Release.Spec }

// replicas is the number of Pods that a color with traffic should have.
func (s *World) replicas() int32 {
	if r := s.spec().Replicas; r != nil && *r > 0 {
		return *r
	}
	return 1
}
