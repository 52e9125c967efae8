// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/hazard"
	"github.com/countersign/countersign/internal/workload/hook"
)

// An in-place workload changes with the promotion. But a new one with a Service may have to run before the switch:
//
//	the new workload                                   starts                      the switch waits for it
//	takes over a Service that has traffic              when the candidate is       yes
//	                                                   tested and approved
//	may be needed by Pods that start after approval    with the approval           no, because it may need these Pods too
//
// Such a workload runs only while the gate is open. It is also new if it was blue/green before.

// newInPlace returns the in-place Deployments of the spec that the active revision lacks, and that can run beside all present Pods.
func (c *Candidate) newInPlace() (workloads []v1alpha2.Workload) {
	var running []v1alpha2.Workload
	if active := c.promoted.Active; active != nil {
		running = c.in.WorkloadsOf(&active.RevisionStatus)
	}
	replacesWorkload := slices.ContainsFunc(running, func(old v1alpha2.Workload) bool {
		return cmp.Or(c.in.Spec.Workload(old.Name), &resolved.Workload{}).Strategy != old.Strategy
	})
	for _, workload := range c.in.Spec.Contents() {
		isActive := world.DeploymentNamed(workload.Name, running).Backend() == workload.Backend()
		if workload.Kind != v1alpha2.Deployment || workload.Strategy != v1alpha2.InPlace || isActive {
			continue
		}
		isFromElsewhere := c.inPlaceDeployment(workload.Name).UID != "" && !slices.Contains(c.Status.StartedWorkloads, workload.Name)
		mayHavePredecessor := replacesWorkload || c.in.OldPodsRemain(&workload)
		mustRunAlone := workload.UsesRecreate() && mayHavePredecessor
		if !isFromElsewhere && !mustRunAlone {
			workloads = append(workloads, workload)
		}
	}
	return workloads
}

// takesOverTraffic reports whether the promotion switches a Service from other Pods to a new workload.
func (c *Candidate) takesOverTraffic(workload v1alpha2.Workload) bool {
	return slices.ContainsFunc(c.in.Services, func(svc world.Service) bool {
		selectsOtherSlot := svc.Slot() != workload.Slot(v1alpha2.Blue) && c.in.Instance(svc.Slot()).Exists
		hasOtherPods := svc.Color != "" || selectsOtherSlot || len(c.in.SourceOf(workload.Name).ReplicaSets) > 0
		return hasOtherPods && c.in.NewestBackendOf(&svc).Workload == workload.Name
	})
}

// mayBeNeeded reports whether other Pods can call a new workload, and get no answer until it starts.
func (c *Candidate) mayBeNeeded(workload v1alpha2.Workload) bool {
	if c.in.OldPodsRemain(&workload) || c.takesOverTraffic(workload) {
		return false
	}
	for _, selector := range c.in.OtherServices {
		if world.SelectorMatches(selector, workload.Template.Labels) {
			return true
		}
	}
	return v1alpha2.ServesTraffic(c.in.SpecServices(), workload.Name)
}

// inPlaceMayPrecedeNextJob keeps the order of Helm, which starts a new Deployment after its pre-upgrade hooks, and before the others.
func (c *Candidate) inPlaceMayPrecedeNextJob() bool {
	next := c.nextJob()
	return next == nil || slices.ContainsFunc(c.in.Hooks.Referenced, func(stored hook.Stored) bool {
		return stored.IsAfterUpgrade && next.JobRef.Matches(stored.Job)
	})
}

// runNewInPlace starts the new workloads that cannot wait for the promotion, and ends them when the gate closes.
func (c *Candidate) runNewInPlace() {
	if c.traffic.IsSwitching() {
		return
	}
	if c.permit.IsClosed || c.Status.Halted != nil || c.Status.Digest == "" {
		c.endStartedWorkloads()
		return
	}
	if !c.permit.MayPromote || !c.mayStart() {
		return
	}

	isReadyToSwitch := c.Status.TestTime != nil && c.Status.Size == v1alpha2.FullSize && c.nextJob() == nil
	statefulSets := c.newStatefulSets()
	for _, name := range statefulSets {
		c.startInPlace(name)
		c.haltIfInPlaceFails(c.in.StatefulSetNamed(name))
	}
	startsWithApproval := c.StartsAfterApproval() && c.waitForNewStatefulSets() == nil && c.inPlaceMayPrecedeNextJob()
	for _, workload := range c.newInPlace() {
		// A StatefulSet may need a cache or a queue to become ready.
		startsWithStatefulSets := len(statefulSets) > 0 &&
			hazard.IsDataStore(hazard.Workload{Name: workload.Name, Template: &workload.Template})
		switch {
		case isReadyToSwitch && c.takesOverTraffic(workload):
			c.startInPlace(workload.Name)
			c.haltIfInPlaceFails(c.inPlaceDeployment(workload.Name))
		case (startsWithApproval || startsWithStatefulSets) && c.mayBeNeeded(workload):
			c.startInPlace(workload.Name)
		}
	}
}

func (c *Candidate) startInPlace(name string) {
	content := &c.in.StoredRevision(c.Status.Digest).Revision
	write, isNeeded := inplace.StartBeforeSwitch(c.in, c.promoted.Active, content, content.Workload(name))
	if !isNeeded {
		return
	}
	if effect.FindVerifyGate(slices.Concat(c.out.Actions, c.PermittedActions)) == nil {
		c.PermittedActions = append(c.PermittedActions, *c.permit.Start)
	}
	write.IsOfCandidate = true
	c.PermittedActions = append(c.PermittedActions, write)
	c.Status.StartedWorkloads = sets.List(sets.New(c.Status.StartedWorkloads...).Insert(name))
}

