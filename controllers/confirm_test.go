// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/rollout"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// slowGate fails the test if the operator waits for it.
type slowGate struct {
	Gate
	t *testing.T
}

func (g slowGate) Try(context.Context) rollout.Gate {
	g.t.Error("the operator tests the gate")
	return rollout.Gate{}
}

// I14: A rollback reads the Pods of the color that it enters, but never waits for the self-test.
func TestRollbackDoesNotTestTheGate(t *testing.T) {
	r := &Reconciler{Live: fake.NewClientBuilder().Build(), Gate: slowGate{t: t}}
	rollback := rollout.Decision{Enters: v1alpha1.Blue, Actions: []rollout.Action{rollout.ShiftTraffic{To: v1alpha1.Blue}}}
	if _, err := r.confirm(t.Context(), rollout.World{}, rollback); err != nil {
		t.Error(err)
	}
}

func TestWhatIsConfirmedBesideTheCommit(t *testing.T) {
	for name, tc := range map[string]struct {
		before *v1alpha1.SwitchStatus
		reason v1alpha1.SwitchReason
		beside bool
	}{
		"the first promotion": {nil, v1alpha1.SwitchPromote, true},
		"a later promotion":   {&v1alpha1.SwitchStatus{SettleTime: &metav1.MicroTime{}}, v1alpha1.SwitchPromote, true},
		"a second try":        {&v1alpha1.SwitchStatus{CancelTime: &metav1.MicroTime{}}, v1alpha1.SwitchPromote, false},
		"a break-glass":       {nil, v1alpha1.SwitchBreakGlass, false},
	} {
		d := rollout.Decision{Actions: []rollout.Action{rollout.ShiftTraffic{Policies: []approval.Policy{}}}}
		d.Status.Switch = &v1alpha1.SwitchStatus{Reason: tc.reason}
		if got := confirmsBesideCommit(v1alpha1.ReleaseStatus{Switch: tc.before}, d); got != tc.beside {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
