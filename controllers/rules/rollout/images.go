// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
)

// wrongImage says which Pod of the candidate does not run the approved image digest, as a phrase
// for the column WAITING-FOR. It is empty if all do.
//
//guard:i1
func (c *candidate) wrongImage() string {
	w := c.Workload(c.status.Color)
	containers := w.namedByDigest()
	if len(containers) == 0 {
		return ""
	}
	seen := int32(0)
	for _, pod := range w.Pods {
		if !pod.Serves() {
			continue
		}
		seen++
		for _, k := range containers {
			if id := pod.Images[k.Name]; !strings.HasSuffix(id, speccheck.ImageDigest(k.Image)) {
				return fmt.Sprintf("the approved image in container %s of Pod %s, which runs %q", k.Name, pod.Name, id)
			}
		}
	}
	if seen < c.size() {
		return "the image digests of the Pods"
	}
	return ""
}

// lostDigest names a container whose image has lost its digest in the Deployment of the candidate. It is empty if
// there is none, or if the Deployment runs another revision.
//
//guard:i1
func (c *candidate) lostDigest(w Workload) string {
	if !w.Exists || w.Revision != c.status.Revision || c.status.Revision != c.Revision {
		return ""
	}
	want := c.spec().Template.DeepCopy()
	speccheck.UsePinned(want, c.status.Images)
	return speccheck.LostDigest(want.Spec, w.Template.Spec)
}

// firstPod marks the revision of the Pod that shows which images the tags of a spec
// stand for. Anybody who can push to a registry can move a tag, and Pods that start later would
// run an image that nobody approved. No candidate has this revision, so the Pod never gets traffic.
const firstPod = "-first"

// imagesOf are the images that tags stand for in a first Pod of what is to be made.
func (s *stage) imagesOf(spec corev1.PodSpec, w Workload, m ApplyDeployment) (images []string, known bool) {
	tagged := speccheck.Tagged(spec)
	if len(tagged) == 0 {
		return nil, true
	}
	m.Revision, m.Generation, m.Replicas = m.Revision+firstPod, w.Generation, 1
	if w.Revision != m.Revision || w.Replicas == 0 {
		s.do(m)
		return nil, false
	}
	i := slices.IndexFunc(w.Pods, func(pod Pod) bool { return pod.Revision == m.Revision && !pod.Terminating })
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

// firstPodBlocks reports whether the other Pods cannot start while the first Pod runs. It can use up
// the quota, or a volume for a single Pod.
func (w Workload) firstPodBlocks() bool {
	first := func(pod Pod) bool { return strings.HasSuffix(pod.Revision, firstPod) && !pod.Terminating }
	return !strings.HasSuffix(w.Revision, firstPod) && slices.ContainsFunc(w.Pods, first) &&
		(w.Trouble != "" || slices.ContainsFunc(w.Pods, func(pod Pod) bool { return !first(pod) && pod.Trouble != "" }))
}

// namedByDigest are the containers whose images the template names by their digest.
func (w Workload) namedByDigest() []corev1.Container {
	containers := slices.Concat(w.Template.Spec.InitContainers, w.Template.Spec.Containers)
	return slices.DeleteFunc(containers, func(c corev1.Container) bool { return speccheck.ImageDigest(c.Image) == "" })
}

// runsOther reports whether a Pod runs another image than the digests of its template.
// A tag can stand for another image when the same template is made again.
func runsOther(pod Pod, pinned []corev1.Container) bool {
	return slices.ContainsFunc(pinned, func(c corev1.Container) bool {
		id := pod.Images[c.Name]
		return id != "" && !strings.HasSuffix(id, speccheck.ImageDigest(c.Image))
	})
}
