// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package selftest tests whether the approval gate still works. The gate consists of admission
// policies, the webhook and its keys. The test sends requests that the policies must refuse,
// compares the policies with this version's manifests, and asks the webhook for a signature. All
// these requests are dry runs.
//
// Each test of a guard has one of three results:
//
//   - The guard works: promotions continue.
//   - The guard does not work: the operator stops all promotions.
//   - No answer: the promotion that needed the test waits. If a guard has not answered for 5 minutes,
//     the operator stops all promotions until it does.
//
// Active revisions keep serving in all three cases, and automatic rollbacks still work. If another rule
// of the cluster refuses a request first, only the comparison with the manifests tests that guard.
//
// The probe has its own ServiceAccount and namespace, because the policies allow the operator to do
// what they refuse to others.
package selftest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/countersign/countersign/controllers/keys"
	"github.com/countersign/countersign/controllers/receipt"
	"github.com/countersign/countersign/controllers/rollout"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	// Period is the time between two tests while the gate works. So a missing guard is found
	// within half a minute.
	Period = 25 * time.Second
	// again is the time until the next test after a failure.
	again = 2 * time.Second
	// settle is the delay after a change of the configuration, because other changes often
	// follow.
	settle = 100 * time.Millisecond
	// limit is the time limit of each request, because promotions wait for it.
	limit = 3 * time.Second
	// firstTest is how long State waits for the first test. Otherwise, each new process would
	// briefly report an untested gate.
	firstTest = time.Second
	// justSigned is how long a vote proves that the webhook works.
	justSigned = 2 * time.Second
)

// These guards are not policies.
const (
	guardConfiguration = "configuration"
	guardWebhook       = "webhook"
	guardKeys          = "keys"
	votesPolicy        = "release-votes.countersign.dev"
)

// Tester tests the gate. Add it to the manager as a Runnable. Before the first test, the gate
// allows no promotions.
type Tester struct {
	// Operator sends requests as the operator. Probe sends requests as the
	// probe, and all of them are dry runs.
	Operator, Probe client.Client
	// Configuration reads the policies, their bindings and the configuration of the webhook. It
	// can be a cache.
	Configuration client.Reader
	// Manifests are the expected policies, bindings and webhook configuration.
	Manifests *Manifests
	// Verifier verifies receipts.
	Verifier *receipt.Verifier
	// Keys returns an error if another user has replaced the trusted keys.
	Keys func(context.Context) error
	// Cluster is the ID of the cluster. SystemNamespace and OperatorUser belong to the operator.
	Cluster, SystemNamespace, OperatorUser string
	// Changed is called when the state of the gate changes. Optional.
	Changed func()
	// Recorder records events. Optional.
	Recorder events.EventRecorder

	once   sync.Once
	first  chan struct{} // closed after the first test
	grace  chan struct{} // closed when State stops waiting for the first test
	kicked chan struct{}
	trying chan struct{} // full while Try runs a test

	mu     sync.Mutex
	guards []*guard
	told   rollout.Gate // the state in the last event
	began  uint64       // number of the latest test
	tried  uint64       // number of the latest test that Try has finished
	voted  time.Time    // time of the latest vote with a valid receipt
	result error        // its result
}

func (t *Tester) init() {
	t.once.Do(func() {
		t.first, t.grace = make(chan struct{}), make(chan struct{})
		t.kicked, t.trying = make(chan struct{}, 1), make(chan struct{}, 1)
		t.told = t.judge()
		time.AfterFunc(firstTest, func() { close(t.grace) })
	})
}

