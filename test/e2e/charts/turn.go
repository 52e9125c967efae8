// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
	"github.com/countersign/countersign/internal/workload/hook"
)

// A turn looks at the cache once a second. A result counts when it has stayed the same for one of these times.
const (
	// moment is for a good result.
	moment = 2 * time.Second
	// atRest is for a difference, which the controllers may still remove.
	atRest = 20 * time.Second
	// patience is for a Release that does not move. The operator itself waits for up to 30 seconds.
	patience = time.Minute
	// statusDelay is for a Release that has not reacted to a change. The operator may postpone its status by five seconds.
	statusDelay = 8 * time.Second
	// hookDelay replaces statusDelay if a hook has changed, because a hook alone becomes a candidate only after 30 seconds.
	hookDelay = 40 * time.Second
)

// A turn is one change in both namespaces.
type turn struct {
	*pair
	result
	// before is the namespace with Countersign before the change.
	before snapshot
	// voters has the number of people who have voted for each digest.
	voters map[string]int
	// isReleased is true once the Release has had all its votes, so that new code may start.
	isReleased bool
}

// playChange returns an error only if the test itself is broken.
func (p *pair) playChange(ctx context.Context, c change) (*result, error) {
	t := &turn{pair: p, result: result{change: c}, voters: map[string]int{}}
	p.state = nil
	restarts := p.lab.operator.Restarts()
	for _, step := range []func(context.Context) error{t.prepareNamespaces, t.changeTwin, t.changeOurs, t.judgeResult} {
		if err := step(ctx); err != nil || t.skipped != "" {
			return &t.result, err
		}
	}

	if p.lab.operator.Restarts() > restarts {
		t.disturbance = "the operator has restarted"
	}

	// Another installation would have the same differences, so the play continues with them.
	differs := t.hasFinding(after) && c.verb != install
	if !t.helmFailed && !t.hasFinding(stuck) && !differs {
		p.state = c.to
		p.approveTemplates(t.ours)
	}
	if c.verb == install {
		t.addTo(p.known)
	}
	return &t.result, nil
}

func (p *pair) approveTemplates(s snapshot) {
	for _, object := range s {
		if templateOf(object) != nil {
			p.approved.Insert(s.codeOf(object))
		}
	}
}

func (t *turn) prepareNamespaces(ctx context.Context) error {
	if t.change.from != nil {
		return nil
	}
	if err := t.createNamespaces(ctx, t.change.verb); err != nil || t.change.verb != adopt {
		return err
	}
	for _, namespace := range []string{t.twin, t.namespace} {
		t.applyWithoutRelease(ctx, namespace)
	}
	if t.skipped != "" {
		return nil
	}
	if _, err := t.learnVariations(ctx); err != nil {
		return err
	}
	if err := t.awaitPlainPods(ctx, func() snapshot { return t.ours }); err != nil {
		return err
	}
	t.approveTemplates(t.ours)
	return t.createPolicy(ctx, adopt)
}

func (t *turn) applyWithoutRelease(ctx context.Context, namespace string) {
	dir := ""
	if t.change.to != nil {
		dir = filepath.Join(t.chart.dir, t.change.to.version)
	}
	if messages, err := t.applyChange(ctx, t.change, namespace, dir); err != nil {
		t.skipped = fmt.Sprint("plain Helm fails too: ", err, ": ", messages[strings.LastIndex(messages, "\nError: ")+1:])
	}
}

// awaitPlainPods skips the change if its Pods do not run without Countersign either.
func (t *turn) awaitPlainPods(ctx context.Context, plain func() snapshot) error {
	return t.watchUntilSteady(ctx, func() (string, time.Duration) {
		t.skipped = plain().findTrouble()
		if t.skipped == "" {
			return "", 0
		}
		t.skipped = "also without Countersign, " + t.skipped
		return t.skipped, 2 * atRest
	})
}

func (t *turn) changeTwin(ctx context.Context) error {
	t.applyWithoutRelease(ctx, t.twin)
	if t.skipped != "" {
		return nil
	}
	return t.awaitPlainPods(ctx, func() snapshot { return t.plain })
}

