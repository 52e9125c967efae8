// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"k8s.io/apimachinery/pkg/util/sets"
)

// errNotReady is neither a success nor a failure. The operator watches the readiness of Pods
// elsewhere.
var errNotReady = errors.New("some Pods to check are not ready")

// errPodsChanged means that some Pods were replaced during a round. Another Pod can have the address
// of an old one, so the answer proves nothing.
var errPodsChanged = errors.New("the Pods changed during the check")

// unclear is a result that says nothing about the revision under test.
type unclear string

func (u unclear) Error() string { return string(u) }

func unclearf(format string, args ...any) error { return unclear(fmt.Sprintf(format, args...)) }

func isUnclear(err error) bool {
	_, is := errors.AsType[unclear](err)
	return is
}

// isFailure reports whether a round failed.
func isFailure(err error) bool {
	return err != nil && !isUnclear(err) && !errors.Is(err, errNotReady) && !errors.Is(err, errPodsChanged)
}

// ofPod is the failure of one Pod.
type ofPod struct {
	error
	pod string
}

func (e ofPod) Unwrap() error { return e.error }

// afterSwitch reports whether a run decides about a rollback.
func afterSwitch(run Run) bool {
	return run.Stage == v1alpha1.StageAfterSwitch || run.Stage == effect.StagePrevious
}

// outcome combines the results of all Pods in a round. A failure counts only if the Pod is still
// a target. One failure is enough, but the previous revision may lack a quarter of its Pods.
//
//guard:i8
func outcome(run Run, errs []error, now []Target) error {
	if len(run.Targets) == 0 {
		return errNotReady
	}
	var failed []ofPod
	var other error
	still := sets.New(now...)
	for i, target := range asked(run) {
		switch {
		case !still.Has(target):
			other = errPodsChanged
		case isFailure(errs[i]) && run.Check.Prometheus != nil:
			return errs[i] // it is about all Pods
		case isFailure(errs[i]):
			failed = append(failed, ofPod{errs[i], target.Pod})
		case other == nil:
			other = errs[i]
		}
	}
	if len(failed) == 0 || run.Stage == effect.StagePrevious && len(failed) <= len(errs)/4 {
		return other
	}
	if i := slices.IndexFunc(failed, func(err ofPod) bool { return faultOf(err) == world.WrongAnswer }); i >= 0 {
		return failed[i]
	}
	if afterSwitch(run) && slices.Contains(errs, nil) {
		return ofPod{errors.New(failed[0].Error()), failed[0].pod} // other Pods answer, so the operator's network works
	}
	return failed[0]
}

// count adds the result of a round, and reports whether the result changed. An unclear round resets the successes
// in a row, but not the failures. A round in which Pods were replaced does not count.
//
//guard:i8
func (st *runState) count(err error, now time.Time) bool {
	next := st.result
	switch {
	case errors.Is(err, errPodsChanged):
		return false
	case err == nil:
		st.passes, st.silences, next.Failures = st.passes+1, 0, 0
	case !isFailure(err):
		st.passes = 0
	case st.unreachable(err):
		st.passes, st.silences = 0, st.silences+1
	default:
		st.passes, st.silences, next.Failures = 0, 0, min(next.Failures+1, st.threshold())
	}
	if state, message, changes := st.verdict(err, next.Failures); changes {
		next.State, next.Message, next.Unreachable = state, message, 0
		if isFailure(err) && faultOf(err) != world.WrongAnswer && (state == v1alpha1.CheckInconclusive || afterSwitch(st.run) && state == v1alpha1.CheckFailed) {
			next.Unreachable = faultOf(err)
		}
	}
	if of, _ := errors.AsType[ofPod](err); (err == nil && next.State != v1alpha1.CheckFailed || isFailure(err)) && !st.final() {
		next.Pod = of.pod
	}
	if next == st.result {
		return false
	}
	switch was, is := st.result.State == v1alpha1.CheckPassed, next.State == v1alpha1.CheckPassed; {
	case is && !was:
		next.PassedFrom, next.PassedUntil = now.Truncate(time.Microsecond), time.Time{}
	case was && !is:
		next.PassedUntil = now
	}
	next.At = now
	st.result = next
	return true
}

// final reports whether a check has failed before the switch.
func (st *runState) final() bool {
	return st.result.State == v1alpha1.CheckFailed && !afterSwitch(st.run)
}

