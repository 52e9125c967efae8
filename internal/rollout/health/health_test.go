// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

var switchTime = time.Date(2026, 11, 24, 12, 0, 0, 0, time.UTC)

func at(second int) time.Time { return switchTime.Add(time.Duration(second) * time.Second) }

// moment has two healthy revisions with two Pods, default probes, a log sidecar, and one HTTP check each.
type moment struct {
	second           int
	active, previous Revision
	status           *v1alpha2.ActiveStatus
}

func (m *moment) during(from, until int) bool { return from <= m.second && m.second < until }

func newRevision(stage v1alpha2.CheckStage) Revision {
	deployment := &world.Instance{Pods: []world.Pod{{Name: "a", Ready: true}, {Name: "b", Ready: true}}}
	deployment.Template.Spec.Containers = []corev1.Container{{Name: "logger"}, {
		Name:           "app",
		Ports:          []corev1.ContainerPort{{ContainerPort: 8080}},
		ReadinessProbe: &corev1.Probe{PeriodSeconds: 10, FailureThreshold: 3, TimeoutSeconds: 1},
	}}
	return Revision{
		Workloads: []Workload{{Instance: deployment, HasService: true, TargetPorts: []intstr.IntOrString{intstr.FromInt32(8080)}}},
		Checks: []Check{{
			Spec:   v1alpha2.Check{HTTP: &v1alpha2.HTTPCheck{}, PeriodSeconds: 5, FailureThreshold: 3, TimeoutSeconds: 1},
			Result: world.CheckResult{Stage: stage, Name: "route", State: v1alpha2.CheckPassed, At: switchTime},
			Tested: deployment,
		}},
		SwitchTime: switchTime, ProgressDeadlineSeconds: 300, ReadinessGraceSeconds: 15,
	}
}

const forever = 1000

// event changes a revision at each moment.
type event func(*moment, *Revision)

func ofPrevious(e event) event { return func(m *moment, _ *Revision) { e(m, &m.previous) } }

func workload(change func(*Workload)) event {
	return func(_ *moment, r *Revision) { change(&r.Workloads[0]) }
}

func pods(count, from, until int, state world.Pod) event {
	return func(m *moment, r *Revision) {
		for i := 0; i < count && m.during(from, until); i++ {
			r.Workloads[0].Pods[i] = state
		}
	}
}

func probeFails(count, from, until int) event {
	return pods(count, from, until, world.Pod{Faults: []world.Fault{{Container: "app"}}})
}

// exits makes a container exit at some seconds. It restarts after a delay, and is then ready.
func exits(count int, container string, code int32, delay int, seconds ...int) event {
	return func(m *moment, r *Revision) {
		for i, second := range seconds {
			fault := world.Fault{Container: container, Exits: int32(i + 1), ExitCode: code, ExitTime: at(second)}
			if m.second >= second+delay {
				fault.IsOver = true
				fault.RestartTime = at(second + delay)
			}
			pods(count, second, forever, world.Pod{Ready: fault.IsOver, Faults: []world.Fault{fault}})(m, r)
		}
	}
}

// restartsUnseen makes a container restart at some seconds. The kubelet reports each restart after a delay.
func restartsUnseen(count, delay int, seconds ...int) event {
	return func(m *moment, r *Revision) {
		for i, second := range seconds {
			fault := world.Fault{Container: "app", Exits: int32(i + 1), ExitCode: 1, ExitTime: at(second), RestartTime: at(second), IsOver: true}
			fault.ReportDelay = time.Duration(delay) * time.Second
			pods(count, second+delay, forever, world.Pod{Ready: true, Faults: []world.Fault{fault}})(m, r)
		}
	}
}

func TestACrashCountsIfTheKubeletReportsItLate(t *testing.T) {
	for delay, want := range map[int]string{0: "rollback at 205", 30: "rollback at 235"} {
		if got := observe([]event{restartsUnseen(1, delay, 100, 200)}); got != want {
			t.Errorf("with a delay of %d seconds: got %q, want %q", delay, got, want)
		}
	}
}

func checkFails(fault world.CheckFault, from, until int) event {
	return func(m *moment, r *Revision) {
		result := &r.Checks[0].Result
		if m.during(from, until) {
			result.State = v1alpha2.CheckFailed
			result.Unreachable = fault &^ world.WrongAnswer
			result.AllPodsFail = true
		} else if m.second >= until {
			result.At = at(until)
		}
	}
}

