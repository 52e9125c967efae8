// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package upkeep is the stage for the objects that revisions need or leave behind: copies of ConfigMaps and
// Secrets, ControllerRevisions, Jobs and old votes. Deleting a Release must not end its traffic, so the stage
// also hands the running application over to its Services.
//
//	Plan     restores what the revisions in the status need, and deletes the rest
//	Remove   cleans up after a deleted Release, and makes its Services the owners of the application
//	Reclaim  takes the application from its Services, if somebody creates the Release again
package upkeep

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/candidate"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/gate"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// State has the writes that neither move traffic nor change the template of a Deployment.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// outdated are the Secrets with other values than the active revision uses.
	outdated []string
	// SwitchRequest is the switch that a deletion waits for, or nil.
	SwitchRequest *effect.SwitchRequest

	traffic   traffic.State
	serving   serving.State
	candidate candidate.State
}

func recorded(in *world.World, flow traffic.State, active serving.State, cand candidate.State) State {
	return State{in: in, out: effect.NewOutput(in), traffic: flow, serving: active, candidate: cand, outdated: in.Release.Status.OutdatedSecrets}
}

// Output returns the writes, events and faults that this stage has decided so far.
func (u *State) Output() effect.Output { return u.out }

// FillStatus sets the fields of the status that this stage owns.
func (u *State) FillStatus(st *v1alpha1.ReleaseStatus) {
	st.OutdatedSecrets = u.outdated
}

// Plan restores what the recorded revisions need, and deletes what none of them needs.
func Plan(in *world.World, flow traffic.State, active serving.State, cand candidate.State, ruling gate.State) State {
	u := recorded(in, flow, active, cand)
	var st v1alpha1.ReleaseStatus
	flow.FillStatus(&st)
	active.FillStatus(&st)
	cand.FillStatus(&st)
	ruling.FillStatus(&st)
	if u.in.RefusedWrite != "" {
		u.out.Alarm(v1alpha1.ReasonWriteRefused, "The API server refuses a write of the operator").Advise("%s", u.in.RefusedWrite)
	}
	for _, r := range u.running() {
		u.keepCopies(r)
	}
	u.rotate()
	u.reportSecrets()
	u.restartIdle()
	u.deleteOutdatedPods()
	u.collect(&st)
	u.deleteJobs()
	u.deleteRevisions(st.Digests()...)
	u.sweep(&st, ruling.BreakGlass)
	u.keepParts()

	u.warnOfSelectors()
	return u
}

// warnOfSelectors names objects that a team wrote for one Deployment, and that now select both colors.
func (u *State) warnOfSelectors() {
	if u.in.SharedBudget != "" {
		u.out.Warn("PodDisruptionBudget %s counts the Pods of both colors, so a drain can evict too many active Pods", u.in.SharedBudget).
			Advise("Give it a whole number in maxUnavailable instead, such as 1")
	}
	switch a := u.in.Autoscaler; {
	case a.Name == "":
		return
	case a.ScalesReleaseWithoutReplicas:
		u.out.Warn("HorizontalPodAutoscaler %s cannot read the scale of the Release, because spec.replicas is unset", a.Name).
			Advise("Set it once: kubectl scale release %s -n %s --replicas=%d", u.in.Release.Name, u.in.Release.Namespace, u.in.Replicas())
	case a.Ignored:
		u.out.Warn("HorizontalPodAutoscaler %s has no effect, because the Release has its own spec.replicas", a.Name).
			Advise("Remove that field, or make Release %s its scaleTargetRef", u.in.Release.Name)
	default:
		u.out.Warn("HorizontalPodAutoscaler %s measures the Pods of both colors, so it can choose a wrong size while both run", a.Name).
			Advise("Set spec.replicas in the Release, and make Release %s its scaleTargetRef", u.in.Release.Name)
	}
	u.out.WakeBy(u.in.Now.Add(world.AutoscalerInterval)) // no watch reports its fix
}

// deleteOutdatedPods deletes Pods of the active and the previous revision that run something else. Somebody changed or
// created them while an admission policy was missing. A backup can also have a Pod without its ReplicaSet, for which
// the candidate would wait forever.
func (u *State) deleteOutdatedPods() {
	for _, r := range u.running() {
		u.deleteOutdatedPod(r)
	}
	if c := u.candidate.Status; u.serving.Previous == nil && u.candidate.MayChangeIdleColor() && u.in.Deployment(c.Color).OutdatedPod(world.Pod.HasNoOwner) != nil {
		u.deleteOutdatedPod(v1alpha1.RevisionStatus{Color: c.Color, TemplateHash: c.TemplateHash})
	}
}

