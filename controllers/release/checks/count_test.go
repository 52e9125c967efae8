// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestOutcome(t *testing.T) {
	a, b := Target{Pod: "a"}, Target{Pod: "b"}
	sick, first, second := errors.New("500"), unclearErrorf("first"), unclearErrorf("second")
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
		if got := combineResults(Run{Targets: []Target{a, b}}, tc.errs, tc.now); !errors.Is(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

var (
	late   = noAnswerError{"late", world.NoAnswer}
	closed = noAnswerError{"closed", world.Refused}
)

func TestRoundIsUnreachableOnlyIfNoPodAnswers(t *testing.T) {
	sick := errors.New("500")
	for name, tc := range map[string]struct {
		stage v1alpha2.CheckStage
		errs  []error
		state v1alpha2.CheckState
		fault world.CheckFault
	}{
		"no Pod answers":                 {since, []error{late, late}, failed, world.NoAnswer},
		"all Pods refuse":                {since, []error{closed, closed}, failed, world.Refused},
		"one Pod is healthy":             {since, []error{late, nil}, failed, 0},
		"one Pod is sick":                {before, []error{late, sick}, failed, 0},
		"one Pod of a candidate is late": {before, []error{late, nil}, unsure, world.NoAnswer},
		"one previous Pod of four fails": {effect.StagePrevious, []error{sick, nil, nil, nil}, failed, 0},
		"one active Pod of four fails":   {since, []error{sick, nil, nil, nil}, failed, 0},
	} {
		st := runState{run: run(tc.stage, "d1", []string{"a", "b", "c", "d"}[:len(tc.errs)]...)}
		for range 3 {
			st.addRound(combineResults(st.run, tc.errs, st.run.Targets), time.Time{})
		}
		if st.result.State != tc.state || st.result.Unreachable != tc.fault {
			t.Errorf("%s: got %+v, want %s with fault %d", name, st.result, tc.state, tc.fault)
		}
	}
}

func TestAnswerOfAReplacedPodDoesNotProveThatTheNetworkWorks(t *testing.T) {
	r := run(since, "d1", "a", "b")
	got := combineResults(r, []error{late, nil}, r.Targets[:1])
	if faultOf(got) != world.NoAnswer {
		t.Errorf("got %v with fault %d, want a missing answer", got, faultOf(got))
	}
}

func TestIgnoredFaults(t *testing.T) {
	for _, err := range []error{late, closed, errors.New("500")} {
		for _, ignores := range []world.CheckFault{world.NoAnswer, world.Refused, world.WrongAnswer} {
			ask := func(ctx context.Context, _ Target) error {
				setConnected(ctx, true)
				return err
			}
			got := withTimeout(ask, Run{IgnoredFaults: ignores})(t.Context(), Target{})
			if (got == nil) != (faultOf(err) == ignores) {
				t.Errorf("a run that ignores %d turns %v into %v", ignores, err, got)
			}
		}
	}
}

func TestCount(t *testing.T) {
	sick := errors.New("500")
	for name, tc := range map[string]struct {
		stage   v1alpha2.CheckStage
		rounds  []error
		state   v1alpha2.CheckState
		message string
	}{
		"before the switch, one success is too few":    {before, []error{nil}, running, "passed, but has to pass 2 times in a row"},
		"after the switch, one success is enough":      {since, []error{nil}, passed, "every Pod responded as expected"},
		"Pods that are not ready do not fail":          {since, []error{errNotReady, errNotReady}, running, errNotReady.Error()},
		"Pods that are not ready add no failure":       {since, []error{errNotReady, sick}, running, "last attempt failed: 500"},
		"an unclear result adds no failure":            {since, []error{unclearErrorf("no data"), sick}, running, "last attempt failed: 500"},
		"a round with replaced Pods changes nothing":   {since, []error{nil, errPodsChanged}, passed, "every Pod responded as expected"},
		"new Pods can pass after all were replaced":    {since, []error{errPodsChanged, errPodsChanged, errPodsChanged, nil}, passed, "every Pod responded as expected"},
		"after the switch, a failed check recovers":    {since, []error{sick, sick, nil}, passed, "every Pod responded as expected"},
		"an unclear result is no recovery":             {since, []error{sick, sick, unclearErrorf("no data")}, failed, "2 times in a row: 500"},
		"before the switch, a failure is final":        {before, []error{sick, sick, nil, nil}, failed, "2 times in a row: 500"},
		"a candidate without an answer does not fail":  {before, []error{nil, nil, late, late, late}, unsure, "late"},
		"one missing answer keeps its success":         {before, []error{nil, nil, late}, passed, "every Pod responded as expected"},
		"a candidate that refuses fails":               {before, []error{closed, closed}, failed, "2 times in a row: closed"},
		"a test of the connection never fails":         {effect.StageConnect, []error{closed, closed, closed}, unsure, "closed"},
		"the previous revision has the same threshold": {effect.StagePrevious, []error{nil, sick}, running, "last attempt failed: 500"},
		"it also recovers with one round":              {effect.StagePrevious, []error{sick, sick, nil}, passed, "every Pod responded as expected"},
		"a failure ends when no Pod is ready":          {since, []error{sick, sick, errNotReady}, running, errNotReady.Error()},
		"the state can change without the message":     {since, []error{errNotReady, unclearErrorf("%v", errNotReady)}, unsure, errNotReady.Error()},
	} {
		st := runState{run: Run{Stage: tc.stage, Check: v1alpha2.Check{SuccessThreshold: 2, FailureThreshold: 2}}}
		for _, err := range tc.rounds {
			st.addRound(err, time.Time{})
		}
		if st.result.State != tc.state || st.result.Message != tc.message {
			t.Errorf("%s: got %+v, want %s: %s", name, st.result, tc.state, tc.message)
		}
	}
}

func TestUnclearAnswerEndsOnlyAFailureWithoutAnswer(t *testing.T) {
	for failure, want := range map[error]v1alpha2.CheckState{late: unsure, errors.New("500"): failed} {
		st := newRunState(Run{Stage: since}, time.Time{})
		st.addRound(failure, time.Time{})
		st.addRound(unclearErrorf("no data"), time.Time{})
		if st.result.State != want || st.result.Unreachable != 0 {
			t.Errorf("after %v: got %+v, want %s", failure, st.result, want)
		}
	}
}
