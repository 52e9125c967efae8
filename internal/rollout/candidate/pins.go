// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/revision/pin"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/jobrun"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// Before people vote, the Jobs of package pin show which images the tags of a candidate stand for. A cluster can deny their Pods,
// and a container runtime can report no digest for them. The operator then continues without these Jobs:
//
//	the Pods of the candidate start  the tags of the color           the other tags
//	before the approval              a first Pod resolves them       stay, with a warning
//	after it, by previewReplicas 0   people have to add the digests  stay, with a warning
//	after it, by a policy            people have to add the digests  people have to add the digests

// pinPodDelay is how long Kubernetes may fail to create or to schedule the Pod of such a Job. A ServiceAccount can arrive late.
const pinPodDelay = 15 * time.Second

// pinState is how far the Jobs have got.
type pinState int

const (
	pinsNotNeeded pinState = iota
	pinsPending
	pinsResolved
	pinsFailed
	// leftToFirstPod means that the color already runs a Pod of the application that resolves the tags.
	leftToFirstPod
)

// pins is what the Jobs show.
type pins struct {
	state pinState
	// images has each tag with its digest, in the state pinsResolved.
	images []string
	// pending are the Jobs without a result, in the state pinsPending.
	pending []effect.CreatePinJob
	// failure says why the Jobs show no digests, in the state pinsFailed. It continues a sentence.
	failure string
	// jobNames are those of all Jobs that the result depends on.
	jobNames []string
}

// needsPins reports whether the candidate has tags, and people cannot vote on it yet.
func (c *State) needsPins() bool {
	isUnresolved := c.matchesSpec() && c.Status.Digest == "" && len(c.Status.Images) == 0
	return isUnresolved && len(imageref.MovingTags(c.in.Spec, nil)) > 0
}

// awaitsPins reports whether the digest of the candidate has to wait for the Jobs.
//
//guard:i1
func (c *State) awaitsPins() bool {
	switch c.readPins().state {
	case pinsPending, pinsResolved:
		return true
	case pinsFailed, leftToFirstPod:
		return c.tagThatNeedsDigest() != ""
	}
	return false
}

// NeedsPinJob reports whether the candidate still depends on a Job.
func (c *State) NeedsPinJob(name string) bool {
	return slices.Contains(c.readPins().jobNames, name) && c.Status.Halted == nil
}

// WaitForPins says that the candidate waits for the Jobs, or is nil.
func (c *State) WaitForPins() *effect.Wait {
	result := c.readPins()
	if result.state != pinsPending || !c.MayChangeIdleColor() {
		return nil
	}
	return effect.WaitFor("a node to pull the images").UnlessTroubled(c.pinTroubleSuffix(result.pending))
}

func (c *State) pinTroubleSuffix(pending []effect.CreatePinJob) string {
	for _, write := range pending {
		if job := c.in.JobNamed(write.Name); job != nil && job.Trouble != "" {
			return ": " + text.Clip(job.Trouble, 384)
		}
	}
	return ""
}

// pinTags runs the Jobs, and gives the tags of the candidate the digests that they show.
//
//guard:i21
func (c *State) pinTags(result pins) {
	if result.state == pinsPending {
		c.runPinJobs(result.pending)
		return
	}
	if len(result.images) > 0 {
		c.Status.Images = c.in.PinAttested(result.images)
	}

	if tag := c.tagThatNeedsDigest(); tag != "" {
		c.out.Block(v1alpha2.ReasonRequirementNotMet, "The operator cannot pin image %s before the approval%s", tag, result.failure).
			Advise("Add the digest, as in NAME@sha256:<64 hex digits>")
		return
	}
	c.warnOfMovingTag()
}

// pinWhileWaiting runs the Jobs while the candidate waits for the rest of its apply or for an observation. They run no code, and
// replace no Pod.
func (c *State) pinWhileWaiting() {
	if !c.MayContinue() || c.serving.SpecIsRollbackTarget || c.traffic.IsSwitching() {
		return
	}
	switch {
	case c.WaitsForRestOfApply(): // The Jobs stay for the candidate of the next write.
		c.runPinJobs(c.readPins().pending)
	case c.serving.KeepsPrevious():
		c.pinTags(c.readPins())
	}
}

// tagThatNeedsDigest returns a tag without a digest that no Pod of the application may resolve, or is empty.
//
//guard:i21
func (c *State) tagThatNeedsDigest() string {
	var spec resolved.Spec
	switch {
	case approval.RequiresApprovalBeforeStart(c.in.Policies) != "":
		spec = c.in.Spec
	case c.in.StartsAfterApproval():
		spec.Workloads = c.in.Spec.BlueGreen()
	}
	if tags := imageref.MovingTags(spec, c.Status.Images); len(tags) > 0 {
		return tags[0]
	}
	return ""
}

// warnOfMovingTag leaves out an image that was imported into the node, because it has no digest that people could write.
func (c *State) warnOfMovingTag() {
	if tag := c.unresolvedTag(); tag != "" && c.Status.Digest != "" {
		c.out.Warn("The tag of image %s can move after the approval, because no node has reported its digest", tag).
			Advise("Add the digest, as in NAME@sha256:<64 hex digits>")
	}
}

