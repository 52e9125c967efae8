// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rollout"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// slowGate fails the test if the operator waits for it.
type slowGate struct {
	Gate
	t *testing.T
}

func (g slowGate) Try(context.Context, time.Time) error {
	g.t.Error("the operator tests the gate")
	return errors.New("no answer")
}

// I14: A rollback reads the Pods of the color that it enters, but never waits for the self-test.
func TestRollbackDoesNotTestTheGate(t *testing.T) {
	r := &Reconciler{Live: fake.NewClientBuilder().Build(), Gate: slowGate{t: t}}
	rollback := rollout.Decision{Enters: v1alpha1.Blue, Actions: []rollout.Action{rollout.ShiftTraffic{To: v1alpha1.Blue}}}
	if _, err := r.confirm(t.Context(), rollout.World{}, rollback); err != nil {
		t.Error(err)
	}
}
