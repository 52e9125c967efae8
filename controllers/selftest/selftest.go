// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package selftest tests whether the approval gate still works. The gate consists of admission policies, the
// webhook and its keys. If one of them were removed, users could forge approvals, so the operator must not
// promote. Every 25 seconds, and after each change of an admission policy, the package tests five guards:
//
//	configuration          the admission policies and the webhook configuration are those of this version
//	keys                   the trusted keys were not replaced
//	webhook                the webhook signs a Release with a trusted key
//	votes-are-personal     the API server denies a forged vote
//	no-foreign-endpoints   the API server finds the parameter of a policy, and denies an endpoint
//
// Each test of a guard has one of three results:
//
//   - The guard works: promotions continue.
//   - The guard does not work: the operator stops all promotions.
//   - No answer: promotions wait for the next test. After 5 minutes, all Releases report it.
//
// Active revisions keep serving in all three cases, and automatic rollbacks still work.
//
// A promotion does not wait for a test of its own. It uses the last result, and compares the admission policies
// once more in the cache of the operator.
//
// All requests are dry runs. The admission policies allow the operator to do what they deny to others, so the
// forbidden requests come from a separate ServiceAccount, the probe.
package selftest

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/config/policy"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/rollout/world"
)

const (
	// Period is the time between two tests while the gate works.
	Period = 25 * time.Second
	// retryDelay is the time until the next test after a failure.
	retryDelay = 2 * time.Second
	// settleDelay is the delay after a change of the configuration, because other changes often follow.
	settleDelay = 100 * time.Millisecond
	// requestTimeout ends a request that gets no response at all. With a shorter one, a slow cluster would promote nothing.
	requestTimeout = 30 * time.Second
	// firstTestTimeout is how long State waits for the first test. Otherwise, each new process would
	// briefly report an untested gate.
	firstTestTimeout = time.Second
)

// The names of the guards, in messages and metrics.
const (
	guardConfiguration = "configuration"
	guardKeys          = "keys"
	guardWebhook       = "webhook"
	guardVotes         = "votes-are-personal.countersign.dev"
	guardEndpoints     = "no-foreign-endpoints.countersign.dev"
)

// Tester tests the gate. Add it to the manager as a Runnable. Before the first test, the gate
// allows no promotions.
type Tester struct {
	// Operator sends requests as the operator.
	Operator client.Writer
	// Probe sends dry runs as the probe.
	Probe client.Writer
	// Cache has the policies, their bindings, the configuration of the webhook and the ReleaseIndexes.
	Cache client.Reader
	// Manifests are the expected policies, bindings and webhook configuration.
	Manifests *policy.Manifests
	// Verifier verifies receipts.
	Verifier *receipt.Verifier
	// Keys returns an error if another user has replaced the trusted keys.
	Keys func(context.Context) error
	// Cluster is the ID of the cluster.
	Cluster string
	// SystemNamespace is the namespace of the operator.
	SystemNamespace string
	// OperatorUser is the username of the operator's ServiceAccount.
	OperatorUser string
	// Changed is called when the state of the gate changes. Optional.
	Changed func()
	// Recorder records events. Optional.
	Recorder events.EventRecorder

	initOnce      sync.Once
	firstTestDone chan struct{} // closed after the first test
	firstWaitOnce sync.Once     // done when State has waited for the first test
	testRequested chan struct{}

	mu           sync.Mutex
	guards       []*guard
	lastReported world.SelfTest // the state in the last event

	// matched has the names and versions of the objects in the last comparison that found no difference.
	matched atomic.Pointer[[]policy.Object]
}

func (t *Tester) init() {
	t.initOnce.Do(func() {
		t.firstTestDone = make(chan struct{})
		t.testRequested = make(chan struct{}, 1)
	})
}

