// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/act"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/evidence"
	"github.com/countersign/countersign/internal/rollout/status"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/scope"
)

// conflictDelay is the delay after a conflict. The watch usually reports the change of the other
// writer earlier.
const conflictDelay = 20 * time.Millisecond

// terminatingDelay is the delay while the namespace is being deleted. Nothing can be created
// there, and usually the Release is deleted next.
const terminatingDelay = time.Second

// maxBackoff is the longest delay after an error. It is short, because an automatic rollback can become
// necessary at any time, and people can make a write fail.
const maxBackoff = 10 * time.Second

// Reporter reports committed decisions as events, metrics and traces.
type Reporter interface {
	// Report reports one committed decision.
	Report(rel *v1alpha2.Release, before v1alpha2.ReleaseStatus, events []effect.Event)
	// CountConflict counts a write that failed because the object had changed.
	CountConflict()
	// CountIdleReconcile counts a reconcile that wrote nothing.
	CountIdleReconcile()
	// ForgetRelease removes the metrics of a deleted Release.
	ForgetRelease(release types.NamespacedName)
}

// SelfTester reports whether the admission policies and the webhook still protect votes.
type SelfTester interface {
	// State returns the result of the last self-test.
	State() world.SelfTest
	// Try returns the state for a promotion. It compares the watched policies again, and sends no request.
	Try(ctx context.Context) world.SelfTest
}

// Reconciler reconciles Releases. rollout.Decide decides what it does, and rollout.Postpone when it writes the status.
type Reconciler struct {
	// Client writes, and reads from the cache.
	Client client.Client
	// Live reads from the API server.
	Live client.Reader
	// Changes knows the objects that change without an approval. Optional.
	Changes observe.Changes
	// Slices reads the EndpointSlices that Kubernetes does not create from selectors.
	Slices client.Reader
	// Sources reads the Deployments that Releases name in spec.workloads. Defaults to Client.
	Sources client.Reader
	Checks  checks.Runner
	// Registries resolves the tags that no node reports. If it is nil, the operator sends no requests to registries.
	Registries Registries
	// Verifier verifies receipts.
	Verifier *receipt.Verifier
	// SelfTest is consulted before each promotion. If it is nil, the operator promotes nothing.
	SelfTest SelfTester
	// Audit stores the records for auditors. If it is nil, the operator promotes nothing.
	Audit Audit
	// Background runs work in a goroutine, and requeues the Release if the work asks for that. If it is nil, a reconcile does the
	// work itself.
	Background func(release types.NamespacedName, work func(context.Context) (requeue bool))
	// Hasher hashes the data of ConfigMaps and Secrets. Memory caches these hashes.
	Hasher configcopy.Hasher
	Memory *observe.Memory
	// People says which users are people.
	People identity.Rule
	// Cluster is the ID of the cluster.
	Cluster string
	// ClusterDomain is the DNS domain of the cluster. Defaults to cluster.local.
	ClusterDomain string
	Now           func() time.Time
	// Authorizer asks RBAC who may approve. If it is nil, approvals that depend on RBAC do not count.
	Authorizer Authorizer
	// WebURL is the URL of the web UI. Optional.
	WebURL string
	// Scope has the watched namespaces. Defaults to all.
	Scope scope.Scope
	// Concurrency is the number of requests that one reconcile may send at the same time. Defaults to 1.
	Concurrency int
	// Reporter is optional.
	Reporter Reporter

	// cache has the Releases for the event handlers, which must not wait for a write or a request.
	cache  client.Reader
	memory memory
	turns  turns
	// overtaken has the Releases with an urgent event since their last reconcile began.
	overtaken sync.Map
}

