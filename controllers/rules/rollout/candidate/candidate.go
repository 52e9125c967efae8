// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package candidate is the stage that prepares the newest revision for its promotion. It changes only the idle
// color, and takes one step in each decision:
//
//	pick -> deploy -> compute the digest -> test -> (people approve) -> grow to its full size
//	                                         +-> halt
//
// Other admission controllers can change a Pod template, and people have to approve what really runs. So the
// operator creates the Deployment first, and computes the digest from the result. If the Pods may start only
// after the approval, it creates that Deployment with zero replicas.
//
// A Release without Services, such as a queue consumer, has no colors, because both colors would take work from
// the queue. Its template runs as a worker, which the operator updates at the promotion.
package candidate

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// State is the state of the newest revision of the spec, until it is promoted.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// Status is nil if there is no candidate.
	Status         *v1alpha1.CandidateStatus
	revisionNumber int64
	RolledBack     *v1alpha1.RolledBackStatus
	// Checks are the results before the switch.
	Checks checklist.List
	// Steps are those of the latest digest that has begun any. GateIsOpenForStep is true while the gate is open for the next one.
	Steps             []v1alpha1.StepStatus
	GateIsOpenForStep bool

	// startsIrreversibleStep is true if this decision starts a step of an irreversible candidate.
	startsIrreversibleStep bool
	traffic                traffic.State
	serving                serving.State
	// invalid is true if the inspection has found a fault.
	invalid bool
	// replaces is true when this decision replaces the Deployment of the previous revision.
	replaces bool
	// unapproved is true if the candidate must not run now. scalable is true if only startPods can give its Deployment the right size.
	unapproved, scalable bool
	// stepEnded is true if this decision records the success of a step.
	stepEnded bool
}

// FromStatus returns the state that the status records.
func FromStatus(in *world.World, flow traffic.State, active serving.State) State {
	c := State{in: in, out: effect.NewOutput(in), traffic: flow, serving: active}
	st := &c.in.Release.Status
	c.Status, c.revisionNumber, c.RolledBack, c.Checks = st.Candidate, st.RevisionNumber, st.RolledBack.DeepCopy(), checklist.Of(st, v1alpha1.StageBeforeSwitch)
	c.Steps = st.Steps
	c.unshare()
	return c
}

// Output returns the writes, events and faults that this stage has decided so far.
func (c *State) Output() effect.Output { return c.out }

// FillStatus sets the fields of the status that this stage owns.
func (c *State) FillStatus(st *v1alpha1.ReleaseStatus) {
	st.Candidate, st.RevisionNumber, st.RolledBack = c.Status, c.revisionNumber, c.RolledBack
	st.Steps = c.Steps
}

// unshare copies what the later calls change, so that the change does not show in an earlier value.
func (c *State) unshare() {
	c.Status, c.Checks, c.Steps = c.Status.DeepCopy(), slices.Clone(c.Checks), slices.Clone(c.Steps)
}

// IdleColorUse returns how the candidate uses the idle color.
func (c *State) IdleColorUse() effect.IdleColorUse {
	slot := effect.IdleColorUse{Idle: c.IdleColor(), MayChange: c.MayChangeIdleColor(), ReplacesPrevious: c.replaces, StoppedSince: c.stoppedSince()}
	slot.StartsIrreversibleStep = c.startsIrreversibleStep
	if c.Status != nil {
		slot.Candidate, slot.Unapproved = c.Status.Color, c.unapproved
		slot.WaitsForApprovalToStart = c.in.StartsAfterApproval() && (c.Status.Size != v1alpha1.FullSize || c.in.Deployment(c.Status.Color).Replicas == 0)
	}
	return slot
}

// FollowSwitch only ends a candidate that was promoted, halts one that was rolled back, and records the results of steps.
func FollowSwitch(in *world.World, flow traffic.State, active serving.State) State {
	c := FromStatus(in, flow, active)
	c.afterSwitch()
	c.followSteps()
	return c
}

// Advance takes the next step for the newest revision of the spec. invalid is the first fault of the inspection, or nil.
func Advance(in *world.World, invalid *effect.Wait, flow traffic.State, active serving.State) State {
	c := FollowSwitch(in, flow, active)
	c.invalid = invalid != nil
	c.pick()

	c.abort()
	c.retry()
	c.undo()
	c.followTags()
	c.trace()
	c.followVeto()
	c.prepare()
	c.warnOfContention()
	if c.WaitsForRestOfApply() {
		c.out.WakeBy(c.Status.StartTime.Add(c.collectFor()))
	}
	return c
}

