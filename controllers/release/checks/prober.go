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

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Prober is the Runner of the operator. It has one goroutine for each declared check.
type Prober struct {
	// onChange triggers a reconcile of a Release.
	onChange func(types.NamespacedName)
	// newQuestion returns the function that sends a request to one Pod.
	newQuestion func(context.Context, types.NamespacedName, Run) (question, error)
	// askAPI sends the requests of a precondition.
	askAPI func(context.Context, Run) apiReply
	// limiter is for all checks but those of the kind api. These have one limiter for each CheckTemplate, in apiLimiters.
	limiter     limiter
	apiLimiters sync.Map

	loops sync.WaitGroup
	mu    sync.Mutex
	// ctx is nil before Start, and again once the context of Start has ended.
	ctx      context.Context
	releases map[types.NamespacedName]map[runKey]*runState
	// since is the end of the last break of this process.
	since time.Time
	// lastHeartbeat is the last time at which this process was running.
	lastHeartbeat time.Time
}

// runKey identifies a run among those of a Release.
type runKey struct {
	stage   v1alpha2.CheckStage
	name    string
	digest  string
	attempt int32
	version string
}

// runState is a run with the result of its rounds so far.
type runState struct {
	run    Run
	result Result
	// passes counts the rounds in a row that succeeded.
	passes int32
	// unanswered counts the rounds in a row for which mayBeNetworkFault was true.
	unanswered int32
	// outageBegan is since when all Pods answer wrongly, until the check fails. It is zero otherwise.
	outageBegan time.Time
	// stop ends the goroutine of the run. It is nil until that goroutine starts.
	stop context.CancelFunc
	// runNow starts the next round before the period is over.
	runNow chan struct{}
}

// NewProber returns a Prober that calls changed when a result of a Release changes. It reads CA
// certificates, Services, CheckTemplates and their logins with live. namespace is the operator's own. Checks run after Start.
func NewProber(live client.Reader, namespace string, changed func(types.NamespacedName)) *Prober {
	asker := newAsker(live, namespace)
	return &Prober{
		onChange:    changed,
		newQuestion: asker.newQuestion,
		askAPI:      asker.askAPI,
		releases:    map[types.NamespacedName]map[runKey]*runState{},
	}
}