// State returns the state of the gate after the last test.
func (t *Tester) State() rollout.Gate {
	t.init()
	select {
	case <-t.first:
	case <-t.grace:
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.judge()
}

// Try tests the guards of votes now, because a promotion is next. Concurrent callers share one
// test. If the gate does not work already, Try does not test it again, because Start does. It
// returns ErrNoAnswer if the result is unknown.
//
// signed is the time of the latest vote with a valid receipt. If the webhook has just signed it, Try
// does not ask for another signature.
//
//guard:i1
func (t *Tester) Try(ctx context.Context, signed time.Time) error {
	if gate := t.State(); !gate.Intact {
		return closed(gate)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	t.mu.Lock()
	wanted := t.began + 1
	if signed.After(t.voted) {
		t.voted = signed
	}
	t.mu.Unlock()
	select {
	case <-ctx.Done():
		return fmt.Errorf("%w: the previous test takes too long", ErrNoAnswer)
	case t.trying <- struct{}{}:
	}
	defer func() { <-t.trying }()
	if !t.hasTried(wanted) {
		t.test(ctx, false)
	}
	if gate := t.State(); !gate.Intact {
		return closed(gate)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.result
}

// closed returns the error for a gate that allows no promotions.
func closed(gate rollout.Gate) error {
	if gate.Untested {
		return fmt.Errorf("%w: %s", ErrNoAnswer, gate.Why)
	}
	return errors.New(gate.Why)
}

// hasTried reports whether Try has finished the test with this number or a later one.
func (t *Tester) hasTried(wanted uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tried >= wanted
}

// NeedLeaderElection returns true, because only the leader promotes.
func (t *Tester) NeedLeaderElection() bool { return true }

// Kick requests a test soon, because the configuration has changed.
func (t *Tester) Kick() {
	t.init()
	select {
	case t.kicked <- struct{}{}:
	default:
	}
}

// Start tests the gate repeatedly until ctx is done.
func (t *Tester) Start(ctx context.Context) error {
	t.init()
	for {
		pause := Period
		if !t.test(ctx, true) {
			pause = again
		}
		timer := time.NewTimer(pause)
		select {
		case <-ctx.Done():
			timer.Stop()
			return nil
		case <-t.kicked:
			timer.Reset(settle)
			<-timer.C
		case <-timer.C:
		}
	}
}

// finding is the result of testing one guard.
type finding struct {
	guard string
	err   error
}

// attempt tests one guard.
type attempt struct {
	guard string
	try   func(context.Context) error
}

// attempts returns the tests of all guards, or only of those that protect votes.
func (t *Tester) attempts(whole bool, lacking fixtures) []attempt {
	list := []attempt{
		{guardConfiguration, func(ctx context.Context) error { return t.Manifests.compare(ctx, t.Configuration) }},
		{guardKeys, t.tryKeys},
	}
	t.mu.Lock()
	age := time.Since(t.voted)
	t.mu.Unlock()
	//guard:i1
	if whole || age.Abs() > justSigned {
		list = append(list, attempt{guardWebhook, t.roundTrip})
	}
	for _, p := range probes() {
		if p.needs&lacking != 0 {
			list = append(list, attempt{p.policy, func(context.Context) error { return fmt.Errorf("%w, because it refuses its objects", errOtherRule) }})
		} else if whole || p.policy == votesPolicy {
			list = append(list, attempt{p.policy, func(ctx context.Context) error { return p.run(ctx, t.Probe) }})
		}
	}
	return list
}

// tryKeys returns a fault if the trusted keys are missing or not the operator's.
func (t *Tester) tryKeys(ctx context.Context) error {
	err := t.Keys(ctx)
	if errors.Is(err, keys.ErrForeign) || apierrors.IsNotFound(err) {
		return fault{err}
	}
	return err
}

// test runs the attempts, and reports whether all guards work. A complete test runs them one
// after the other, to limit the load of the API server. A test before a promotion runs them at
// the same time, because the promotion waits for it.
func (t *Tester) test(ctx context.Context, whole bool) bool {
	t.mu.Lock()
	t.began++
	number := t.began
	t.mu.Unlock()
	var lacking fixtures
	if whole {
		lacking = t.prepare(ctx)
	}
	list := t.attempts(whole, lacking)
	findings := make([]finding, len(list))
	find := func(i int) {
		bounded, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		findings[i] = finding{list[i].guard, list[i].try(bounded)}
	}
	if whole {
		for i := range list {
			find(i)
		}
	} else {
		var wait sync.WaitGroup
		for i := range list {
			wait.Go(func() { find(i) })
		}
		wait.Wait()
	}
	result := ErrNoAnswer // an interrupted test proves nothing
	if ctx.Err() == nil {
		result = t.record(ctx, findings, number, whole)
	}
	t.finish(number, whole, result)
	return result == nil
}

// record saves the findings, and reports a changed state. It returns the first error, which is
// ErrNoAnswer if the state of that guard is unknown.
//
//guard:i1
func (t *Tester) record(ctx context.Context, findings []finding, number uint64, whole bool) (first error) {
	t.mu.Lock()
	for _, f := range findings {
		g := t.guard(f.guard)
		preempted := errors.Is(f.err, errOtherRule)
		if preempted && !g.preempted {
			log.FromContext(ctx).WithName("gate").Info("Only the comparison with the manifests tests this guard", "guard", f.guard, "cause", f.err.Error())
		}
		if g.preempted = preempted; preempted {
			f.err = nil
		}
		g.learn(f.err, number, whole)
		g.measure()
		if f.err != nil && first == nil {
			first = fmt.Errorf("%s: %w", f.guard, f.err)
			if !errors.As(f.err, new(fault)) {
				first = fmt.Errorf("%w: %w", ErrNoAnswer, first)
			}
		}
	}
	before := t.told
	t.told = t.judge()
	now := t.told
	t.mu.Unlock()
	stopped.Set(oneIf(!now.Intact))
	if now != before {
		t.report(ctx, now)
		if t.Changed != nil {
			t.Changed()
		}
	}
	return first
}

func (t *Tester) finish(number uint64, whole bool, result error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !whole {
		t.tried, t.result = max(t.tried, number), result
	}
	select {
	case <-t.first:
	default:
		close(t.first)
	}
}

func (t *Tester) report(ctx context.Context, gate rollout.Gate) {
	logger := log.FromContext(ctx).WithName("gate")
	kind, reason, note := corev1.EventTypeNormal, eventIntact, "all parts of the approval gate passed the self-test"
	switch {
	case gate.Untested:
		kind, reason, note = corev1.EventTypeWarning, eventUnverified, "promotions are stopped: "+gate.Why
	case !gate.Intact:
		kind, reason, note = corev1.EventTypeWarning, eventBroken, "promotions are stopped: "+gate.Why
	}
	logger.Info(note, "reason", reason)
	if t.Recorder != nil {
		t.Recorder.Eventf(Fixture(), nil, kind, reason, "Test", "%s", note[:min(len(note), 1024)])
	}
}

// Check is a health check. It fails until the first test has finished. It succeeds even if the
// gate does not work, because the operator can still roll back.
func (t *Tester) Check(*http.Request) error {
	t.init()
	select {
	case <-t.first:
		return nil
	default:
		return errors.New("the gate has not been tested yet")
	}
}
