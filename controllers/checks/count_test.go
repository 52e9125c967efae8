// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

func TestOutcome(t *testing.T) {
	a, b := Target{Pod: "a"}, Target{Pod: "b"}
	sick, first, second := errors.New("500"), unclearf("first"), unclearf("second")
	for name, tc := range map[string]struct {
		errs []error
		now  []Target
		want error
	}{
		"a replaced Pod cannot pass":           {[]error{nil, nil}, []Target{b}, errPodsChanged},
		"a replaced Pod cannot fail":           {[]error{sick, nil}, []Target{b}, errPodsChanged},
		"a remaining Pod can fail":             {[]error{nil, sick}, []Target{b}, sick},
		"a success does not hide a failure":    {[]error{nil, sick}, []Target{a, b}, sick},
		"the first unclear result is reported": {[]error{first, second}, []Target{a, b}, first},
	} {
		if got := outcome([]Target{a, b}, tc.errs, tc.now); !errors.Is(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestCount(t *testing.T) {
	sick := errors.New("500")
	for name, tc := range map[string]struct {
		stage   v1alpha1.CheckStage
		rounds  []error
		state   v1alpha1.CheckState
		message string
	}{
		"before the switch, one success is too few":  {before, []error{nil}, running, "passed, but has to pass 2 times in a row"},
		"after the switch, one success is enough":    {since, []error{nil}, passed, "every Pod answered as expected"},
		"Pods that are not ready do not fail":        {since, []error{errNotReady, errNotReady}, running, errNotReady.Error()},
		"Pods that are not ready add no failure":     {since, []error{errNotReady, sick}, running, "last attempt failed: 500"},
		"an unclear result adds no failure":          {since, []error{unclearf("no data"), sick}, running, "last attempt failed: 500"},
		"a round with replaced Pods changes nothing": {since, []error{nil, errPodsChanged}, passed, "every Pod answered as expected"},
		"new Pods can pass after all were replaced":  {since, []error{errNoneLeft, nil}, passed, "every Pod answered as expected"},
		"the state can change without the message":   {since, []error{errNotReady, unclearf("%v", errNotReady)}, unsure, errNotReady.Error()},
	} {
		st := runState{run: Run{Stage: tc.stage, Check: v1alpha1.Check{SuccessThreshold: 2, FailureThreshold: 2}}}
		for _, err := range tc.rounds {
			st.count(err, time.Time{})
		}
		if st.result.State != tc.state || st.result.Message != tc.message {
			t.Errorf("%s: got %+v, want %s: %s", name, st.result, tc.state, tc.message)
		}
	}
}
