// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// disrupt evicts a Pod or loses its node. Its application is not at fault.
func (s *sim) disrupt() {
	d := s.parts.disruptions
	if !d.chance(s.whileObserved(8, 80)) {
		return
	}
	pods := live(s, kindPod, s.undisturbed)
	if len(pods) == 0 {
		return
	}
	p := pods[d.rng.IntN(len(pods))]
	if d.rng.IntN(3) == 0 {
		s.slowUntil = s.clock.Add(seconds(20 + d.rng.IntN(100)))
	}
	if d.rng.IntN(4) == 0 {
		s.loseNode(p)
	} else {
		s.evict(p)
	}
}

func (s *sim) undisturbed(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && s.pods[p.Name].lostAt.IsZero()
}

// evict deletes a Pod as the eviction API does. The Pod refuses connections while it terminates.
func (s *sim) evict(p *corev1.Pod) {
	s.logf("Pod %s is evicted", p.Name)
	s.seen.add("evictions")
	next := p.DeepCopy()
	s.setCondition(next, corev1.DisruptionTarget, true)
	_, err := s.server.updateStatus("node", next)
	s.must(err)
	s.must(s.server.remove("node", keyOf(p), nil))
	s.pods[p.Name].silent = true
}

// lostFor is how long Kubernetes waits before it deletes the Pods of a lost node.
const lostFor = 30 * time.Second

// loseNode changes only the condition Ready of a Pod, as the node controller does.
func (s *sim) loseNode(p *corev1.Pod) {
	s.logf("Pod %s loses its node", p.Name)
	s.seen.add("lost nodes")
	next := p.DeepCopy()
	s.setCondition(next, corev1.PodReady, false)
	_, err := s.server.updateStatus("node", next)
	s.must(err)
	facts := s.pods[p.Name]
	facts.lostAt, facts.silent, facts.leftAt = s.clock, true, s.server.version
}

// delay makes a new Pod wait for a node, or start slowly, while the cluster is short of nodes.
func (s *sim) delay(facts *podFacts) {
	if !s.clock.Before(s.slowUntil) {
		return
	}
	s.seen.add("slow replacement Pods")
	if s.podNumber%2 == 0 {
		facts.startAt = s.slowUntil
	}
	facts.readyAt = facts.startAt.Add(25 * time.Second) // longer than each readinessGraceSeconds
}