// deleteOutdatedPod deletes one Pod. If that is ready, it may be all that serves, so the others have to be
// ready as well.
//
//guard:i1
func (u *State) deleteOutdatedPod(content v1alpha1.RevisionStatus) {
	w := u.in.Deployment(content.Color)
	if !u.in.DeploymentIsUnchanged(content) || w.Paused || !w.StatusIsCurrent || w.Total != w.Updated {
		return // the Deployment itself is about to replace Pods
	}
	pod := w.OutdatedPod(func(pod world.Pod) bool {
		return !pod.Terminating && !pod.Ended && (!pod.Ready || w.Ready >= w.Replicas)
	})
	if pod == nil {
		return
	}
	u.out.Delete(effect.Pod, pod.Name, pod.UID, "this Pod does not run the revision of its color")
	u.out.RecordWarningEvent(effect.EventPodDeleted, fmt.Sprintf("Pod %s did not run the revision and the images of Deployment %s. The operator deletes it", pod.Name, w.Name))
}

// running returns the active and the previous revision, as far as they exist.
func (u *State) running() (all []v1alpha1.RevisionStatus) {
	if a := u.serving.Active; a != nil {
		all = append(all, a.RevisionStatus)
	}
	if previous := u.serving.Previous; previous != nil {
		all = append(all, previous.RevisionStatus)
	}
	return all
}

// keepCopies restores changed or deleted copies of a revision. It reports a copy that it cannot restore, because the
// original has changed.
func (u *State) keepCopies(content v1alpha1.RevisionStatus) {
	for _, c := range content.Config {
		have := u.in.CopyOf(c)
		switch {
		case u.in.CopyIsUsable(c) || have != nil && have.Unread:
		case have != nil && have.Unused && have.Hash == c.Hash:
			u.out.EnsureConfigCopies([]v1alpha1.ConfigCopy{c})
		case slices.Contains(u.in.Config.Wanted, c) && (have == nil || !have.Foreign):
			u.out.EnsureConfigCopies([]v1alpha1.ConfigCopy{c})
			u.out.RecordWarningEvent(effect.EventConfigRestored, fmt.Sprintf(
				"Somebody changed or deleted %s %s, the copy of %s for %s. The operator restores it", c.Kind, c.Copy, c.Name, content.Color))
		default:
			harm := "a rollback to it can fail. Restore the original"
			if a := u.serving.Active; a != nil && a.Color == content.Color {
				harm = "new Pods cannot start. Promote a new revision, or restore the original"
			}
			u.out.Alarm(v1alpha1.ReasonDrifted, "Somebody changed or deleted %s %s, the copy of %s for %s", c.Kind, c.Copy, c.Name, content.Color).
				Advise("The original has changed too, so %s", harm)
		}
	}
}

// collect deletes copies that no recorded revision and no Deployment uses. It marks them as
// unused first, so that a slow process cannot delete a copy that is needed again.
//
//guard:i2
func (u *State) collect(st *v1alpha1.ReleaseStatus) {
	if u.candidate.UnfinishedStep("") != nil { // it may use the copies of a candidate that is gone
		return
	}
	used := u.in.NeededCopies(st).Insert(u.in.References(v1alpha1.Blue, v1alpha1.Green)...).Insert(u.in.PartCopies...)
	for _, have := range u.in.Config.Copies {
		switch {
		case have.Foreign || used.Has(have.ConfigRef):
		case have.Unused:
			u.out.Do(effect.Delete{Ref: effect.CopyRef(have), Because: "no revision uses this copy"})
		default:
			u.out.Do(effect.MarkConfig{ConfigRef: have.ConfigRef, ResourceVersion: have.ResourceVersion, Unused: true})
		}
	}
}

// deleteJobs deletes Jobs that nobody needs: those of old revisions, earlier runs, and running Jobs of
// a halted candidate.
//
//guard:i8
func (u *State) deleteJobs() {
	for _, job := range u.in.Jobs {
		switch {
		case job.Foreign || job.Terminating:
		case job.Step != "":
			u.deleteStep(&job)
		case !u.keepsJob(job):
			u.out.Delete(effect.Job, job.Name, job.UID, "the Release no longer needs the Job of this check")
		}
	}
}

