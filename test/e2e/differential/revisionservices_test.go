// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/test/framework"
)

// garbageCollector is the only user besides the operator who may delete a revision Service.
const garbageCollector = "system:serviceaccount:kube-system:generic-garbage-collector"

// changeAddress deletes the Service through which the serving frontend calls its backend. Its successor has another address, so
// these calls fail until the operator has replaced the frontend's Pods. That needs no approval.
func (r *run) changeAddress() {
	if !r.approved.callsOwnBackend() {
		return
	}
	var deleted *corev1.Service
	r.await(situation{}, func(_, ours snapshot) []finding {
		for _, pod := range ours.podsBehind(ours["Service "+frontend]) {
			deleted = ours.serviceAt(aliasOf(pod, backend))
		}
		return judgeAliases(ours, true)
	})

	r.changedAddresses++
	r.users.allowLostBackend(*r.approved, forever)
	r.mustSucceed(r.execute(r.cluster.KubectlCommand(framework.Admin,
		"delete", "service", deleted.Name, "--namespace="+r.namespace, "--wait=false", "--as="+garbageCollector)))
	r.await(situation{}, func(_, ours snapshot) []finding {
		if cached := ours[idOf(deleted)]; cached != nil && cached.GetUID() == deleted.UID {
			return []finding{{judge: settled, object: idOf(deleted), details: []string{"still exists"}}}
		}
		return judgeAliases(ours, true)
	})
	r.users.allowLostBackend(*r.approved, time.Now().Add(propagationTime))
	r.compareScale(situation{})
}

// TestTheSeedsOfCIPlayRevisionServices has the seeds and the number of actions of .ci/run.
func TestTheSeedsOfCIPlayRevisionServices(t *testing.T) {
	var changesAddress, toggles bool
	for seed := uint64(1); seed <= 4; seed++ {
		s := generateScenario(seed, 6)
		t.Log(s)
		callsOwnBackend := s.revisionServices
		for _, a := range s.actions {
			mayEndCalls := a.togglesRevisionServices || (a.kind == deploy && slices.Contains(a.edits, "strategy"))
			callsOwnBackend = callsOwnBackend && !mayEndCalls
			changesAddress = changesAddress || (callsOwnBackend && a.changesAddress)
			toggles = toggles || (a.togglesRevisionServices && a.verdict == approve)
		}
	}
	if !changesAddress || !toggles {
		t.Errorf("a seed changes an address: %t; a seed promotes the other setting: %t", changesAddress, toggles)
	}
}
