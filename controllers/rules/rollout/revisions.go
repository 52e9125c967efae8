// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	corev1 "k8s.io/api/core/v1"
)

// defaultRevisions is spec.revisionHistoryLimit when it is not set.
const defaultRevisions = 5

// RevisionRecord is a promoted revision with the template of its Deployment. This is all that a
// rollback needs to deploy it again.
type RevisionRecord struct {
	Content  v1alpha1.Content       `json:"content"`
	Template corev1.PodTemplateSpec `json:"template"`
}

// StoredRecord is a record as read from its ControllerRevision.
type StoredRecord struct {
	Name, UID string
	// Hash of its data. Empty when the data cannot be read.
	Hash string
	RevisionRecord
}

// RecordName is the name of a record. It contains the hash, because records never change.
func RecordName(release, hash string) string {
	return release + "-" + strings.TrimPrefix(hash, "sha256:")[:16]
}

// Record of an earlier revision. It is nil if the record is gone or was changed.
//
//guard:i1
func (s *World) Record(k v1alpha1.PastRevision) *RevisionRecord {
	for i := range s.Records {
		if r := &s.Records[i]; r.Name == k.Revision && r.Hash == k.Hash && r.Hash != "" {
			return &r.RevisionRecord
		}
	}
	return nil
}

// keepRevisions records promoted revisions, so that people can roll back to them later. The
// status stores the hash of each record first. So nobody else can create a record that a
// rollback would use. Old revisions leave the history with a promotion alone: nobody approves
// spec.revisionHistoryLimit, so a lower limit must not take a rollback target away.
//
//guard:i1
func (a *serving) keepRevisions() {
	now, limit := a.active, int(orDefault(a.spec().RevisionHistoryLimit, defaultRevisions))
	if now == nil {
		return
	}
	if now.Failed == "" && limit > 0 && !a.traffic.busy() {
		a.keepRevision(now)
	}
	sw, others := a.traffic.landed, 0
	a.revisions = slices.DeleteFunc(a.revisions, func(k v1alpha1.PastRevision) bool {
		if k.Digest == now.Digest {
			return now.Failed != ""
		}
		others++
		return sw != nil && sw.Reason.Promotes() && others > max(limit, 1) // the previous revision stays
	})
}

// withoutMarks removes the annotations that the operator writes for one Deployment.
func withoutMarks(template *corev1.PodTemplateSpec) {
	delete(template.Annotations, v1alpha1.RestartsAnnotation)
	delete(template.Annotations, v1alpha1.WrittenAnnotation)
}

// keepRevision records the active revision while its Deployment is unchanged, and again if
// somebody deletes the record.
//
//guard:i2
func (a *serving) keepRevision(now *v1alpha1.ActiveStatus) {
	i := slices.IndexFunc(a.revisions, func(k v1alpha1.PastRevision) bool { return k.Digest == now.Digest })
	if !a.unchanged(now.Content) || i >= 0 && a.Record(a.revisions[i]) != nil {
		return
	}
	w := a.Workload(now.Color)
	record := RevisionRecord{Content: *now.Content.DeepCopy(), Template: *w.Template.DeepCopy()}
	record.Content.Restart = nil // a restart belongs to the current Pods, not to the revision
	withoutMarks(&record.Template)
	hash, err := digest.RecordHash(record.Content, record.Template)
	if err != nil {
		return // it has no canonical form, so it had no digest either
	}
	if i < 0 {
		a.revisions = slices.Insert(a.revisions, 0, v1alpha1.PastRevision{Digest: now.Digest, Epoch: now.Epoch, StartTime: now.StartTime})
		i = 0
	}
	k := &a.revisions[i]
	k.Hash, k.Revision = hash, RecordName(a.Release.Name, hash)
	a.traffic.later.do(CreateRecord{Name: k.Revision, RevisionRecord: record})
}

// freeTarget is the only revision of the history that a rollback can restore: the one that the last promotion
// replaced. It is nil if there is none.
//
//guard:i1
func (a *serving) freeTarget() *v1alpha1.PastRevision {
	for i := range a.revisions {
		if a.active != nil && a.revisions[i].Digest == a.active.Replaced {
			return &a.revisions[i]
		}
	}
	return nil
}

// requestedRevision is the free target if somebody requests a rollback to it, and who requests it.
// rollbackRequested handles a request without a target while the Deployment of the previous revision is unchanged.
//
//guard:i1
func (a *serving) requestedRevision() (k *v1alpha1.PastRevision, by string) {
	if k = a.freeTarget(); k == nil {
		return nil, ""
	}
	st := v1alpha1.ReleaseStatus{Active: a.active}
	by = a.requester(v1alpha1.RollbackAnnotation, st.RollbackRequestTo(*k))
	if by == "" && (a.previous == nil || !a.unchanged(a.previous.Content)) {
		by = a.requester(v1alpha1.RollbackAnnotation, a.active.RollbackRequest())
	}
	if by == "" {
		return nil, ""
	}
	return k, by
}

