// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/internal/revision"
)

// patience is how long a story waits for each result.
const patience = 90 * time.Second

// operatorWaits is how long the operator waits at least for the next write of a change. After a longer pause, it
// rightly takes the half-written chart for a new version, which the judges would call a failure.
const operatorWaits = longestPause + time.Second

// play is the state of one run of a story.
type play struct {
	*lab
	story
	namespace, twin string
	rng             *rand.Rand

	// written is what the tool wrote last, and approved is what the twin runs. previous is the target of a rollback, or nil.
	written, approved *values
	previous          *values
	// inTwin is what the twin has got last.
	inTwin *values
	// revisions are the values of each revision of Helm.
	revisions []values
	// generation is that of the Release after the last write, and took is how long the tool needed for that write.
	generation int64
	took       time.Duration
	// warm are the Pods that a rollback has to use. offered is the digest of the last candidate.
	warm    sets.Set[string]
	offered string

	mu     sync.Mutex
	bounds bounds
	// started has the revisions that have had Pods, and broken is the first violation of the bounds.
	started sets.Set[string]
	broken  *failure
}

// run plays a story in two new namespaces. If it fails, played counts the changes up to the one that failed.
func (l *lab) run(ctx context.Context, s story) (played int, err error) {
	p := &play{lab: l, story: s, rng: rand.New(rand.NewPCG(s.seed, 1)), started: sets.New[string]()}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if p.namespace, p.twin, err = l.namespaces(ctx, s.seed); err != nil {
		return 0, err
	}
	defer func() { l.remove(ctx, p.namespace, p.twin) }()
	first := firstValues
	first.Release, first.SuspendInRelease = !s.adopted, s.tool == helm3
	first.Hook = s.hook
	p.bounds.code = sets.New(first.allCode()...)
	go p.watch(ctx)
	err = p.arrive(ctx, first)
	for ; err == nil && played < len(s.changes); played++ {
		err = p.change(ctx, s.changes[played])
	}
	if f, is := errors.AsType[*failure](err); is {
		now, _ := l.snapshot(ctx, p.namespace)
		st := now.release().Status
		f.text += fmt.Sprintf("\n  the Release is %s, and waits for %q: %v", st.Phase, st.WaitingFor, meta.FindStatusCondition(st.Conditions, v1alpha1.ConditionStalled))
		f.text += fmt.Sprintf("\n  the last change took the tool %.1f s", p.took.Seconds())
		f.text += p.describeCandidate(ctx, st)
		f.slowTool = p.took > operatorWaits
	}
	return played, err
}

// describeCandidate lists how the candidate differs from the active revision. It is empty unless both are stored.
func (p *play) describeCandidate(ctx context.Context, status v1alpha1.ReleaseStatus) string {
	if status.Active == nil || status.Candidate == nil {
		return ""
	}
	var revisions []*revision.Revision
	for _, digest := range []string{status.Active.Digest, status.Candidate.Digest} {
		var object appsv1.ControllerRevision
		_ = p.as[identity.Admin].Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: revision.ObjectName("shop", digest)}, &object)
		stored, err := revision.Decode(object.Data.Raw)
		if err != nil {
			return ""
		}
		revisions = append(revisions, &stored.Revision)
	}
	return "\n  the candidate changes:\n    " + strings.Join(revision.Lines(revision.Diff(revisions[0], revisions[1], nil)), "\n    ")
}

// watch judges the bounds several times a second.
func (p *play) watch(ctx context.Context) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		p.mu.Lock()
		defer p.mu.Unlock()
		s, err := p.snapshot(ctx, p.namespace)
		if err == nil {
			p.broken = cmp.Or(p.broken, p.bounds.broken(&s))
		}
		for _, pod := range s.pods.Items {
			p.started.Insert(strings.TrimSuffix(pod.Labels[v1alpha1.RevisionLabel], "-first"))
		}
	}, 100*time.Millisecond)
}

// locked changes what watch uses.
func (p *play) locked(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// await waits until a namespace and its twin pass a test. It returns at once if the bounds are broken.
func (p *play) await(ctx context.Context, test func(s, twin *snapshot) *failure) (s snapshot, err error) {
	var last, broken *failure
	err = wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, patience, true, func(context.Context) (bool, error) {
		twin, err := p.snapshot(ctx, p.twin)
		if err == nil {
			s, err = p.snapshot(ctx, p.namespace)
		}
		p.locked(func() { broken = p.broken })
		last = cmp.Or(broken, test(&s, &twin))
		return last == nil || broken != nil, err
	})
	if last != nil && ctx.Err() == nil {
		return s, last
	}
	return s, err
}