// Permits are what the gate allows the candidate to do in this decision.
type Permits struct {
	// RunSteps is nil while the gate is closed for steps.
	RunSteps *effect.VerifyGate
	// StartPods is nil while the gate is closed for Pods that start after the approval.
	StartPods *effect.VerifyGate
	// ScaleUp is true if only its size keeps the candidate from its promotion.
	ScaleUp bool
	// IgnoredRequests are the break-glass requests that do not count.
	IgnoredRequests []effect.IgnoredRequest
}

// Proceed does what the gate permits.
func Proceed(c State, permits Permits) State {
	c.unshare()
	c.reportIgnored(permits.IgnoredRequests)
	c.runSteps(permits.RunSteps)
	c.startPods(permits.StartPods)
	if permits.ScaleUp {
		c.grow()
	}
	return c
}

// afterSwitch ends a candidate that was promoted, and halts one that was rolled back.
func (c *State) afterSwitch() {
	sw := c.traffic.CompletedSwitch
	if sw == nil {
		return
	}
	switch failed := c.serving.RolledBackRevision; {
	case sw.Reason.Promotes():
		c.RolledBack = nil
		if c.Status != nil && c.Status.Digest == sw.To.Digest {
			c.Status = nil
		}
	case failed != nil:
		c.recordRollback(failed, sw)
		c.haltFailed(failed, sw.Message)
	case sw.Reason == v1alpha1.SwitchRollback && c.Status != nil:
		c.halt(v1alpha1.ReasonRolledBack, text.Sentences(sw.Message, tryAgain)) // the promotion did not finish
	}
}

// haltFailed turns the failed revision into a halted candidate. If the spec has a newer revision,
// the authors of the failed one become authors of that, because it contains their changes.
func (c *State) haltFailed(failed *v1alpha1.ActiveStatus, why string) {
	if c.Status == nil && failed.RevisionHash == c.in.RevisionHash {
		c.Status = &v1alpha1.CandidateStatus{
			Color: failed.Color, Digest: failed.Digest, RevisionHash: failed.RevisionHash, TemplateHash: failed.TemplateHash,
			SpecHash: failed.SpecHash, Sources: failed.Sources, Config: failed.Config, Images: failed.Images,
			RevisionNumber: failed.RevisionNumber, ObservedGeneration: c.in.Release.Generation, Authors: failed.Authors, StartTime: failed.StartTime,
		}
		next := tryAgain
		if c.RolledBack.Undoable(c.in.Now) {
			next += ". If the rollback was a mistake, a person can undo it within 24 hours: " + c.in.UndoCommand(c.RolledBack)
		}
		c.halt(v1alpha1.ReasonRolledBack, text.Sentences(text.Clip(why, 600), next))
		return
	}
	if c.Status == nil {
		c.Status = c.fresh(failed.Color)
	}
	c.Status.Color = failed.Color
	c.Status.Authors = allAuthors(c.Status.Authors, failed.Authors)
}

// pick makes the newest revision of the spec the candidate, and computes its digest from the
// Deployment in its color.
//
//guard:i1
func (c *State) pick() {
	if c.Status != nil && c.in.Authors.Known {
		c.Status.Authors = allAuthors(c.Status.Authors, c.in.Authors.Names) // also while the spec has faults
	}
	if c.traffic.IsSwitching() || len(c.in.SpecProblems) > 0 || len(c.in.Config.Missing) > 0 {
		return
	}
	if a := c.serving.Active; a != nil && a.RevisionHash == c.in.RevisionHash {
		c.Status = nil
		return
	}
	if c.serving.SpecIsRollbackTarget { // it gets no digest, because it needs no votes
		if c.Status == nil || c.Status.RevisionHash != c.in.RevisionHash {
			c.supersede()
			c.out.WakeBy(c.Status.StartTime.Add(serving.RollbackApplyDelay))
		}
		return
	}
	if c.WaitsForRestOfApply() && c.Status.RevisionHash != c.in.RevisionHash {
		c.revisionNumber-- // no digest has this number yet
		c.supersede()
		if warning := c.in.IrreversibleWarning(); warning != "" {
			c.out.RecordEvent(effect.EventCandidateDetected, warning)
		}
		return
	}
	if first := c.Status == nil; first || c.Status.RevisionHash != c.in.RevisionHash {
		c.supersede()
		c.out.RecordEvent(effect.EventCandidateDetected, text.Sentences(fmt.Sprintf("The operator prepares revision %d%s", c.Status.RevisionNumber, c.in.InColorPhrase(c.Status.Color)), c.in.IrreversibleWarning()))
		if first && !c.in.PostponedSince.IsZero() && c.traffic.CompletedSwitch == nil { // a postponed decision has found it before
			c.Status.StartTime = *world.WholeSeconds(c.in.PostponedSince)
			c.refreshDigest()
		}
		return
	}
	c.Status.Color = c.IdleColor()
	c.addConfigAuthors()
	c.refreshDigest()
}