// Start runs checks until ctx ends. It implements manager.Runnable.
func (p *Prober) Start(ctx context.Context) error {
	p.mu.Lock()
	p.ctx = ctx
	for release, runs := range p.releases {
		for _, st := range runs {
			p.startLoop(release, st)
		}
	}
	p.mu.Unlock()

	// Each call of Since notes that the process is still running.
	p.Since()
	for sleepUnlessCanceled(ctx, time.Second) {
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
func (p *Prober) Since() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now().Round(0) // the monotonic clock stops while the machine is suspended
	if now.Sub(p.lastHeartbeat) > longestGap {
		p.since = now
	}
	p.lastHeartbeat = now
	return p.since
}

// Sync implements Runner.
func (p *Prober) Sync(release types.NamespacedName, runs []Run) {
	p.mu.Lock()
	defer p.mu.Unlock()
	have := p.releases[release]
	want := map[runKey]*runState{}
	for _, run := range runs {
		key := runKey{run.Stage, run.Check.Name, run.Digest, run.Attempt, run.Version}
		st := have[key]
		if st != nil && reflect.DeepEqual(st.run.Check, run.Check) {
			delete(have, key)
			st.updateTargets(run)
		} else {
			st = p.declareRun(release, run)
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

// updateTargets updates the Pods of a running check. If the check had none before, or failed for a Pod
// that Kubernetes stopped, it runs immediately.
func (st *runState) updateTargets(run Run) {
	runNow := len(st.run.Targets) == 0
	st.run.Targets = run.Targets
	st.run.Subject = run.Subject
	if run.StoppedPod != "" && run.StoppedPod == st.result.Pod {
		st.result = st.result.WithoutFailures()
		st.result.Pod = ""
		st.unanswered = 0
		st.outageBegan = time.Time{}
		runNow = true
	}
	if runNow && len(run.Targets) > 0 {
		select {
		case st.runNow <- struct{}{}:
		default:
		}
	}
}

func newRunState(run Run, now time.Time) *runState {
	return &runState{
		run:    run,
		runNow: make(chan struct{}, 1),
		result: Result{
			Stage:    run.Stage,
			Name:     run.Check.Name,
			Digest:   run.Digest,
			Attempt:  run.Attempt,
			Version:  run.Version,
			State:    v1alpha2.CheckRunning,
			Message:  "not run yet",
			At:       now,
			Failures: run.Failures,
		},
	}
}

// declareRun returns the state of a new run. Its rounds begin now, or when the Prober starts.
func (p *Prober) declareRun(release types.NamespacedName, run Run) *runState {
	st := newRunState(run, time.Now())
	if p.ctx != nil {
		p.startLoop(release, st)
	}
	return st
}

func (p *Prober) startLoop(release types.NamespacedName, st *runState) {
	ctx, stop := context.WithCancel(p.ctx)
	st.stop = stop
	p.loops.Go(func() { p.repeatRounds(ctx, release, st) })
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

func (p *Prober) repeatRounds(ctx context.Context, release types.NamespacedName, st *runState) {
	c := st.run.Check
	if !sleepUnlessCanceled(ctx, fromSeconds(c.InitialDelaySeconds)) {
		return
	}
	select {
	case <-st.runNow: // the first round already includes these targets
	default:
	}
	ticker := time.NewTicker(fromSeconds(max(c.PeriodSeconds, 1)))
	defer ticker.Stop()
	for isExtra := false; ; {
		p.runRound(ctx, release, st, isExtra)
		isExtra = false
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-st.runNow:
		case <-p.timerOfExtraRound(st):
			isExtra = true
		}
	}
}

// timerOfExtraRound is nil if a run needs no extra round.
func (p *Prober) timerOfExtraRound(st *runState) <-chan time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !st.needsExtraRound() {
		return nil
	}
	return time.After(extraRoundAfter)
}

func fromSeconds(n int32) time.Duration { return time.Duration(n) * time.Second }

// sleepUnlessCanceled waits, and reports whether ctx is still active.
func sleepUnlessCanceled(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// runRound sends a request to each target, and counts the result.
func (p *Prober) runRound(ctx context.Context, release types.NamespacedName, st *runState, isExtra bool) {
	p.mu.Lock()
	run := st.run
	p.mu.Unlock()
	if run.Stage == effect.StagePrecondition {
		p.askPrecondition(ctx, release, st, run)
		return
	}

	began := time.Now()
	errs := p.askAll(ctx, release, run)
	took := time.Since(began)

	if ctx.Err() != nil {
		return
	}

	p.mu.Lock()
	r := st.newRound(run, errs, began, isExtra)
	changed := st.count(r, time.Now())
	p.mu.Unlock()
	measureRound(run, r.err, took.Seconds())
	if changed {
		p.onChange(release)
	}
}

// askAll returns the result of each Pod that a run sends requests to.
func (p *Prober) askAll(ctx context.Context, release types.NamespacedName, run Run) []error {
	targets := targetsToAsk(run)
	if len(targets) == 0 {
		return nil
	}
	ask, err := p.newQuestion(ctx, release, run)
	if err != nil {
		return slices.Repeat([]error{err}, len(targets))
	}
	ask = withTimeout(ask, run)
	ask = p.limiterOf(run).withLimit(ask, release, run)
	errs := make([]error, len(targets))
	// Each Pod needs a result even after ctx has ended, because a missing error would count as a success.
	workqueue.ParallelizeUntil(context.WithoutCancel(ctx), maxRequests, len(targets), func(i int) {
		errs[i] = ask(ctx, targets[i])
		for retry := int32(0); retry < run.LateRetries && faultOf(errs[i]) == world.NoAnswer; retry++ {
			errs[i] = ask(ctx, targets[i])
		}
	})
	return errs
}

// A server that does not respond keeps its requests until their timeout, and many Releases can query it concurrently. limiterOf
// returns a limiter for that server alone, so that it delays no other check.
func (p *Prober) limiterOf(run Run) *limiter {
	if run.Check.API == nil || run.Check.TemplateRef == nil {
		return &p.limiter
	}
	ofTemplate, _ := p.apiLimiters.LoadOrStore(run.Check.TemplateRef.Name, &limiter{})
	return ofTemplate.(*limiter)
}