// write makes the tool of the story write some values. back is true for helm rollback.
func (p *play) write(ctx context.Context, v values, back bool) (err error) {
	helmRevision := 0
	for i, was := range p.revisions {
		if back && reflect.DeepEqual(was, v) {
			helmRevision = i + 1
		}
	}
	p.locked(func() { p.bounds.least = min(p.bounds.least, v.Replicas) })
	if p.written != nil && !p.written.Release { // No step names the hook when it arrives, so it runs.
		isOther := func(code string) bool { return !strings.HasPrefix(code, "hook ") }
		p.locked(func() { p.bounds.code.Insert(slices.DeleteFunc(v.allCode(), isOther)...) })
	}
	defer func(start time.Time) { p.took = time.Since(start) }(time.Now())
	if p.tool == anyOrder {
		err = apply(ctx, p.as["dev"], p.namespace, p.written, v, p.rng)
	} else {
		err = p.helm(ctx, p.tool, p.namespace, v, helmRevision)
	}
	if last := len(p.revisions); p.tool == helm3 && advisesUpgradeInstead(err, last) {
		fmt.Printf("seed %d: Helm 3 cannot roll back to a kept Service, so the story follows the advice in the warning\n", p.seed)
		p.revisions = append(p.revisions, v, *p.written)
		err = errors.Join(p.helm(ctx, p.tool, p.namespace, *p.written, last), p.helm(ctx, p.tool, p.namespace, v, 0))
	}
	if p.written, p.revisions = &v, append(p.revisions, v); err != nil {
		return fail(difference, "%v", err)
	}
	var rel v1alpha1.Release // the cache can still have the stable Release from before
	err = p.as["dev"].Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: "shop"}, &rel)
	p.generation = rel.Generation
	return client.IgnoreNotFound(err)
}

// allow gives the twin some values, and lets the Services select their Pods.
func (p *play) allow(ctx context.Context, v values) error {
	p.locked(func() {
		p.bounds.code.Insert(v.allCode()...)
		p.bounds.workers = slices.DeleteFunc(slices.Clone(p.bounds.workers), func(name string) bool { return !slices.Contains(v.Workers, name) })
	})
	p.approved = new(v)
	p.approved.keptReplicas = nil
	return p.writeTwin(ctx, v)
}

func (p *play) writeTwin(ctx context.Context, v values) error {
	v.Release = false
	was := p.inTwin
	p.inTwin = &v
	return apply(ctx, p.as["dev"], p.twin, was, v, nil)
}

// replicasKeptDespite returns the Deployments that keep more Pods than some new values ask for, until people approve those values.
// That happens if one write changes the template and lowers the replicas.
func (p *play) replicasKeptDespite(next values) map[string]int {
	kept := map[string]int{}
	for _, name := range append([]string{"shop"}, p.approved.Workers...) {
		template := next.templateOf(name)
		isCreated := template != "" && p.written.templateOf(name) == ""
		onlyScales := template == p.written.templateOf(name) && next.Replicas != p.written.Replicas
		waits := template != p.approved.templateOf(name) && !onlyScales && !isCreated
		if serving := cmp.Or(p.inTwin.keptReplicas[name], p.inTwin.Replicas); waits && serving > next.Replicas {
			kept[name] = serving
		}
	}
	return kept
}

// arrive installs the chart, or adds the Release to it. Until the first promotion, Kubernetes runs what the tool writes.
func (p *play) arrive(ctx context.Context, v values) error {
	p.locked(func() { p.bounds.least = 0 })
	if err := cmp.Or(p.allow(ctx, v), p.write(ctx, v, false)); err != nil || !v.Release {
		return cmp.Or(err, p.settle(ctx))
	}
	s, err := p.await(ctx, p.atGate)
	if err == nil {
		err = p.vote(ctx, s.release(), "")
	}
	if err != nil {
		return err
	}
	return p.settle(ctx)
}

// change plays one change, and compares the result with the twin.
func (p *play) change(ctx context.Context, c change) error {
	v, arrives := *p.written, p.offered == ""
	v.Release = arrives || c.edits[0] != leave
	for _, e := range c.edits {
		if edits[e] != nil && (!arrives || slices.Contains(simple, e)) {
			edits[e](&v, c.n)
		}
	}
	switch back := c.edits[0] == rollback && p.previous != nil; {
	case arrives:
		return p.arrive(ctx, v)
	case !v.Release && v.content() != p.approved.content(): // the waiting candidate goes first
		return p.release(ctx, *p.approved, true, approve)
	case !v.Release:
		p.warm = nil // The Release that returns can still roll back.
		return cmp.Or(p.write(ctx, v, false), p.settle(ctx))
	case back:
		return p.release(ctx, *p.previous, true, c.verdict)
	case c.edits[0] == breakImage:
		return p.breakImage(ctx, c.n)
	case c.edits[0] == renameAccount:
		// Without its ServiceAccount, the active revision cannot scale like the twin. So this change does not stay waiting.
		v.Account = fmt.Sprint("account", c.n)
		return p.release(ctx, v, false, approve)
	}
	return p.release(ctx, v, false, c.verdict)
}

