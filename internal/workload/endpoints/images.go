// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package endpoints

import (
	"slices"
	"strings"

	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/imageref"
)

// WrongImage names the first container of a workload whose image lacks the digest that a revision has approved, or is empty. images
// has the references of a Pod by container name. Their registries do not matter, because admission controllers redirect them to
// mirrors. It skips a container that images lacks, and an image for which the revision has no digest.
func WrongImage(approved *revision.Revision, workload string, images map[string]string) (container string) {
	content := approved.Workload(workload)
	if content == nil {
		return ""
	}
	pod := &content.Pod().Spec
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		digest := imageref.Parse(imageref.Pinned(c.Image, approved.Images)).Digest
		if image := images[c.Name]; image != "" && !strings.HasSuffix(image, digest) {
			return c.Name
		}
	}
	return ""
}
