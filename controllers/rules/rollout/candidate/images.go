// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// WaitForApprovedImages says which Pod of the candidate does not run the approved image digests. It is nil if all do.
//
//guard:i1
func (c *State) WaitForApprovedImages() *effect.Wait {
	w := c.in.Deployment(c.Status.Color)
	pinned := w.PinnedImages()
	if len(pinned) == 0 {
		return nil
	}
	seen := int32(0)
	for _, pod := range w.Pods {
		if !pod.IsServing() {
			continue
		}
		seen++
		for _, image := range pinned {
			if id := pod.Images[image.Container]; !strings.HasSuffix(id, image.Digest) {
				return effect.WaitFor("the approved image in container %s of Pod %s, which runs %q", image.Container, pod.Name, id)
			}
		}
	}
	if seen < c.DesiredReplicas() {
		return effect.WaitFor("the image digests of the Pods")
	}
	return nil
}

// lostDigest names a container whose image has lost its digest in the Deployment of the candidate. It is empty if
// there is none, or if the Deployment runs another revision.
//
//guard:i1
func (c *State) lostDigest(w world.Deployment) string {
	if !w.Exists || w.RevisionHash != c.Status.RevisionHash || c.Status.RevisionHash != c.in.RevisionHash {
		return ""
	}
	want := new(c.in.Spec.BlueGreenTemplate()).DeepCopy()
	speccheck.UsePinned(want, c.Status.Images)
	return speccheck.LostDigest(want.Spec, w.Template.Spec)
}

// followTags gives the tags of the candidate the digests that attestations name. If an attestation arrives late, and
// names another digest than the first Pod ran, the candidate starts again.
//
//guard:i1
func (c *State) followTags() {
	st := c.Status
	if st == nil || st.RevisionHash != c.in.RevisionHash || st.Halted != nil || c.IsUndoingRollback() || c.traffic.IsSwitching() || c.in.Attestations.Unread > 0 {
		return
	}
	pinned, resolved := c.in.PinAttested(st.Images), len(st.Images) > 0 || st.Digest != ""
	if slices.Equal(pinned, st.Images) {
		return
	}
	template := new(c.in.Spec.BlueGreenTemplate()).DeepCopy()
	speccheck.UsePinned(template, pinned)
	if !resolved && len(speccheck.Tagged(template.Spec)) > 0 { // a first Pod has to resolve the others
		return
	}
	if resolved {
		c.supersede()
		c.out.RecordEvent(effect.EventCandidateDetected, fmt.Sprintf("The operator prepares revision %d, because a new attestation names the digest for an image tag. Earlier votes do not count, because they did not cover that digest", c.Status.RevisionNumber))
	}
	c.Status.Images = pinned
}

// resolveTags starts one Pod of the candidate, and records the image digests that its tags stand for. It returns false
// until that Pod runs. The operator asks no registry, so it needs no credentials.
func (c *State) resolveTags(w world.Deployment) (known bool) {
	st, tagged := c.Status, speccheck.Tagged(c.in.Spec.BlueGreenTemplate().Spec)
	if len(tagged) == 0 {
		return true
	}
	first := st.RevisionHash + world.FirstPodSuffix
	if w.RevisionHash != first || w.Replicas == 0 {
		c.out.Do(c.deployment(first, 1))
		return false
	}
	if i := slices.IndexFunc(w.Pods, func(pod world.Pod) bool { return pod.RevisionHash == first && !pod.Terminating }); i >= 0 {
		st.Images = speccheck.PinAll(tagged, w.Pods[i].Images)
	}
	if len(st.Images) > 0 {
		st.Images, st.ProgressTime = c.in.PinAttested(st.Images), c.in.TimestampPtr() // all Pods restart
	}
	return len(st.Images) > 0
}

// inheritImages takes the image digests from the Deployment of an earlier candidate with the same content. The new
// candidate keeps these Pods, so no first Pod resolves its tags. Its workers and steps need the digests too.
//
//guard:i1
func (c *State) inheritImages(w world.Deployment) {
	if c.Status.Digest != "" || len(c.Status.Images) > 0 {
		return
	}
	runs := map[string]string{}
	for _, container := range slices.Concat(w.Template.Spec.InitContainers, w.Template.Spec.Containers) {
		runs[container.Name] = container.Image
	}
	c.Status.Images = speccheck.PinAll(speccheck.Tagged(c.in.Spec.BlueGreenTemplate().Spec), runs)
}