// WaitsForRestOfApply reports whether the candidate still waits for more changes. One apply writes ConfigMaps, Secrets, Deployments
// and the Release in any order. Each state in between would replace the previous Pods by a mix that nobody wrote.
//
//guard:i1
func (c *State) WaitsForRestOfApply() bool {
	st := c.Status
	return st != nil && st.Digest == "" && st.Halted == nil && MayBePartOfApply(st, c.serving.Active) && !c.in.HasPassed(st.StartTime.Add(c.collectFor()))
}

// MayBePartOfApply reports whether a change of another object than the Release can follow, or has caused the candidate.
func MayBePartOfApply(c *v1alpha1.CandidateStatus, active *v1alpha1.ActiveStatus) bool {
	return active != nil && (c.SpecHash == active.SpecHash || len(c.Sources)+len(c.Config) > 0)
}

// applyFor is how long the candidate waits after the last change. A tool may pause for five seconds between two writes,
// and the status records the start in whole seconds.
const applyFor = 7 * time.Second

// revertFor is how long a slow helm rollback may take from its ConfigMaps and Secrets to its template.
const revertFor = 30 * time.Second

// collectFor is how long the candidate waits for more changes. If its configuration has returned to that of the previous
// revision, a rollback may follow, and the candidate would replace the Pods that this needs.
//
//guard:i3
func (c *State) collectFor() time.Duration {
	active, previous := c.serving.Active, c.serving.Previous
	if active != nil && previous != nil && slices.Equal(c.Status.Config, previous.Config) && !slices.Equal(c.Status.Config, active.Config) {
		return revertFor
	}
	return applyFor
}

// IdleColor is the color for the next candidate.
func (c *State) IdleColor() v1alpha1.Color { return c.in.IdleColor(c.serving.Active, c.Status) }

func (c *State) fresh(color v1alpha1.Color) *v1alpha1.CandidateStatus {
	c.revisionNumber++
	next := &v1alpha1.CandidateStatus{
		Color: color, RevisionHash: c.in.RevisionHash, SpecHash: c.in.SpecHash, Sources: c.in.Sources(), RevisionNumber: c.revisionNumber,
		Config:             slices.Clone(c.in.Config.Wanted),
		ObservedGeneration: c.in.Release.Generation, StartTime: c.in.Timestamp(),
	}
	if c.in.Authors.Known {
		next.Authors = allAuthors(nil, c.in.Authors.Names)
	}
	return next
}

// supersede replaces a candidate that was not promoted, if there is one. Its authors are authors of the next
// candidate as well, because that contains their changes. addConfigAuthors decides whether an unknown author stays.
func (c *State) supersede() {
	next := c.fresh(c.IdleColor())
	var earlier []v1alpha1.ConfigCopy
	if c.Status != nil {
		next.Authors, next.Contributors = allAuthors(next.Authors, c.Status.Authors), c.Status.Contributors
		next.UnknownAuthor, earlier = c.Status.UnknownAuthor, withSources(c.Status.Config, c.Status.Sources)
	}
	c.Status = next
	c.addConfigAuthors(earlier...)
}

// IsDeployed reports whether a Deployment has the template of the candidate, unchanged since
// the digest was computed. Each revision counts its own restarts, so a candidate has none.
//
//guard:i2
func IsDeployed(c *v1alpha1.CandidateStatus, w world.Deployment) bool {
	return w.NotNeeded || w.Exists && !w.Foreign && w.RevisionHash == c.RevisionHash && w.Restarts == 0 &&
		(c.TemplateHash == "" || c.TemplateHash == w.TemplateHash)
}