// release writes some values, and takes them through the gate if they need an approval.
func (p *play) release(ctx context.Context, v values, back bool, verdict verdict) error {
	before, err := p.snapshot(ctx, p.namespace)
	active, waiting := *p.approved, p.written.content()
	rollsBack := p.previous != nil && v.content() == p.previous.content()
	if p.warm != nil { // The operator replaces the previous Pods once, a minute after the switch.
		p.warm = p.warm.Union(before.previousPods())
	}
	if v.Release = true; rollsBack || v.content() == active.content() {
		if err := cmp.Or(err, p.allow(ctx, v), p.write(ctx, v, back)); err != nil {
			return err
		}
		return p.withoutVotes(ctx, rollsBack)
	}
	unchanged := active
	unchanged.Replicas, unchanged.Suspend = v.Replicas, v.Suspend // these need no approval
	if slices.ContainsFunc(active.Workers, func(name string) bool { return !slices.Contains(v.Workers, name) }) && v.Replicas != active.Replicas ||
		slices.ContainsFunc(active.CronJobs, func(name string) bool { return !slices.Contains(v.CronJobs, name) }) && v.Suspend != active.Suspend {
		v.Replicas, v.Suspend, unchanged = active.Replicas, active.Suspend, active // the chart cannot scale or suspend what it removes
	}
	unchanged.keptReplicas = p.replicasKeptDespite(v)
	if waiting == v.content() {
		p.offered = "the same candidate"
	}
	var known sets.Set[string]
	p.locked(func() { known = p.started.Clone() })
	if err := cmp.Or(err, p.allow(ctx, unchanged), p.write(ctx, v, back)); err != nil {
		return err
	}
	s, err := p.await(ctx, func(s, twin *snapshot) *failure {
		return cmp.Or(p.atGate(s, twin), p.selectsCandidate(s), p.differs(s, twin), p.hidesPrunedAccount(s))
	})
	if err == nil {
		err = p.compareRollouts(ctx, rolloutComplete)
	}
	if err != nil {
		return err
	}
	rel := s.release()
	p.offered, p.warm = rel.Status.Candidate.Digest, nil
	p.locked(func() { known = p.started.Difference(known).Delete(rel.Status.Candidate.RevisionHash) })
	if len(known) > 0 && before.release().Status.Active != nil {
		return fail(unapproved, "the operator has started a mix that nobody wrote: %v", sets.List(known))
	}
	switch verdict {
	case ignore:
		return nil
	case veto:
		return p.vetoAndRevert(ctx, rel, active)
	}
	p.previous, p.warm = &active, s.selected()
	if err := cmp.Or(p.allow(ctx, v), p.vote(ctx, rel, "")); err != nil {
		return err
	}
	return p.settle(ctx)
}

// breakImage gives the application and its twin a version that never becomes ready. Both rollouts have to fail.
func (p *play) breakImage(ctx context.Context, n int) error {
	active := *p.approved
	active.Release = true
	broken := active
	broken.Tag = fmt.Sprint("missing", n)
	broken.Broken = true
	if err := cmp.Or(p.writeTwin(ctx, broken), p.write(ctx, broken, false)); err != nil {
		return err
	}
	if err := cmp.Or(p.compareRollouts(ctx, rolloutFailed), p.writeTwin(ctx, active)); err != nil {
		return err
	}
	p.offered = "a broken candidate"
	p.warm = nil
	return cmp.Or(p.release(ctx, active, true, approve), p.compareRollouts(ctx, rolloutComplete))
}

// withoutVotes waits for the result of a rollback, or of a change that needs no approval.
func (p *play) withoutVotes(ctx context.Context, rollsBack bool) error {
	if err := p.settle(ctx); err != nil || !rollsBack {
		return err
	}
	s, err := p.snapshot(ctx, p.namespace)
	if warm := p.warm; warm != nil && !warm.HasAny(s.selected().UnsortedList()...) {
		return fail(difference, "the rollback has lost its warm Pods %v", sets.List(warm))
	}
	p.previous = nil
	return err
}

