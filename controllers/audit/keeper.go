// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/bucket"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/record"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	// controlPeriod is the time between two comparisons of the control with its records. They need no request.
	controlPeriod = 500 * time.Millisecond
	// storePeriod is the time between two uploads. A shorter one would fill the bucket with tiny files.
	storePeriod = 5 * time.Second
	// settleTime is how long the gate has to keep a state before that gets a record.
	settleTime = time.Minute
)

// Keeper writes the records about the control and the daily inventory, and keeps all records within their bound.
// Add it to the manager. It runs only in the leader.
type Keeper struct {
	Chain *Chain
	// Cache has the ApprovalPolicies, Releases and namespaces.
	Cache cache.Cache
	// Pods reads Pods from the API server.
	Pods client.Reader
	// Gate returns the result of the self-test.
	Gate func() world.Gate
	// Verifier verifies who changed a policy, and People says which users are people.
	Verifier *receipt.Verifier
	People   identity.Rule
	// Bucket may be nil.
	Bucket *bucket.Bucket
	// Changed is called when the result of Chain.Full changes. It may be nil.
	Changed func()

	mu sync.Mutex
	// policies are the changes that wait for their records, oldest first.
	policies []policyChange

	gate gateHistory
	full string
	// parts of the inventory wait for their records.
	parts []*record.Inventory
	// folder is empty until the Keeper has compared the bucket with the cluster. The bucket has all records through uploaded.
	folder   string
	uploaded int64
}

// policyChange is a version of a policy. The policy is nil after its deletion.
type policyChange struct {
	name   string
	policy *v1alpha1.ApprovalPolicy
}

// NeedLeaderElection returns true.
func (k *Keeper) NeedLeaderElection() bool { return true }

// Start works until ctx ends. A slow bucket or inventory delays no other record.
func (k *Keeper) Start(ctx context.Context) error {
	if err := k.watchPolicies(ctx); err != nil && ctx.Err() == nil {
		return fmt.Errorf("watch the ApprovalPolicies: %w", err)
	}
	until(ctx, "Could not record the deleted policies", k.findDeleted)
	var all sync.WaitGroup
	all.Go(func() { every(ctx, controlPeriod, "Could not record a change of the control", k.recordControl) })
	all.Go(func() { every(ctx, time.Minute, "Could not record the inventory", k.recordInventory) })
	all.Go(func() { every(ctx, storePeriod, "Could not upload or delete audit records", k.Store) })
	all.Wait()
	return nil
}

// every repeats work until ctx ends.
func every(ctx context.Context, period time.Duration, failure string, work func(context.Context) error) {
	for ctx.Err() == nil {
		until(ctx, failure, work)
		sleep(ctx, period)
	}
}