// MayChangeIdleColor reports whether the operator may change the idle color for the candidate.
//
//guard:i2
func (c *State) MayChangeIdleColor() bool {
	return c.MayContinue() && !c.traffic.IsSwitching() && !c.serving.KeepsPrevious() &&
		!c.traffic.IsNarrowingSelectors() && !c.serving.RedeployingPrevious && !c.serving.SpecIsRollbackTarget && c.WaitForTrafficToLeave() == nil
}

// WaitForTrafficToLeave says why traffic can still reach the color of the candidate, or is nil.
//
//guard:i2
func (c *State) WaitForTrafficToLeave() *effect.Wait {
	switch {
	case !c.traffic.IsFenced():
		return effect.WaitFor("the operator to cancel the interrupted switch on all Services")
	case c.traffic.CanceledSwitchMayStillRoute():
		return effect.WaitFor("the endpoints of the canceled switch to drain")
	case c.traffic.CanReach(c.Status.Color):
		return effect.WaitFor("the traffic to leave %s", c.Status.Color)
	}
	return nil
}

// RequestsRollback reports whether the candidate is the rollback target, and that rollback is not aborted.
func (c *State) RequestsRollback() bool {
	return c.serving.SpecIsRollbackTarget && c.Status != nil && c.Status.Halted == nil
}

// MayContinue reports whether there is a candidate that is not halted, vetoed, paused or blocked.
//
//guard:i2
func (c *State) MayContinue() bool {
	return c.Status != nil && c.Status.Halted == nil && c.Status.VetoTime == nil && !c.in.Spec.Written.Paused && !c.blocked()
}

// blocked reports whether people have to fix something before the candidate can continue.
func (c *State) blocked() bool {
	return c.invalid || cmp.Or(c.serving.Output().FirstWait(effect.Blocker), c.traffic.Output().FirstWait(effect.Blocker), c.out.FirstWait(effect.Blocker)) != nil
}

// abort halts the candidate on request. It does not touch the active revision: a switch that has
// begun is canceled or rolled back.
//
//guard:i1
func (c *State) abort() {
	if c.Status == nil || c.Status.Halted != nil || c.traffic.IsSwitching() {
		return
	}
	if by := c.in.RequesterOf(c.Status, v1alpha1.AbortAnnotation); by != "" {
		c.halt(v1alpha1.ReasonAborted, text.Sentences(by+" aborted the release", c.howToRetry()))
	}
}

// retry makes a new candidate of a halted revision that never had traffic. It needs new votes,
// because the approvers did not know that the revision would fail. It waits until a veto is withdrawn.
//
//guard:i1
func (c *State) retry() {
	was := c.Status
	if was == nil || was.Halted == nil || !was.Halted.Retryable() || c.traffic.IsSwitching() || was.RevisionHash != c.in.RevisionHash {
		return
	}
	by := c.in.RequesterOf(was, v1alpha1.RetryAnnotation)
	if by == "" || c.MayBeVetoed() {
		return
	}
	c.supersede()
	c.Status.TemplateHash = was.TemplateHash // detects changes to the Deployment since then
	c.Status.Images = was.Images
	c.out.RecordEvent(effect.EventCandidateRetried, fmt.Sprintf("%s requested a retry of revision %d. It is now revision %d, and earlier votes do not count", by, was.RevisionNumber, c.Status.RevisionNumber))
}

// followVeto stops a vetoed candidate. If its Pods have ended when the veto is withdrawn, the new ones are tested again.
//
//guard:i2
func (c *State) followVeto() {
	st := c.Status
	if st == nil || c.traffic.IsSwitching() {
		return
	}
	rejects := slices.ContainsFunc(c.in.Votes, func(v approval.Vote) bool { return v.Decision == approval.Reject })
	switch vetoed := rejects && c.in.EvaluateVotes(st).Outcome == approval.Rejected; {
	case vetoed && st.VetoTime == nil:
		st.VetoTime = c.in.TimestampPtr()
	case !vetoed && st.VetoTime != nil:
		st.VetoTime = nil
		if c.in.Deployment(st.Color).Replicas == 0 && st.Halted == nil {
			c.retest()
		}
	}
}

// retest forgets the results of the checks, because they are about other Pods.
//
//guard:i1
func (c *State) retest() {
	st := c.Status
	st.Attempt++
	st.ReadyTime, st.TestTime, st.ProgressTime, st.TestedReplicas = nil, nil, c.in.TimestampPtr(), 0
	c.Checks = nil
}

