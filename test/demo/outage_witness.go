// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
)

// The leader renews its Lease once in each leasePeriod. A standby waits for leaseDuration after the last renewal.
const leasePeriod, leaseDuration = 2 * time.Second, 15 * time.Second

// watcher is the witness of an app: a client with new connections, one with open connections, and a
// reader of the status.
type watcher struct {
	url string
	// nodes each have both clients.
	nodes       []string
	fresh, open []*story.Load
	stopReading context.CancelFunc

	mu     sync.Mutex
	seen   witness.Testimony
	traces []trace
}

// trace is the file of one client, and the list that gets its requests.
type trace struct {
	file   *os.File
	reader *load.TraceReader
	into   *[]load.Record
}

// witness starts the witness, and waits until it gets answers.
func (a *app) witness() { a.witnessVersion("v1") }

func (a *app) witnessVersion(version string) {
	a.must("find the Service", func() error {
		if a.url != "" {
			return nil // the scenario has a proxy
		}
		address, err := a.cluster.ServiceAddress(a.ctx, a.Release.Name+"."+a.Release.Namespace)
		a.url = fmt.Sprintf("http://%s/", address)
		return err
	})
	var ctx context.Context
	ctx, a.stopReading = context.WithCancel(a.ctx)
	go func() {
		for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
			status := a.readStatus()
			a.mu.Lock()
			a.seen.Statuses = append(a.seen.Statuses, status)
			a.mu.Unlock()
		}
	}()
	a.fresh = a.send(0, &a.seen.New)
	a.reconnect(version)
}

// send starts a client on each node.
func (a *app) send(connections int, into *[]load.Record) (clients []*story.Load) {
	for _, node := range a.nodes {
		if started := a.sendFrom(node, connections, into); started != nil {
			clients = append(clients, started)
		}
	}
	return clients
}

func (a *app) sendFrom(node string, connections int, into *[]load.Record) (l *story.Load) {
	a.must("start a client", func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		name := fmt.Sprint(a.Release.Namespace, len(a.traces))
		file, err := os.Create(filepath.Join(a.drill.dir, name+".jsonl"))
		if err != nil {
			return err
		}
		a.traces = append(a.traces, trace{file, load.NewTraceReader(file), into})
		l, err = story.Send(a.cluster.On(node), a.drill.dir, story.Traffic{
			Name: name, URL: a.url, Rate: 5, Connections: connections, Limit: load.MaxDuration, Trace: file.Name(),
		})
		return err
	})
	return l
}

// reconnect replaces the open connections as soon as new ones reach a version. After a promotion,
// they would otherwise stay on the previous version, and not notice a failure of the new one.
func (a *app) reconnect(version string) {
	since := time.Now()
	a.try("new connections should reach "+version, func() error { return a.answered(a.testimony().Since(since).New, version) })
	a.stop(&a.open)
	a.open = a.send(2, &a.seen.Open)
	a.serves(version)
}

// serves waits until a version answers without errors on both kinds of connections.
func (a *app) serves(version string) {
	since := time.Now()
	a.try("all connections should reach "+version, func() error {
		seen := a.testimony().Since(since)
		return errors.Join(a.answered(seen.New, version), a.answered(seen.Open, version))
	})
}

// answered returns an error unless a version answered the last requests. Their number covers each
// open connection twice.
func (a *app) answered(records []load.Record, version string) error {
	last := 4 * len(a.nodes)
	records = slices.SortedFunc(slices.Values(records), func(x, y load.Record) int { return x.At.Compare(y.At) })
	if len(records) < last {
		return errors.New("the witness has no answers")
	}
	for _, r := range records[len(records)-last:] {
		if witness.Failed(r) || r.Version != version {
			return fmt.Errorf("request %d of a connection got status %d from version %q %s", r.Nth, r.Status, r.Version, r.Error)
		}
	}
	return nil
}

func (a *app) stop(clients *[]*story.Load) {
	for _, l := range *clients {
		if _, err := l.Stop(context.WithoutCancel(a.ctx)); err != nil {
			a.Fail("%w", err)
		}
	}
	*clients = nil
}

// dismiss ends the witness, and the programs of the scenario.
func (a *app) dismiss() {
	a.stopWitness()
	a.stopNeighbors()
}

func (a *app) stopWitness() {
	if a.stopReading != nil {
		a.stopReading()
	}
	a.stop(&a.fresh)
	a.stop(&a.open)
	a.testimony()
	for _, t := range a.traces {
		t.file.Close()
	}
	a.traces = nil
}

// blame records that a version may answer with errors, and may be halted.
func (w *watcher) blame(version string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.Bad = append(w.seen.Bad, version)
}

// testimony returns what the witness has seen so far.
func (w *watcher) testimony() witness.Testimony {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.traces {
		records, err := t.reader.Next()
		if err != nil { // counts as a lost request, because one may be among the lines
			records = []load.Record{{At: time.Now(), Cause: "unreadable", Error: err.Error()}}
		}
		*t.into = append(*t.into, records...)
	}
	seen := w.seen
	seen.Bad = slices.Clone(seen.Bad)
	return seen
}

// readStatus returns what the Release says now. The status is stale if the leader has missed two
// renewals of its lease, which it writes in every second period.
func (a *app) readStatus() witness.Status {
	ctx, asked := a.ctx, time.Now()
	rel, held := &v1alpha1.Release{}, &coordinationv1.Lease{}
	err := errors.Join(a.Client.Get(ctx, a.Release, rel), a.Client.Get(ctx, client.ObjectKey{Namespace: framework.Namespace, Name: framework.Lease}, held))
	conditions := rel.Status.Conditions
	s := witness.Status{
		At:        time.Now(),
		Stale:     err != nil || time.Since(asked) > 2*leasePeriod || held.Spec.RenewTime == nil || time.Since(held.Spec.RenewTime.Time) > 4*leasePeriod,
		Healthy:   meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionAvailable) || readyClaimsHealth(conditions),
		Unhealthy: meta.IsStatusConditionFalse(conditions, v1alpha1.ConditionAvailable),
		Active:    activeVersion(rel),
		Adopting:  rel.Status.Active == nil && rel.Status.Adopted != nil,
	}
	if c := rel.Status.Candidate; c != nil && c.Halted != nil && rel.Status.ObservedGeneration == rel.Generation {
		s.Halted = cmp.Or(c.Version, "of the candidate")
	}
	return s
}

// readyClaimsHealth reports whether Ready is True without a doubt. With the reason ChecksInconclusive it is True only so
// that GitOps tools do not wait for a metrics server, and Available has to be Unknown.
func readyClaimsHealth(conditions []metav1.Condition) bool {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	return ready != nil && ready.Status == metav1.ConditionTrue && ready.Reason != v1alpha1.ReasonChecksInconclusive
}
