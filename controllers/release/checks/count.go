// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// errNotReady is neither a success nor a failure. The operator watches the readiness of Pods
// elsewhere.
var errNotReady = errors.New("some Pods to check are not ready")

// errPodsChanged means that some Pods were replaced during a round. Another Pod can have the address
// of an old one, so the answer proves nothing.
var errPodsChanged = errors.New("the Pods changed during the check")

// unclearError is a result that says nothing about the revision under test.
type unclearError string

func (u unclearError) Error() string { return string(u) }

func unclearErrorf(format string, args ...any) error {
	return unclearError(fmt.Sprintf(format, args...))
}

func isUnclear(err error) bool {
	_, is := errors.AsType[unclearError](err)
	return is
}

// isFailure reports whether a round failed.
func isFailure(err error) bool {
	return err != nil && !isUnclear(err) && !errors.Is(err, errNotReady) && !errors.Is(err, errPodsChanged)
}

func isUnreached(err error) bool { return faultOf(err) == world.Unreachable }

// podFailure is the failure of one Pod.
type podFailure struct {
	error
	pod string
}

func (e podFailure) Unwrap() error { return e.error }

// isPostPromotion reports whether a run decides about a rollback.
func isPostPromotion(run Run) bool {
	return run.Stage == v1alpha2.StagePostPromotion || run.Stage == effect.StagePrevious
}

// combineResults combines the results of all Pods in a round. A failure counts only if the Pod is still
// among currentTargets.
func combineResults(run Run, errs []error, currentTargets []Target) error {
	if len(run.Targets) == 0 {
		return errNotReady
	}
	var failed, unreached []podFailure
	var otherErr error // is not a failure, and stays nil if the other Pods succeed
	anyPodPassed := false
	current := sets.New(currentTargets...)
	for i, target := range targetsToAsk(run) {
		switch {
		case !current.Has(target):
			otherErr = errPodsChanged
		case isFailure(errs[i]) && run.Check.IsQuery():
			return errs[i]
		case isUnreached(errs[i]):
			unreached = append(unreached, podFailure{errs[i], target.Pod})
		case isFailure(errs[i]):
			failed = append(failed, podFailure{errs[i], target.Pod})
		case errs[i] == nil:
			anyPodPassed = true
		case otherErr == nil:
			otherErr = errs[i]
		}
	}

	if len(failed) == 0 {
		if len(unreached) > 0 {
			return unreached[0]
		}
		return otherErr
	}

	// The network cannot cause a wrong answer, so such a failure says the most about the revision.
	if i := slices.IndexFunc(failed, func(err podFailure) bool { return faultOf(err) == world.WrongAnswer }); i >= 0 {
		return failed[i]
	}
	if isPostPromotion(run) && anyPodPassed {
		// Other Pods answer, so the operator's network works. The new error counts as a wrong answer.
		return podFailure{errors.New(failed[0].Error()), failed[0].pod}
	}
	return failed[0]
}

// addRound adds the result of a round, and reports whether the result changed. An unclear round resets the successes
// in a row, but not the failures. A round in which Pods were replaced does not count.
//
// For example, these are three rounds of a prePromotion check with a failureThreshold of 2:
//
//	round           Failures   State
//	wrong answer    1          Running
//	unclear         1          Inconclusive
//	wrong answer    2          Failed, which is final
func (st *runState) addRound(err error, now time.Time) bool {
	next := st.result
	switch {
	case errors.Is(err, errPodsChanged):
		return false
	case err == nil:
		st.passes++
		st.unanswered = 0
		next.Failures = 0
	case !isFailure(err):
		st.passes = 0
	case st.mayBeNetworkFault(err):
		st.passes = 0
		st.unanswered++
	default:
		st.passes = 0
		st.unanswered = 0
		next.Failures = min(next.Failures+1, st.failureThreshold())
	}

	if state, message, changes := st.nextState(err, next.Failures); changes {
		next.State = state
		next.Message = message
		next.Unreachable = st.connectionFault(err, state)
	}

	// The result names the Pod of the last failure, until the check succeeds again.
	succeedsAgain := err == nil && next.State != v1alpha2.CheckFailed
	if (succeedsAgain || isFailure(err)) && !st.hasFailedBeforePromotion() {
		failure, _ := errors.AsType[podFailure](err)
		next.Pod = failure.pod
	}
	if next == st.result {
		return false
	}

	hadPassed := st.result.State == v1alpha2.CheckPassed
	hasPassed := next.State == v1alpha2.CheckPassed
	switch {
	case hasPassed && !hadPassed:
		next.PassedFrom = now.Truncate(time.Microsecond)
		next.PassedUntil = time.Time{}
	case hadPassed && !hasPassed:
		next.PassedUntil = now
	}
	next.At = now
	st.result = next
	return true
}

