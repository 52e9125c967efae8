// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// Waits lists what the candidate waits for, in the order in which it gets past them. permission has the waits of the gate.
// For example, a candidate with a check and a pre-promotion Job waits for:
//
//	with previewReplicas 2  the Pods of green, the checks, 1 approval from qa, Job migrate, the candidate to scale up
//	with previewReplicas 0  1 approval from qa, Job migrate, the Pods of green, the checks
func (c *Candidate) Waits(permission []*effect.Wait) []*effect.Wait {
	preparation := slices.Concat(c.allFaults(), listOf(c.waitForResume(), c.WaitForIdleColor(), c.waitForPreparation()))
	jobs := listOf(c.waitForNewStatefulSets(), c.waitForJobs())
	tests := c.waitsForTests()
	size := listOf(c.waitForFullSize(), c.waitForNewInPlace())
	switch {
	case c.jobRuns(): // It ends also if the gate has closed meanwhile.
		return slices.Concat(preparation, jobs, permission, tests, size)
	case c.WaitsForApprovalToStart() || c.isRunningJobs():
		return slices.Concat(preparation, permission, jobs, tests, size)
	}
	return slices.Concat(preparation, tests, permission, jobs, size)
}

// listOf returns the waits that are not nil.
func listOf(waits ...*effect.Wait) []*effect.Wait {
	return slices.DeleteFunc(waits, func(wait *effect.Wait) bool { return wait == nil })
}

// MayContinue reports whether there is a candidate that is not halted, vetoed, paused or blocked.
func (c *Candidate) MayContinue() bool {
	if c.Status == nil {
		return false
	}
	isStopped := c.Status.Halted != nil || c.Status.VetoTime != nil
	return !isStopped && !c.in.Spec.Written.Paused && len(c.allFaults()) == 0
}

// allFaults returns the problems that a user has to fix before the candidate can continue, the most important first.
func (c *Candidate) allFaults() []*effect.Wait {
	return slices.Concat(c.faults, c.traffic.Output().WaitsOf(effect.Blocker), c.out.WaitsOf(effect.Blocker))
}

// MayChangeIdleColor reports whether the operator may change the idle color for the candidate.
func (c *Candidate) MayChangeIdleColor() bool { return c.MayContinue() && c.WaitForIdleColor() == nil }

// WaitForIdleColor says why the candidate cannot have its color yet: a rollback needs the Pods of that color, or traffic can reach
// them. It is nil if the color is free.
func (c *Candidate) WaitForIdleColor() *effect.Wait {
	switch {
	case c.promoted.TargetIsRedeploying:
		return c.WaitForRedeployment()
	case c.promoted.TargetIsReapplied:
		return effect.WaitFor("the rollback to the previous revision, which was reapplied")
	case c.promoted.KeepsStandby(c.in):
		request := v1alpha2.EndObservationAnnotation + "=" + c.promoted.Active.EndObservationRequest()
		return effect.NewWait(v1alpha2.BlockerObservation, "the end of the observation").By(v1alpha2.ActorOperator, "end-observation").
			Advise("An approver can end it now, which gives up the automatic rollback: %s", c.in.AnnotateCommand(request))
	case c.traffic.IsSwitching() || c.traffic.IsNarrowingSelectors(): // A Service can still select each Pod of the application.
		return effect.WaitFor("the operator to change the selectors of the Services")
	case !c.traffic.AllCanceledSwitchesAreFenced():
		return effect.WaitFor("the operator to cancel the interrupted switch on all Services")
	case c.traffic.CanceledSwitchMayStillRoute():
		return effect.WaitFor("the endpoints of the canceled switch to drain")
	case c.traffic.CanReach(c.Status.Color):
		return effect.WaitFor("the traffic to leave %s", c.Status.Color)
	}
	return nil
}

// WaitForRedeployment says what a rollback waits for while the operator deploys the previous revision to the idle color again.
func (c *Candidate) WaitForRedeployment() *effect.Wait {
	idle := c.IdleColor()
	if pod := c.in.InColors(idle).Lookalike(); pod != nil {
		return effect.WaitFor("Pod %s to terminate", pod.Name)
	}

	alternative := ""
	hasAnnotation := !c.promoted.TargetIsReapplied && c.promoted.Active.IdleColor != v1alpha2.IdleColorReclaimed
	if c.Status != nil && c.Status.Halted == nil && hasAnnotation {
		alternative = " (to start the candidate instead, withdraw the request)"
	}
	return effect.WaitFor("the Pods of %s for the rollback to %s%s%s",
		idle, wording.ShortDigest(c.promoted.Active.Replaced), alternative, c.in.TroubleSuffix(idle))
}

