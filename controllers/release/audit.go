// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/act"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/evidence"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/summary"
)

// Audit stores the records for auditors.
type Audit interface {
	// Append adds a record to the chain. After an error, the record may exist.
	Append(ctx context.Context, r *record.Record) error
	// Capacity says whether promotions must wait, or soon will.
	Capacity() world.Capacity
}

const (
	// rollbackPoll is how often a Release that waits for a record looks whether it has to roll back.
	rollbackPoll = 2 * time.Second
	// appendDelay is the delay after a record has failed.
	appendDelay = 2 * time.Second
	// A deletion continues without its record after that many tries and that much time. Otherwise Countersign could not
	// be uninstalled. A deletion that ends the protection waits for as long as it takes.
	deletionTries = 4
	deletionTime  = 20 * time.Second
	// storedLimit is more than the records that can wait in a status, and than those whose repeats one hour can merge.
	storedLimit = 4 * evidence.MaxWaiting
)

// ledger is what this process has stored for a Release. A new process stores status.unrecorded again, with the same IDs.
type ledger struct {
	mu     sync.Mutex
	stored evidence.Stored
	// start is the record of a start that the operator could not store. It tries again in the background, because each try
	// of a reconcile would keep a rollback waiting. It gives up when the policies change, because the gate then decides again.
	start *record.Record
	// busy is true while the operator stores records in the background.
	busy bool
	// failure is the last error. failures counts those in a row, from firstFailure to lastFailure.
	failure                   string
	failures                  int
	firstFailure, lastFailure time.Time
}

// readAudit adds the state of the records to a World.
func (r *Reconciler) readAudit(w *world.World) {
	l := &r.memory.of(&w.Release).ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	w.Audit = l.stored.Audit(&w.Release)
	if l.start != nil && (slices.Contains(l.stored, l.start.ID) || evidence.HasOutdatedPolicies(l.start, w.Policies)) {
		l.start = nil
	}
	if l.start != nil {
		w.Audit.StartFailed = true
		w.Audit.HasBacklog = true
	}
	w.Audit.Failure = l.failure
	if r.Audit != nil {
		w.Audit.Capacity = r.Audit.Capacity()
	}
}

// appendNow stores the records that the next action waits for.
func (r *Reconciler) appendNow(ctx context.Context, w *world.World, a effect.Append) error {
	if a.Err != nil {
		return a.Err
	}
	if err := r.addChangedKeys(ctx, w, a.Records[len(a.Records)-1].Switch); err != nil {
		return err
	}
	rel := &w.Release
	l := &r.memory.of(rel).ledger
	err := r.untilRollback(ctx, rel, func(ctx context.Context) error { return r.storeRecords(ctx, l, a.Records) })
	if err == nil {
		return nil
	}
	if last := a.Records[len(a.Records)-1]; last.Type == record.TypeStart {
		l.retryStart(&last)
	}
	if rel.DeletionTimestamp != nil && l.hasGivenUp() && rel.Annotations[v1alpha2.LeaveAnnotation] == "" {
		log.FromContext(ctx).Error(err, "The deletion of the Release continues without its audit record")
		return nil
	}
	if act.IsDenied(err) {
		return err
	}
	return errors.New(err.Error()) // it is no conflict, so the operator backs off
}

// untilRollback waits for records without a deadline, because a timeout would cancel the promotion, and add another record to the
// queue. It gives up only if the Release needs its worker for a rollback.
func (r *Reconciler) untilRollback(ctx context.Context, rel *v1alpha2.Release, store func(context.Context) error) error {
	if r.Background == nil {
		return store(ctx)
	}
	storing, giveUp := context.WithCancel(ctx)
	defer giveUp()
	stored := make(chan error, 1)
	go func() { stored <- store(storing) }()
	for {
		select {
		case err := <-stored:
			return err
		case <-time.After(rollbackPoll):
			if r.needsRollback(ctx, client.ObjectKeyFromObject(rel)) {
				giveUp()
			}
		}
	}
}

// needsRollback decides without an effect. After a failed read, no rollback could begin either.
func (r *Reconciler) needsRollback(ctx context.Context, release client.ObjectKey) bool {
	rel := &v1alpha2.Release{}
	if r.Client.Get(ctx, release, rel) != nil || rel.Status.RollbackTarget() == "" {
		return false
	}
	w, err := r.readWorld(ctx, rel)
	if err != nil {
		return false
	}
	d := rollout.Decide(w)
	active := d.Status.Active
	mayRollBackSoon := isFailing(active) && active.AutomaticRollback == v1alpha2.RollbackPossible
	return mayRollBackSoon || d.ApplyRequestsRollback || isRollingBack(rel, &d.Status)
}

