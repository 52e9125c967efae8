// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// UnpinnedImages returns a message for each image without a digest. Somebody could change its
// tag after the approval. That includes the images of parts, steps and checks.
//
//guard:i1
func UnpinnedImages(spec resolved.Spec) (problems []string) {
	for template := range spec.PodTemplates() {
		problems = append(problems, unpinnedImages(template.Path, template.Spec)...)
	}
	return slices.Clip(problems)
}

// UnresolvedTags returns a message for each tag in the Pod template of the colors if previewReplicas is 0. No Pod can then show
// which image the tag means.
//
//guard:i21
func UnresolvedTags(spec resolved.Spec) []string {
	pod := spec.BlueGreenTemplate().Spec
	if ptr.Deref(spec.Written.PreviewReplicas, 1) != 0 || len(pod.Containers) == 0 {
		return nil
	}
	return unpinnedImages(spec.BlueGreen().TemplatePath(), pod)
}

//guard:i6
func unpinnedImages(at string, pod corev1.PodSpec) (problems []string) {
	problem := func(field, name, image string) {
		if ParseImage(image).Digest == "" {
			problems = append(problems, fmt.Sprintf(
				"%s.spec.%s[name=%s].image is %q; add the digest, as in NAME@sha256:<64 hex digits>", at, field, name, image))
		}
	}
	for _, c := range pod.InitContainers {
		problem("initContainers", c.Name, c.Image)
	}
	for _, c := range pod.Containers {
		problem("containers", c.Name, c.Image)
	}
	for _, c := range pod.EphemeralContainers {
		problem("ephemeralContainers", c.Name, c.Image)
	}
	for _, v := range TaggedVolumes(pod) {
		problem("volumes", v.Name, v.Image.Reference)
	}
	if len(pod.Containers) == 0 {
		problems = append(problems, at+".spec.containers is empty; add a container")
	}
	return problems
}

// Tagged returns the containers whose image has no digest.
func Tagged(pod corev1.PodSpec) []corev1.Container {
	return slices.DeleteFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool { return ParseImage(c.Image).HasDigest })
}

// TaggedVolumes returns the image volumes without a digest. The operator cannot add one, because
// Pods do not report the digests of volumes.
//
//guard:i1
func TaggedVolumes(pod corev1.PodSpec) (tagged []corev1.Volume) {
	for _, v := range pod.Volumes {
		if v.Image != nil && ParseImage(v.Image.Reference).Digest == "" {
			tagged = append(tagged, v)
		}
	}
	return tagged
}

// Pin adds the digest to an image. imageID is the image that a Pod reports. An image that was
// imported into the node stays the same, because no registry knows its digest.
func Pin(image, imageID string) string {
	runs := ParseImage(strings.TrimPrefix(imageID, "docker-pullable://"))
	if runs.Digest == "" || strings.HasPrefix(runs.Name, "docker.io/library/import-") { // the name that kind load gives it
		return image
	}
	return image + "@" + runs.Digest
}

// PinAll returns the images of some containers with the digests that a Pod reports by container. It is nil if one of
// these containers has not started yet.
func PinAll(tagged []corev1.Container, runs map[string]string) (images []string) {
	for _, c := range tagged {
		if runs[c.Name] == "" {
			return nil
		}
		if image := Pin(c.Image, runs[c.Name]); !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	return images
}

// UsePinned adds the digests to the images of a template.
func UsePinned(template *corev1.PodTemplateSpec, pinned []string) {
	for _, containers := range [][]corev1.Container{template.Spec.InitContainers, template.Spec.Containers} {
		for i := range containers {
			c := &containers[i]
			if k := slices.IndexFunc(pinned, func(p string) bool { return strings.HasPrefix(p, c.Image+"@") }); k >= 0 {
				c.Image = pinned[k]
			}
		}
	}
}

// LostDigest names the first container whose image has a digest in one Pod, but not the same digest in the other. It
// is empty if there is none. The registry and the tag may differ, for example because of a mirror.
//
//guard:i1
func LostDigest(sent, stored corev1.PodSpec) string {
	kept := slices.Concat(stored.InitContainers, stored.Containers)
	for _, c := range slices.Concat(sent.InitContainers, sent.Containers) {
		digest := ParseImage(c.Image).Digest
		if digest != "" && !slices.ContainsFunc(kept, func(k corev1.Container) bool { return k.Name == c.Name && ParseImage(k.Image).Digest == digest }) {
			return c.Name
		}
	}
	return ""
}

// Image is the reference to an image, as the kubelet parses it. For example.com/shop:v2@sha256:…, Name is example.com/shop.
type Image struct {
	// Name and Tag are as written. Tag can be empty.
	Name, Tag string
	// Digest is sha256:<64 hex digits>, or empty. HasDigest is also true for another algorithm.
	Digest    string
	HasDigest bool
}

// ParseImage returns the zero value for a reference that is invalid. No Pod can start with such an image.
//
//guard:i6
func ParseImage(image string) (parsed Image) {
	ref, err := reference.Parse(image)
	named, is := ref.(reference.Named)
	if err != nil || !is {
		return Image{}
	}
	parsed.Name = named.Name()
	if tagged, is := ref.(reference.Tagged); is {
		parsed.Tag = tagged.Tag()
	}
	digested, is := ref.(reference.Digested)
	if parsed.HasDigest = is; is && digested.Digest().Algorithm() == "sha256" {
		parsed.Digest = digested.Digest().String()
	}
	return parsed
}

// Images returns all images of a spec, sorted: those of the template, the parts, the steps and the checks. pinned are
// the tags that the operator has resolved. The Jobs of checks do not use them.
//
//guard:i6
func Images(spec resolved.Spec, pinned []string) (images []string) {
	for template := range spec.PodTemplates() {
		if len(pinned) > 0 && !template.OfCheck {
			template.PodTemplateSpec = *template.DeepCopy()
			UsePinned(&template.PodTemplateSpec, pinned)
		}
		for _, c := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
			images = append(images, c.Image)
		}
		for _, v := range template.Spec.Volumes {
			if v.Image != nil {
				images = append(images, v.Image.Reference)
			}
		}
	}
	slices.Sort(images)
	return slices.Compact(images)
}
