// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/e2e/faults/soak"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// wantsWarm checks that the previous revision keeps all its Pods during the observation, so that a
// rollback is possible at once.
func (s *soaker) wantsWarm(rel *v1alpha1.Release) {
	if s.Err() != nil {
		return
	}
	if rel.Status.Previous == nil {
		s.Fail("there is no rollback target while version %s is observed", s.moves[len(s.moves)-1].to)
		return
	}
	d := s.deployment(rel.Status.Previous.Color)
	if d.Status.ReadyReplicas < soakReplicas {
		s.Fail("rollback target %[2]s has %[1]d ready Pods, want %[3]d", d.Status.ReadyReplicas, d.Name, soakReplicas)
	}
}

// awaitEnded waits until the Pods of the failed revision have ended. The next candidate would end
// them too, and hide that the operator keeps them.
func (s *soaker) awaitEnded(failed client.MatchingLabels) {
	ctx, cancel := context.WithTimeout(s.ctx, soak.ReconnectWithin+afterLast)
	defer cancel()
	for s.Err() == nil {
		var pods corev1.PodList
		if err := s.Client.List(ctx, &pods, client.InNamespace(s.Release.Namespace), failed); err == nil && len(pods.Items) == 0 {
			return
		}
		select {
		case <-ctx.Done():
			s.Fail("the Pods of the failed revision still run")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (s *soaker) deployment(color v1alpha1.Color) *appsv1.Deployment {
	d := &appsv1.Deployment{}
	key := types.NamespacedName{Namespace: s.Release.Namespace, Name: s.Release.Name + "-" + string(color)}
	if err := s.Client.Get(s.ctx, key, d); err != nil {
		s.Fail("get Deployment %s: %w", key, err)
	}
	return d
}
