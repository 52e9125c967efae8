// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestRollbackWhileOthersWrite checks that a rollback works while a developer changes the Service
// or the scale all the time.
func TestRollbackWhileOthersWrite(t *testing.T) {
	harness.ExclusivePool.Join(t)
	for name, on := range map[string]struct{ resource, subresource, patch string }{
		"sec/76 a Service":                {"services", "", `{"metadata":{"annotations":{"noise":"%d"}}}`},
		"sec/76 the scale of the Release": {"releases", "scale", `{"spec":{"replicas":%d}}`},
		"sec/76 labels of the Release":    {"releases", "", `{"metadata":{"labels":{"noise":"%d"}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			s := harness.OpenShop(t)
			s.Promote(t, "v1")
			s.AwaitStable(t)
			second := s.Promote(t, "v2", framework.WithObservation(300))
			writes := writeContinuously(t, s, on.resource, on.subresource, on.patch)
			start := time.Now()
			s.LoseReadiness(t, "green")
			s.Await(t, "it has rolled back", func(r *v1alpha2.Release) bool {
				return r.Status.Epoch == second.Status.Epoch+1 && r.Status.Switch.SettleTime != nil
			})
			took := time.Since(start)
			t.Logf("it took %s, with %.0f other writes a second", took.Round(time.Millisecond), float64(writes())/took.Seconds())
			if got := s.Selector(t); got != "blue" {
				t.Errorf("Service shop selects %q", got)
			}
		})
	}
}

// writeContinuously sends changes as a developer until the test ends. writes returns the number of
// successful ones.
func writeContinuously(t *testing.T, s *harness.Shop, resource, subresource, patch string) (writes func() int64) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var wait sync.WaitGroup
	var n atomic.Int64
	client := s.As(t, "dev").Resource(resource, s.Namespace)
	for range 4 {
		wait.Go(func() {
			for ctx.Err() == nil {
				data := fmt.Sprintf(patch, 1+n.Load()%3)
				var subresources []string
				if subresource != "" {
					subresources = []string{subresource}
				}
				if _, err := client.Patch(ctx, harness.ShopName, types.MergePatchType, []byte(data), metav1.PatchOptions{}, subresources...); err == nil {
					n.Add(1)
				}
			}
		})
	}
	t.Cleanup(func() { cancel(); wait.Wait() })
	return n.Load
}