func answersWrongly(from, until int) event { return checkFails(world.WrongAnswer, from, until) }

func checkIs(state v1alpha2.CheckState) event {
	return func(_ *moment, r *Revision) { r.Checks[0].Result.State = state }
}

func checkIsQuery(_ *moment, r *Revision) {
	r.Checks[0].Spec.HTTP = nil
	r.Checks[0].Spec.Prometheus = &v1alpha2.PrometheusCheck{Query: "rate(errors[5m]) / rate(all[30s])"}
}

// observe decides each second for ten minutes.
func observe(events []event) string {
	status := &v1alpha2.ActiveStatus{ReadinessGraceSeconds: 15}
	unobserved := 0
	for second := range 600 {
		m := &moment{second: second, active: newRevision(v1alpha2.StagePostPromotion), previous: newRevision("Previous"), status: status}
		for _, happen := range events {
			happen(m, &m.active)
		}
		in := &world.World{Now: at(second)}
		previous := Assess(in, m.previous, m.active)
		active := Assess(in, m.active, m.previous)
		status.Health = TrackPrevious(in, status.Health, previous)
		verdict := Decide(in, status, active, previous)
		status.Health = verdict.Record
		status.UnreadyTime = verdict.UnreadyTime
		switch {
		case verdict.Action == RollBack && verdict.CauseIsUncertain:
			return fmt.Sprint("uncertain rollback at ", second)
		case verdict.Action == RollBack:
			return fmt.Sprint("rollback at ", second)
		case !active.IsHealthy():
			unobserved++
		}
	}
	return fmt.Sprint("stays, unobserved ", unobserved)
}