// unresolvedTag returns a tag of the spec that the images of the candidate lack, or is empty.
func (c *State) unresolvedTag() string {
	for _, tag := range imageref.MovingTags(c.in.Spec, c.Status.Images) {
		if !slices.Contains(c.Status.Images, tag) {
			return tag
		}
	}
	return ""
}

// runPinJobs creates the missing Jobs. If a node cannot pull an image, it halts the candidate at the progress deadline.
func (c *State) runPinJobs(pending []effect.CreatePinJob) {
	seconds := c.in.Spec.Written.ProgressDeadlineSeconds
	for _, write := range pending {
		job := c.in.JobNamed(write.Name)
		if job == nil {
			if !c.in.NotInIndex { // until then, a policy can deny the Pod as one that belongs to no Release
				c.out.Do(write)
			}
			continue
		}

		deadline := c.in.DeadlineAfter(job.CreationTime, seconds)
		c.out.WakeBy(job.CreationTime.Add(pinPodDelay))
		c.out.WakeBy(deadline)
		if seconds > 0 && c.in.HasPassed(deadline) {
			problem := fmt.Sprintf("No node has pulled the images of the candidate within %s%s",
				wording.Seconds(seconds), c.pinTroubleSuffix(pending))
			c.haltCandidate(v1alpha2.ReasonProgressDeadlineExceeded, text.Sentences(problem, c.howToRetry()))
			return
		}
	}
}

// readPins reads the Jobs. If Kubernetes rejects a Pod, another Job tries the next size.
//
//guard:i1
func (c *State) readPins() (result pins) {
	if !c.needsPins() {
		return pins{state: pinsNotNeeded}
	}
	runsFirstPod := func(d *world.Instance) bool { return d.RevisionHash == c.Status.RevisionHash+v1alpha2.FirstPodSuffix }
	if c.environment().Any(runsFirstPod) && !c.in.StartsAfterApproval() {
		return pins{state: leftToFirstPod}
	}

	for _, pod := range pin.Pods(c.in.Spec) {
		var write effect.CreatePinJob
		var job *world.Job
		for _, sized := range pin.Sizes(pod.Spec) {
			write = c.newPinJob(sized)
			write.Original = *pod.Original
			job = c.in.JobNamed(write.Name)
			result.jobNames = append(result.jobNames, write.Name)
			if job == nil || !job.CannotCreatePod {
				break
			}
		}

		images, failure := c.judgePinJob(job, pod.Spec)
		if failure != "" {
			result.failure = failure
		} else if images == nil {
			result.pending = append(result.pending, write)
		}
		result.images = imageref.Merge(result.images, images)
	}

	switch {
	case result.failure != "":
		return pins{state: pinsFailed, failure: result.failure, jobNames: result.jobNames}
	case len(result.pending) > 0:
		return pins{state: pinsPending, pending: result.pending, jobNames: result.jobNames}
	}
	return pins{state: pinsResolved, images: result.images, jobNames: result.jobNames}
}

// judgePinJob returns the images of a Pod with their digests, or why its Job will not show them. Both are empty while the Job is
// missing or runs. A failure continues a sentence.
//
//guard:i1
func (c *State) judgePinJob(job *world.Job, pod corev1.PodSpec) (images []string, failure string) {
	if job == nil && c.in.DeniedWrite != "" {
		return nil, ": " + c.in.DeniedWrite
	}
	if job == nil {
		return nil, ""
	}

	images = imageref.PinAll(pod.Containers, job.Images)
	lacksDigest := func(image string) bool { return !imageref.Parse(image).HasDigest }
	hasNoPod := job.CannotCreatePod || job.Unschedulable
	switch {
	case job.Foreign || !job.OnlyPins:
		return nil, ", because Job " + job.Name + " does not belong to this Release"
	case images != nil && !slices.ContainsFunc(images, lacksDigest):
		return images, ""
	case images != nil || (job.Done && job.PodHasEnded):
		return nil, ", because the node reports no digest for it"
	case job.Done && job.Images == nil && c.in.HasPassed(job.CreationTime.Add(pinPodDelay)):
		return nil, ", because Job " + job.Name + " has lost its Pod"
	case hasNoPod && c.in.HasPassed(job.CreationTime.Add(pinPodDelay)):
		return nil, fmt.Sprintf(", because Job %s gets no Pod (kubectl describe job %[1]s -n %s)", job.Name, c.in.Release.Namespace)
	}
	return nil, ""
}

// newPinJob names a Job after its Pod and the number of the candidate. So each new candidate asks the registry again, but the
// further writes of one apply do not.
func (c *State) newPinJob(pod corev1.PodSpec) effect.CreatePinJob {
	content, _ := json.Marshal(pod) // A Pod comes from JSON.
	run := jobrun.Run{
		Release: c.in.Release.Name,
		UID:     string(c.in.Release.UID),
		Check:   "images",
		Digest:  string(content),
		Epoch:   c.Status.RevisionNumber,
	}
	return effect.CreatePinJob{Name: run.Name(), RevisionHash: c.Status.RevisionHash, Pod: pod}
}
