// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

// errNotReady is neither a success nor a failure. The operator watches the readiness of Pods
// elsewhere.
var errNotReady = errors.New("some Pods to check are not ready")

// errPodsChanged means that some Pods were replaced during a round. Another Pod can have the address
// of an old one, so the answer proves nothing.
var errPodsChanged = errors.New("the Pods changed during the check")

// errNoneLeft means that all Pods were replaced during a round, so there is no answer at all.
var errNoneLeft = fmt.Errorf("%w: none is left that could answer", errPodsChanged)

// unclear is a result that says nothing about the revision under test.
type unclear struct {
	why string
	// missing is true if people have to create a missing object.
	missing bool
}

func (u unclear) Error() string { return u.why }

func unclearf(format string, args ...any) error { return unclear{why: fmt.Sprintf(format, args...)} }

func missingf(format string, args ...any) error {
	return unclear{why: fmt.Sprintf(format, args...), missing: true}
}

func isUnclear(err error) bool {
	var u unclear
	return errors.As(err, &u)
}

// outcome combines the results of all Pods in a round. A failure counts only if the Pod is still
// a target. One failure is enough.
//
//guard:i8
func outcome(asked []Target, errs []error, now []Target) error {
	var other error
	still := make(map[Target]bool, len(now))
	for _, target := range now {
		still[target] = true
	}
	if !slices.ContainsFunc(asked, func(t Target) bool { return still[t] }) {
		return errNoneLeft
	}
	for i, target := range asked {
		switch {
		case !still[target]:
			other = errPodsChanged
		case errs[i] != nil && !isUnclear(errs[i]):
			return errs[i]
		case other == nil:
			other = errs[i]
		}
	}
	return other
}

// count adds the result of a round, and reports whether the state or message changed.
//
//   - A failed check stays failed.
//   - A check that passed before the switch stays passed until it fails.
//   - A check after the switch must pass each time.
//   - An unclear result resets the successes in a row, but not the failures.
//   - If all Pods are replaced during a round, it does not count. After the switch, the next such round in
//     a row is a failure.
//
//guard:i8
func (st *runState) count(err error, now time.Time) bool {
	if u, _ := errors.AsType[unclear](err); u.missing && st.run.Stage == v1alpha1.StageAfterSwitch {
		err = errors.New(u.why) // otherwise, people could keep a failing revision active by deleting the object
	}
	noneLeft := errors.Is(err, errNoneLeft)
	if noneLeft && st.unanswered && st.run.Stage == v1alpha1.StageAfterSwitch {
		err = errors.New("no Pod existed long enough to answer") // otherwise, people could keep a failing revision active by deleting its Pods
	}
	st.unanswered = noneLeft
	switch {
	case errors.Is(err, errPodsChanged):
		return false
	case err == nil:
		st.passes, st.failures = st.passes+1, 0
	case errors.Is(err, errNotReady), isUnclear(err):
		st.passes = 0
	default:
		st.passes, st.failures = 0, st.failures+1
	}
	state, message := st.verdict(err)
	if state == st.result.State && message == st.result.Message {
		return false
	}
	st.result.State, st.result.Message, st.result.At = state, message, now
	return true
}

// verdict returns the state and message after a round. Messages contain no running counters, so
// a state that lasts is reported once.
//
//guard:i8
func (st *runState) verdict(err error) (v1alpha1.CheckState, string) {
	c, before := st.run.Check, st.run.Stage == v1alpha1.StageBeforeSwitch
	needed := int32(1)
	if before {
		needed = max(c.SuccessThreshold, 1)
	}
	switch {
	case st.result.State == v1alpha1.CheckFailed:
	case st.failures >= max(c.FailureThreshold, 1):
		return v1alpha1.CheckFailed, fmt.Sprintf("%d times in a row: %v", st.failures, err)
	case st.result.State == v1alpha1.CheckPassed && before:
	case st.passes >= needed:
		return v1alpha1.CheckPassed, passedText(c)
	case err == nil:
		return v1alpha1.CheckRunning, fmt.Sprintf("passed, but has to pass %d times in a row", needed)
	case isUnclear(err):
		return v1alpha1.CheckInconclusive, err.Error()
	case errors.Is(err, errNotReady):
		return v1alpha1.CheckRunning, err.Error()
	default:
		return v1alpha1.CheckRunning, "last attempt failed: " + err.Error()
	}
	return st.result.State, st.result.Message
}

func passedText(c v1alpha1.Check) string {
	if c.Prometheus != nil {
		return "the query result is within the limits"
	}
	return "every Pod answered as expected"
}