func (c *Candidate) mayDeploy() bool { return c.MayChangeIdleColor() && c.waitBeforeDeploying() == nil }

// hasImages reports whether no tag keeps the candidate from its Deployments.
func (c *Candidate) hasImages() bool { return !c.awaitsImageDigests() && c.tagThatNeedsDigest() == "" }

// waitBeforeDeploying says why the operator does not deploy the candidate yet, although it may change the idle color.
// It is nil if there is no such reason.
func (c *Candidate) waitBeforeDeploying() *effect.Wait {
	switch {
	case c.yieldsCapacity():
		return effect.WaitFor("capacity for the active Pods of %s%s", c.promoted.Active.Color, c.in.TroubleSuffix(c.promoted.Active.Color))
	case c.waitsForRestOfApply():
		return effect.WaitFor("the rest of the apply")
	case c.in.AwaitsAdoption():
		return effect.WaitFor("Deployment %s to finish its rollout (or adopt it as it is: kubectl rollout pause deployment/%[1]s -n %s)",
			c.in.SourceAwaitingAdoption().Name, c.in.Release.Namespace)
	case c.Adoption.DeploymentWithoutImages() != "":
		return effect.WaitFor("a ready Pod of Deployment %s that reports its images", c.Adoption.DeploymentWithoutImages())
	}
	return nil
}

// isPrepared reports whether the digest of the candidate covers the current spec and its Deployment.
func (c *Candidate) isPrepared() bool {
	return c.Status.Digest != "" && c.matchesSpec() && IsDeployed(c.Status, c.environment()) && !c.reinstatesWithOtherPorts()
}

func (c *Candidate) waitForResume() *effect.Wait {
	if !c.in.Spec.Written.Paused {
		return nil
	}
	return effect.NewWait(v1alpha2.ReasonPaused, "spec.paused to be set to false").By(v1alpha2.ActorAuthors, "resume")
}

// waitForPreparation is nil when everything exists that people approve.
func (c *Candidate) waitForPreparation() *effect.Wait {
	cand := c.Status
	switch {
	case !c.isPrepared() && c.in.HasColors() && !c.WaitsForApprovalToStart():
		return cmp.Or(c.waitBeforeDeploying(), c.waitForImageDigests(), c.waitForPods())
	case !c.isPrepared():
		return cmp.Or(c.waitBeforeDeploying(), c.waitForImageDigests(), effect.WaitFor("the candidate to be prepared"))
	case c.AwaitsDecision() && !c.permit.BypassesVotes:
		wait, _ := c.WaitForDecision()
		return wait
	case c.HasUnresolvedTag() && !c.permit.BypassesVotes:
		return cmp.Or(c.waitForTroubledPods(), c.waitForUnresolvedTag())
	case !c.in.CopiesAreUsable(cand.Config):
		return effect.WaitFor("the ConfigMap and Secret snapshots").Briefly()
	case c.in.StoredRevision(cand.Digest) == nil:
		return effect.WaitFor("the operator to store the revision").Briefly()
	}
	return cmp.Or(c.waitForHold(), c.waitForUnapprovedMembers(), c.waitForListedJobs())
}

// waitForListedJobs is no fault, because Helm creates a post-upgrade hook only when the Release reports that it is ready.
func (c *Candidate) waitForListedJobs() *effect.Wait {
	for _, use := range c.in.Spec.Written.HookUses() {
		if _, hasArrived := c.in.Spec.Hooks[use.JobRef.Name]; !hasArrived && !use.JobRef.Optional && !c.IsReinstating() {
			const problem = "Job %s to be created (apply the manifests again, correct the jobRef, or mark it as optional)"
			return effect.NewWait(v1alpha2.ReasonObjectMissing, problem, use.JobRef.Name).By(v1alpha2.ActorAuthors).
				Advise("If your manifests have no such jobRef, remove it: kubectl edit release %s -n %s",
					c.in.Release.Name, c.in.Release.Namespace)
		}
	}
	return nil
}

// waitsForTests is empty when the Pods of the candidate have passed their checks, and could take the traffic.
func (c *Candidate) waitsForTests() []*effect.Wait {
	hasPods := c.isPrepared() && c.environment().IsComplete(c.requiredReplicas)
	if hasPods && !c.WaitsForApprovalToStart() {
		foreignCode := cmp.Or(c.waitForApprovedImages(), effect.WaitForOutdatedPod(c.environment()))
		return listOf(cmp.Or(foreignCode, c.waitForChecks(), c.waitForRevisionServices(), c.waitForRouting()))
	}

	var waits []*effect.Wait
	if c.in.HasColors() {
		waits = append(waits, c.waitForPods())
	}
	if len(checklist.PrePromotion(c.in.Spec)) > 0 {
		waits = append(waits, c.waitForResults())
	}
	return waits
}

