// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/internal/rollout/world"
)

const (
	// validFor is how long a successful test stays valid while the API server does not answer.
	validFor = 5 * time.Minute
	// maxMissed is the number of calls in a row that the webhook may miss.
	maxMissed = 3
)

// fault is an error that proves that a guard does not work. Any other error says nothing about
// the guard, for example a timeout.
type fault struct{ error }

func (f fault) Unwrap() error { return f.error }

func newFault(format string, args ...any) error { return fault{fmt.Errorf(format, args...)} }

func isFault(err error) bool { return errors.As(err, new(fault)) }

// errNoWebhook means that the API server cannot reach the webhook.
var errNoWebhook = errors.New("the webhook does not respond, so no user can vote")

// guard is the state of one part of the gate: a policy, the webhook, the keys or the
// configuration.
type guard struct {
	name string
	// lastPassed is the time of the last successful test, or zero.
	lastPassed time.Time
	// fault is the reason why the guard does not work.
	fault error
	// missedTests is the number of tests in a row that got no answer.
	missedTests int
	// lastMissErr is the error of the last test that got no answer.
	lastMissErr error
	// deniedByOtherRule is true if another admission rule denied the last test.
	deniedByOtherRule bool
}

// addResult adds the result of a test. A missing answer neither causes a fault nor clears one.
func (g *guard) addResult(err error) {
	switch {
	case isFault(err):
		g.fault = err
		g.missedTests = 0
	case err != nil:
		g.missedTests++
		g.lastMissErr = err
	default:
		g.fault = nil
		g.lastPassed = time.Now()
		g.missedTests = 0
	}
}

// updateMetrics sets the gauges of the guard. They keep their values while the API server does not answer.
func (g *guard) updateMetrics() {
	if g.missedTests == 0 || errors.Is(g.lastMissErr, errNoWebhook) {
		passedGauge.WithLabelValues(g.name).Set(oneIf(g.fault == nil && g.missedTests == 0))
	}
	if !g.lastPassed.IsZero() {
		verifiedGauge.WithLabelValues(g.name).Set(float64(g.lastPassed.Unix()))
	}
}

// isUnverified reports whether the guard has not answered for too long.
func (g *guard) isUnverified() bool {
	webhookIsDown := g.missedTests >= maxMissed && errors.Is(g.lastMissErr, errNoWebhook)
	return time.Since(g.lastPassed) > validFor || webhookIsDown
}

// unverifiedMessage returns a message for a guard without an answer. It stays the same until the guard
// answers.
func (g *guard) unverifiedMessage(systemNamespace string) string {
	since := "yet"
	if !g.lastPassed.IsZero() {
		since = "since " + g.lastPassed.UTC().Format(time.RFC3339)
	}
	if errors.Is(g.lastMissErr, errNoWebhook) {
		return fmt.Sprintf("not verified %s: %v; to see its Pods: kubectl get pods -n %s -l app.kubernetes.io/component=webhook",
			since, errNoWebhook, systemNamespace)
	}
	return fmt.Sprintf("not verified %s: the API server does not respond to the self-test about %s in time", since, g.name)
}

// combineGuards combines the state of all guards. It reports the first guard with a problem. Guards are
// sorted so that the cause comes first.
func (t *Tester) combineGuards() world.SelfTest {
	if len(t.guards) == 0 {
		return world.SelfTest{Untested: true, Why: "the gate has not been tested yet"}
	}
	for _, g := range t.guards {
		if g.fault != nil {
			return failedSelfTest(g.name, g.fault)
		}
	}
	for _, g := range t.guards {
		if g.isUnverified() {
			return world.SelfTest{Untested: true, Why: g.unverifiedMessage(t.SystemNamespace)}
		}
	}
	return world.SelfTest{Passed: true}
}

func failedSelfTest(guard string, fault error) world.SelfTest {
	return world.SelfTest{Why: guard + ": " + fault.Error()}
}

// allGuardsAnswered reports whether every guard has answered the last test.
func (t *Tester) allGuardsAnswered() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(t.guards, func(g *guard) bool { return g.missedTests > 0 })
}

// findOrAddGuard returns the guard with a name. It adds the guard if necessary.
func (t *Tester) findOrAddGuard(name string) *guard {
	for _, g := range t.guards {
		if g.name == name {
			return g
		}
	}
	g := &guard{name: name}
	t.guards = append(t.guards, g)
	return g
}
