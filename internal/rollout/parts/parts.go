// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package parts keeps the workers and CronJobs of a Release equal to its active revision. The code calls each of
// them a part. They have no colors, and depend only on status.active. So the same code handles a promotion, a
// rollback and a restart of the operator:
//
//	status.active.digest -> the stored revision -> copies and pinned images -> Deployment or CronJob
//
// Until the first promotion, the CronJobs keep the content that they had before the Release existed, so they
// miss no run.
//
// An old leader could write an outdated template after a switch. So each switch writes its epoch to every part,
// and the late write fails, because it tests for the earlier epoch.
//
// A failing worker causes a rollback only if the rollback would change that worker. Otherwise, a broken queue
// would undo each release of the web Pods.
//
// Stage serving calls Watch to learn whether the workers are healthy. Stage retention adds the writes.
package parts

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
)

// recheckDelay is when the operator looks at a part after a write. A write that changes nothing causes no event.
const recheckDelay = time.Second

// epochBeforePromotion is the epoch that the operator writes to a CronJob until the first promotion.
const epochBeforePromotion = "0"

// State is the state of the workers and CronJobs, with the writes that they need.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// Status is status.parts.
	Status []v1alpha1.PartStatus
	// WorkerReplicas is status.workerReplicas.
	WorkerReplicas map[string]int32
	// Failure says why a part fails the active revision, or is empty.
	Failure string
	// FailedPods are the Pods of that part.
	FailedPods []world.Pod
	// WaitingFor says what the observation waits for, after the words "waiting for". It is empty if all parts are available.
	WaitingFor string
	// MayStillFail is true while a part that the promotion has changed can still fail the revision.
	MayStillFail bool
	// WorkerOutage says which worker does no work, or is empty.
	WorkerOutage string

	// active is status.active. Before the first promotion, keepInitialCronJobs sets a placeholder.
	active *v1alpha1.ActiveStatus
	// activeContent is what the active revision runs, or nil.
	activeContent *revision.Revision
	// previousContent is what a rollback would run, or nil.
	previousContent *revision.Revision
}

// Output returns the writes, events and faults of the parts.
func (s *State) Output() effect.Output { return s.out }

// Watch compares the parts with the active revision.
//
//guard:i19
func Watch(in *world.World, active *v1alpha1.ActiveStatus, previous *v1alpha1.PreviousStatus) State {
	s := State{in: in, out: effect.NewOutput(in), active: active, WorkerReplicas: maps.Clone(in.Release.Status.WorkerReplicas)}
	if active == nil {
		s.keepInitialCronJobs()
		return s
	}
	if previous != nil {
		s.previousContent = in.ContentOf(&previous.RevisionStatus)
	}
	s.activeContent = in.ContentOf(&active.RevisionStatus)
	switch {
	case in.IsUninstalled():
		s.syncParts(nil, in.Parts)
	case s.activeContent != nil:
		s.syncParts(s.activeContent.Parts(), in.Parts)
	default:
		s.reportLostRevision()
	}
	return s
}

// syncParts makes Deployments and CronJobs run the wanted parts, and removes those of the objects that run other parts.
//
//guard:i19
func (s *State) syncParts(wanted []v1alpha1.Workload, objects []world.Part) {
	awaitsRestoredWorker := false
	for i := range wanted {
		status := s.syncPart(&wanted[i])
		s.Status = append(s.Status, status)
		awaitsRestoredWorker = s.isBeingRestored(&wanted[i], status) || awaitsRestoredWorker
	}
	for _, object := range objects {
		isWanted := slices.ContainsFunc(wanted, func(part v1alpha1.Workload) bool { return world.IDOf(part) == object.ID })
		if object.Exists && object.Labeled && !isWanted && !s.in.IsOfCandidate(object.ID) {
			s.removePart(object, awaitsRestoredWorker)
		}
	}
	s.forgetUnneededSizes(wanted)
}