func (c *Candidate) waitForPods() *effect.Wait {
	cand := c.Status
	if c.hasScaledUp() && cand.ReadyTime == nil {
		return c.waitForScaleUp()
	}
	wait := effect.NewWait(v1alpha2.BlockerPods, "the candidate's Pods").By(v1alpha2.ActorOperator)
	runsCandidate := func(d *world.Instance) bool { return d.RevisionHash == cand.RevisionHash }
	if !c.environment().All(runsCandidate) {
		return wait // The trouble of these Pods is that of another revision.
	}
	if c.yieldsCapacity() {
		return c.waitBeforeDeploying()
	}
	wait.Advice = c.adviceOnDependencies()
	if trouble := c.in.TroubleSuffix(cand.Color); trouble != "" {
		return wait.UnlessTroubled(trouble)
	}
	wait.Problem += c.in.TroubleOrInitSuffix(cand.Color)
	return wait
}

// waitForTroubledPods is nil unless Kubernetes reports a problem of the candidate's Pods. The same problem, such as a full quota,
// usually stops the Job for an image tag too, and a digest in the manifest would not solve it.
func (c *Candidate) waitForTroubledPods() *effect.Wait {
	if !c.in.HasColors() || c.WaitsForApprovalToStart() || c.in.TroubleSuffix(c.Status.Color) == "" {
		return nil
	}
	return c.waitForPods()
}

func (c *Candidate) waitForChecks() *effect.Wait {
	if c.Status.TestTime != nil && c.passesChecks() {
		return nil
	}
	return cmp.Or(c.out.FirstWait(effect.Alarm), c.waitForResults())
}

func (c *Candidate) waitForResults() *effect.Wait {
	if c.in.NotInIndex {
		return effect.WaitFor("the ReleaseIndex to list the Release").Briefly()
	}
	wait := effect.NewWait(v1alpha2.BlockerChecks, "the pre-promotion checks%s", c.onAllPodsPhrase())
	if why := c.Checks.DescribeInconclusive(c.Status.Digest); why != "" {
		return wait.Advise("%s", why).By(v1alpha2.ActorAuthors, "abort")
	}
	wait.IsBrief = c.Status.TestTime != nil // A new leader asks the Pods again.
	return wait.By(v1alpha2.ActorOperator)
}

// waitForRouting is nil if the operator can switch the Services now, and roll back afterward.
func (c *Candidate) waitForRouting() *effect.Wait {
	cand := c.Status
	otherColor := cand.Color.Other()
	switch {
	case !c.previewsAreComplete():
		return effect.WaitFor("the endpoints of the preview Services").Briefly()
	case cand.Size == v1alpha2.FullSize && c.Adoption.WaitsForCopy(otherColor): // the copy starts when the candidate is scaled up
		waitForCopy := effect.WaitFor("the Pods of %s, the copy of Deployment %s for a rollback",
			otherColor, text.List(c.Adoption.ServingDeployments()))
		return cmp.Or(effect.WaitForOutdatedPod(c.in.InColors(otherColor)), waitForCopy)
	case c.in.NextSwitchMayOverlap() && cmp.Or(c.in.OutdatedPodInOverlap(), &world.Pod{}).Terminating:
		return effect.WaitFor("Pod %s to lose its routing labels", c.in.OutdatedPodInOverlap().Name).Briefly()
	case !c.traffic.OwnsServices():
		return effect.WaitFor("the operator to take ownership of the Services and their EndpointSlices "+
			"(delete any EndpointSlice that does not get the label %s)", v1alpha2.ReleaseLabel).Briefly()
	case c.traffic.IsBackingOff():
		return effect.WaitFor("the next retry. %s", c.traffic.Switch.Message)
	}
	return nil
}

// waitForFullSize is for a candidate with spec.previewReplicas. Any other candidate gets its full size with its Pods.
func (c *Candidate) waitForFullSize() *effect.Wait {
	size := c.Status.Size
	getsSizeWithPods := c.WaitsForApprovalToStart() || (size == "" && !c.isPrepared())
	if size == v1alpha2.FullSize || getsSizeWithPods {
		return nil
	}
	return c.waitForScaleUp()
}

// waitForScaleUp waits for the Pods that the candidate gets after its approval.
func (c *Candidate) waitForScaleUp() *effect.Wait {
	return effect.NewWait(v1alpha2.BlockerPods, "the candidate to scale up to %d Pods", c.fullPods()).By(v1alpha2.ActorOperator)
}