// Reconcile handles one Release: read, decide, confirm, commit, act, report.
func (r *Reconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	r.overtaken.Delete(req.NamespacedName)
	if r.turns.has(req.NamespacedName) { // It may no longer need its turn.
		defer r.turns.end(req.NamespacedName)
	}
	rel := &v1alpha2.Release{}
	if err := r.Client.Get(ctx, req.NamespacedName, rel); err != nil {
		if apierrors.IsNotFound(err) {
			r.Checks.Forget(req.NamespacedName)
			r.memory.forget(req.NamespacedName)
			if r.Reporter != nil {
				r.Reporter.ForgetRelease(req.NamespacedName)
			}
			return reconcile.Result{}, nil
		}
		return reconcile.Result{}, fmt.Errorf("get Release %s: %w", req, err)
	}
	if r.cleanupTimedOut(ctx, rel) {
		return reconcile.Result{}, r.forceDeletion(ctx, rel)
	}
	if !r.Scope.Has(rel.Namespace) {
		return r.reportUnwatched(ctx, rel)
	}
	w, err := r.readWorld(ctx, rel)
	if err != nil {
		return r.handleReadFailure(ctx, rel, err)
	}
	if r.memory.cacheIsOutdated(&w) {
		return reconcile.Result{RequeueAfter: conflictDelay}, nil
	}
	decision := rollout.Decide(w)
	switch mayNeedRecord := decision.GateReason() != "" || w.IsDeleting(); {
	case !mayNeedRecord:
	case r.takeTurn(req.NamespacedName):
		defer r.turns.end(req.NamespacedName)
	case w.IsDeleting():
		return reconcile.Result{}, nil
	default:
		w.Audit.AwaitsTurn = true
		decision = rollout.Decide(w)
	}
	decision, err = r.confirm(ctx, w, decision)
	if err != nil {
		return r.handleReadFailure(ctx, rel, err)
	}
	r.memory.noteSuccessfulRead(rel)
	decision.WakeBy(w.ReadAgainAt)
	result, err := r.carryOut(ctx, rel, &w, decision)
	result.Priority = new(priorityOf(rel, &decision.Status))
	return result, err
}

// takeTurn reports whether a Release may wait for a record now. If not, it is reconciled again when it has its turn.
func (r *Reconciler) takeTurn(release types.NamespacedName) bool {
	if r.Background == nil {
		return true
	}
	hasTurn, wait := r.turns.take(release)
	if wait != nil {
		r.Background(release, func(ctx context.Context) bool {
			wait(ctx)
			return true
		})
	}
	return hasTurn
}

// readWorld returns everything that a decision depends on.
func (r *Reconciler) readWorld(ctx context.Context, rel *v1alpha2.Release) (world.World, error) {
	if rel.Status.IsIncomplete() {
		return world.World{}, fmt.Errorf("status.internal is missing or damaged. Reinstall operator %s, which wrote it, "+
			"or ask a cluster administrator to restore the Release from a backup", rel.Status.OperatorVersion)
	}
	// The gate comes first. A new leader may still have old keys, and its gate does not pass the self-test until it has the current ones.
	var selfTest world.SelfTest
	if r.SelfTest != nil {
		selfTest = r.SelfTest.State()
	}
	observer := r.newObserver()
	observer.Written = r.memory.of(rel).written
	observer.Background = func(read func(context.Context) bool) {
		if r.Background == nil {
			read(ctx)
			return
		}
		r.Background(client.ObjectKeyFromObject(rel), read)
	}
	watched := r.Checks.Since()
	w, err := observer.Read(ctx, rel, r.Checks.Results(client.ObjectKeyFromObject(rel)), r.Now())
	if err != nil {
		return w, err
	}
	w.ReadDuration = r.Now().Sub(w.Now)
	w.SelfTest = selfTest
	w.URL = rel.PageURL(r.WebURL)
	w.ClusterDomain = r.ClusterDomain
	w.QueriesRegistries = r.Registries != nil
	w.OperatorVersion = v1alpha2.Version
	r.memory.addToWorld(&w, watched)
	r.readAudit(&w)
	return w, nil
}

