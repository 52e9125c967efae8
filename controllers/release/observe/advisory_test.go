// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/internal/rollout/world"
)

func TestASlowAdvisoryReadFinishesAndDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var results advisory[string]
		var background sync.WaitGroup
		var requeues int
		// ask is one reconcile. Its read takes a minute, which is also the period.
		ask := func(w *world.World, value string, err error) (string, time.Duration) {
			o := &Observer{Background: func(read func(context.Context) bool) {
				background.Go(func() {
					if read(t.Context()) {
						requeues++
					}
				})
			}}
			began := time.Now()
			got, _ := results.ask(t.Context(), o, w, question{period: began.Truncate(time.Minute)}, func(context.Context) (string, error) {
				time.Sleep(time.Minute)
				return value, err
			})
			return got, time.Since(began)
		}

		for _, step := range []struct {
			name, value, wantMeanwhile string
			err                        error
			wantRequeues               int
		}{
			{name: "the first result", value: "a", wantRequeues: 1},
			{name: "the same result", value: "a", wantMeanwhile: "a", wantRequeues: 1},
			{name: "a failure", err: errors.New("timeout"), wantMeanwhile: "a", wantRequeues: 2},
			{name: "another result", value: "b", wantMeanwhile: "a", wantRequeues: 3},
		} {
			for _, wantWait := range []time.Duration{advisoryWait, 0} {
				if got, waited := ask(&world.World{}, step.value, step.err); got != step.wantMeanwhile || waited != wantWait {
					t.Errorf("before %s, it returns %q after %s", step.name, got, waited)
				}
			}
			background.Wait()
			if requeues != step.wantRequeues {
				t.Errorf("after %s, there are %d requeues, want %d", step.name, requeues, step.wantRequeues)
			}
		}

		deleted := &world.World{}
		deleted.Release.DeletionTimestamp = &metav1.Time{}
		if got, _ := ask(deleted, "c", nil); got != "c" {
			t.Errorf("a deletion goes on with %q", got)
		}
	})
}

func TestAFailedAdvisoryReadIsRepeated(t *testing.T) {
	var results advisory[bool]
	w := &world.World{Now: time.Unix(1, 0)}
	_, isKnown := results.ask(t.Context(), &Observer{}, w, question{}, func(context.Context) (bool, error) { return true, errors.New("timeout") })
	if isKnown || w.ReadAgainAt.IsZero() {
		t.Errorf("the result is known: %t, and it reads again at %s", isKnown, w.ReadAgainAt)
	}
	if got, _ := results.ask(t.Context(), &Observer{}, w, question{}, func(context.Context) (bool, error) { return true, nil }); !got {
		t.Error("the failure has become the result")
	}
}
