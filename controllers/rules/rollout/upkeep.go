// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

// upkeep is the stage for everything that neither moves traffic nor changes a Deployment: copies of
// ConfigMaps and Secrets, records, Jobs, disruption budgets and old annotations.
type upkeep struct {
	stage
	traffic   *traffic
	serving   *serving
	candidate *candidate
	budgets   []v1alpha1.BudgetStatus
}

// maintain works on the new status of the other stages.
func (u *upkeep) maintain(st v1alpha1.ReleaseStatus) {
	if u.Refused != "" {
		u.alarm(v1alpha1.ReasonWriteRefused, "The API server refuses a write of the operator. "+u.Refused)
	}
	u.keepConfig()
	u.deleteOtherPods()
	u.collect()
	u.deleteJobs()
	u.deleteRecords()
	u.sweep(&st)
	u.keepBudgets()
}

// deleteOtherPods deletes Pods of the active and the previous revision that run something else. The
// admission policies prevent such Pods, so somebody changed or created them while a policy was missing.
func (u *upkeep) deleteOtherPods() {
	if a := u.serving.active; a != nil {
		u.deleteOtherPod(a.Content)
	}
	if f := u.serving.previous; f != nil {
		u.deleteOtherPod(f.Content)
	}
}

// deleteOtherPod deletes one Pod. If that is ready, it may be all that serves, so the others have to be
// ready as well.
//
//guard:i1
func (u *upkeep) deleteOtherPod(content v1alpha1.Content) {
	w := u.Workload(content.Color)
	if !u.unchanged(content) || w.Paused || !w.Settled || w.Total != w.Updated {
		return // the Deployment itself is about to replace Pods
	}
	pod := w.otherPod(func(pod Pod) bool { return !pod.Terminating && !pod.Ended && (!pod.Ready || w.Ready >= w.Replicas) })
	if pod == nil {
		return
	}
	u.do(DeletePod{Name: pod.Name, UID: pod.UID})
	u.note(true, NoticePodDeleted, fmt.Sprintf("Pod %s did not run the revision and the images of Deployment %s. The operator deletes it", pod.Name, w.Name))
}

// keepConfig restores changed or deleted copies of the active and the previous revision. It
// reports a copy that it cannot restore, because the original has changed.
func (u *upkeep) keepConfig() {
	if a := u.serving.active; a != nil {
		u.keepCopies(&a.Content, "new Pods cannot start. Promote a new revision, or restore the original")
	}
	if f := u.serving.previous; f != nil {
		u.keepCopies(&f.Content, "a rollback to it can fail. Restore the original")
	}
}

func (u *upkeep) keepCopies(content *v1alpha1.Content, harm string) {
	for _, c := range content.Config {
		have := u.copyOf(c)
		switch {
		case u.copyUsable(c) || have != nil && have.Unread:
		case have != nil && have.Unused && have.Hash == c.Hash:
			u.copyConfig([]v1alpha1.ConfigCopy{c})
		case slices.Contains(u.Config.Wanted, c) && (have == nil || !have.Foreign):
			u.copyConfig([]v1alpha1.ConfigCopy{c})
			u.note(true, NoticeConfigRestored, fmt.Sprintf(
				"Somebody changed or deleted %s %s, the copy of %s for %s. The operator restores it", c.Kind, c.Copy, c.Name, content.Color))
		default:
			u.alarm(v1alpha1.ReasonConfigLost, fmt.Sprintf(
				"Somebody changed or deleted %s %s, the copy of %s for %s. The original has changed too, so %s",
				c.Kind, c.Copy, c.Name, content.Color, harm))
		}
	}
}

