// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"fmt"
	"regexp"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Check is a check of a revision, with its latest result.
type Check struct {
	Spec   v1alpha2.Check
	Result world.CheckResult
	// Tested is the Deployment that it tests.
	Tested *world.Instance
	// IgnoresConnection is true if it also passes when it cannot connect.
	IgnoresConnection bool
	// IsFresh is true if it was started after the active revision had failed.
	IsFresh bool
}

func (a *assessor) addCheck(check Check, ofOtherRevision []Check) {
	result := check.Result
	isBlocked := result.Unreachable == world.Unreachable
	if result.State == v1alpha2.CheckFailed && !isBlocked && !check.connects() {
		isBlocked = !a.compareConnections(check, ofOtherRevision)
	}
	switch {
	case isBlocked:
		a.Unreachable = append(a.Unreachable, result)
		a.markStuck()
	case result.State == v1alpha2.CheckFailed:
		a.Failures = append(a.Failures, check.failure(a.in.Now))
	case result.State == v1alpha2.CheckInconclusive:
		a.markStuck()
	case result.State == v1alpha2.CheckRunning && check.IsFresh:
		a.AwaitsProbe = true
	case result.State == v1alpha2.CheckRunning && check.Spec.Job == nil:
		a.IsUnknown = true
		a.AwaitsResults = true
	}
}

func (c Check) connects() bool { return c.Result.Unreachable&^world.NoAnswer == 0 }

// compareConnections reports whether a rejected or closed connection is the Pod's fault: the other revision has accepted connections for
// a whole round of the check. A firewall or a service mesh would affect both. With nothing to compare, only "connection refused" from an
// active Pod counts.
func (a *assessor) compareConnections(check Check, ofOtherRevision []Check) (isFaultOfPod bool) {
	isFaultOfPod = check.Result.Unreachable == world.Refused && check.Result.Stage == v1alpha2.StagePostPromotion
	round := world.Seconds(check.Spec.PeriodSeconds + check.Spec.TimeoutSeconds)
	for _, other := range ofOtherRevision {
		port, _ := other.Spec.Port()
		if port == nil || other.IgnoresConnection || other.Tested.Slot.Workload != check.Tested.Slot.Workload {
			continue
		}
		if !other.connects() {
			return false
		}
		if other.IsFresh {
			continue
		}
		isSteady := a.expireAt(other.Result.At.Add(round))
		if !isSteady || other.Result.State == v1alpha2.CheckRunning {
			// The cause is open, so this is neither a recovery nor a reason to prefer this revision.
			a.AwaitsResults = true
			a.AwaitsProbe = a.AwaitsProbe || !isSteady
			return false
		}
		isFaultOfPod = true
	}
	return isFaultOfPod
}

func (c Check) failure(now time.Time) Failure {
	failure := Failure{
		Cause: fmt.Sprintf("Check %s failed: %s", c.Result.Name, text.Clip(c.Result.Message, 512)),
		Slot:  c.Tested.Slot,
		Check: c.Result.Name,
		Time:  now,
		Range: longestRange(c.Spec),
	}
	// Checks only test ready Pods, so the two delays add up.
	failure.Lag = probeLag(c.Tested) + world.Seconds(c.Spec.PeriodSeconds*c.Spec.FailureThreshold+c.Spec.TimeoutSeconds) + failure.Range
	switch {
	case c.Spec.Job != nil:
		failure.Extent = Unmeasured
		failure.Time = c.Result.At
		failure.Lag = 0
	case c.Spec.IsQuery():
		failure.Extent = Unmeasured
	case c.Result.AllPodsFail:
		failure.Extent = Total
	}
	return failure
}

var rangeInQuery = regexp.MustCompile(`\[\s*(\d\w*)\s*[:\]]`)

// longestRange returns how long a query such as rate(errors[2m]) still sees an outage that is over.
func longestRange(check v1alpha2.Check) (longest time.Duration) {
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
