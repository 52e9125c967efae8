// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"sync"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rollout"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// refusals remembers which write the API server refused for each Release, so that the status can
// say so. A new spec begins without one. It also remembers the promotions that the operator itself stopped.
type refusals struct {
	mu    sync.Mutex
	known map[types.NamespacedName]refusal

	stops sync.Map // a stop for each name
}

type stop struct {
	release types.UID
	rollout.Stopped
}

// promoted remembers a promotion if an error stopped it before the operator tried to move traffic.
//
//guard:i1
func (r *refusals) promoted(rel *v1alpha1.Release, sw *v1alpha1.SwitchStatus, shifted bool, err error) {
	if shifted || err == nil {
		r.stops.Delete(client.ObjectKeyFromObject(rel))
		return
	}
	r.stops.Store(client.ObjectKeyFromObject(rel), stop{rel.UID, rollout.Stopped{Epoch: sw.Epoch, Start: sw.StartTime.Time, Why: err.Error()}})
}

//guard:i1
func (r *refusals) stopped(rel *v1alpha1.Release) rollout.Stopped {
	if last, has := r.stops.Load(client.ObjectKeyFromObject(rel)); has && last.(stop).release == rel.UID {
		return last.(stop).Stopped
	}
	return rollout.Stopped{}
}

type refusal struct {
	generation int64
	why        string
}

// record remembers the result of all writes of a decision, and reports whether an earlier refusal is
// over. Any other error says nothing about that.
func (r *refusals) record(rel *v1alpha1.Release, err error) (over bool) {
	if err != nil && !isPermanent(err) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	key := client.ObjectKeyFromObject(rel)
	if err == nil {
		_, over = r.known[key]
		delete(r.known, key)
		return over
	}
	if r.known == nil {
		r.known = map[types.NamespacedName]refusal{}
	}
	r.known[key] = refusal{rel.Generation, err.Error()}
	return false
}

func (r *refusals) of(rel *v1alpha1.Release) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.known[client.ObjectKeyFromObject(rel)]; known.generation == rel.Generation {
		return known.why
	}
	return ""
}

func (r *refusals) forget(release types.NamespacedName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.known, release)
	r.stops.Delete(release)
}
