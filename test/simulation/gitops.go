// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"maps"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
)

// The operator restores a selector at most repairsAllowed times within repairsWithin.
const (
	repairsAllowed = 3
	repairsWithin  = 10 * time.Minute
)

// gitops is a GitOps tool that applies the manifests in Git repeatedly.
type gitops struct {
	part
	// content is the spec of the Release in Git, or nil before the first commit.
	content *v1alpha2.ReleaseSpec
	// selects reports whether the manifest of the Service has a selector.
	selects bool
}

// inGit is the selector in the manifest of the Service. It matches the Pods of both colors.
var inGit = map[string]string{"app": "shop"}

// beginGit decides what is in Git. A tool can only write a selector if the admission policies are
// not installed.
func (s *sim) beginGit() {
	g := &s.parts.gitops
	if g.on && g.rng.IntN(3) == 0 && !s.parts.app.colorless {
		g.selects, s.weather.guards = true, false
	}
}

// syncFromGit applies the Release and the Service. Usually Git has
// the newest spec. Sometimes a change was not committed, and the sync reverts it.
func (s *sim) syncFromGit() {
	g := &s.parts.gitops
	if !g.chance(40) {
		return
	}
	if rel := s.release(); rel != nil {
		if g.content == nil || g.rng.IntN(6) > 0 {
			g.content = rel.Spec.DeepCopy()
		}
		s.applyRelease(g.content)
	}
	s.applyService()
}

// applyRelease applies the spec of the Release, but keeps replicas, votes and the annotations of
// the webhook.
func (s *sim) applyRelease(content *v1alpha2.ReleaseSpec) {
	before := s.release()
	err := s.edit(argocd, func(rel *v1alpha2.Release) {
		spec := content.DeepCopy()
		spec.Replicas = rel.Spec.Replicas
		rel.Spec = *spec
	})
	after := s.release()
	switch {
	case err != nil:
	case !equality.Semantic.DeepEqual(before.Spec, after.Spec):
		s.seen.add("syncs that revert edits")
	case before.ResourceVersion != after.ResourceVersion && !maps.Equal(before.Annotations, after.Annotations):
		s.violate("I6", "a sync without a change replaces annotations %v with %v", before.Annotations, after.Annotations)
	default:
		s.seen.add("syncs")
	}
}

// applyService applies the manifest of the Service. Without a selector in the manifest, the current
// selector stays.
func (s *sim) applyService() {
	have, _ := s.server.get(serviceKey("shop")).(*corev1.Service)
	if have == nil {
		svc := s.plainService("shop")
		if s.parts.gitops.selects {
			svc.Spec.Selector = maps.Clone(inGit)
		}
		s.writeService(argocd, svc)
		return
	}
	next := have.DeepCopy()
	if next.Labels == nil {
		next.Labels = map[string]string{}
	}
	next.Labels["team"] = "shop"
	if s.parts.gitops.selects {
		next.Spec.Selector = maps.Clone(inGit)
	}
	if maps.Equal(next.Labels, have.Labels) && maps.Equal(next.Spec.Selector, have.Spec.Selector) {
		return
	}
	if _, err := s.server.update(argocd.name, next); err != nil {
		s.violate("D23", "a sync of Service shop is refused: %v", err)
	}
	if s.parts.gitops.selects {
		s.seen.add("selectors from Git")
	}
}

// repaired checks I12: the operator stops restoring a selector that somebody keeps changing. It
// uses the recorded time, because a process may pause between reading the clock and writing.
func (o *oracle) repaired(at time.Time) {
	o.repairedAt = append(o.repairedAt, at)
	recent := 0
	for _, at := range o.repairedAt {
		if o.sim.clock.Sub(at) < repairsWithin-time.Minute {
			recent++
		}
	}
	if recent > repairsAllowed {
		o.sim.violate("I12", "the operator restored a selector %d times within %s", recent, repairsWithin)
	}
}

// insistOnSelector syncs a manifest with a selector all the time, in the final phase. No traffic is
// lost, because both selectors match active Pods.
func (s *sim) insistOnSelector() {
	if !s.parts.gitops.selects {
		return
	}
	s.insist(func() bool {
		if s.oracle.served("shop") == 0 {
			s.violate("I2", "Service shop has no endpoints while a sync keeps changing its selector")
		}
		have, _ := s.server.get(serviceKey("shop")).(*corev1.Service)
		if maps.Equal(have.Spec.Selector, inGit) {
			return false
		}
		s.applyService()
		return true
	})
	s.rest("after a sync kept changing a selector")
	s.seen.add("repeated changes of a selector")
}