func (t *turn) changeOurs(ctx context.Context) (err error) {
	dir := ""
	if t.change.to != nil {
		dir, err = t.addRelease(t.change.to)
		if err != nil {
			return err
		}
	}
	t.before = t.ours
	t.lab.takeNewPods(t.namespace)
	timeouts := t.lab.countWebhookTimeouts()
	t.messages, err = t.applyChange(ctx, t.change, t.namespace, dir)
	if t.lab.countWebhookTimeouts() > timeouts {
		t.disturbance = "a webhook has timed out"
	}
	t.helmFailed = err != nil
	return ctx.Err()
}

func (t *turn) judgeResult(ctx context.Context) error {
	if t.helmFailed {
		t.addFindings(judgeRefused(t.messages))
	}
	switch {
	case t.change.verb == uninstall:
		return t.judgeAtRest(ctx, moment, func() []finding { return judgeGone(t.plain, t.ours) })
	case t.helmFailed: // Helm may have applied a part of the change
		return t.judgeWhileWaiting(ctx, statusDelay)
	}
	hooksChanged, err := t.learnVariations(ctx)
	if err != nil {
		return err
	}
	if err := t.voteUntilStable(ctx, hooksChanged); err != nil || t.hasFinding(stuck) {
		return err
	}
	return t.judgeAtRest(ctx, moment, func() []finding {
		t.deleteFinishedPods(ctx)
		return append(judgeStuck(t.ours, t.change.to.options.Name), judgeAfter(t.plain, t.ours, t.varying)...)
	})
}

// learnVariations compares what Helm has just rendered for the two namespaces. It also reports whether a hook has new content.
func (t *turn) learnVariations(ctx context.Context) (hooksChanged bool, err error) {
	t.revision++
	ofTwin, err := t.readHelmRevision(ctx, t.twin, t.revision)
	if err != nil {
		return false, err
	}
	ours, err := t.readHelmRevision(ctx, t.namespace, t.revision)
	if err != nil {
		return false, err
	}
	rendered := snapshotOf(ours)
	t.varying.learn(snapshotOf(ofTwin), rendered)

	earlier := t.hooks
	t.hooks = ""
	for _, job := range scaffold.All[*batchv1.Job](ours) {
		if hook.IsOfDeployment(job) {
			t.hooks += fmt.Sprint(leavesOf(job.Spec), rendered.codeOf(job))
		}
	}
	return t.hooks != earlier, nil
}

// watchUntilSteady takes new snapshots, until look has returned the same text for as long as it asks.
func (t *turn) watchUntilSteady(ctx context.Context, look func() (text string, lasts time.Duration)) error {
	last := ""
	since := time.Now()
	deadline := since.Add(5 * patience) // a result that never rests counts as it is then
	return wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (done bool, err error) {
		t.plain, err = t.lab.takeSnapshot(ctx, t.twin)
		if err != nil {
			return false, err
		}
		t.ours, err = t.lab.takeSnapshot(ctx, t.namespace)
		if err != nil {
			return false, err
		}
		text, lasts := look()
		if text != last {
			last = text
			since = time.Now()
		}
		return time.Since(since).Round(time.Second) >= lasts || time.Now().After(deadline), nil
	})
}

// judgeAtRest adds the findings that last. Without findings, it returns after the time holdsFor.
func (t *turn) judgeAtRest(ctx context.Context, holdsFor time.Duration, ask func() []finding) error {
	var findings []finding
	err := t.watchUntilSteady(ctx, func() (string, time.Duration) {
		findings = slices.DeleteFunc(ask(), func(f finding) bool { return f.judge == after && t.known.Has(f.identify()) })
		if len(findings) == 0 {
			return "", holdsFor
		}
		return fmt.Sprint(findings), atRest
	})
	t.addFindings(findings)
	return err
}

func (t *turn) judgeWhileWaiting(ctx context.Context, holdsFor time.Duration) error {
	err := t.judgeAtRest(ctx, holdsFor, func() []finding { return judgeWaiting(t.before, t.ours) })
	t.judgeNewPods()
	return err
}

// judgeNewPods looks at the Pods that were created since its last call. Its caller knows that votes are still missing.
func (t *turn) judgeNewPods() {
	if t.chart.regulated && !t.isReleased {
		t.addFindings(judgeUnapproved(t.ours, t.lab.takeNewPods(t.namespace), t.approved))
	}
}

