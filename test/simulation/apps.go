// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Behaviors of application versions. They are the first part of an image's tag, as in app:good-7.
const (
	good         = "good"
	badStart     = "badstart"     // never becomes ready
	failsTest    = "failstest"    // ready, but its checks fail
	sickLater    = "sicklater"    // its checks fail some time after it first gets traffic
	unreadyLater = "unreadylater" // becomes unready some time after it first gets traffic
	hangsLater   = "hangslater"   // stays ready, but stops answering some time after it first gets traffic
	flaky        = "flaky"        // a check fails sometimes, until the faults stop
)

func (s *sim) newImage(behaviour string) string { return s.newImageOf("app", behaviour) }

func (s *sim) newImageOf(repository, behaviour string) string {
	s.imageNumber++
	image := fmt.Sprintf("%s:%s-%d", repository, behaviour, s.imageNumber)
	if !s.parts.tags.on {
		image += "@" + s.stored(image)
	}
	return image
}

func imageOf(p *corev1.Pod) string {
	if len(p.Spec.Containers) == 0 {
		return ""
	}
	return named(p.Spec.Containers[0].Image)
}

func behaviorOf(image string) string {
	_, tag, _ := strings.Cut(image, ":")
	behaviour, _, _ := strings.Cut(tag, "-")
	return behaviour
}

func isActiveService(svc *corev1.Service) bool {
	return svc.Labels[v1alpha2.RoleLabel] == v1alpha2.RoleActive
}

// gotTraffic plans when an image becomes unhealthy, beginning with its first traffic.
func (s *sim) gotTraffic(p *corev1.Pod) {
	image := imageOf(p)
	if _, known := s.sickAt[image]; known {
		return
	}
	s.sickAt[image] = s.clock.Add(time.Duration(5+s.rng.IntN(60)) * time.Second)
}

// symptom returns what all Pods of an image do wrong now, or 0.
func (s *sim) symptom(image string) world.CheckFault {
	if a := s.ailments[image]; s.clock.Before(a.until) {
		return a.fault
	}
	if s.dependencyFails(image) {
		return world.Refused
	}
	at := s.sickAt[image]
	switch behaviour, sick := behaviorOf(image), !at.IsZero() && !s.clock.Before(at); {
	case behaviour == failsTest, behaviour == sickLater && sick:
		return world.WrongAnswer
	case behaviour == badStart, behaviour == unreadyLater && sick:
		return world.Refused
	case behaviour == hangsLater && sick:
		return world.NoAnswer
	}
	return 0
}

// answer returns how the Pod at an address fails a request now, or 0.
func (s *sim) answer(ip string) world.CheckFault {
	facts := s.podAt[ip]
	switch {
	case facts.silent:
		s.oracle.askedInVain = max(s.oracle.askedInVain, facts.leftAt)
		if s.pods[facts.name] == nil || !facts.lostAt.IsZero() {
			return world.Unreachable
		}
		return world.Refused
	case s.clock.Before(facts.crashedUntil):
		return world.Refused
	case behaviorOf(facts.image) == flaky && !s.calm && crc32.ChecksumIEEE(fmt.Append(nil, facts.name, s.clock.Unix()/5))%8 == 0:
		s.oracle.recordFailure(facts.image, 0)
		return world.WrongAnswer
	}
	return s.oracle.examine(facts.image).fault
}

// release returns the Release, or nil.
func (s *sim) release() *v1alpha2.Release {
	rel, _ := s.server.get(s.releaseKey()).(*v1alpha2.Release)
	return rel
}