// restoreOnRequest deploys an earlier revision to the idle color on request, and moves traffic
// there once all its Pods are available. This needs no votes, because the revision was approved
// before. Until then, nothing else may use the idle color.
//
//guard:i1
func (a *serving) restoreOnRequest() {
	k, by := a.requestedRevision()
	if k == nil || a.traffic.busy() {
		return
	}
	hindrance := func(why string) {
		a.alarm(v1alpha1.ReasonRollbackImpossible, fmt.Sprintf("The operator cannot roll back to %s, as %s requested, because %s",
			short(k.Digest), by, why))
	}
	record, w := a.Record(*k), a.Workload(a.active.Color.Other())
	switch {
	case a.previous != nil && a.previous.Digest == k.Digest && a.rollbackTarget() != nil:
		a.startRollback(a.previous.Content, by+" requested a rollback", by)
	case record == nil:
		hindrance(fmt.Sprintf("somebody deleted or changed ControllerRevision %s. %s", k.Revision, a.withdrawRollback()))
	case w.Foreign:
		hindrance(fmt.Sprintf("Deployment %s does not belong to this Release. %s", w.Name, a.withdrawRollback()))
	default:
		a.restoring = k
		a.restore(*record, by, hindrance)
	}
}

// restore takes the next step to deploy an earlier revision to the idle color.
//
//guard:i1
func (a *serving) restore(record RevisionRecord, by string, hindrance func(string)) {
	to := record.Content
	to.Color = a.active.Color.Other()
	w, own := a.Workload(to.Color), a.ownWrite(to.Color)
	written := own != nil && own.Sent == to.TemplateHash && w.Revision == to.Revision
	if written && own.LostDigest == "" {
		to.TemplateHash = own.Stored // other admission controllers may have changed it
	}
	switch {
	case !a.traffic.fenced() || a.traffic.lateSwitch() || a.traffic.justLeft(to.Color) || a.serves(to.Color) || w.leaving():
		return
	case !a.restoreConfig(to.Config):
		hindrance("a copy of a ConfigMap or Secret is gone, and the original has changed. Restore the original, or withdraw the request: " + a.annotate(v1alpha1.RollbackAnnotation+"-"))
		return
	case !a.copied(to.Config):
		return
	case written && own.LostDigest != "" && !a.due(own.Time.Add(rewriteDelay)):
		hindrance(fmt.Sprintf("another admission controller removes the digest from the image of container %s. Ask the platform team to fix that rule", own.LostDigest))
		return
	case !w.Exists || w.Revision != to.Revision || w.TemplateHash != to.TemplateHash || w.Restarts != 0:
		if f := a.previous; f != nil && f.Color == to.Color {
			a.previous = nil
		}
		a.do(ApplyDeployment{
			Color: to.Color, Generation: w.Generation, Revision: to.Revision, Replicas: a.replicas(), Template: &record.Template, EndOld: true,
			MinReadySeconds: to.MinReadySeconds, ProgressDeadlineSeconds: to.ProgressDeadlineSeconds,
		})
		return
	}
	if w.Replicas != a.replicas() {
		a.scale(to.Color, a.replicas())
	}
	enough := max(1, a.liveReady()) // and not spec.replicas, which anybody can increase
	if a.endOthers(w, enough) || !w.Complete(enough) {
		if cause := a.because(to.Color); cause != "" {
			hindrance("its Pods do not start" + cause)
		}
		return
	}
	a.traffic.enters = to.Color
	a.startRollback(to, by+" requested a rollback", by)
}

// rewriteDelay is the time before the operator writes a template again that admission made unusable.
const rewriteDelay = time.Minute

// lastTime is how long a rollback waits for a Pod to end that runs something else.
const lastTime = 30 * time.Second

// endOthers reports whether Pods in the color of a rollback still run something else. Their template says
// how long they may take to end, and a candidate needs no approval before its Pods start. So after 30
// seconds, the operator deletes them without waiting for their nodes. They then get no more traffic, and do
// not use up a quota.
//
//guard:i1
func (a *serving) endOthers(w Workload, enough int32) (wait bool) {
	for _, pod := range w.strangers() {
		if pod.Ended {
			continue
		}
		wait = true
		late := pod.Terminating && a.due(pod.DeletionTime.Add(lastTime))
		if late || !pod.Terminating && w.Complete(enough) {
			a.do(DeletePod{Name: pod.Name, UID: pod.UID, Now: late})
		}
	}
	return wait
}

// serves reports whether a Service of the active revision can still reach Pods of a color. Others must not
// stop a rollback, because anybody can create them.
func (a *serving) serves(c v1alpha1.Color) bool {
	return slices.ContainsFunc(a.Services, func(svc Service) bool {
		return svc.Owner == a.Release.Name && a.active.Routes(svc.Name) && a.reaches(&svc, c)
	})
}

// liveReady is the number of ready Pods of the active revision.
func (a *serving) liveReady() int32 {
	if a.active == nil {
		return 0
	}
	w := a.Workload(a.active.Color)
	return min(w.Ready, w.Replicas)
}

// restoreConfig creates the missing copies of ConfigMaps and Secrets for an earlier revision.
// It returns false if that is impossible, because the original has changed.
//
//guard:i1
func (a *serving) restoreConfig(config []v1alpha1.ConfigCopy) bool {
	for _, c := range config {
		have := a.copyOf(c)
		if a.copyUsable(c) || have != nil && (have.Unread || have.Unused && have.Hash == c.Hash) {
			continue
		}
		if have != nil && have.Foreign || !slices.Contains(a.Config.Wanted, c) {
			return false
		}
	}
	a.copyConfig(config)
	return true
}