//guard:i8
func (u *State) keepsJob(job world.Job) bool {
	if u.in.IsDeleting() {
		return false
	}
	check := cmp.Or(u.candidate.Checks.OfJob(job), u.serving.Checks.OfJob(job))
	if job.SidecarStillRuns && job.Succeeded && (check == nil || check.State == v1alpha1.CheckPassed) {
		return false // Kubernetes would let it run until its deadline, and then call it failed
	}
	if a := u.serving.Active; a != nil && a.Digest == job.Digest {
		return job.Done || u.serving.IsObserving() && u.serving.Checks.OfJob(job) != nil && check.State != v1alpha1.CheckFailed
	}
	if back := u.candidate.RolledBack; back != nil && back.Digest == job.Digest && job.TestFailed {
		return true // its logs explain the rollback
	}
	if job.Suspended && !u.candidate.MayContinue() {
		return false // nothing would start it, and the operator creates it again when the candidate continues
	}
	c := u.candidate.Status
	if c == nil || c.Digest == "" || c.Digest != job.Digest || c.Halted != nil && !job.Done {
		return false
	}
	return u.candidate.Checks.OfJob(job) != nil
}

// deleteRevisions deletes the ControllerRevisions that store none of some digests. Those of a backup stay until the
// Release has an active revision, because a restore may need one.
//
//guard:i1
func (u *State) deleteRevisions(keep ...string) {
	fromBackup := u.in.IsFromBackup(v1alpha1.Blue) || u.in.IsFromBackup(v1alpha1.Green)
	for _, o := range u.in.Revisions {
		kept := slices.ContainsFunc(keep, func(digest string) bool { return o.Name == revision.ObjectName(u.in.Release.Name, digest) })
		if o.Invalid || !kept && (!o.Restored && !fromBackup || u.serving.Active != nil) {
			u.out.Delete(effect.ControllerRevision, o.Name, o.UID, "the status does not name this revision, or its data is invalid")
		}
	}
}

// When this many slots are taken, the operator frees those without an effect. A quarter of the slots
// is still free then, so that people can vote meanwhile.
const (
	voteSlots       = 24
	breakGlassSlots = 6
)

// sweep frees slots when few are left. Until then, withdrawn votes and votes on earlier revisions
// stay as a record. use is the valid break-glass request, or nil.
func (u *State) sweep(st *v1alpha1.ReleaseStatus, use *approval.BreakGlassRequest) {
	if u.traffic.IsSwitching() {
		return
	}
	keys := u.spentSlots(v1alpha1.ReceiptPrefix, voteSlots, approval.VoteDigests(st), v1alpha1.VotePrefix, v1alpha1.CommentPrefix)
	ids := approval.ReviewIDs(st)
	if use != nil { // the review of its steps also counts for its switch
		ids = append(ids, use.ID)
	}
	keys = append(keys, u.spentSlots(v1alpha1.BreakGlassReceiptPrefix, breakGlassSlots, approval.BreakGlassDigests(st), v1alpha1.BreakGlassPrefix)...)
	keys = append(keys, u.spentSlots(v1alpha1.ReviewReceiptPrefix, breakGlassSlots, ids, v1alpha1.ReviewPrefix)...)
	if len(keys) > 0 {
		u.out.Do(effect.RemoveAnnotations{Annotations: keys})
	}
}

// spentSlots are the annotations of slots without an effect, if at least limit slots are taken.
func (u *State) spentSlots(receipts string, limit int, contents []string, beside ...string) (keys []string) {
	annotations := u.in.Release.Annotations
	taken := 0
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		slot, is := strings.CutPrefix(key, receipts)
		if !is {
			continue
		}
		taken++
		if !approval.IsObsoleteReceipt(annotations[key], contents...) {
			continue
		}
		keys = append(keys, key)
		for _, prefix := range beside {
			if _, has := annotations[prefix+slot]; has {
				keys = append(keys, prefix+slot)
			}
		}
	}
	restored := u.traffic.Switch != nil && u.traffic.Switch.Reason == v1alpha1.SwitchRestore // votes from a backup are no record of this Release
	if taken < limit && !restored {
		return nil
	}
	return keys
}