func (st *runState) threshold() int32 { return max(st.run.Check.FailureThreshold, 1) }

// unreachable reports whether a failed round says nothing about a candidate. After the switch, package rollout
// decides that, because it compares both colors.
//
//guard:i8
func (st *runState) unreachable(err error) bool {
	return st.run.Stage == effect.StageConnect || st.run.Stage == v1alpha1.StageBeforeSwitch && faultOf(err) == world.NoAnswer
}

// verdict returns the state and message after a round, unless they stay the same. Messages contain no running
// counters, so a state that lasts is reported once.
//
//   - Before the switch, a failure is final. A check that passed stays passed until it fails or gets no answer.
//   - After the switch, a check must pass each time. A failed check recovers when it passes. If it failed only
//     for lack of an answer, an unclear answer makes it inconclusive.
//   - The previous revision fails with one round. It recovers after as many rounds as the active one needs to fail.
//
//guard:i8
func (st *runState) verdict(err error, failures int32) (state v1alpha1.CheckState, message string, changes bool) {
	was, before, needed := st.result.State, !afterSwitch(st.run), st.neededPasses()
	switch {
	case st.final():
	case st.passes >= needed:
		return v1alpha1.CheckPassed, passedText(st.run.Check), true
	case isFailure(err) && st.run.Stage == effect.StagePrevious:
		return v1alpha1.CheckFailed, err.Error(), true
	case isFailure(err) && st.silences >= st.threshold():
		return v1alpha1.CheckInconclusive, err.Error(), true
	case isFailure(err) && failures >= st.threshold():
		return v1alpha1.CheckFailed, fmt.Sprintf("%d times in a row: %v", failures, err), true
	case isUnclear(err) && st.run.Stage == v1alpha1.StageAfterSwitch && st.result.Unreachable == world.NoAnswer:
		return v1alpha1.CheckInconclusive, err.Error(), true
	case was == v1alpha1.CheckFailed, was == v1alpha1.CheckPassed && before:
	case err == nil:
		return v1alpha1.CheckRunning, fmt.Sprintf("passed, but has to pass %d times in a row", needed), true
	case isUnclear(err):
		return v1alpha1.CheckInconclusive, err.Error(), true
	case errors.Is(err, errNotReady):
		return v1alpha1.CheckRunning, err.Error(), true
	default:
		return v1alpha1.CheckRunning, "last attempt failed: " + err.Error(), true
	}
	return "", "", false
}

// neededPasses is the number of successful rounds in a row after which the check passes.
//
//guard:i8
func (st *runState) neededPasses() int32 {
	switch {
	case st.run.Stage == v1alpha1.StageBeforeSwitch:
		return max(st.run.Check.SuccessThreshold, 1)
	case st.run.Stage == effect.StagePrevious && st.result.State == v1alpha1.CheckFailed:
		return st.threshold()
	}
	return 1
}

// dependsOn reports whether a round and the result of the other color together cause a rollback.
//
//guard:i11
func (st *runState) dependsOn(other *runState, err error) bool {
	return st.allowsRollback(err) && other.run.Stage != st.run.Stage && other.speaksForRollback()
}

// allowsRollback reports whether a round makes the active revision fail, or the previous one pass or answer again.
//
//guard:i11
func (st *runState) allowsRollback(err error) bool {
	if st.run.Stage == effect.StagePrevious {
		if isFailure(err) { // also a wrong answer shows that the operator's network works
			return faultOf(err) == world.WrongAnswer && (st.result.Unreachable != 0 || st.result.State == v1alpha1.CheckRunning)
		}
		return err == nil && st.result.State != v1alpha1.CheckPassed && st.passes+1 >= st.neededPasses()
	}
	return st.run.Stage == v1alpha1.StageAfterSwitch && isFailure(err) && st.result.State != v1alpha1.CheckFailed && st.result.Failures+1 >= st.threshold()
}

// speaksForRollback reports whether the result says that the active revision fails, or that the previous one answers.
//
//guard:i11
func (st *runState) speaksForRollback() bool {
	return st.run.Stage == v1alpha1.StageAfterSwitch && st.result.State == v1alpha1.CheckFailed ||
		st.run.Stage == effect.StagePrevious && st.result.Unreachable == 0
}

func passedText(c v1alpha1.Check) string {
	if c.Prometheus != nil {
		return "the query result is within the limits"
	}
	return "every Pod answered as expected"
}
