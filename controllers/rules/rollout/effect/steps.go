// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
)

// Scale sets the replicas of a color.
func (s *Stage) Scale(c v1alpha1.Color, replicas int32) {
	w := s.Workload(c)
	s.Do(Scale{Color: c, Generation: w.Generation, ResourceVersion: w.ResourceVersion, Replicas: replicas, Resume: w.Paused})
}

// CopyConfig creates missing copies. It returns false if another object has to be deleted
// first.
func (s *Stage) CopyConfig(config []v1alpha1.ConfigCopy) bool {
	free := true
	for _, c := range config {
		switch have := s.CopyOf(c); {
		case s.CopyUsable(c):
		case have == nil:
			s.Do(CopyConfig{ConfigCopy: c})
		case have.Unused && have.Hash == c.Hash && c.Hash != "":
			s.Do(MarkConfig{ConfigRef: have.ConfigRef, ResourceVersion: have.ResourceVersion})
		case !have.Foreign && !have.Unread:
			free = false
			s.Do(Delete{Ref: CopyRef(*have)})
		default:
			free = false
		}
	}
	return free
}

// ResolveTags starts one Pod of a Deployment, and returns the image digests that its tags stand for. known is false
// until that Pod runs.
func (s *Stage) ResolveTags(spec corev1.PodSpec, w world.Workload, m ApplyDeployment) (images []string, known bool) {
	tagged := speccheck.Tagged(spec)
	if len(tagged) == 0 {
		return nil, true
	}
	m.RevisionHash, m.Generation, m.Replicas = m.RevisionHash+world.FirstPod, w.Generation, 1
	if w.RevisionHash != m.RevisionHash || w.Replicas == 0 {
		s.Do(m)
		return nil, false
	}
	i := slices.IndexFunc(w.Pods, func(pod world.Pod) bool { return pod.RevisionHash == m.RevisionHash && !pod.Terminating })
	if i < 0 {
		return nil, false
	}
	for _, container := range tagged {
		id := w.Pods[i].Images[container.Name]
		if id == "" {
			return nil, false // not started yet
		}
		if image := speccheck.Pin(container.Image, id); !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	return images, true
}

// DeleteUnusedPreviews deletes preview Services that the spec no longer names.
func (s *Stage) DeleteUnusedPreviews() {
	for _, pv := range s.UnusedPreviews {
		if pv.Exists && !pv.Foreign {
			s.Do(EndPreview(pv))
		}
	}
}