// stoppedSince returns when the revision in the idle color failed, or people stopped it. It is zero otherwise.
//
//guard:i2
func (c *State) stoppedSince() time.Time {
	switch st, back := c.Status, c.RolledBack; {
	case st != nil && st.Halted != nil:
		return st.Halted.Time.Time
	case st != nil && st.VetoTime != nil:
		return st.VetoTime.Time
	case back != nil && c.in.Deployment(c.IdleColor()).RevisionHash == back.RevisionHash && (st == nil || st.RevisionHash != back.RevisionHash):
		return back.Time.Time
	}
	return time.Time{}
}

// WaitBeforeDeploying says why the operator does not deploy a workable candidate yet, or is nil.
//
//guard:i1
func (c *State) WaitBeforeDeploying() *effect.Wait {
	switch {
	case c.Status != nil && c.YieldsCapacity():
		return effect.WaitFor("room for the active Pods of %s%s", c.serving.Active.Color, c.in.TroubleSuffix(c.serving.Active.Color))
	case c.WaitsForRestOfApply():
		return effect.WaitFor("more changes of the same apply")
	case c.in.AwaitsAdoption():
		return effect.WaitFor("Deployment %s to finish its rollout (or adopt it as it is: kubectl rollout pause deployment/%[1]s -n %s)", c.in.Source.Name, c.in.Release.Namespace)
	case c.serving.AwaitsAdoptedImages():
		return effect.WaitFor("a ready Pod of Deployment %s that reports its images", c.serving.Adopted.Name)
	}
	return nil
}

// prepare deploys the candidate to the idle color. When all its Pods are available, the
// preview Services select it.
//
//guard:i1
func (c *State) prepare() {
	st := c.Status
	if !c.MayChangeIdleColor() || c.WaitBeforeDeploying() != nil {
		if st != nil {
			st.ProgressTime = nil
		}
		return
	}
	w := c.in.Deployment(st.Color)
	if w.NotNeeded {
		c.prepareColorless()
		return
	}
	c.chooseSize(w)
	if st.TestTime == nil && st.ProgressTime == nil && !c.WaitsForApprovalToStart() {
		st.ProgressTime = c.in.TimestampPtr()
	}
	if w.IsTerminating() || !c.out.EnsureConfigCopies(st.Config) {
		return
	}
	if !IsDeployed(st, w) || c.lostDigest(w) != "" {
		c.deploy(w)
		return
	}
	st.OverwrittenTemplateHash = ""
	if c.scalable = c.NeedsPermitToStart(); w.Replicas != c.DesiredReplicas() && !c.scalable {
		c.out.Scale(st.Color, c.DesiredReplicas(), "the candidate needs another number of Pods")
	}
	if st.ProgressTime != nil && w.Replicas < c.DesiredReplicas() && w.Ready > 0 { // Pods that an autoscaler adds have their own time to start
		st.ProgressTime = c.in.TimestampPtr()
	}
	if c.WaitsForApprovalToStart() || !w.IsComplete(c.DesiredReplicas()) {
		return
	}
	if st.ReadyTime == nil {
		st.ReadyTime, st.TestedReplicas = c.in.TimestampPtr(), c.DesiredReplicas()
		c.out.RecordEvent(effect.EventCandidateReady, c.podsAvailable())
	}
	if st.TestTime == nil {
		st.TestedReplicas = min(st.TestedReplicas, c.DesiredReplicas())
	}
	c.routePreviews(st.Color)
}

// deploy writes the template of the spec to the idle color.
func (c *State) deploy(w world.Deployment) {
	st := c.Status
	own := c.in.LastTemplateWrite(st.Color)
	fresh := own != nil && own.RevisionNumber == c.revisionNumber
	if lost := c.lostDigest(w); lost != "" && fresh {
		c.halt(v1alpha1.ReasonImageDigestLost, text.Sentences(fmt.Sprintf(
			"Another admission controller removed the digest from the image of container %s, so the Pods could run an image that nobody approved", lost),
			"Ask the platform team to keep digests in the rule that rewrites images", "Then retry: "+c.in.AnnotateCommand(v1alpha1.RetryAnnotation+"="+st.Name())))
		return
	} else if lost == "" && c.changedBeforeDigest(w, fresh && st.OverwrittenTemplateHash != "") {
		return
	}
	previous := c.serving.Previous
	c.replaces = previous != nil && previous.Color == st.Color
	c.narrow(st.Color)
	if len(st.Images) == 0 && !c.resolveTags(w) {
		return
	}
	m := c.deployment(st.RevisionHash, c.DesiredReplicas())
	if c.NeedsPermitToStart() { // a new template inherits no Pods, and only startPods adds some
		m.Replicas = 0
	}
	c.out.Do(m)
}

