// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Prober is the Runner of the operator. It has one goroutine for each declared check.
type Prober struct {
	changed func(types.NamespacedName)
	// question returns the function that sends a request to one Pod.
	question func(context.Context, types.NamespacedName, Run) (question, error)
	limiter  limiter

	loops    sync.WaitGroup
	mu       sync.Mutex
	ctx      context.Context
	releases map[types.NamespacedName]map[runKey]*runState
	// since is the end of the last break of this process, and beat the last time at which it was running.
	since, beat time.Time
}

type runKey struct {
	stage        v1alpha1.CheckStage
	name, digest string
	round        int32
}

type runState struct {
	run    Run
	result Result
	// passes and silences count the rounds in a row that succeeded, and that got no answer from a candidate.
	passes, silences int32
	stop             context.CancelFunc
	targetsCh        chan struct{}
}

// NewProber returns a Prober that calls changed when a result of a Release changes. It reads CA
// certificates, Services, CheckTemplates and their logins with live. namespace is the operator's own. Checks run after Start.
func NewProber(live client.Reader, namespace string, changed func(types.NamespacedName)) *Prober {
	return &Prober{
		changed: changed, question: newAsker(live, namespace).question,
		releases: map[types.NamespacedName]map[runKey]*runState{},
	}
}

// Start runs checks until ctx ends. It implements manager.Runnable.
func (p *Prober) Start(ctx context.Context) error {
	p.mu.Lock()
	p.ctx = ctx
	for release, runs := range p.releases {
		for _, st := range runs {
			p.launch(release, st)
		}
	}
	p.mu.Unlock()
	for p.Since(); pause(ctx, time.Second); {
		p.Since()
	}
	p.mu.Lock()
	p.ctx = nil // no new loop can start
	p.mu.Unlock()
	p.loops.Wait()
	return nil
}

// longestGap is how long the process may stand still before that counts as a break, for example on a frozen node.
const longestGap = 5 * time.Second

// Since implements Runner. Start calls it every second.
//
//guard:i3
func (p *Prober) Since() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now().Round(0) // the monotonic clock stops while the machine is suspended
	if now.Sub(p.beat) > longestGap {
		p.since = now
	}
	p.beat = now
	return p.since
}

// Sync implements Runner.
//
//guard:i8
func (p *Prober) Sync(release types.NamespacedName, runs []Run) {
	p.mu.Lock()
	defer p.mu.Unlock()
	have := p.releases[release]
	want := map[runKey]*runState{}
	for _, run := range runs {
		key := runKey{run.Stage, run.Check.Name, run.Digest, run.Attempt}
		st := have[key]
		if st != nil && reflect.DeepEqual(st.run.Check, run.Check) {
			delete(have, key)
			st.retarget(run)
		} else {
			st = p.declare(release, run)
		}
		want[key] = st
	}
	for _, st := range have {
		if st.stop != nil {
			st.stop()
		}
	}
	if len(want) == 0 {
		delete(p.releases, release)
		return
	}
	p.releases[release] = want
}

// retarget updates the Pods of a running check. If the check had none before, or failed for a Pod
// that Kubernetes stopped, it runs immediately.
func (st *runState) retarget(run Run) {
	again := len(st.run.Targets) == 0
	st.run.Targets = run.Targets
	if run.Stopped != "" && run.Stopped == st.result.Pod {
		st.result, st.silences, again = st.result.Forgiven(), 0, true
		st.result.Pod = ""
	}
	if again && len(run.Targets) > 0 {
		select {
		case st.targetsCh <- struct{}{}:
		default:
		}
	}
}

//guard:i8
func newRunState(run Run, now time.Time) *runState {
	return &runState{
		run: run, targetsCh: make(chan struct{}, 1),
		result: Result{Stage: run.Stage, Name: run.Check.Name, Digest: run.Digest, Attempt: run.Attempt, State: v1alpha1.CheckRunning, Message: "not run yet", At: now, Failures: run.Failures},
	}
}

func (p *Prober) declare(release types.NamespacedName, run Run) *runState {
	st := newRunState(run, time.Now())
	if p.ctx != nil {
		p.launch(release, st)
	}
	return st
}

func (p *Prober) launch(release types.NamespacedName, st *runState) {
	ctx, stop := context.WithCancel(p.ctx)
	st.stop = stop
	p.loops.Go(func() { p.loop(ctx, release, st) })
}

// Results implements Runner.
func (p *Prober) Results(release types.NamespacedName) []Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []Result
	for st := range maps.Values(p.releases[release]) {
		out = append(out, st.result)
	}
	slices.SortFunc(out, func(a, b Result) int {
		return slices.Compare([]string{string(a.Stage), a.Name, a.Digest}, []string{string(b.Stage), b.Name, b.Digest})
	})
	return out
}

// Forget implements Runner.
func (p *Prober) Forget(release types.NamespacedName) { p.Sync(release, nil) }

func (p *Prober) loop(ctx context.Context, release types.NamespacedName, st *runState) {
	c := st.run.Check
	if !pause(ctx, seconds(c.InitialDelaySeconds)) {
		return
	}
	select {
	case <-st.targetsCh: // the first round already includes these targets
	default:
	}
	ticker := time.NewTicker(seconds(max(c.PeriodSeconds, 1)))
	defer ticker.Stop()
	for {
		p.round(ctx, release, st, true)
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-st.targetsCh:
		}
	}
}

func seconds(n int32) time.Duration { return time.Duration(n) * time.Second }

// pause waits, and reports whether ctx is still active.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// round sends a request to each target, and counts the result. If compare is true and the result allows a rollback,
// it first repeats the checks of the other color. A fault that hits both colors then never looks like a fault of one.
//
//guard:i11
func (p *Prober) round(ctx context.Context, release types.NamespacedName, st *runState, compare bool) {
	p.mu.Lock()
	run := st.run
	p.mu.Unlock()
	began := time.Now()
	errs := p.askAll(ctx, release, run)
	took := time.Since(began)
	p.mu.Lock()
	err := outcome(run, errs, st.run.Targets)
	var others sync.WaitGroup
	for _, other := range p.releases[release] {
		if compare && st.dependsOn(other, err) {
			others.Go(func() { p.round(ctx, release, other, false) })
		}
	}
	p.mu.Unlock()
	if others.Wait(); ctx.Err() != nil {
		return
	}
	p.mu.Lock()
	changed := st.count(err, time.Now())
	p.mu.Unlock()
	countRound(run, err, took.Seconds())
	if changed {
		p.changed(release)
	}
}

// askAll returns the result of each Pod that a run sends requests to.
func (p *Prober) askAll(ctx context.Context, release types.NamespacedName, run Run) []error {
	targets := asked(run)
	if len(targets) == 0 {
		return nil
	}
	ask, err := p.question(ctx, release, run)
	if err != nil {
		return slices.Repeat([]error{err}, len(targets))
	}
	ask = p.limiter.limit(withTimeout(ask, run), release, run)
	errs := make([]error, len(targets))
	// Each Pod needs a result even after ctx has ended, because a missing error would count as a success.
	workqueue.ParallelizeUntil(context.WithoutCancel(ctx), maxRequests, len(targets), func(i int) { errs[i] = ask(ctx, targets[i]) })
	return errs
}