// keepInitialCronJobs runs the CronJobs as they ran before the Release existed, because the operator has suspended their
// sources. It leaves alone the objects from a backup or from an earlier Release.
//
//guard:i19
func (s *State) keepInitialCronJobs() {
	initialDigest := s.in.Release.Status.Arrived
	initial := s.in.StoredRevision(initialDigest)
	if s.in.InitialRevision == nil && initialDigest == "" && len(s.in.SpecProblems) == 0 {
		initial = &revision.Stored{} // no source has run, so the CronJobs of earlier sources end
	}
	if initial == nil || !s.in.Namespace.Passed || s.in.NotInIndex {
		return
	}
	s.active = &v1alpha1.ActiveStatus{CompletionTime: s.in.TimestampPtr()} // it has the epoch 0, and no observation
	s.activeContent = &initial.Revision

	wanted := slices.DeleteFunc(initial.Parts(), func(part v1alpha1.Workload) bool { return !s.mayRunBeforePromotion(part) })
	objects := slices.DeleteFunc(slices.Clone(s.in.Parts), func(object world.Part) bool { return object.Epoch != epochBeforePromotion })
	s.syncParts(wanted, objects)
}

// mayRunBeforePromotion reports whether the operator runs a part of the initial revision in place of its source. The
// operator starts nothing that a policy would refuse without the Release.
//
//guard:i19
func (s *State) mayRunBeforePromotion(part v1alpha1.Workload) bool {
	source := s.in.SourceOfPart(part.Name)
	// The spec can have changed its sources since the operator stored the revision.
	hasSameSource := part.Kind == v1alpha1.PartCronJob && source.CronJob && part.Source == source.Name
	sourceHasRun := source.InitialContent != nil
	if !hasSameSource || !sourceHasRun || !source.PausedByRelease() {
		return false
	}
	object := s.in.Part(world.IDOf(part))
	isFromEarlierRelease := object.UID != "" && object.Epoch != epochBeforePromotion
	return !isFromEarlierRelease && !s.in.OtherWorkloads.Judge(&part.Pod().Spec).Refused()
}

// reportLostRevision leaves the parts as they are, because the content of the active revision is unknown.
//
//guard:i19
func (s *State) reportLostRevision() {
	for _, object := range s.in.Parts {
		if object.Exists && object.Labeled {
			s.Status = append(s.Status, v1alpha1.PartStatus{
				Kind:              object.ID.Kind,
				Name:              object.ID.Name,
				Replicas:          object.Replicas,
				AvailableReplicas: object.Available,
				Suspended:         object.Suspended,
				Message:           "its active content is unknown",
			})
			s.WaitingFor = object.ID.String() + " to get the active revision"
		}
	}
	s.out.Alarm(v1alpha1.ReasonDrifted,
		"Somebody deleted or changed ControllerRevision %s, so the operator cannot deploy the active revision",
		revision.ObjectName(s.in.Release.Name, s.active.Digest)).
		Advise("Apply the manifests of the active revision again, or promote a new revision")
}

// lastStatus returns what the status said about a part before this decision.
func (s *State) lastStatus(id world.PartID) v1alpha1.PartStatus {
	hasID := func(status *v1alpha1.PartStatus) bool { return status.Kind == id.Kind && status.Name == id.Name }
	return ptr.Deref(world.Find(s.in.Release.Status.Parts, hasID), v1alpha1.PartStatus{})
}

// syncPart updates the object of one part of the active revision, and returns the new status of the part.
//
//guard:i19
func (s *State) syncPart(part *v1alpha1.Workload) v1alpha1.PartStatus {
	id := world.IDOf(*part)
	object := s.in.Part(id)
	status := v1alpha1.PartStatus{Kind: part.Kind, Name: part.Name, Replicas: object.Replicas, Suspended: object.Suspended}
	if slices.ContainsFunc(object.Pods, world.Pod.IsServing) { // the status of the Deployment can be late
		status.AvailableReplicas = object.Available
	}

	if object.Foreign {
		s.out.WakeBy(s.in.Now.Add(world.PollInterval))
		s.out.Report(effect.Alarm, effect.ForeignPart(s.in.Release.Namespace, id.ObjectKind(), object.Name))
		status.Message = "another object has its name"
	} else {
		s.updateObject(part, object, &status)
	}
	if part.Kind == v1alpha1.PartWorker && !object.Exists {
		status.Replicas = ptr.Deref(s.desiredReplicas(id), 1)
	}

	// Both calls read status.Written, which updateObject has set.
	s.runOnceIfRequested(part, object, &status)
	s.judgeHealth(part, object, &status)
	if object.LastRunFailed {
		s.out.Warn("The last Job of CronJob %s did not succeed", object.Name).
			Advise("That causes no rollback. Look at its Pods: kubectl get pods -n %s -l %s=%s,%s=%s",
				s.in.Release.Namespace, v1alpha1.ReleaseLabel, s.in.Release.Name, v1alpha1.PartLabel, part.Name)
	}
	status.Message = text.Clip(status.Message, 256)
	return status
}

