// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/promoted"
	"github.com/countersign/countersign/internal/rollout/world"
)

// Production can require that its images have passed in a Release for staging, and reads status.passedImages of that Release.
// status.history would not do: it has five switches, and a busy staging would forget an image while production still waits for
// its approval. An entry here is small, so the status can keep many.
//
// A revision can name an image without running it, for example in a workload with zero replicas. So each entry says whether it served.

// maxPassedImages keeps that field below 64 KiB.
const maxPassedImages = 500

// nextPassedImages adds the images of an active revision that has passed its observation. It removes the images that a rollback
// has just replaced, even if their observation had ended before.
func nextPassedImages(in *world.World, r promoted.Revisions) map[string]v1alpha2.PassedImage {
	known := r.PassedImages
	active := r.Active
	if rolledBack := r.RolledBack; rolledBack != nil {
		always := func(string) bool { return true }
		restored := imagesOf(in, active.Digest, always)
		known = maps.Clone(known)
		for digest, served := range imagesOf(in, rolledBack.Digest, always) {
			servesAgain, isRestored := restored[digest]
			if !isRestored || (served && !servesAgain) {
				delete(known, digest)
			}
		}
	}
	if !HasPassed(active) || listsImagesOf(active, known) {
		return known
	}

	passed := map[string]v1alpha2.PassedImage{}
	maps.Copy(passed, known)
	hasPods := func(workload string) bool { return r.ReadyPods(in, workload) > 0 }
	for digest, served := range imagesOf(in, active.Digest, hasPods) {
		passed[digest] = v1alpha2.PassedImage{Time: *active.CompletionTime, Served: served || passed[digest].Served}
	}
	latestFirst := slices.SortedFunc(maps.Keys(passed), func(a, b string) int {
		return cmp.Or(passed[b].Time.Compare(passed[a].Time.Time), strings.Compare(a, b))
	})
	for _, digest := range latestFirst[min(len(latestFirst), maxPassedImages):] {
		delete(passed, digest)
	}
	if len(passed) == 0 {
		return nil
	}
	return passed
}

// HasPassed reports whether the active revision has passed its observation. active can be nil.
func HasPassed(active *v1alpha2.ActiveStatus) bool {
	hasEnded := active != nil && active.CompletionTime != nil
	return hasEnded && active.Failed == "" && !active.EndedEarly && active.ObservedSeconds >= active.ObservationSeconds
}

// listsImagesOf spares each later decision the search for the images of the active revision.
func listsImagesOf(active *v1alpha2.ActiveStatus, passed map[string]v1alpha2.PassedImage) bool {
	for _, image := range passed {
		if image.Time.Equal(active.CompletionTime) {
			return true
		}
	}
	return false
}

// imagesOf returns the digest of each image of a revision, and whether it serves traffic in a workload that counts.
func imagesOf(in *world.World, revisionDigest string, counts func(workload string) bool) map[string]bool {
	serving := in.ServingImages(revisionDigest)
	serves := map[string]bool{}
	for _, image := range in.ImagesByDigest(revisionDigest).List {
		_, digest, _ := strings.Cut(image, "@")
		serves[digest] = serves[digest] || slices.ContainsFunc(serving[image], counts)
	}
	return serves
}
