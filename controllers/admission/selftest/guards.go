// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/controllers/rules/rollout/world"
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

func faultf(format string, args ...any) error { return fault{fmt.Errorf(format, args...)} }

func isFault(err error) bool { return errors.As(err, new(fault)) }

// errNoWebhook means that the API server cannot reach the webhook.
var errNoWebhook = errors.New("the webhook does not answer, so nobody can vote")

// guard is the state of one part of the gate: a policy, the webhook, the keys or the
// configuration.
type guard struct {
	name string
	// seen is the time of the last successful test, or zero.
	seen time.Time
	// fault is the reason why the guard does not work.
	fault error
	// missed counts the latest tests without an answer. silence is the last error of these.
	missed  int
	silence error
	// preempted is true if another rule of the cluster refused the last test.
	preempted bool
}

// update adds the result of a test. A missing answer neither causes a fault nor clears one.
//
//guard:i1
func (g *guard) update(found error) {
	switch {
	case isFault(found):
		g.fault, g.missed = found, 0
	case found != nil:
		g.missed++
		g.silence = found
	default:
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
	return time.Since(g.seen) > validFor || g.missed >= maxMissed && errors.Is(g.silence, errNoWebhook)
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
func (t *Tester) judge() world.Gate {
	if len(t.guards) == 0 {
		return world.Gate{Untested: true, Why: "the gate has not been tested yet"}
	}
	for _, g := range t.guards {
		if g.fault != nil {
			return broken(g.name, g.fault)
		}
	}
	for _, g := range t.guards {
		if g.silent() {
			return world.Gate{Untested: true, Why: g.unverified(t.SystemNamespace)}
		}
	}
	return world.Gate{Intact: true}
}

func broken(guard string, fault error) world.Gate {
	return world.Gate{Why: guard + ": " + fault.Error()}
}

// answered reports whether every guard has answered the last test.
//
//guard:i1
func (t *Tester) answered() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(t.guards, func(g *guard) bool { return g.missed > 0 })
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