// connectionFault returns a fault other than WrongAnswer if that is the reason for the new state, and 0 otherwise.
func (st *runState) connectionFault(err error, state v1alpha2.CheckState) world.CheckFault {
	if !isFailure(err) || faultOf(err) == world.WrongAnswer {
		return 0
	}
	failedAfterPromotion := isPostPromotion(st.run) && state == v1alpha2.CheckFailed
	if state == v1alpha2.CheckInconclusive || failedAfterPromotion {
		return faultOf(err)
	}
	return 0
}

// hasFailedBeforePromotion reports whether a check has failed before the switch.
func (st *runState) hasFailedBeforePromotion() bool {
	return st.result.State == v1alpha2.CheckFailed && !isPostPromotion(st.run)
}

func (st *runState) failureThreshold() int32 { return max(st.run.Check.FailureThreshold, 1) }

// mayBeNetworkFault reports whether a failed round says nothing about the revision, because the operator may not have reached a Pod. If
// an active Pod is reachable but silent, package health decides this question, because it compares both colors.
func (st *runState) mayBeNetworkFault(err error) bool {
	if st.run.Stage == effect.StageConnect || isUnreached(err) {
		return true
	}
	return st.run.Stage == v1alpha2.StagePrePromotion && faultOf(err)&world.Silence != 0
}

// nextState returns the state and message after a round, unless they stay the same. Messages contain no running
// counters, so a state that lasts is reported once.
//
//   - Before the switch, a failure is final. A check that passed stays passed until it fails or gets no answer.
//   - After the switch, a check must pass each time. A failed check recovers when it passes. If it failed only
//     for lack of an answer, an unclear answer makes it inconclusive.
func (st *runState) nextState(err error, failures int32) (state v1alpha2.CheckState, message string, changes bool) {
	if st.hasFailedBeforePromotion() {
		return "", "", false
	}
	if state, message := st.stateAtThreshold(err, failures); state != "" {
		return state, message, true
	}

	// The round has reached no threshold, so an earlier result can stay.
	staysFailed := st.result.State == v1alpha2.CheckFailed
	staysPassed := st.result.State == v1alpha2.CheckPassed && !isPostPromotion(st.run)
	if staysFailed || staysPassed {
		return "", "", false
	}
	state, message = st.stateBelowThreshold(err)
	return state, message, true
}

// stateAtThreshold returns the new state and message if a round replaces any earlier result. Otherwise, the state is empty.
func (st *runState) stateAtThreshold(err error, failures int32) (v1alpha2.CheckState, string) {
	failedForLackOfAnswer := st.run.Stage == v1alpha2.StagePostPromotion && st.result.Unreachable == world.NoAnswer
	switch {
	case st.passes >= st.neededPasses():
		return v1alpha2.CheckPassed, passedMessage(st.run.Check)
	case isUnclear(err) && failedForLackOfAnswer:
		return v1alpha2.CheckInconclusive, err.Error()
	case errors.Is(err, errNotReady) && isPostPromotion(st.run): // The Pods that failed have left the Services.
		return v1alpha2.CheckRunning, err.Error()
	case !isFailure(err):
		return "", ""
	case st.unanswered >= st.failureThreshold():
		return v1alpha2.CheckInconclusive, err.Error()
	case st.unanswered > 0:
		return "", ""
	case failures == 1 && st.failureThreshold() == 1:
		return v1alpha2.CheckFailed, err.Error()
	case failures >= st.failureThreshold():
		return v1alpha2.CheckFailed, fmt.Sprintf("%d times in a row: %v", failures, err)
	}
	return "", ""
}

// stateBelowThreshold returns the state and message of a check that has neither passed nor failed often enough.
func (st *runState) stateBelowThreshold(err error) (v1alpha2.CheckState, string) {
	switch {
	case err == nil:
		return v1alpha2.CheckRunning, fmt.Sprintf("passed, but has to pass %d times in a row", st.neededPasses())
	case isUnclear(err):
		return v1alpha2.CheckInconclusive, err.Error()
	case errors.Is(err, errNotReady):
		return v1alpha2.CheckRunning, err.Error()
	}
	return v1alpha2.CheckRunning, "last attempt failed: " + err.Error()
}

// neededPasses is the number of successful rounds in a row after which the check passes.
func (st *runState) neededPasses() int32 {
	if st.run.Stage == v1alpha2.StagePrePromotion {
		return max(st.run.Check.SuccessThreshold, 1)
	}
	return 1
}

func passedMessage(c v1alpha2.Check) string {
	switch {
	case c.ReadinessProbe && c.TCP == nil:
		return "the kubelet reports that the Pods pass their readiness probe"
	case c.Prometheus != nil:
		return "the query result is within the limits"
	case c.API != nil:
		return "the response passes"
	}
	return "every Pod responded as expected"
}
