// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

// stalling is an API server without records that never answers for those of the Release slow.
type stalling struct{ client.Client }

func (stalling) List(context.Context, client.ObjectList, ...client.ListOption) error { return nil }

func (stalling) Create(ctx context.Context, o client.Object, _ ...client.CreateOption) error {
	if o.GetLabels()[v1alpha2.ReleaseLabel] == "slow" {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestOneSlowRecordFailsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := &Chain{Client: stalling{}, Now: time.Now}
		var all sync.WaitGroup
		for _, name := range []string{"slow", "shop", "api", "mail"} {
			all.Go(func() {
				err := chain.Append(t.Context(), &record.Record{Type: record.TypeSwitch, Release: record.Release{Name: name}})
				if (err != nil) != (name == "slow") {
					t.Errorf("the record of %s has the error %v", name, err)
				}
			})
			synctest.Wait()
		}
		all.Wait()
	})
}
