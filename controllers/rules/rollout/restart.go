// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// restart restarts the active Pods on request and reports when all are new. The status records
// the restart before any Pod is replaced. Old Pods serve until new ones are ready.
//
//guard:i2
func (a *serving) restart() {
	now := a.active
	if now == nil || a.traffic.busy() {
		return
	}
	w := a.Workload(now.Color)
	// A restart does not begin before the endpoints follow a switch. A running restart
	// continues: if no Pod becomes ready, the endpoints never follow, and people must know.
	if r := a.requestedRestart(&now.Content); r != nil && a.traffic.settled() && (!w.Exists || a.unchanged(now.Content)) {
		now.Restart = r
		if a.observing() { // new Pods are observed as long as the first ones
			now.ObservedSeconds, now.ObservedTime = 0, nil
		}
		a.note(false, NoticeRestartStarted, fmt.Sprintf("%s requested restart %d of the Pods in %s. The current Pods serve until the new ones are ready", r.AskedBy, r.Number, full(now.Content)))
	}
	if !now.Restart.Open() {
		return
	}
	if w.Restarts == now.Restart.Number && w.Complete(a.replicas()) {
		now.Restart.CompletionTime = a.nowPtr()
		a.note(false, NoticeRestarted, fmt.Sprintf("The operator restarted all Pods in %s (restart %d)", full(now.Content), now.Restart.Number))
		return
	}
	limit := now.ProgressDeadlineSeconds
	if limit > 0 && a.due(now.Restart.RequestTime.Add(time.Duration(limit)*time.Second)) {
		a.alarm(v1alpha1.ReasonRestartStuck, fmt.Sprintf(
			"The restart that %s requested is not finished after %d seconds. Old Pods in %s serve until the new ones are ready. Check the Pods: %s",
			now.Restart.AskedBy, limit, now.Color, a.lookAt(now.Content)))
	}
}

// requestedRestart is a new request to restart the Pods of a revision, or nil.
//
//guard:i2
func (s *World) requestedRestart(c *v1alpha1.Content) *v1alpha1.RestartStatus {
	request := s.Release.Annotations[v1alpha1.RestartAnnotation]
	number := c.RestartNumber(request)
	if number == 0 {
		return nil
	}
	return &v1alpha1.RestartStatus{Number: number, AskedBy: s.requester(v1alpha1.RestartAnnotation, request), RequestTime: s.now()}
}

// replacePods makes the active Deployment replace its Pods, if a restart is recorded. It never
// does that to a changed Deployment, whose new Pods would run what nobody approved.
//
//guard:i2
func (a *serving) replacePods(w Workload) {
	now := a.active
	if now.Restart.Open() && a.traffic.settled() && a.unchanged(now.Content) && w.Restarts != now.Restart.Number {
		a.do(Restart{Color: now.Color, Generation: w.Generation, Number: now.Restart.Number})
	}
}

// cancelRestart cancels the restart of a revision that traffic leaves or returns to. A rollback
// needs the Pods that are ready now.
//
//guard:i2
func (a *serving) cancelRestart(c *v1alpha1.Content) {
	r := a.requestedRestart(c)
	if r == nil {
		if !c.Restart.Open() {
			return
		}
		r = c.Restart.DeepCopy()
	}
	r.CancelTime = a.nowPtr()
	c.Restart = r
	a.note(true, NoticeRestartCanceled, fmt.Sprintf(
		"The operator canceled restart %d of the Pods in %s, requested by %s, because traffic moved. Request it again if you still need it", r.Number, full(*c), r.AskedBy))
}