func TestPolicy(t *testing.T) {
	noService := workload(func(w *Workload) { *w = Workload{Instance: w.Instance} })
	isStatefulSet := workload(func(w *Workload) { w.StatefulSet, w.Replicas = &world.StatefulSet{}, 2 })
	noPreviousPods := func(m *moment, _ *Revision) { m.previous = Revision{} }
	outage := ofPrevious(answersWrongly(10, 55))
	lastingOutage := ofPrevious(answersWrongly(10, forever))
	isChangedDatabase := workload(func(w *Workload) { w.HasReplacedPrevious = true })
	freshProbeUntil12 := ofPrevious(func(m *moment, r *Revision) {
		if m.second < 12 {
			r.Checks = append(r.Checks, Check{IsFresh: true, Result: world.CheckResult{State: v1alpha2.CheckRunning}})
		}
	})
	for _, row := range []struct {
		name, want string
		events     []event
	}{
		{"a: healthy", "stays, unobserved 0", nil},
		{"b: all Pods crash", "rollback at 10", []event{exits(2, "app", 1, 5, 10)}},
		{"b: a liveness probe restarts them unnoticed", "rollback at 10", []event{exits(2, "app", 0, 0, 10)}},
		{"b: a crash before the switch", "stays, unobserved 0", []event{exits(2, "app", 1, 0, -1)}},
		{"b: they never become ready", "rollback at 310", []event{pods(2, 10, forever, world.Pod{StartTime: at(10)})}},
		{"b: the update is rejected", "rollback at 315", []event{workload(func(w *Workload) { w.AwaitsContent = true })}},
		{"b: a late response", "rollback at 10", []event{checkFails(world.NoAnswer, 10, forever)}},
		{"b: only the active Pods refuse", "rollback at 10", []event{checkFails(world.Refused, 10, forever)}},
		{"b: in-place Pods refuse", "rollback at 10", []event{checkFails(world.Refused, 10, forever), noPreviousPods}},
		{"c: a firewall", "stays, unobserved 295", []event{checkFails(world.Refused, 10, 305), ofPrevious(checkFails(world.Refused, 10, 300))}},
		{"c: a mesh", "stays, unobserved 600", []event{checkFails(world.Closed, 0, forever), noPreviousPods}},
		{"c: unreachable", "stays, unobserved 590", []event{checkFails(world.Unreachable, 10, forever)}},
		{"c: no data", "stays, unobserved 600", []event{checkIs(v1alpha2.CheckInconclusive)}},
		{"c: the last Pod of a StatefulSet is replaced", "stays, unobserved 60", []event{
			isStatefulSet, pods(1, 0, 40, world.Pod{Terminating: true}), pods(1, 40, 60, world.Pod{StartTime: at(40)}),
		}},
		{"c: a lost node", "stays, unobserved 590", []event{pods(2, 10, forever, world.Pod{OnLostNode: true})}},
		{"c: nothing runs", "stays, unobserved 600", []event{func(_ *moment, r *Revision) { *r = Revision{IsStopped: true} }}},
		{"d: a consumer exits with 0", "stays, unobserved 0", []event{noService, exits(2, "app", 0, 40, 60, 160, 260)}},
		{"d: a sidecar restarts once", "stays, unobserved 3", []event{exits(2, "logger", 1, 3, 10)}},
		{"d: it does not recover", "rollback at 25", []event{exits(2, "logger", 1, forever, 10)}},
		{"d: it restarts twice", "rollback at 90", []event{exits(2, "logger", 1, 3, 10, 90)}},
		{"e: one short failure", "stays, unobserved 10", []event{probeFails(1, 10, 20)}},
		{"e: a Pod flaps", "rollback at 305", []event{probeFails(1, 10, 20), probeFails(1, 300, 310)}},
		{"e: a Pod restarts", "rollback at 205", []event{exits(1, "app", 1, 0, 10, 200)}},
		{"e: below the threshold", "stays, unobserved 600", []event{checkIs(v1alpha2.CheckRunning)}},
		{"f: a fresh probe comes first", "rollback at 12", []event{probeFails(2, 10, forever), freshProbeUntil12}},
		{"f: a short outage is free", "stays, unobserved 35", []event{outage, probeFails(2, 40, 65), probeFails(1, 300, 310)}},
		{"f: the kubelet reports it late", "stays, unobserved 10", []event{outage, probeFails(2, 56, 66)}},
		{"f: a slow restart after it", "stays, unobserved 90", []event{outage, exits(2, "app", 1, 80, 50)}},
		{"f: a query still sees it", "stays, unobserved 330", []event{outage, checkIsQuery, answersWrongly(25, 355)}},
		{"f: only the previous recovers", "uncertain rollback at 89", []event{outage, probeFails(2, 40, forever)}},
		{"f: an overload", "uncertain rollback at 170", []event{
			ofPrevious(answersWrongly(0, forever)), probeFails(2, 30, 40), probeFails(2, 100, 110), probeFails(2, 170, 180),
		}},
		{"f: an unchanged worker", "uncertain rollback at 130", []event{
			probeFails(2, 10, forever), workload(func(w *Workload) { w.IsInBothRevisions = true }),
		}},
		{"f: a changed database crashes", "rollback at 15", []event{lastingOutage, isChangedDatabase, exits(2, "app", 1, forever, 15)}},
		{"f: it crashes after a slow pull", "rollback at 100", []event{lastingOutage, isChangedDatabase, exits(2, "app", 1, forever, 100)}},
		{"f: it only fails its probe", "uncertain rollback at 135", []event{lastingOutage, isChangedDatabase, probeFails(2, 15, forever)}},
		{"g: it has upgraded its data", "stays, unobserved 585", []event{
			lastingOutage, isChangedDatabase, exits(2, "app", 1, forever, 15), func(m *moment, _ *Revision) { m.status.Irreversible = true },
		}},
		{"g: irreversible", "stays, unobserved 590", []event{
			probeFails(2, 10, forever), func(m *moment, _ *Revision) { m.status.Irreversible = true },
		}},
		{"g: the previous failed first", "stays, unobserved 400", []event{ofPrevious(answersWrongly(10, forever)), probeFails(2, 200, forever)}},
		{"g: it refuses connections, and the active check has a new result", "stays, unobserved 400", []event{
			ofPrevious(checkFails(world.Refused, 10, forever)), answersWrongly(200, forever), func(m *moment, r *Revision) {
				if m.second >= 200 {
					r.Checks[0].Result.At = at(200)
				}
			},
		}},
		{"g: but only partly", "rollback at 200", []event{ofPrevious(probeFails(1, 10, forever)), probeFails(2, 200, forever)}},
		{"g: it fails totally", "stays, unobserved 590", []event{ofPrevious(probeFails(2, 10, forever)), probeFails(1, 10, forever)}},
		{"g: it is cold", "rollback at 25", []event{ofPrevious(pods(2, 0, forever, world.Pod{})), probeFails(1, 10, forever)}},
		{"g: a worker failed before", "stays, unobserved 600", []event{
			probeFails(2, 0, forever), workload(func(w *Workload) { w.IsExcused = true }),
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			if got := observe(row.events); got != row.want {
				t.Errorf("got %q, want %q", got, row.want)
			}
		})
	}
}