// addChangedKeys adds the changed keys of ConfigMaps to the evidence of a switch, which can be nil. A World has only the hashes
// of ConfigMaps, because their data would not fit into the operator's memory. So this reads the copies that differ.
func (r *Reconciler) addChangedKeys(ctx context.Context, w *world.World, sw *record.Switch) error {
	if sw == nil || sw.Evidence == nil {
		return nil
	}
	after := &w.StoredRevision(sw.To).Revision // the evidence has its content
	var before *revision.Revision
	if stored := w.StoredRevision(sw.From); stored != nil {
		before = &stored.Revision
	}

	data, err := revision.ReadConfigMaps(before, after, func(name string, into *corev1.ConfigMap) error {
		return r.Live.Get(ctx, client.ObjectKey{Namespace: w.Release.Namespace, Name: name}, into)
	})
	if err != nil {
		return fmt.Errorf("read the changed ConfigMaps for the audit record: %w", err)
	}
	if len(data) == 0 {
		return nil
	}

	lineBytes := 0
	for _, policy := range w.Policies {
		lineBytes = max(lineBytes, int(policy.ConfigMapDiffBytes))
	}
	sw.Evidence.ChangedKeys = summary.KeysToRecord(summary.Compare(before, after, data), lineBytes)
	return nil
}

func (l *ledger) retryStart(start *record.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.start = start
}

func (l *ledger) hasGivenUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failures >= deletionTries && l.lastFailure.Sub(l.firstFailure) >= deletionTime
}

// storeUnrecorded stores status.unrecorded after the actions, and beside later reconciles. So no rollback waits for a record,
// even if the API server never answers. acted is the error of the actions.
func (r *Reconciler) storeUnrecorded(ctx context.Context, rel *v1alpha2.Release, d *effect.Decision, acted error) {
	l := &r.memory.of(rel).ledger
	if act.IsOutdated(acted) && d.Promotes() { // without Services, only this makes the next decision cancel it
		l.forget(evidence.SwitchID(rel, d.Status.Switch))
	}
	missing, retry := l.claimMissing(&d.Status, r.Now())
	d.WakeBy(retry)
	if len(missing) == 0 {
		return
	}
	logger := log.FromContext(ctx)
	work := func(ctx context.Context) (requeue bool) {
		defer l.endClaim()
		ctx = act.WithReason(log.IntoContext(ctx, logger), "the status has an event that auditors do not have yet")
		if err := r.storeRecords(ctx, l, missing); err != nil {
			logger.Error(err, "Cannot store an audit record", "retryAfter", appendDelay.String())
		}
		return true
	}
	if r.Background != nil {
		r.Background(client.ObjectKeyFromObject(rel), work)
		return
	}
	work(ctx)
	d.WakeBy(r.Now())
}

// claimMissing returns the records that the caller has to store now, or when to ask again.
func (l *ledger) claimMissing(st *v1alpha2.ReleaseStatus, now time.Time) (missing []record.Record, retry time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	missing, _ = l.stored.Missing(st)
	retry = l.lastFailure.Add(appendDelay)
	if l.start != nil {
		missing = append(missing, *l.start)
	}
	switch {
	case l.busy || len(st.Unrecorded)+len(missing) == 0:
		return nil, time.Time{}
	case len(missing) == 0: // the next decision removes them from the status
		return nil, now
	case l.failures > 0 && now.Before(retry):
		return nil, retry
	}
	l.busy = true
	return missing, time.Time{}
}

func (l *ledger) endClaim() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.busy = false
}

func (l *ledger) forget(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stored = slices.DeleteFunc(slices.Clone(l.stored), func(has string) bool { return has == id })
}

func (l *ledger) has(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.stored, id)
}

// storeRecords appends records in order, and stops at the first error.
func (r *Reconciler) storeRecords(ctx context.Context, l *ledger, records []record.Record) error {
	if r.Audit == nil {
		return errors.New("the operator has no store for audit records")
	}
	for _, next := range records {
		if l.has(next.ID) {
			continue
		}
		err := r.Audit.Append(ctx, &next)
		act.LogWrite(ctx, "create", "AuditRecord of type "+string(next.Type), err)
		l.noteResult(next.ID, err, r.Now())
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *ledger) noteResult(id string, err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.stored = append(evidence.Stored{id}, l.stored[:min(len(l.stored), storedLimit)]...)
		l.failure = ""
		l.failures = 0
		return
	}
	l.failures++
	if l.failures == 1 {
		l.firstFailure = now
		l.failure = err.Error() // later errors would change the status each time
	}
	l.lastFailure = now
}
