// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/test/framework"
)

// TestAutoscaler changes the scale subresource of a Release, as a HorizontalPodAutoscaler does,
// from its creation to its deletion.
func TestAutoscaler(t *testing.T) {
	exclusivePool.join(t) // the Pods must follow a scale that changes five times per second
	s := openShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	t.Run("D11 D16 D17 scale and annotations change all the time", s.promotesWhileScaled)
	t.Run("D29 the scale keeps the autoscaler's value", func(t *testing.T) {
		if err := s.scale(framework.Context(), 4); err != nil {
			t.Fatal(err)
		}
		s.awaitSize(t, "green", 4)
		s.allow(t, s.Namespace, "countersign-release-owner", email("carol"))
		carol := s.as(t, "carol")
		framework.Eventually(t, "carol deletes the Release, after the API server has seen her new role", func() error {
			return deleteForGood(t, carol.resource("releases", s.Namespace), shopName)
		})
		framework.Eventually(t, "the Release is deleted", func() error {
			if list := s.list(t, "releases"); len(list) > 0 {
				return errors.New("it still exists")
			}
			return nil
		})
		s.awaitSize(t, "green", 4)
	})
}

// promotesWhileScaled promotes a revision while the scale and an annotation change all the time.
func (s *shop) promotesWhileScaled(t *testing.T) {
	ctx, cancel := context.WithCancel(framework.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- s.disturb(ctx) }()
	s.Apply(t, "dev", s.manifest(t, "v2"))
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
	if got := s.selector(t); got != "green" || second.Status.Epoch != 2 {
		t.Errorf("Service shop selects %q, epoch %d", got, second.Status.Epoch)
	}
	rel := s.Release(t)
	s.awaitSize(t, "green", int64(*rel.Spec.Replicas))
	s.awaitSize(t, "blue", int64(*rel.Spec.Replicas))
}

// disturb writes until the context ends.
func (s *shop) disturb(ctx context.Context) error {
	writing := context.WithoutCancel(ctx) // the API server could still apply a canceled write after the next one
	for n := 0; ctx.Err() == nil; n++ {
		if err := s.scale(writing, 1+n%4); err != nil {
			return fmt.Errorf("scale, write %d: %w", n, err)
		}
		note := fmt.Sprintf(`{"metadata":{"annotations":{"example.com/seen":"%d"}}}`, n)
		_, err := s.people["dev"].resource("releases", s.Namespace).Patch(writing, shopName, types.MergePatchType, []byte(note),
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

func (s *shop) scale(ctx context.Context, n int) error {
	_, err := s.admin.resource("releases", s.Namespace).Patch(ctx, shopName, types.MergePatchType,
		[]byte(fmt.Sprintf(`{"spec":{"replicas":%d}}`, n)), metav1.PatchOptions{FieldManager: "kube-controller-manager"}, "scale")
	return err
}

func (s *shop) awaitSize(t *testing.T, color string, want int64) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("Deployment shop-%s has %d replicas", color, want), func() error {
		o, err := s.admin.resource("deployments", s.Namespace).Get(framework.Context(), shopName+"-"+color, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if got, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); got != want {
			return fmt.Errorf("it has %d", got)
		}
		return nil
	})
}

func (s *shop) list(t *testing.T, resource string) []unstructured.Unstructured {
	t.Helper()
	list, err := s.admin.resource(resource, s.Namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return list.Items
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
