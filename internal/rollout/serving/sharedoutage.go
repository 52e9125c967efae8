// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"regexp"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/world"
)

// When a database returns, it is chance which revision notices that first. For example, both have a readiness probe every 10 seconds:
//
//	time  active  previous  what the operator does
//	0:00  fails   fails     It waits, because a rollback would not help.
//	0:41  fails   healthy   It gives the active revision one probe and some slack, until 0:55.
//	0:49  healthy healthy   The observation continues. Otherwise, the operator would roll back at 0:55.

// recoverySlack covers the way of a result through the kubelet and the caches, and the whole seconds of the status.
const recoverySlack = 3 * time.Second

// trackSharedOutage notes that both revisions fail, and sets the deadline of the active revision when the previous one has recovered.
//
//guard:i11
func (s *State) trackSharedOutage(found failure, previous previousHealth) {
	active := s.Active
	podsFail := active.UnreadyTime != nil // They may still be within their grace.
	previousIsBetter := previous.isBetterThan(failure{seenByKubernetes: found.seenByKubernetes || podsFail})
	switch {
	case s.Previous == nil || (found.why == "" && !podsFail):
		active.SharedOutage = nil
	case previous.isAtFault && !previousIsBetter:
		active.SharedOutage = &v1alpha1.SharedOutage{}
	case previousIsBetter && active.SharedOutage != nil && active.SharedOutage.RecoveryDeadline == nil:
		active.SharedOutage.RecoveryDeadline = world.WholeSeconds(s.in.Now.Add(s.timeToRecover() + recoverySlack))
	}
	if s.mayStillRecover() {
		s.out.WakeBy(active.SharedOutage.RecoveryDeadline.Time)
	}
}

// mayStillRecover reports whether the active revision has time left to recover from a shared outage.
//
//guard:i11
func (s *State) mayStillRecover() bool {
	outage := s.Active.SharedOutage
	return outage != nil && outage.RecoveryDeadline != nil && !s.in.HasPassed(outage.RecoveryDeadline.Time)
}

// timeToRecover returns how long the active revision can still look failed after the cause is gone. Checks ask only ready Pods, so the
// two times add up.
//
//guard:i11
func (s *State) timeToRecover() time.Duration {
	var ofPods time.Duration
	for _, instance := range s.activeInstances() {
		ofPods = max(ofPods, instance.TimeToRecover())
	}
	var ofChecks time.Duration
	for _, run := range s.out.CheckRuns {
		if run.Stage == v1alpha1.StageAfterSwitch && run.Result(s.in).State == v1alpha1.CheckFailed {
			ofChecks = max(ofChecks, world.Seconds(run.Check.PeriodSeconds+run.Check.TimeoutSeconds)+longestRange(run.Check))
		}
	}
	return min(ofPods+ofChecks, minRecoverySeconds*time.Second)
}

var rangeInQuery = regexp.MustCompile(`\[\s*(\d\w*)\s*[:\]]`)

// longestRange returns how long a query such as rate(errors[2m]) still sees an outage that is over.
func longestRange(check v1alpha1.Check) (longest time.Duration) {
	if check.Prometheus == nil {
		return 0
	}
	for _, match := range rangeInQuery.FindAllStringSubmatch(check.Prometheus.Query, -1) {
		if length, err := time.ParseDuration(match[1]); err == nil {
			longest = max(longest, length)
		}
	}
	return longest
}
