// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/effect"
)

func (b *bench) setHanging(pods map[string]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hanging = pods
}

func TestALostNodeIsNoFailureOfTheRevision(t *testing.T) {
	const hangs, isLost = true, false
	for name, c := range map[string]struct {
		stage   v1alpha1.CheckStage
		hanging map[string]bool
		sick    string
		want    v1alpha1.CheckState
	}{
		"one active Pod is lost":               {since, map[string]bool{"a": isLost}, "", v1alpha1.CheckInconclusive},
		"all active Pods are lost":             {since, map[string]bool{"a": isLost, "b": isLost, "c": isLost}, "", v1alpha1.CheckInconclusive},
		"an active Pod hangs":                  {since, map[string]bool{"a": hangs}, "", failed},
		"one is lost, and one hangs":           {since, map[string]bool{"a": isLost, "b": hangs}, "", failed},
		"one is lost, and one answers wrongly": {since, map[string]bool{"a": isLost}, "c", failed},
		"one previous Pod is lost":             {effect.StagePrevious, map[string]bool{"a": isLost}, "", passed},
		"most previous Pods are lost":          {effect.StagePrevious, map[string]bool{"a": isLost, "b": isLost}, "", failed},
		"a previous Pod hangs":                 {effect.StagePrevious, map[string]bool{"a": hangs}, "", failed},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bench) {
				b.setHanging(c.hanging)
				b.setSick(c.sick, true)
				b.prober.Sync(shop, []Run{run(c.stage, "d1", "a", "b", "c")})
				b.after(time.Minute)
				b.wants(c.want)
			})
		})
	}
}

func TestResultSaysSinceWhenAPodIsOutOfReach(t *testing.T) {
	now := time.Now()
	st := newRunState(run(effect.StagePrevious, "d1", "a", "b"), now)
	play := func(errs ...error) (changed bool) {
		now = now.Add(time.Second)
		return st.count(st.newRound(st.run, errs, now, false), nil, now)
	}
	play(nil, nil)
	if !play(unreachedError{}, nil) {
		t.Error("nobody hears of the lost Pod")
	}
	first := now
	play(nil, unreachedError{})
	if st.result.State != passed || !st.result.UnreachedSince.Equal(first) {
		t.Errorf("the result is %+v", st.result)
	}
	if !play(nil, nil) || !st.result.UnreachedSince.IsZero() {
		t.Errorf("after the return of the Pod, the result is %+v", st.result)
	}
}

// A node can return between a request and the test of the network.
func TestRoundsWithALostNodeDoNotCountLater(t *testing.T) {
	inBubble(t, func(b *bench) {
		b.setHanging(map[string]bool{"a": false})
		b.prober.Sync(shop, []Run{run(since, "d1", "a", "b")})
		b.after(time.Minute)
		b.setHanging(map[string]bool{"a": true})
		b.after(5 * time.Second)
		b.wants(running)
	})
}

func TestKernelAnswersForAnApplicationThatHangs(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	target := Target{IP: "127.0.0.1", Port: int32(listener.Addr().(*net.TCPAddr).Port)}
	if !kernelAnswers(t.Context(), target) {
		t.Error("a port that accepts no connection counts as out of reach")
	}
	listener.Close()
	if !kernelAnswers(t.Context(), target) {
		t.Error("a closed port counts as out of reach")
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if kernelAnswers(over, target) {
		t.Error("a connection without an answer counts as an answer")
	}
}