// State returns the state of the gate after the last test.
func (t *Tester) State() world.SelfTest {
	t.init()
	t.firstWaitOnce.Do(func() {
		select {
		case <-t.firstTestDone:
		case <-time.After(firstTestTimeout):
		}
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.combineGuards()
}

// noAnswer is the state for a promotion that has to wait for the next test.
var noAnswer = world.SelfTest{Untested: true, Why: "the API server or the webhook does not respond to the self-test"}

// Try returns the state of the gate for a promotion, without a request. It is stricter than State:
// it sees a change that the watch has just delivered, and every guard must have answered the last test.
func (t *Tester) Try(ctx context.Context) world.SelfTest {
	selfTest := t.State()
	if !selfTest.Passed {
		return selfTest
	}
	err := t.compareChangedConfiguration(ctx)
	if isFault(err) {
		return failedSelfTest(guardConfiguration, err)
	}
	if err != nil || !t.allGuardsAnswered() {
		return noAnswer
	}
	return selfTest
}

// NeedLeaderElection returns true, because only the leader promotes.
func (t *Tester) NeedLeaderElection() bool { return true }

// RequestTest requests a test soon, because the configuration has changed.
func (t *Tester) RequestTest() {
	t.init()
	select {
	case t.testRequested <- struct{}{}:
	default:
	}
}

// Start tests the gate repeatedly until ctx is done.
func (t *Tester) Start(ctx context.Context) error {
	t.init()
	for {
		passed := t.testGuards(ctx)
		publishErr := t.publishResult(ctx)
		pause := Period
		if publishErr != nil || !passed {
			pause = retryDelay
		}
		select {
		case <-ctx.Done():
			return nil
		case <-t.testRequested:
			time.Sleep(settleDelay)
		case <-time.After(pause):
		}
	}
}

// finding is the result of testing one guard.
type finding struct {
	guard string
	err   error
}

// testGuards tests all guards, and reports whether they work. The likely cause of a failure comes first.
func (t *Tester) testGuards(ctx context.Context) bool {
	runWithTimeout := func(test func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return test(ctx)
	}
	endpointsErr := runWithTimeout(t.ensureIndex) // first, so that the API server has time to load a new index
	findings := []finding{
		{guardConfiguration, runWithTimeout(t.compareConfiguration)},
		{guardKeys, runWithTimeout(t.checkKeys)},
		{guardWebhook, runWithTimeout(t.roundTrip)},
		{guardVotes, runWithTimeout(t.forgeVote)},
	}
	if endpointsErr == nil {
		endpointsErr = runWithTimeout(t.addEndpoints)
	}
	findings = append(findings, finding{guardEndpoints, endpointsErr})

	if ctx.Err() != nil {
		return false // an interrupted test proves nothing
	}
	return t.saveFindings(ctx, findings)
}

// compareConfiguration returns a fault if a policy, a binding or the webhook differs from its manifest.
func (t *Tester) compareConfiguration(ctx context.Context) error {
	var compared []policy.Object
	err := t.Manifests.Compare(func(name string, into policy.Object) error {
		err := t.Cache.Get(ctx, client.ObjectKey{Name: name}, into)
		version := blankOf(into)
		version.SetName(name)
		version.SetUID(into.GetUID())
		version.SetResourceVersion(into.GetResourceVersion())
		compared = append(compared, version)
		return err
	})
	if err == nil {
		t.matched.Store(&compared)
	}
	if errors.As(err, new(policy.Difference)) {
		return fault{err}
	}
	return err
}

// compareChangedConfiguration is compareConfiguration for each promotion. It has no work if no object has changed since they all matched.
func (t *Tester) compareChangedConfiguration(ctx context.Context) error {
	hasChanged := func(matched policy.Object) bool {
		current := blankOf(matched)
		err := t.Cache.Get(ctx, client.ObjectKey{Name: matched.GetName()}, current, client.UnsafeDisableDeepCopy)
		return err != nil || current.GetUID() != matched.GetUID() || current.GetResourceVersion() != matched.GetResourceVersion()
	}
	if matched := t.matched.Load(); matched != nil && !slices.ContainsFunc(*matched, hasChanged) {
		return nil
	}
	return t.compareConfiguration(ctx)
}

// blankOf returns an empty object of the same kind.
func blankOf(object policy.Object) policy.Object {
	return reflect.New(reflect.TypeOf(object).Elem()).Interface().(policy.Object)
}

// checkKeys returns a fault if the trusted keys are missing or not the operator's.
func (t *Tester) checkKeys(ctx context.Context) error {
	err := t.Keys(ctx)
	if errors.Is(err, signingkey.ErrChangedByOtherUser) || apierrors.IsNotFound(err) {
		return fault{err}
	}
	return err
}

// saveFindings saves the findings, and reports a changed state. It returns true if no guard has failed.
func (t *Tester) saveFindings(ctx context.Context, findings []finding) (passed bool) {
	passed = true
	t.mu.Lock()
	for _, f := range findings {
		g := t.findOrAddGuard(f.guard)
		deniedByOtherRule := errors.Is(f.err, errOtherRule)
		if deniedByOtherRule && !g.deniedByOtherRule {
			log.FromContext(ctx).WithName("gate").Info("Only the comparison with the manifests tests this guard",
				"guard", f.guard, "cause", f.err.Error())
		}
		g.deniedByOtherRule = deniedByOtherRule
		if deniedByOtherRule {
			f.err = g.fault // only a passed test clears a fault
		}
		g.addResult(f.err)
		g.updateMetrics()
		passed = passed && f.err == nil
	}
	previous := t.lastReported
	current := t.combineGuards()
	t.lastReported = current
	t.mu.Unlock()

	stoppedGauge.Set(oneIf(!current.Passed))
	if current != previous {
		t.reportChange(ctx, current)
		if t.Changed != nil {
			t.Changed()
		}
	}

	select {
	case <-t.firstTestDone: // already closed
	default:
		close(t.firstTestDone)
	}
	return passed
}

// describeSelfTest returns the type, the reason and the message of the event about a state.
func describeSelfTest(selfTest world.SelfTest) (eventType, reason, message string) {
	switch {
	case selfTest.Untested:
		return corev1.EventTypeWarning, eventUnverified, "promotions are stopped: " + selfTest.Why
	case !selfTest.Passed:
		return corev1.EventTypeWarning, eventBroken, "promotions are stopped: " + selfTest.Why
	}
	return corev1.EventTypeNormal, eventPassed, "all parts of the approval gate passed the self-test"
}

func (t *Tester) reportChange(ctx context.Context, selfTest world.SelfTest) {
	eventType, reason, message := describeSelfTest(selfTest)
	log.FromContext(ctx).WithName("gate").Info(message, "reason", reason)
	if t.Recorder != nil {
		probe := inProbeNamespace(&corev1.ServiceAccount{}, v1alpha2.ProbeAccount)
		t.Recorder.Eventf(probe, nil, eventType, reason, "Test", "%s", message[:min(len(message), 1024)])
	}
}

// publishResult stores a changed result for kubectl countersign doctor, with the version of the operator. The event
// is not enough, because it expires after an hour.
func (t *Tester) publishResult(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	index := inProbeNamespace(&v1alpha2.ReleaseIndex{}, v1alpha2.IndexName)
	if err := t.Cache.Get(ctx, client.ObjectKeyFromObject(index), index); err != nil {
		return err
	}
	_, reason, message := describeSelfTest(t.State())
	before := maps.Clone(index.Annotations)
	metav1.SetMetaDataAnnotation(&index.ObjectMeta, v1alpha2.SelfTestAnnotation, reason)
	metav1.SetMetaDataAnnotation(&index.ObjectMeta, v1alpha2.SelfTestMessageAnnotation, message)
	metav1.SetMetaDataAnnotation(&index.ObjectMeta, v1alpha2.VersionAnnotation, v1alpha2.Version)
	if maps.Equal(before, index.Annotations) {
		return nil
	}
	return t.Operator.Update(ctx, index)
}
