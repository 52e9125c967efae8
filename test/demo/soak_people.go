// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// edit changes the version as user dev. It returns the number of the newest revision before the
// change. A version that is going to fail is observed for the default time.
func (s *soaker) edit(version string, fails bool) int64 {
	rel := &v1alpha1.Release{}
	if s.Err() != nil {
		return 0
	}
	if err := s.people["dev"].Get(s.ctx, s.Release, rel); err != nil {
		s.Fail("get the Release: %w", err)
		return 0
	}
	base := client.MergeFrom(rel.DeepCopy())
	rel.Spec.Template.Spec.Containers[0].Env[0].Value = version
	if rel.Spec.ObservationSeconds = 3; fails {
		rel.Spec.ObservationSeconds = 0
	}
	if err := s.people["dev"].Patch(s.ctx, rel, base); err != nil {
		s.Fail("release version %s: %w", version, err)
	}
	return rel.Status.RevisionNumber
}

// vote approves the candidate as alice and bob.
func (s *soaker) vote(rel *v1alpha1.Release) {
	for _, name := range []string{"alice", "bob"} {
		if s.Err() != nil {
			return
		}
		patch := fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.VotePrefix+name, digestOf(rel))
		if err := s.people[name].Patch(s.ctx, rel.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
			s.Fail("%s approves: %w", name, err)
		}
	}
}

// fallSick makes the active revision unhealthy and waits until the operator has rolled back and
// ended its Pods.
func (s *soaker) fallSick(ctx context.Context, t *traffic) {
	if s.Err() != nil {
		return
	}
	failing, before := s.moves[len(s.moves)-1].to, s.moves[len(s.moves)-2].to
	rel := s.Await("the Release exists", func(*v1alpha1.Release) bool { return true })
	var pods corev1.PodList
	if err := s.Client.List(ctx, &pods, client.InNamespace(s.Release.Namespace), ofActive(rel)); err != nil {
		s.Fail("list the Pods: %w", err)
		return
	}
	// The other open connections are still on the previous revision.
	disconnect, err := t.connect(ctx, failing)
	if err != nil {
		s.Fail("open connections to version %s: %w", failing, err)
		return
	}
	s.sick[failing] = time.Now()
	for i := range pods.Items {
		if pods.Items[i].DeletionTimestamp == nil {
			if err := postSick(ctx, s.cluster, &pods.Items[i]); err != nil {
				s.Fail("make Pod %s unhealthy: %w", pods.Items[i].Name, err)
			}
		}
	}
	s.moves = append(s.moves, move{rollback: true, to: before})
	s.awaitMove()
	s.AwaitPhase(v1alpha1.PhaseHalted)
	s.awaitEnded(ofActive(rel))
	if err := disconnect(); err != nil {
		s.Fail("%w", err)
	}
	if s.Err() == nil {
		s.rollbacks.Add(1)
	}
}
