// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// TestAutoscaler changes the scale subresource of a Release, as a HorizontalPodAutoscaler does,
// from its creation to its deletion.
func TestAutoscaler(t *testing.T) {
	together(t)
	s := openShop(t)
	s.promote(t, "v1")
	s.awaitStable(t)
	t.Run("D11 D16 D17 scale and annotations change all the time", s.promotesWhileScaled)
	t.Run("D29 the scale keeps the autoscaler's value", func(t *testing.T) {
		if err := s.scale(within(t), 4); err != nil {
			t.Fatal(err)
		}
		s.awaitSize(t, "green", 4)
		s.allow(t, s.namespace, "release-owner", email("carol"))
		carol := s.as(t, "carol")
		eventually(t, "carol deletes the Release, after the API server has seen her new role", func() string {
			return text(deleteForGood(t, carol.resource("releases", s.namespace), shopName))
		})
		eventually(t, "the Release is deleted", func() string {
			if list := s.list(t, "releases"); len(list) > 0 {
				return "it still exists"
			}
			return ""
		})
		s.awaitSize(t, "green", 4)
	})
}

// promotesWhileScaled promotes a revision while the scale and an annotation change all the time.
func (s *shop) promotesWhileScaled(t *testing.T) {
	ctx, cancel := context.WithCancel(within(t))
	ended := make(chan error, 1)
	go func() { ended <- s.disturb(ctx) }()
	s.mustApply(t, "dev", s.manifest(t, "v2"))
	digest := s.awaitTested(t)
	for _, who := range []string{"alice", "bob"} {
		// The API server refuses a vote until the operator has seen the newest scale.
		eventually(t, who+" votes", func() string { return text(s.vote(t, who, who, digest)) })
	}
	second := s.awaitActive(t, digest)
	s.awaitStable(t)
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if got := s.selector(t); got != "green" || second.Status.Epoch != 2 {
		t.Errorf("Service shop selects %q, epoch %d", got, second.Status.Epoch)
	}
	rel := s.release(t)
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
		_, err := s.people["dev"].resource("releases", s.namespace).Patch(writing, shopName, types.MergePatchType, []byte(note), metav1.PatchOptions{})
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
	_, err := s.admin.resource("releases", s.namespace).Patch(ctx, shopName, types.MergePatchType,
		[]byte(fmt.Sprintf(`{"spec":{"replicas":%d}}`, n)), metav1.PatchOptions{FieldManager: "kube-controller-manager"}, "scale")
	return err
}

func (s *shop) awaitSize(t *testing.T, color string, want int64) {
	t.Helper()
	eventually(t, fmt.Sprintf("Deployment shop-%s has %d replicas", color, want), func() string {
		o, err := s.admin.resource("deployments", s.namespace).Get(within(t), shopName+"-"+color, metav1.GetOptions{})
		if err != nil {
			return err.Error()
		}
		if got, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); got != want {
			return fmt.Sprintf("it has %d", got)
		}
		return ""
	})
}

func (s *shop) list(t *testing.T, resource string) []unstructured.Unstructured {
	t.Helper()
	list, err := s.admin.resource(resource, s.namespace).List(within(t), metav1.ListOptions{})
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