func (r *Reconciler) newObserver() observe.Observer {
	return observe.Observer{
		Client: r.Client, Live: r.Live, Slices: r.Slices, Sources: r.Sources, Verifier: r.Verifier, Hasher: r.Hasher, Memory: r.Memory,
		Cluster: r.Cluster, People: r.People, Changes: r.Changes,
	}
}

// carryOut commits a decision, acts on it, and reports it.
func (r *Reconciler) carryOut(
	ctx context.Context, rel *v1alpha2.Release, w *world.World, decision effect.Decision,
) (reconcile.Result, error) {
	// Commit.
	before := rel.Status
	decision, postponed := rollout.Postpone(w, evidence.Track(w, decision, r.Verifier))
	if err := r.commit(ctx, rel, decision); err != nil {
		return r.retryAfter(err)
	}
	r.memory.noteCommit(w, postponed)
	if r.Reporter != nil && rel.Status.Writes == before.Writes && len(decision.Actions) == 0 {
		r.Reporter.CountIdleReconcile()
	}

	// Act.
	r.Checks.Sync(client.ObjectKeyFromObject(rel), decision.Checks)
	r.runLookups(ctx, rel, &decision)
	rel.Labels = w.Release.Labels // they can come from a source
	learned := r.memory.of(rel)
	actor := &act.Actor{
		Client:      act.WithDebugLog(r.Client),
		Live:        r.Live,
		Hasher:      r.Hasher,
		Now:         r.Now,
		HookConfig:  w.ConfigOfHooks(),
		Written:     learned.written,
		Concurrency: r.Concurrency,
		IsOvertaken: func() bool {
			_, isOvertaken := r.overtaken.Load(client.ObjectKeyFromObject(rel))
			return isOvertaken
		},
		Append: func(ctx context.Context, a effect.Append) error {
			defer r.turns.end(client.ObjectKeyFromObject(rel))
			return r.appendNow(ctx, w, a)
		},
	}
	err := actor.Do(ctx, rel, decision.Actions)
	r.storeUnrecorded(ctx, rel, &decision, err)
	learned.outdated = actor.Outdated

	// Report.
	events := decision.Events
	if act.IsDenied(err) {
		events = append(slices.Clone(events), effect.WriteDeniedEvent(err.Error()))
	}
	if r.Reporter != nil && (len(events) > 0 || !postponed) {
		r.Reporter.Report(rel, before, events)
	}
	return r.scheduleNext(ctx, rel, decision, err)
}

// scheduleNext returns when the operator decides again. err is the error of the actions.
func (r *Reconciler) scheduleNext(
	ctx context.Context, rel *v1alpha2.Release, decision effect.Decision, err error,
) (reconcile.Result, error) {
	over := r.memory.noteActionResult(rel, err)
	if act.IsDenied(err) {
		log.FromContext(ctx).Error(err, "The API server rejected a write")
		next := r.requeueAtWakeTime(decision)
		if next.RequeueAfter == 0 || next.RequeueAfter > maxBackoff {
			next.RequeueAfter = maxBackoff
		}
		return next, nil
	}
	if err != nil {
		return r.retryAfter(err)
	}
	if over {
		return reconcile.Result{RequeueAfter: time.Millisecond}, nil // the status still has the rejection
	}
	return r.requeueAtWakeTime(decision), nil
}