// updateObject writes what the Deployment or CronJob of a part lacks.
//
// The API server adds defaults to an object, and other admission controllers add more. So the operator cannot compare the
// object with the content that it wants. It compares a fingerprint of two hashes instead. Suppose that it sent content with
// the hash A, and the API server stored content with the hash B:
//
//	wanted  stored  result
//	A       B       The object is up to date. The status has the fingerprint A/B.
//	A       C       Somebody changed the object. The operator restores it, and sends an event.
//	D       B       Another revision is active, or somebody requested a restart. The operator writes D.
//
//guard:i19
func (s *State) updateObject(part *v1alpha1.Workload, object world.Part, status *v1alpha1.PartStatus) {
	id := world.IDOf(*part)
	wanted := s.renderPart(s.activeContent, part)
	if mark := s.newestRestartMark(id, object); mark > 0 {
		metav1.SetMetaDataAnnotation(&wanted.Template.ObjectMeta, v1alpha1.RestartsAnnotation, strconv.FormatInt(mark, 10))
	}
	write := effect.ApplyPart{
		Seen:     effect.SeenPartOf(id, object),
		Epoch:    s.active.Epoch,
		Sent:     hashOf(wanted),
		Replicas: s.desiredReplicas(id),
		Suspend:  s.shouldSuspend(part, object),
	}

	lastFingerprint := s.lastStatus(id).Written
	fingerprint := world.Fingerprint(write.Sent, object.TemplateHash)
	// After a write, the status is one decision behind, and PartWrites has the fingerprint.
	hasWantedContent := fingerprint == lastFingerprint || fingerprint == s.in.PartWrites[id]
	if object.Exists && object.Labeled && !object.Paused && hasWantedContent {
		hasRolledOut := object.StatusIsCurrent && object.Total == object.Updated
		status.Written = fingerprint
		status.UpToDate = part.Kind == v1alpha1.PartCronJob || hasRolledOut
		if changesSettings(write, object) {
			s.out.Do(write)
		}
		return
	}

	hadWantedContent := strings.HasPrefix(lastFingerprint, world.Fingerprint(write.Sent, ""))
	if hadWantedContent {
		s.out.RecordWarningEvent(effect.EventPartRestored, fmt.Sprintf(
			"Somebody changed or deleted %s %s. The operator restores it",
			id.ObjectKind(), v1alpha1.PartName(s.in.Release.Name, part.Name)))
	}
	switch {
	case object.IsTerminating():
		status.Message = "Kubernetes is deleting its " + id.ObjectKind()
	case !s.in.CopiesAreUsable(copiesOf(wanted, s.activeContent.Config)):
		status.Message = "a copy of a ConfigMap or Secret is missing"
	case s.awaitsOldPods(part):
		status.Message = "the old Pods of Deployment " + part.Source + " still run"
	default:
		write.Content = wanted
		write.Metadata = s.metadataFor(part.Name)
		s.out.Do(write)
		if s.in.RefusedWrite == "" {
			s.out.WakeBy(s.in.Now.Add(recheckDelay))
		}
	}
}

// changesSettings reports whether a write without content would change an object: its annotations, suspension or replicas.
//
//guard:i19
func changesSettings(write effect.ApplyPart, object world.Part) bool {
	changesAnnotations := object.Epoch != strconv.FormatInt(write.Epoch, 10) || object.Hash != write.Sent
	changesReplicas := write.Replicas != nil && *write.Replicas != object.Replicas
	return changesAnnotations || object.Suspended != write.Suspend || changesReplicas
}

// awaitsOldPods reports whether a worker must not run beside the Pods that its source had before the Release. Only its
// start waits. Otherwise anybody could keep a running worker at its content, by giving the source a ReplicaSet that never ends.
//
//guard:i19
func (s *State) awaitsOldPods(part *v1alpha1.Workload) bool {
	return usesRecreate(part) && !s.in.Part(world.IDOf(*part)).Exists && s.in.OldPodsRemain(part)
}