// collect deletes copies that no recorded revision and no Deployment uses. It marks them as
// unused first, so that a slow process cannot delete a copy that is needed again.
//
//guard:i2
func (u *upkeep) collect() {
	used := u.references(v1alpha1.Blue, v1alpha1.Green)
	contents := [][]v1alpha1.ConfigCopy{u.Config.Wanted, u.AdoptedDeployment.Config}
	if a := u.serving.active; a != nil {
		contents = append(contents, a.Config)
	}
	if f := u.serving.previous; f != nil {
		contents = append(contents, f.Config)
	}
	if c := u.candidate.status; c != nil {
		contents = append(contents, c.Config)
	}
	if sw := u.traffic.inFlight(); sw != nil {
		contents = append(contents, sw.To.Config)
	}
	for _, k := range u.serving.revisions {
		if record := u.Record(k); record != nil {
			contents = append(contents, record.Content.Config)
		}
	}
	for _, c := range slices.Concat(contents...) {
		used = append(used, v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Copy})
	}
	for _, have := range u.Config.Copies {
		switch {
		case have.Foreign || slices.Contains(used, have.ConfigRef):
		case have.Unused:
			u.do(DeleteConfig{have.ConfigRef, have.UID, have.ResourceVersion})
		default:
			u.do(MarkConfig{have.ConfigRef, have.ResourceVersion, true})
		}
	}
}

// deleteJobs deletes Jobs that nobody needs: those of old revisions, earlier runs, and running Jobs of
// a halted candidate.
//
//guard:i8
func (u *upkeep) deleteJobs() {
	for _, job := range u.Jobs {
		if !job.Foreign && !job.Leaving && !u.keepsJob(job) {
			u.do(DeleteJob{Name: job.Name, UID: job.UID})
		}
	}
}

//guard:i8
func (u *upkeep) keepsJob(job Job) bool {
	if u.Release.DeletionTimestamp != nil {
		return false
	}
	if a := u.serving.active; a != nil && a.Digest == job.Digest {
		return job.Done
	}
	c := u.candidate.status
	if c == nil || c.Digest == "" || c.Digest != job.Digest || c.Halted != nil && !job.Done {
		return false
	}
	return slices.ContainsFunc(u.candidate.checks, func(k v1alpha1.CheckStatus) bool {
		return k.Digest == job.Digest && k.Job != nil && k.Job.Name == job.Name && (k.Job.UID == "" || k.Job.UID == job.UID)
	})
}

// deleteRecords deletes the records that are not in the revision history.
//
//guard:i1
func (u *upkeep) deleteRecords() {
	for _, r := range u.Records {
		listed := slices.ContainsFunc(u.serving.revisions, func(k v1alpha1.PastRevision) bool { return k.Revision == r.Name })
		if !listed || u.Release.DeletionTimestamp != nil {
			u.do(DeleteRecord{Name: r.Name, UID: r.UID})
		}
	}
}

// When this many slots are taken, the operator frees those without an effect. A quarter of the slots
// is still free then, so that people can vote meanwhile.
const (
	voteSlots      = 24
	emergencySlots = 6
)

// sweep frees slots when few are left. Until then, withdrawn votes and votes on earlier revisions
// stay as a record.
func (u *upkeep) sweep(st *v1alpha1.ReleaseStatus) {
	if u.traffic.busy() {
		return
	}
	keys := u.spentSlots(v1alpha1.ReceiptPrefix, voteSlots, approval.VoteDigests(st), v1alpha1.VotePrefix, v1alpha1.CommentPrefix)
	emergencies := approval.BreakGlassDigests(st)
	keys = append(keys, u.spentSlots(v1alpha1.BreakGlassReceiptPrefix, emergencySlots, emergencies, v1alpha1.BreakGlassPrefix)...)
	keys = append(keys, u.spentSlots(v1alpha1.ReviewReceiptPrefix, emergencySlots, emergencies, v1alpha1.ReviewPrefix)...)
	if len(keys) > 0 {
		u.do(RemoveAnnotations{Annotations: keys})
	}
}

// spentSlots are the annotations of slots without an effect, if at least limit slots are taken.
func (s *World) spentSlots(receipts string, limit int, contents []string, beside ...string) (keys []string) {
	annotations := s.Release.Annotations
	taken := 0
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		slot, is := strings.CutPrefix(key, receipts)
		if !is {
			continue
		}
		taken++
		if !approval.Spent(annotations[key], contents...) {
			continue
		}
		keys = append(keys, key)
		for _, prefix := range beside {
			if _, has := annotations[prefix+slot]; has {
				keys = append(keys, prefix+slot)
			}
		}
	}
	if taken < limit {
		return nil
	}
	return keys
}
