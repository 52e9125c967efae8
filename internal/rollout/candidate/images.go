// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	corev1 "k8s.io/api/core/v1"
)

// Somebody can move a tag such as shop:v2 after the approval. So the operator pins each tag to an image digest, and stores the
// result in status.candidate.images. The digest comes from an attestation (pinAttestedImages), or from a Job (pins.go).
// If that Job fails, it comes from a first Pod (resolveTags), or from the Deployment of an earlier candidate (inheritImages).

// WaitForApprovedImages says which Pod of the candidate does not run the approved image digests. It is nil if all do.
//
//guard:i1
func (c *State) WaitForApprovedImages() *effect.Wait {
	deployment := c.deployment()
	pinned := deployment.PinnedImages()
	if len(pinned) == 0 {
		return nil
	}
	verifiedPods := int32(0)
	for _, pod := range deployment.Pods {
		if !pod.IsServing() {
			continue
		}
		verifiedPods++
		for _, image := range pinned {
			if imageID := pod.Images[image.Container]; !strings.HasSuffix(imageID, image.Digest) {
				return effect.WaitFor("the approved image in container %s of Pod %s, which runs %q", image.Container, pod.Name, imageID)
			}
		}
	}
	if verifiedPods < c.DesiredReplicas() {
		return effect.WaitFor("the image digests of the Pods")
	}
	return nil
}

// containerWithLostDigest names a container whose image has lost its digest in the Deployment of the candidate. It is empty if
// there is no such container, or if the Deployment runs another revision.
//
//guard:i1
func (c *State) containerWithLostDigest(deployment world.Deployment) string {
	if !deployment.Exists || deployment.RevisionHash != c.Status.RevisionHash || !c.matchesSpec() {
		return ""
	}
	return imageref.LostDigest(c.podSpecWithImages(c.Status.Images), deployment.Template.Spec)
}

// podSpecWithImages returns a copy of the Pod spec that people wrote, with pinned images in place of their tags.
//
//guard:i1
func (c *State) podSpecWithImages(pinned []string) corev1.PodSpec {
	template := new(c.in.Spec.BlueGreenTemplate()).DeepCopy()
	imageref.UsePinned(template, pinned)
	return template.Spec
}

func (c *State) haltForLostDigest(container string) {
	c.haltCandidate(v1alpha1.ReasonImageDigestLost, text.Sentences(
		fmt.Sprintf("Another admission controller removed the digest from the image of container %s, "+
			"so the Pods could run an image that nobody approved", container),
		"Ask the platform team to keep digests in the rule that rewrites images",
		"Then retry: "+c.retryCommand(),
	))
}

// pinAttestedImages gives the tags of the candidate the digests that attestations name. If an attestation arrives late, and
// names another digest than the node pulled, a new candidate replaces this one.
//
//guard:i1
func (c *State) pinAttestedImages() {
	if !c.matchesSpec() || c.Status.Halted != nil || c.IsUndoingRollback() {
		return
	}
	if c.traffic.IsSwitching() || c.in.Attestations.Unread > 0 {
		return
	}
	pinned := c.in.PinAttested(c.Status.Images)
	if slices.Equal(pinned, c.Status.Images) {
		return
	}

	wasResolved := len(c.Status.Images) > 0 || c.Status.Digest != ""
	hasTagsLeft := len(imageref.MovingTags(c.in.Spec, pinned)) > 0
	if !wasResolved && hasTagsLeft {
		return // A node has to resolve the other tags. pinTags then adds the attested digests.
	}
	if wasResolved {
		c.replaceCandidate()
		c.out.RecordEvent(effect.EventCandidateDetected, fmt.Sprintf(
			"The operator prepares revision %d, because a new attestation names the digest for an image tag. "+
				"Earlier votes do not count, because they did not cover that digest",
			c.Status.RevisionNumber))
	}
	c.Status.Images = pinned
}

// resolveTags starts one Pod of the candidate, and stores the image digests that this Pod runs. It returns false
// until that Pod runs. The operator asks no registry, so it needs no credentials.
func (c *State) resolveTags(deployment world.Deployment) (areResolved bool) {
	tagged := imageref.TaggedContainers(c.in.Spec.BlueGreenTemplate().Spec)
	if len(tagged) == 0 {
		return true
	}

	// The first Pod has a revision hash of its own, so its Deployment does not count as that of the candidate.
	firstPodHash := c.Status.RevisionHash + v1alpha1.FirstPodSuffix
	if deployment.RevisionHash != firstPodHash || deployment.Replicas == 0 {
		c.out.Do(c.newApplyDeployment(firstPodHash, 1))
		return false
	}

	isFirstPod := func(pod world.Pod) bool { return pod.RevisionHash == firstPodHash && !pod.Terminating }
	if i := slices.IndexFunc(deployment.Pods, isFirstPod); i >= 0 {
		c.Status.Images = imageref.PinAll(tagged, deployment.Pods[i].Images)
	}
	if len(c.Status.Images) > 0 {
		c.Status.Images = c.in.PinAttested(c.Status.Images)
		c.Status.ProgressTime = c.in.TimestampPtr() // The pinned images replace all Pods, so the deadline begins again.
	}
	return len(c.Status.Images) > 0
}

// inheritImages takes the image digests from the Deployment of an earlier candidate with the same content. The new
// candidate keeps these Pods, so no first Pod resolves its tags. Its workers and steps need the digests too.
//
//guard:i1
func (c *State) inheritImages(deployment world.Deployment) {
	if c.Status.Digest != "" || len(c.Status.Images) > 0 {
		return
	}
	imageByContainer := map[string]string{}
	for _, container := range slices.Concat(deployment.Template.Spec.InitContainers, deployment.Template.Spec.Containers) {
		imageByContainer[container.Name] = container.Image
	}
	c.Status.Images = imageref.PinAll(imageref.TaggedContainers(c.in.Spec.BlueGreenTemplate().Spec), imageByContainer)
}