func (t *turn) releaseIn(s snapshot) *v1alpha1.Release {
	if release, exists := s["Release "+t.change.to.options.Name].(*v1alpha1.Release); exists {
		return release
	}
	return &v1alpha1.Release{}
}

func (t *turn) hasSwitched() bool {
	return t.releaseIn(t.ours).Status.Epoch != t.releaseIn(t.before).Status.Epoch
}

// maxVotes ends the play with a Release that asks for votes again and again.
const maxVotes = 9

// voteUntilStable votes as often as the status asks.
func (t *turn) voteUntilStable(ctx context.Context, hooksChanged bool) error {
	for range maxVotes {
		if err := t.awaitRelease(ctx, hooksChanged); err != nil {
			return err
		}
		isStable := len(judgeStuck(t.ours, t.change.to.options.Name)) == 0
		if t.votes == 0 && !isStable && !t.hasSwitched() {
			if err := t.judgeWhileWaiting(ctx, moment); err != nil {
				return err
			}
		}
		voter := t.nextVoter()
		if voter == "" {
			break
		}
		t.judgeNewPods()
		t.vote(ctx, voter)
	}
	if t.votes == 0 {
		t.judgeNewPods()
	}
	t.addFindings(judgeStuck(t.ours, t.change.to.options.Name))
	return nil
}

// awaitRelease returns when the Release asks for a vote, is stable, or no longer moves.
func (t *turn) awaitRelease(ctx context.Context, hooksChanged bool) error {
	return t.watchUntilSteady(ctx, func() (string, time.Duration) {
		status := t.releaseIn(t.ours).Status
		if t.votes > 0 && status.Obstacles.Find(v1alpha1.ReasonAwaitingApproval) == nil {
			t.isReleased = true
		}
		progress := fmt.Sprint(status.Phase, status.WaitingFor, status.Epoch)
		switch {
		case t.nextVoter() != "":
			return progress, 0
		case len(judgeStuck(t.ours, t.change.to.options.Name)) > 0:
			return progress, patience
		case t.hasSwitched():
			return progress, 0
		case hooksChanged:
			return progress, hookDelay
		}
		return progress, statusDelay
	})
}

// nextVoter returns who has to vote now. It is empty if the status asks for no vote, or does not show the last vote yet.
func (t *turn) nextVoter() string {
	release := t.releaseIn(t.ours)
	status := release.Status
	asks := status.Phase == v1alpha1.PhaseAwaitingApproval && status.Obstacles.Find(v1alpha1.ReasonAwaitingApproval) != nil
	if !asks || status.Candidate == nil || status.ObservedGeneration != release.Generation {
		return ""
	}
	people := approvers[t.chart.policyName()]
	voted := t.voters[status.Candidate.Digest]
	if voted == len(people) || !strings.HasPrefix(status.Approvals, fmt.Sprint(voted, "/")) {
		return ""
	}
	return people[voted]
}

func (t *turn) vote(ctx context.Context, voter string) {
	release := t.releaseIn(t.ours).DeepCopy()
	digest := release.Status.Candidate.Digest
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.VotePrefix+voter, digest)
	if err := t.lab.as[voter].Patch(ctx, release, client.RawPatch(types.MergePatchType, patch)); err != nil {
		t.refusedVote = err
		time.Sleep(moment) // the candidate may just have changed
		return
	}
	t.voters[digest]++
	t.votes++
}

// deleteFinishedPods removes the Pods of the chart's own Jobs, as time or the next upgrade would. Such a Pod can block a budget in
// the twin too, which would hide that a Pod of the operator does so.
func (t *turn) deleteFinishedPods(ctx context.Context) {
	for _, pod := range slices.Concat(objectsOf[*corev1.Pod](t.plain), objectsOf[*corev1.Pod](t.ours)) {
		isOfChart := pod.Labels[v1alpha1.ReleaseLabel] == "" || strings.HasPrefix(t.ours.workloadOf(pod), "CronJob ")
		if pod.Status.Phase == corev1.PodSucceeded && isOfChart {
			_ = t.lab.admin.Delete(ctx, pod.DeepCopy()) // the next look tries again
		}
	}
}