// until repeats work until it succeeds or ctx ends.
func until(ctx context.Context, failure string, work func(context.Context) error) {
	for pause := time.Second; ctx.Err() == nil; pause = min(2*pause, 30*time.Second) {
		err := work(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		log.FromContext(ctx).WithName("audit").Error(err, failure)
		sleep(ctx, pause)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// watchPolicies queues each policy, and then each change. A periodic comparison would miss a change that somebody reverts at once.
func (k *Keeper) watchPolicies(ctx context.Context) error {
	informer, err := k.Cache.GetInformer(ctx, &v1alpha1.ApprovalPolicy{})
	if err != nil {
		return err
	}
	queue := func(o any, exists bool) {
		name, err := toolscache.DeletionHandlingObjectToName(o)
		if err != nil {
			return
		}
		change := policyChange{name: name.Name}
		if exists {
			change.policy, _ = o.(*v1alpha1.ApprovalPolicy)
		}
		k.mu.Lock()
		defer k.mu.Unlock()
		k.policies = append(k.policies, change)
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { queue(o, true) }, UpdateFunc: func(_, o any) { queue(o, true) }, DeleteFunc: func(o any) { queue(o, false) },
	})
	return err
}

// findDeleted records the policies that were deleted while no operator ran.
func (k *Keeper) findDeleted(ctx context.Context) error {
	if err := k.Chain.announceCurrent(ctx); err != nil {
		return err
	}
	for subject := range k.Chain.snapshot().latest {
		name, is := strings.CutPrefix(subject, policyPrefix)
		if !is {
			continue
		}
		err := k.Cache.Get(ctx, client.ObjectKey{Name: name}, &v1alpha1.ApprovalPolicy{})
		if apierrors.IsNotFound(err) {
			err = k.notePolicy(ctx, policyChange{name: name})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// note appends a record, unless the chain already has this state.
func (k *Keeper) note(ctx context.Context, r *record.Record) error {
	if subject, state := stateOf(r); k.Chain.latest(subject).state == state {
		return nil
	}
	return k.Chain.Append(ctx, r)
}

// notePolicy records a policy with the authors of all changes since its last record. There are several if no operator ran in
// between. The webhook cannot sign a deletion, because no object remains, so that person is always unknown.
//
//guard:i22
func (k *Keeper) notePolicy(ctx context.Context, change policyChange) error {
	r := control(record.Control{Kind: record.ControlPolicy, Name: change.name})
	var authors []string
	if p := change.policy; p != nil {
		r.Control.Policy = &p.Spec
		for _, c := range k.Verifier.ConfigChanges(k.Chain.Cluster, receipt.PolicyKind, p, record.PolicyVersion(p)) {
			if hash, _, _ := strings.Cut(c.Hash, "/"); hash == k.Chain.latest(policyPrefix+change.name).state {
				authors = nil
			} else if authors = append(authors, c.Authors...); len(c.Authors) == 0 {
				authors = append(authors, "")
			}
		}
	}
	r.Attribute(k.People, authors...)
	return k.note(ctx, r)
}

func (k *Keeper) recordControl(ctx context.Context) error {
	if full := k.Chain.Full(); full != k.full && k.Changed != nil {
		k.full = full
		k.Changed()
	}
	if k.Chain.Limit > 0 {
		usage.Set(float64(k.Chain.size()) / float64(k.Chain.Limit))
	}
	for {
		k.mu.Lock()
		waiting := k.policies
		k.mu.Unlock()
		if len(waiting) == 0 {
			break
		}
		if err := k.notePolicy(ctx, waiting[0]); err != nil {
			return err
		}
		k.mu.Lock()
		k.policies = slices.Delete(k.policies, 0, 1)
		k.mu.Unlock()
	}
	recorded := k.Chain.latest(gateSubject).state != "false"
	if change := k.gate.observe(k.Gate(), recorded, k.Chain.Now()); change != nil {
		if err := k.note(ctx, control(*change)); err != nil {
			return err
		}
	}
	return k.Chain.announceCurrent(ctx)
}

// gateHistory says since when the gate has its state, and since when the process observes it.
type gateHistory struct {
	intact       bool
	start, since time.Time
}

// observe returns the record that the gate needs, or nil. A failed guard gets one at once, except during the start of
// an installation. Other states have to last, so that restarts and overload make no records.
func (h *gateHistory) observe(gate world.Gate, recorded bool, now time.Time) *record.Control {
	if h.start.IsZero() {
		h.start, h.since = now, now
	}
	if gate.Intact != h.intact {
		h.intact, h.since = gate.Intact, now
	}
	failed := !gate.Intact && !gate.Untested && now.Sub(h.start) >= settleTime
	if gate.Intact == recorded || !failed && now.Sub(h.since) < settleTime {
		return nil
	}
	why := gate.Why
	if gate.Intact {
		why = "the gate passes its self-test"
	}
	return &record.Control{Kind: record.ControlGate, Verified: gate.Intact, Message: "Since " + h.since.UTC().Format(time.RFC3339) + ": " + why}
}
