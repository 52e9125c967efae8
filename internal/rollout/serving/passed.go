// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
)

// Production can require that its images have passed in a Release for staging, and asks status.passedImages of that Release.
// status.history would not do: it has five switches, and a busy staging would forget an image while production still waits for
// its approval. An entry here is small, so the status can keep many.
//
// A revision can name an image without running it, for example in a worker with zero replicas. So each entry says whether it served.

// maxPassedImages keeps that field below 64 KiB.
const maxPassedImages = 500

// updatePassedImages adds the images of an active revision that has passed its observation. It removes the images that a rollback
// has just replaced, even if their observation had ended before.
//
//guard:i23
func (s *State) updatePassedImages() {
	if s.Active == nil {
		return
	}
	if rolledBack := s.RolledBackRevision; rolledBack != nil {
		always := func(string) bool { return true }
		restored := s.imagesOf(s.Active.Digest, always)
		s.passedImages = maps.Clone(s.passedImages)
		for digest, served := range s.imagesOf(rolledBack.Digest, always) {
			servesAgain, isRestored := restored[digest]
			if !isRestored || (served && !servesAgain) {
				delete(s.passedImages, digest)
			}
		}
	}
	if !s.activeHasPassed() || s.listsActiveImages() {
		return
	}

	passed := map[string]v1alpha1.PassedImage{}
	maps.Copy(passed, s.passedImages)
	hasPods := func(workload string) bool { return s.ReadyPods(workload) > 0 }
	for digest, served := range s.imagesOf(s.Active.Digest, hasPods) {
		passed[digest] = v1alpha1.PassedImage{Time: *s.Active.CompletionTime, Served: served || passed[digest].Served}
	}
	latestFirst := slices.SortedFunc(maps.Keys(passed), func(a, b string) int {
		return cmp.Or(passed[b].Time.Compare(passed[a].Time.Time), strings.Compare(a, b))
	})
	for _, digest := range latestFirst[min(len(latestFirst), maxPassedImages):] {
		delete(passed, digest)
	}
	if len(passed) > 0 {
		s.passedImages = passed
	}
}

//guard:i23
func (s *State) activeHasPassed() bool {
	active := s.Active
	wasHealthy := active.Failed == "" && !active.EndedEarly && active.ObservedSeconds >= active.ObservationSeconds
	return active.CompletionTime != nil && wasHealthy
}

// listsActiveImages spares each later decision the search for the images of the active revision.
func (s *State) listsActiveImages() bool {
	for _, image := range s.passedImages {
		if image.Time.Equal(s.Active.CompletionTime) {
			return true
		}
	}
	return false
}

// imagesOf returns the digest of each image of a revision, and whether it serves traffic in a workload that counts.
//
//guard:i23
func (s *State) imagesOf(revisionDigest string, counts func(workload string) bool) map[string]bool {
	serving := s.in.ServingImages(revisionDigest)
	serves := map[string]bool{}
	for _, image := range s.in.ImagesByDigest(revisionDigest).List {
		_, digest, _ := strings.Cut(image, "@")
		serves[digest] = serves[digest] || slices.ContainsFunc(serving[image], counts)
	}
	return serves
}
