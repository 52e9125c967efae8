// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"errors"
	"fmt"
	"time"

	"github.com/countersign/countersign/controllers/rollout"
)

const (
	// patience is how long a successful test stays valid while the API server does not answer.
	patience = 5 * time.Minute
	// misses is the number of calls in a row that the webhook may miss.
	misses = 3
)

// ErrNoAnswer means that the API server or the webhook did not answer. The state of the gate is
// unknown, so retry.
var ErrNoAnswer = errors.New("no answer")

// fault is an error that proves that a guard does not work. Any other error says nothing about
// the guard, for example a timeout.
type fault struct{ error }

func (f fault) Unwrap() error { return f.error }

func faultf(format string, args ...any) error { return fault{fmt.Errorf(format, args...)} }

// errNoWebhook means that the API server cannot reach the webhook.
var errNoWebhook = errors.New("the webhook does not answer, so nobody can vote")

// guard is the state of one part of the gate: a policy, the webhook, the keys or the
// configuration.
type guard struct {
	name string
	// seen is the time of the last successful test, or zero.
	seen time.Time
	// fault is the reason why the guard does not work. foundBy is the number of the test that
	// found it.
	fault   error
	foundBy uint64
	// missed counts the tests without an answer since then. silence is the last error of these.
	missed  int
	silence error
	// preempted is true if another rule of the cluster refused the last test.
	preempted bool
}

// learn adds the result of a test. A success clears a fault only if it comes from a complete
// test that began after the one that found the fault.
//
//guard:i1
func (g *guard) learn(found error, number uint64, whole bool) {
	switch {
	case errors.As(found, new(fault)):
		g.fault, g.foundBy, g.missed = found, max(g.foundBy, number), 0
	case found != nil:
		g.missed++
		g.silence = found
	case g.fault == nil || whole && number > g.foundBy:
		g.fault, g.seen, g.missed = nil, time.Now(), 0
	}
}

// measure updates the metrics. They keep their values while there is no answer.
func (g *guard) measure() {
	if g.missed == 0 || errors.Is(g.silence, errNoWebhook) {
		intact.WithLabelValues(g.name).Set(oneIf(g.fault == nil && g.missed == 0))
	}
	if !g.seen.IsZero() {
		verified.WithLabelValues(g.name).Set(float64(g.seen.Unix()))
	}
}

// silent reports whether the guard has not answered for too long.
//
//guard:i14
func (g *guard) silent() bool {
	return time.Since(g.seen) > patience || g.missed >= misses && errors.Is(g.silence, errNoWebhook)
}

// unverified returns a message for a guard without an answer. It stays the same until the guard
// answers.
func (g *guard) unverified(system string) string {
	since := "yet"
	if !g.seen.IsZero() {
		since = "since " + g.seen.UTC().Format(time.RFC3339)
	}
	if errors.Is(g.silence, errNoWebhook) {
		return fmt.Sprintf("not verified %s: %v; to see its Pods: kubectl get pods -n %s -l app.kubernetes.io/component=webhook",
			since, errNoWebhook, system)
	}
	return fmt.Sprintf("not verified %s: the API server does not answer the self-test about %s in time", since, g.name)
}

// judge combines the state of all guards. It reports the first guard with a problem. Guards are
// sorted so that the cause comes first.
func (t *Tester) judge() rollout.Gate {
	if len(t.guards) == 0 {
		return rollout.Gate{Untested: true, Why: "the gate has not been tested yet"}
	}
	for _, g := range t.guards {
		if g.fault != nil {
			return rollout.Gate{Why: g.name + ": " + g.fault.Error()}
		}
	}
	for _, g := range t.guards {
		if g.silent() {
			return rollout.Gate{Untested: true, Why: g.unverified(t.SystemNamespace)}
		}
	}
	return rollout.Gate{Intact: true}
}

// guard returns the guard with a name. It adds the guard if necessary.
func (t *Tester) guard(name string) *guard {
	for _, g := range t.guards {
		if g.name == name {
			return g
		}
	}
	g := &guard{name: name}
	t.guards = append(t.guards, g)
	return g
}
