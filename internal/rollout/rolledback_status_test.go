// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestNoQuorumAfterARollback(t *testing.T) {
	w := secondObserved(t)
	failed := w.rel.Status.Active.Digest
	w.ask(v1alpha2.RollbackAnnotation, failed, "olga")
	w.run()
	wantsNoQuorum := func() {
		t.Helper()
		w.wants(v1alpha2.PhaseRolledBack)
		w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonRolledBack)
		if status := w.rel.Status; status.Approvals != "" || status.MissingApprovals != "" {
			t.Errorf("the status has the approvals %q, and lacks %q", status.Approvals, status.MissingApprovals)
		}
	}
	wantsNoQuorum()
	if promotion := w.rel.Status.History[1]; promotion.Digest != failed || len(promotion.Approvers) == 0 {
		t.Errorf("the history has %+v", promotion)
	}

	w.pass(30 * 24 * time.Hour) // the approvals expire
	wantsNoQuorum()

	w.policies = nil
	w.run()
	w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonNoPolicy)
}