// renderPart returns what a part runs in a revision. Its Pods get no label of the revision, so that an unchanged worker
// keeps them.
//
//guard:i19
func (s *State) renderPart(of *revision.Revision, part *v1alpha1.Workload) *v1alpha1.Workload {
	rendered := of.Render(part)
	rendered.Source = "" // another source with the same content changes nothing
	partLabels := map[string]string{v1alpha1.ReleaseLabel: s.in.Release.Name, v1alpha1.PartLabel: part.Name}
	pod := rendered.Pod()
	pod.Labels = labels.Merge(pod.Labels, partLabels)
	if rendered.Kind == v1alpha1.PartCronJob {
		rendered.CronJob.JobTemplate.Labels = labels.Merge(rendered.CronJob.JobTemplate.Labels, partLabels)
		rendered.CronJob.Suspend = nil
	} else {
		pod.Labels[v1alpha1.ContentLabel] = hashOf(&v1alpha1.Workload{Template: *pod})
	}
	return rendered
}

// hashOf cannot fail, because the content has a digest, and the operator only adds names to it.
func hashOf(content *v1alpha1.Workload) string {
	sum, _ := digest.PartHash(*content)
	return sum
}

// copiesOf returns those copies of a revision that a rendered part uses.
func copiesOf(rendered *v1alpha1.Workload, config []v1alpha1.ConfigCopy) []v1alpha1.ConfigCopy {
	used := configcopy.Sources(*rendered.Pod())
	return slices.DeleteFunc(slices.Clone(config), func(c v1alpha1.ConfigCopy) bool {
		return !slices.ContainsFunc(used, func(ref configcopy.Source) bool { return ref.Kind == c.Kind && ref.Name == c.Copy })
	})
}

// desiredReplicas returns the size of a worker in the newest spec, because it needs no approval. Nil leaves it to an autoscaler.
// If the spec has no size for a worker that a rollback restores, the worker starts with the size that it had.
func (s *State) desiredReplicas(id world.PartID) *int32 {
	if worker := s.in.Spec.Workload(id.Kind, id.Name); worker != nil && worker.Replicas != nil {
		if s.in.DefersReplicas(s.active, id.Name) {
			return new(max(*worker.Replicas, s.in.Part(id).Replicas))
		}
		return worker.Replicas
	}
	if former, isKnown := s.WorkerReplicas[id.Name]; isKnown && !s.in.Part(id).Exists {
		return &former
	}
	return nil
}

// shouldSuspend reports whether a CronJob should start no Jobs. If the newest spec does not describe it, it stays as it is.
func (s *State) shouldSuspend(part *v1alpha1.Workload, object world.Part) bool {
	if part.Kind != v1alpha1.PartCronJob {
		return false
	}
	if part.CronJob.ConcurrencyPolicy != batchv1.AllowConcurrent && s.in.SourceOfPart(part.Name).HasJob {
		return true // Kubernetes does not count the last Job of the source, and starts a missed run afterwards
	}
	if cronJob := s.in.Spec.Workload(part.Kind, part.Name); cronJob != nil && cronJob.Suspend != nil {
		return *cronJob.Suspend
	}
	return object.Suspended && object.Hash != "" // without a hash, the operator was about to remove it
}

// removePart deletes a part that the active revision does not have. The deletion of a CronJob would end its Jobs. So
// the operator first suspends a CronJob, and waits for its Jobs.
//
//guard:i19
func (s *State) removePart(object world.Part, awaitsRestoredWorker bool) {
	status := v1alpha1.PartStatus{
		Kind:      object.ID.Kind,
		Name:      object.ID.Name,
		Suspended: object.Suspended,
		Message:   "the active revision no longer has it",
	}
	isWorker := object.ID.Kind == v1alpha1.PartWorker
	if isWorker {
		s.rememberSize(object)
	}
	staysWithOldEpoch := object.HasJob && object.Epoch != strconv.FormatInt(s.active.Epoch, 10)
	switch {
	case object.ID.Kind == v1alpha1.PartCronJob && (!object.Suspended || staysWithOldEpoch):
		s.out.Do(effect.ApplyPart{Seen: effect.SeenPartOf(object.ID, object), Epoch: s.active.Epoch, Suspend: true})
	case object.HasJob:
		status.Message += ", and the operator deletes it when its Jobs have finished"
	case isWorker && awaitsRestoredWorker && !usesRecreate(&object.Content):
		status.Message += ", and the operator deletes it when the restored workers are available"
	default:
		s.out.Do(effect.DeletePart(object))
	}
	s.Status = append(s.Status, status)
}
