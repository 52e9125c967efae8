// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// If all active Pods answer a check wrongly, each second costs users all their requests. So the
// check then gets an extra round each second. For example, with a period of 5 seconds and a failureThreshold of 3:
//
//	second           0     1     2     3       5     10
//	a total failure  fail  fail  fail  Failed
//	a blip           fail  fail  pass
//	one of two Pods  fail                      fail  Failed
//
// An extra round does not count toward the threshold. A timeout gets no extra rounds, because a healthy Pod can pause. Neither does a
// query, which would return the same sample again.
const (
	// extraRoundAfter is the time until an extra round.
	extraRoundAfter = time.Second
	// outageLimit is how long a total failure lasts before the check fails.
	outageLimit = 3 * time.Second
)

// A team that sets more than these defaults wants more patience, and gets no extra rounds.
const (
	defaultPeriodSeconds    = 5
	defaultFailureThreshold = 3
)

// round is the result of one request to each target of a run.
type round struct {
	// err combines the answers.
	err     error
	began   time.Time
	isExtra bool
	// allFail is true if each Pod of the workload has failed. isOutage is true if that also calls for extra rounds.
	allFail, isOutage bool
	// missesPod is true if a Pod cannot be reached.
	missesPod bool
}

// newRound combines the answers to a run. Its targets can have changed since the round began.
func (st *runState) newRound(run Run, errs []error, began time.Time, isExtra bool) round {
	r := round{err: combineResults(run, errs, st.run.Targets), began: began, isExtra: isExtra}
	r.missesPod = slices.ContainsFunc(errs, isUnreached)
	asksPods := isPostPromotion(run) && !run.Check.IsQuery()
	r.allFail = asksPods && isFailure(r.err) && !slices.ContainsFunc(errs, func(err error) bool { return !isFailure(err) })

	wantsPatience := run.Check.PeriodSeconds > defaultPeriodSeconds || run.Check.FailureThreshold > defaultFailureThreshold
	lacksAnswer := func(err error) bool { return faultOf(err) != world.WrongAnswer }
	r.isOutage = r.allFail && !wantsPatience && !slices.ContainsFunc(errs, lacksAnswer)
	return r
}

// needsExtraRound reports whether the last round was a total failure, and the check has not failed yet.
func (st *runState) needsExtraRound() bool { return !st.outageBegan.IsZero() }

func (st *runState) exceedsOutageLimit(r round) bool {
	return r.isOutage && !st.outageBegan.IsZero() && r.began.Sub(st.outageBegan) >= outageLimit
}

// count adds a round, and reports whether the result has changed.
func (st *runState) count(r round, now time.Time) (changed bool) {
	before := st.result
	switch {
	case st.exceedsOutageLimit(r):
		st.result.Failures = st.failureThreshold()
		st.addRound(r.err, now)
	case !r.isExtra || !isFailure(r.err):
		st.addRound(r.err, now)
	}

	st.result.MissesPod = r.missesPod
	hasFailed := st.result.State == v1alpha2.CheckFailed
	st.result.AllPodsFail = hasFailed && r.allFail
	switch {
	case !r.isOutage || hasFailed:
		st.outageBegan = time.Time{}
	case st.outageBegan.IsZero():
		st.outageBegan = now
	}
	return st.result != before
}