// endStartedWorkloads deletes the workloads that have started for a candidate. The status names each of them until it is gone, or until a
// rollback has made it a workload of the active revision.
func (c *Candidate) endStartedWorkloads() {
	var remaining []string
	for _, name := range c.Status.StartedWorkloads {
		workload := c.in.StartedInstance(name)
		isActive := slices.ContainsFunc(c.inPlace, func(entry v1alpha2.InPlaceStatus) bool {
			return entry.Kind == workload.Slot.Kind && entry.Name == name
		})
		if !workload.Exists || isActive {
			continue
		}
		if workload.StatefulSet == nil { // Stage hold stops a StatefulSet.
			c.out.Do(effect.DeleteInstance(workload, "this workload has lost its approval to start"))
		}
		remaining = append(remaining, name)
	}
	c.Status.StartedWorkloads = remaining
}

func (c *Candidate) inPlaceDeployment(name string) *world.Instance {
	return c.in.Instance(v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: name})
}

// A new workload may crash until the Pods that it calls are ready, so only its third exit halts the candidate.
const exitsBeforeHalt = 3

func (c *Candidate) haltIfInPlaceFails(workload *world.Instance) {
	since := cmp.Or(c.Status.TestTime, &c.Status.StartTime)
	limits := health.Limits{SwitchTime: since.Time, ProgressDeadlineSeconds: c.in.Spec.Written.ProgressDeadlineSeconds}
	pods := health.AssessPods(c.in, health.Workload{Instance: workload, HasService: true}, limits)
	c.out.WakeBy(pods.ValidUntil)
	mayRecover := len(workload.CurrentPods()) == 0 || slices.ContainsFunc(workload.CurrentPods(), func(pod world.Pod) bool {
		return len(pod.Faults) > 0 && pod.Faults[0].Exits < exitsBeforeHalt
	})
	if len(pods.Failures) > 0 && !mayRecover {
		problem := "The new workload " + workload.Slot.Workload + " does not become ready"
		c.haltCandidate(v1alpha2.ReasonProgressDeadlineExceeded, text.Sentences(problem, pods.Failures[0].Cause, c.howToRetry()))
	}
}

// waitForNewInPlace is nil unless the switch would leave a Service without Pods.
func (c *Candidate) waitForNewInPlace() *effect.Wait {
	for _, workload := range c.newInPlace() {
		replicas := c.in.Replicas(workload.Name)
		if !c.takesOverTraffic(workload) || c.inPlaceDeployment(workload.Name).IsComplete(replicas) {
			continue
		}
		wait := effect.NewWait(v1alpha2.BlockerPods, "the Pods of workload %s", workload.Name).By(v1alpha2.ActorOperator)
		if trouble := c.inPlaceDeployment(workload.Name).DescribeTrouble(); trouble != "" {
			return wait.UnlessTroubled(": " + text.Clip(trouble, 384))
		}
		return wait
	}
	return nil
}

// adviceOnDependencies is for a candidate whose Pods are not ready. It names what these Pods may need, but do not get before the promotion.
// It is empty if there is nothing of that kind.
func (c *Candidate) adviceOnDependencies() string {
	if c.Status.ReadyTime != nil {
		return ""
	}
	unready := c.environment().Find(func(d *world.Instance) bool { return d.Exists && d.Ready < d.Replicas })
	if unready == nil {
		return c.adviceOnHeldWork()
	}
	caller := unready.Slot.Workload
	return text.Sentences(c.adviceOnHeldWork(), cmp.Or(c.adviceOnEmptyServices(caller), c.adviceOnChangedNeighbors(caller)))
}

// adviceOnHeldWork names what cannot start before the approval.
func (c *Candidate) adviceOnHeldWork() string {
	if c.StartsAfterApproval() {
		return ""
	}
	var held []string
	for _, workload := range c.newInPlace() {
		if c.mayBeNeeded(workload) {
			held = append(held, "the new workload "+workload.Name)
		}
	}
	if next := c.nextJob(); next != nil { // It can be a migration, or create a live Secret.
		held = append(held, "pre-promotion Job "+next.Name)
	}
	if len(held) == 0 {
		return ""
	}
	return "The operator holds " + wording.Few(held, 3) + " until the approval. " +
		"If the Pods cannot work without that, add previewReplicas: 0 to the spec of the Release"
}

// adviceOnChangedNeighbors names the serving workloads that an unready workload of the candidate can reach only in their active version.
func (c *Candidate) adviceOnChangedNeighbors(caller string) string {
	if c.promoted.Active == nil {
		return ""
	}

	held := c.newInPlace()
	var changed []string
	canBeAliased := false
	listed := c.in.SpecServices()
	for _, source := range c.in.Sources {
		isNeighbor := source.Workload != caller && v1alpha2.ServesTraffic(listed, source.Workload)
		hasChanged := !slices.Contains(c.promoted.Active.Sources, source.Ref())
		isBlueGreen := c.environment().Any(func(d *world.Instance) bool { return d.Slot.Workload == source.Workload })
		isAliased := isBlueGreen && c.in.Spec.Written.RevisionServices
		if isNeighbor && hasChanged && !isAliased && world.DeploymentNamed(source.Workload, held) == nil {
			changed = append(changed, source.Workload)
			canBeAliased = canBeAliased || isBlueGreen
		}
	}
	if len(changed) == 0 {
		return ""
	}

	advice := fmt.Sprintf("Until the promotion, Services reach only the active revision. "+
		"If %s needs the new version of %s, release that first", caller, wording.Few(changed, 3))
	if canBeAliased {
		advice += ", or " + adviceOnRevisionServices
	}
	return advice
}
