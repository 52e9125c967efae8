// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"slices"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

// A history records the events of a namespace that a snapshot could miss, such as a hook that Helm deletes when it succeeds.
type history struct {
	mu sync.Mutex
	// seen has the UIDs of the recorded Pods and Jobs.
	seen       sets.Set[types.UID]
	newPods    []*corev1.Pod
	jobs       []*batchv1.Job
	promotions []promotion
	// promoted has the digests of all recorded promotions.
	promoted sets.Set[string]
	// approvers has the users as whom the test has approved each digest. It does not depend on what the operator reports.
	approvers map[string][]string
}

// A promotion is the first moment at which a Release moves traffic to a revision, with the approvals until then.
type promotion struct {
	release, digest string
	approvers       []string
}

func newHistory() *history {
	return &history{seen: sets.New[types.UID](), promoted: sets.New[string](), approvers: map[string][]string{}}
}

func (h *history) record(object client.Object) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.seen.Has(object.GetUID()) {
		return
	}
	switch o := object.(type) {
	case *corev1.Pod:
		h.seen.Insert(o.UID)
		h.newPods = append(h.newPods, o)
	case *batchv1.Job:
		if hasRunToCompletion(o) {
			h.seen.Insert(o.UID)
			h.jobs = append(h.jobs, o)
		}
	case *v1alpha2.Release:
		if o.Status.Switch != nil {
			h.recordPromotion(o.Name, o.Status.Switch.To.Digest)
		}
		if o.Status.Active != nil {
			h.recordPromotion(o.Name, o.Status.Active.Digest)
		}
	}
}

func (h *history) recordPromotion(release, digest string) {
	if !h.promoted.Has(digest) {
		h.promoted.Insert(digest)
		h.promotions = append(h.promotions, promotion{release, digest, h.approvers[digest]})
	}
}

func (h *history) approversOf(digest string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.approvers[digest])
}

func (h *history) setApprovers(digest string, users []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.approvers[digest] = users
}

// completedJobs returns all Jobs that have completed so far, in that order.
func (h *history) completedJobs() []*batchv1.Job {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.jobs)
}

// takeNewPods returns the Pods that were created since the last call.
func (h *history) takeNewPods() []*corev1.Pod {
	h.mu.Lock()
	defer h.mu.Unlock()
	pods := h.newPods
	h.newPods = nil
	return pods
}

// takePromotions returns the promotions since the last call.
func (h *history) takePromotions() []promotion {
	h.mu.Lock()
	defer h.mu.Unlock()
	promotions := h.promotions
	h.promotions = nil
	return promotions
}