func (c *State) deployment(hash string, replicas int32) effect.ApplyDeployment {
	m := effect.NewApplyDeployment(c.in, c.content(), hash, c.Status.Color, replicas)
	m.RevisionNumber = c.revisionNumber
	return m
}

// changedBeforeDigest detects that somebody changed the Deployment before its digest was computed. Then
// the recorded template does not follow from the spec, and restoring the Deployment does not
// produce it. The same happens if other admission controllers change the template differently now. The
// restored Deployment becomes a new candidate, which needs new votes.
//
//guard:i1
func (c *State) changedBeforeDigest(w world.Deployment, restored bool) bool {
	st := c.Status
	switch {
	case !w.Exists || w.Foreign || w.RevisionHash != st.RevisionHash || w.Restarts != 0:
		return false
	case st.OverwrittenTemplateHash != w.TemplateHash && !restored:
		st.OverwrittenTemplateHash = w.TemplateHash
		return false
	}
	c.revisionNumber++
	st.RevisionNumber, st.Digest, st.TemplateHash, st.OverwrittenTemplateHash = c.revisionNumber, "", "", ""
	st.ReadyTime, st.TestTime = nil, nil
	c.out.RecordWarningEvent(effect.EventCandidateDetected, fmt.Sprintf("The candidate needs new approvals, because the Pod template of its Deployment in %s has changed, and the operator cannot restore it. It is now revision %d", st.Color, st.RevisionNumber))
	return true
}

// narrow keeps orphaned Services from selecting the next candidate. They select a color, so the
// operator adds the revision that runs there now to their selectors.
func (c *State) narrow(color v1alpha1.Color) {
	revision, w := "none", c.in.Deployment(color)
	if i := slices.IndexFunc(w.Pods, world.Pod.IsServing); i >= 0 {
		revision = w.Pods[i].RevisionHash
	} else if i := slices.IndexFunc(w.Pods, func(pod world.Pod) bool { return pod.Ready }); i >= 0 {
		revision = w.Pods[i].RevisionHash // nodes use a terminating Pod if there is no other one
	}
	for i := range c.in.OrphanedServices {
		svc := &c.in.OrphanedServices[i]
		if svc.Color != color {
			continue
		}
		n := effect.NarrowSelector{Seen: svc.Seen(), Color: color, RevisionHash: revision}
		if svc.Owner != "" {
			n.Epoch = svc.Epoch + 1
		}
		c.out.Do(n)
	}
}

// routePreviews makes the preview Services select a color. Call it only when all Pods of the
// color are available, so that a preview has endpoints.
func (c *State) routePreviews(color v1alpha1.Color) {
	for i := range c.in.Services {
		svc := &c.in.Services[i]
		if c.in.MayWriteSelector(svc) && c.in.NamesService(c.serving.Active, svc.Name) {
			c.routePreview(svc, color)
		}
	}
}

// RunChecks runs the beforeSwitch checks when all Pods of the candidate are available, until the candidate is
// promoted. It halts a candidate that fails one, or that exceeds its deadline.
func RunChecks(c State, active serving.State) State {
	c.unshare()
	c.serving = active
	if c.Status != nil && active.Output().FirstWait(effect.Blocker) != nil { // people have to fix the copy of the old Pods
		c.Status.ProgressTime = nil
	}
	if c.Status != nil && c.IsRunningSteps() { // steps have their own timeouts, and only later checks count
		c.Status.ProgressTime = nil
		return c
	}
	if c.Status != nil && c.stepEnded && c.Status.Size == v1alpha1.PreviewSize { // it may grow first
		return c
	}
	c.runChecks()
	c.enforceDeadline()
	return c
}

