// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestAutoscaler changes the scale subresource of a Release, as a HorizontalPodAutoscaler does,
// from its creation to its deletion.
func TestAutoscaler(t *testing.T) {
	harness.ExclusivePool.Join(t) // the Pods must follow a scale that changes five times per second
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	t.Run("D11 D16 D17 scale and annotations change all the time", func(t *testing.T) { promotesWhileScaled(t, s) })
	t.Run("D29 the scale keeps the autoscaler's value", func(t *testing.T) {
		if err := scaleRelease(s, framework.Context(), 4); err != nil {
			t.Fatal(err)
		}
		s.AwaitSize(t, "green", 4)
		s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("carol"))
		carol := s.As(t, "carol")
		framework.Eventually(t, "carol deletes the Release, after the API server has seen her new role", func() error {
			return harness.DeleteForGood(t, carol.Resource("releases", s.Namespace), harness.ShopName)
		})
		framework.Eventually(t, "the Release is deleted", func() error {
			if list := s.List(t, "releases"); len(list) > 0 {
				return errors.New("it still exists")
			}
			return nil
		})
		s.AwaitSize(t, "green", 4)
	})
}

// promotesWhileScaled promotes a revision while the scale and an annotation change all the time.
func promotesWhileScaled(t *testing.T, s *harness.Shop) {
	ctx, cancel := context.WithCancel(framework.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- disturb(s, ctx) }()
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	digest := s.AwaitTested(t)
	for _, who := range []string{"alice", "bob"} {
		// The API server refuses a vote until the operator has seen the newest scale.
		framework.Eventually(t, who+" votes", func() error { return s.TryApprove(t, who, digest) })
	}
	second := s.AwaitActive(t, digest)
	s.AwaitStable(t)
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if got := s.Selector(t); got != "green" || second.Status.Epoch != 2 {
		t.Errorf("Service shop selects %q, epoch %d", got, second.Status.Epoch)
	}
	rel := s.Release(t)
	s.AwaitSize(t, "green", int64(*rel.Spec.Replicas))
	s.AwaitSize(t, "blue", int64(*rel.Spec.Replicas))
}

// disturb writes until the context ends.
func disturb(s *harness.Shop, ctx context.Context) error {
	writing := context.WithoutCancel(ctx) // the API server could still apply a canceled write after the next one
	for n := 0; ctx.Err() == nil; n++ {
		if err := scaleRelease(s, writing, 1+n%4); err != nil {
			return fmt.Errorf("scale, write %d: %w", n, err)
		}
		note := fmt.Sprintf(`{"metadata":{"annotations":{"example.com/seen":"%d"}}}`, n)
		_, err := s.People["dev"].Resource("releases", s.Namespace).Patch(writing, harness.ShopName, types.MergePatchType, []byte(note),
			metav1.PatchOptions{})
		if err != nil {
			return fmt.Errorf("annotate, write %d: %w", n, err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
	return nil
}

func scaleRelease(s *harness.Shop, ctx context.Context, n int) error {
	_, err := s.Admin.Resource("releases", s.Namespace).Patch(ctx, harness.ShopName, types.MergePatchType,
		[]byte(fmt.Sprintf(`{"spec":{"replicas":%d}}`, n)), metav1.PatchOptions{FieldManager: "kube-controller-manager"}, "scale")
	return err
}

// TestNoRightToAutoscalers checks that the operator has no right to change autoscalers, so it
// cannot leave them disabled.
func TestNoRightToAutoscalers(t *testing.T) {
	for account, may := range rights {
		t.Run("D29 "+account, func(t *testing.T) {
			if i := slices.IndexFunc(may, func(r string) bool {
				return strings.Contains(r, "autoscaling") && !strings.HasPrefix(r, "cluster: list autoscaling/") || strings.Contains(r, "*")
			}); i >= 0 {
				t.Errorf("it may %s", may[i])
			}
		})
	}
}