// commit writes the status before the operator changes anything else. The patch fails if the
// status has changed since the decision.
//
// Votes are annotations, so a promotion or a start also tests the resourceVersion. Other decisions do not,
// because users and controllers can change labels, annotations or the scale at any time.
func (r *Reconciler) commit(ctx context.Context, rel *v1alpha2.Release, d effect.Decision) error {
	if equality.Semantic.DeepEqual(rel.Status, d.Status) {
		if !slices.ContainsFunc(d.Actions, dependsOnStatus) {
			return nil
		}
		return r.verifyStatus(ctx, rel, d.StartsCode())
	}
	patch := act.Patch{}.Test(rel.UID, "metadata", "uid")
	// The first write creates the status, so there is no field to test.
	if d.Promotes() || d.StartsCode() || rel.Status.Writes == 0 {
		patch = patch.Test(rel.ResourceVersion, "metadata", "resourceVersion")
	} else {
		patch = patch.Test(rel.Status.Writes, "status", "internal", "writes")
	}
	d.Status.Writes++
	d.Status.UID = cmp.Or(d.Status.UID, string(rel.UID))
	patch = patch.Set(d.Status, "status")
	written := &v1alpha2.Release{Namespace: rel.Namespace, Name: rel.Name}
	err := act.AsConflict(r.Client.Status().Patch(ctx, written, patch))
	act.LogWrite(act.WithReason(ctx, whyStatusChanges(d)), "patch", "Release/"+rel.Name+"/status", err)
	if err != nil {
		return fmt.Errorf("write the status of Release %s/%s: %w", rel.Namespace, rel.Name, err)
	}
	// The spec and metadata stay as they were when the operator decided on the actions.
	rel.Status = written.Status
	rel.ResourceVersion = written.ResourceVersion
	return nil
}

// dependsOnStatus is false for a stored revision, because its name follows from its content.
func dependsOnStatus(action effect.Action) bool {
	_, storesRevision := action.(effect.StoreRevision)
	return !storesRevision
}

// whyStatusChanges is the reason of a write of the status in the debug log.
func whyStatusChanges(d effect.Decision) string {
	why := "the phase is " + string(d.Status.Phase)
	if d.Status.WaitingFor != "" {
		why += ", and the Release waits for " + d.Status.WaitingFor
	}
	return why
}

// verifyStatus returns a conflict if the API server has a newer status than rel. Actions that need no new status still
// must not follow from an outdated one. If the actions need votes, it does so for any change of the Release.
func (r *Reconciler) verifyStatus(ctx context.Context, rel *v1alpha2.Release, needsVotes bool) error {
	live := &v1alpha2.Release{}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(rel), live); err != nil {
		return fmt.Errorf("get Release %s/%s: %w", rel.Namespace, rel.Name, err)
	}
	statusChanged := live.UID != rel.UID || live.Status.Writes != rel.Status.Writes
	votesMayHaveChanged := needsVotes && live.ResourceVersion != rel.ResourceVersion
	if statusChanged || votesMayHaveChanged {
		return act.ChangedError("the status")
	}
	return nil
}

// unreadFor is how long reads may fail before the status says so.
const unreadFor = 5 * time.Second

// handleReadFailure handles a failed read. If that lasts, it reports in the status that the rest of it can be outdated.
func (r *Reconciler) handleReadFailure(ctx context.Context, rel *v1alpha2.Release, err error) (reconcile.Result, error) {
	if now := r.Now(); now.Sub(r.memory.unreadSince(rel, now)) >= unreadFor {
		before := rel.Status
		d := status.ReportReadFailure(rel, err.Error(), now)
		if r.commit(ctx, rel, d) == nil && r.Reporter != nil {
			r.Reporter.Report(rel, before, d.Events)
		}
	}
	return reconcile.Result{}, err
}

// retryAfter handles errors. After a conflict, the operator decides again soon, and logs nothing.
func (r *Reconciler) retryAfter(err error) (reconcile.Result, error) {
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return reconcile.Result{RequeueAfter: terminatingDelay}, nil
	}
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err) || act.IsOutdated(err) {
		if r.Reporter != nil {
			r.Reporter.CountConflict()
		}
		return reconcile.Result{RequeueAfter: conflictDelay}, nil
	}
	return reconcile.Result{}, err
}

// requeueAtWakeTime schedules the next reconcile if time alone will change the decision.
func (r *Reconciler) requeueAtWakeTime(d effect.Decision) reconcile.Result {
	if d.WakeAt.IsZero() {
		return reconcile.Result{}
	}
	return reconcile.Result{RequeueAfter: max(d.WakeAt.Sub(r.Now()), time.Millisecond)}
}