func (c *State) runChecks() {
	st := c.Status
	if !c.MayChangeIdleColor() || st.Digest == "" || c.in.HasNoServices() || c.WaitsForApprovalToStart() {
		return
	}
	w := c.in.Deployment(st.Color)
	if !IsDeployed(st, w) || !w.IsComplete(c.DesiredReplicas()) {
		return
	}
	declared := checklist.BeforeSwitch(c.in.Spec)
	c.out.DeclareChecks(v1alpha1.StageBeforeSwitch, st.Digest, st.Attempt, declared, w, c.DesiredReplicas(), c.Checks)
	c.testConnections(w)
	c.Checks.Record(c.in, v1alpha1.StageBeforeSwitch, st.Digest, st.Attempt, declared)
	if st.TestTime == nil {
		c.runJobs(declared, w)
	}
	if f := c.Checks.Failed(st.Digest); f != "" {
		c.halt(v1alpha1.ReasonCheckFailed, text.Sentences(f, c.howToRetry()))
		return
	}
	if c.out.FirstWait(effect.Alarm) != nil {
		st.ProgressTime = nil // people have to fix the ports or the network
	}
	if st.TestTime == nil && c.PassesChecks() {
		st.TestTime, st.ProgressTime = c.in.TimestampPtr(), nil
		c.out.RecordEvent(effect.EventChecksPassed, text.Sentences(fmt.Sprintf("Revision %d (%s) is ready in %s", st.RevisionNumber, text.Short(st.Digest), st.Color),
			c.checksPassed()+c.OnAllPodsPhrase(), c.in.IrreversibleWarning()))
	}
}

// PassesChecks reports whether the candidate has passed its checks, and the operator can still connect to it.
//
//guard:i8
func (c *State) PassesChecks() bool {
	return c.out.FirstWait(effect.Alarm) == nil && c.out.ChecksPassNow(effect.StageConnect) && c.Checks.Passed(c.Status.Digest, checklist.BeforeSwitch(c.in.Spec))
}

func (c *State) enforceDeadline() {
	st, limit := c.Status, c.in.Spec.Written.ProgressDeadlineSeconds
	if st == nil || st.Halted != nil || st.TestTime != nil || st.ProgressTime == nil || limit <= 0 {
		return
	}
	if deadline := c.in.DeadlineAfter(st.ProgressTime.Time, limit); !c.in.HasPassed(deadline) {
		c.out.WakeBy(deadline)
		return
	}
	why, next := cmp.Or(c.Checks.Inconclusive(st.Digest), c.unfinishedJob()), c.howToRetry()
	if why == "" && c.in.TroubleSuffix(st.Color) == "" {
		next = retryByAnnotation + fmt.Sprintf(". To see what is wrong: kubectl describe pods -n %s -l %s", c.in.Release.Namespace, c.in.SelectorOf(st.Color))
	}
	c.halt(v1alpha1.ReasonProgressDeadlineExceeded, text.Sentences(fmt.Sprintf(
		"The candidate in %s was not ready and tested%s within %d seconds%s", st.Color, c.OnAllPodsPhrase(), limit, c.in.TroubleOrInitSuffix(st.Color)), why, next))
}

func (c *State) halt(reason, message string) {
	c.Status.ProgressTime = nil
	c.Status.Halted = &v1alpha1.HaltedStatus{Reason: reason, Message: text.Clip(message, 1024), Time: c.in.Timestamp()}
	c.out.RecordWarningEvent(effect.EventReleaseHalted, message)
}

func (c *State) checksPassed() string {
	if n := len(checklist.BeforeSwitch(c.in.Spec)); n > 0 {
		return fmt.Sprintf("All checks before the switch passed (%d)", n)
	}
	return "There are no checks before the switch"
}

// tryAgain says how to continue after a rollback. The operator never promotes the same
// revision again, but another annotation is enough to make a new one.
const tryAgain = "To try again, apply a fixed template, or add an annotation to it"

// howToRetry says how to continue after a candidate was halted before it had any traffic. It has no command
// if the message already has one about a Job.
func (c *State) howToRetry() string {
	for _, k := range c.Checks {
		if k.Digest == c.Status.Digest && k.Job != nil && k.State != v1alpha1.CheckPassed {
			return retryByAnnotation
		}
	}
	return "Apply a fixed template, or retry: " + c.in.AnnotateCommand(v1alpha1.RetryAnnotation+"="+c.Status.Name())
}

const retryByAnnotation = "Apply a fixed template, or retry with the annotation " + v1alpha1.RetryAnnotation