// vetoAndRevert checks that users notice no veto, and returns to the active revision.
func (p *play) vetoAndRevert(ctx context.Context, rel *v1alpha1.Release, active values) error {
	if err := p.vote(ctx, rel, v1alpha1.RejectPrefix); err != nil {
		return err
	}
	_, err := p.await(ctx, func(s, twin *snapshot) *failure {
		if s.release().Status.Phase != v1alpha1.PhaseHalted {
			return fail(stalled, "the veto has no effect")
		}
		return p.differs(s, twin)
	})
	if err != nil {
		return err
	}
	return p.release(ctx, active, true, approve)
}

// selected returns the Pods of the Service shop.
func (s *snapshot) selected() sets.Set[string] {
	names := sets.New[string]()
	for _, pod := range s.pods.Items {
		if a := s.release().Status.Active; a != nil && pod.Labels[v1alpha1.ColorLabel] == string(a.Color) {
			names.Insert(pod.Name)
		}
	}
	return names
}

// previousPods returns the Pods of the previous revision.
func (s *snapshot) previousPods() sets.Set[string] {
	names := sets.New[string]()
	for _, pod := range s.pods.Items {
		if previous := s.release().Status.Previous; previous != nil && pod.Labels[v1alpha1.RevisionLabel] == previous.RevisionHash {
			names.Insert(pod.Name)
		}
	}
	return names
}

// hidesPrunedAccount fails if the tool has deleted the ServiceAccount of the active revision, and the status does not say so.
func (p *play) hidesPrunedAccount(s *snapshot) *failure {
	pruned := v1alpha1.RequiredObject{Kind: "ServiceAccount", Name: p.approved.Account, Missing: true}
	required := s.release().Status.RequiredObjects
	if p.written.Account != p.approved.Account && !slices.Contains(required, pruned) {
		return fail(difference, "the status does not say that ServiceAccount %s is missing: %v", pruned.Name, required)
	}
	return nil
}

// atGate fails until a new candidate waits for votes.
func (p *play) atGate(s, _ *snapshot) *failure {
	if st := s.release().Status; st.Phase != v1alpha1.PhaseAwaitingApproval || st.Candidate.Digest == p.offered || st.ObservedGeneration != p.generation {
		return fail(stalled, "no new candidate waits for votes")
	}
	return nil
}

// selectsCandidate fails while a Service of the chart is not routed, because its own selector matches both colors.
func (p *play) selectsCandidate(s *snapshot) *failure {
	for _, svc := range s.services.Items {
		if svc.Spec.Selector[v1alpha1.ColorLabel] == "" {
			return fail(unapproved, "Service %s selects %v", svc.Name, svc.Spec.Selector)
		}
	}
	return nil
}

// vote votes on the candidate. If an author is unknown, the policy needs a second person.
func (p *play) vote(ctx context.Context, rel *v1alpha1.Release, prefix string) error {
	p.offered = rel.Status.Candidate.Digest
	for _, user := range []string{"alice", "bob"}[:1+strings.Count(rel.Status.Approvals, "/2")] {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.VotePrefix+user, prefix+p.offered)
		if err := p.as[user].Patch(ctx, rel.DeepCopy(), client.RawPatch(types.MergePatchType, patch)); err != nil {
			return fail(stalled, "%s cannot vote: %v", user, err)
		}
	}
	return nil
}

// settle waits until the Release is stable or gone, and the application equals its twin.
func (p *play) settle(ctx context.Context) error {
	ofTwin := bounds{code: sets.New(p.approved.allCode()...), least: p.approved.Replicas, workers: p.approved.Workers}
	_, err := p.await(ctx, func(s, twin *snapshot) *failure {
		rel := s.release()
		stable := rel.Status.Phase == v1alpha1.PhaseStable && rel.Status.ObservedGeneration == p.generation &&
			meta.IsStatusConditionTrue(rel.Status.Conditions, v1alpha1.ConditionReady) && meta.IsStatusConditionTrue(rel.Status.Conditions, v1alpha1.ConditionReleased)
		if p.written.Release && !stable || !p.written.Release && rel.Name != "" {
			return fail(stalled, "the Release is neither stable nor gone")
		}
		if pods := strings.Join(twin.facts()["Service shop"], ""); !strings.Contains(pods, p.approved.webCode()) {
			return fail(difference, "the twin does not run the approved values")
		}
		return cmp.Or(ofTwin.broken(twin), p.differs(s, twin))
	})
	p.locked(func() { p.bounds.least, p.bounds.workers = p.approved.Replicas, p.approved.Workers })
	return err
}
