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
// Stage serving calls Watch to learn whether the workers are healthy. Stage upkeep adds the writes.
package parts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
)

// recheckDelay is when the operator looks at a part after a write. A write that changes nothing causes no event.
const recheckDelay = time.Second

// State is the state of the workers and CronJobs, with the writes that they need.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// Status is status.parts.
	Status []v1alpha1.PartStatus
	// Failure says why a part fails the active revision, or is empty.
	Failure string
	// WaitingFor says what the observation waits for, after the words "waiting for". It is empty if all parts are available.
	WaitingFor string
	// MayStillFail is true while a part that the promotion has changed can still fail the revision.
	MayStillFail bool
	// WorkerOutage says which worker does no work, or is empty.
	WorkerOutage string

	active *v1alpha1.ActiveStatus
	// content is what the active revision runs, and previous is what a rollback would run. Each can be nil.
	content, previous *revision.Revision
}

// Output returns the writes, events and faults of the parts.
func (s *State) Output() effect.Output { return s.out }

// Watch compares the parts with the active revision.
//
//guard:i19
func Watch(in *world.World, active *v1alpha1.ActiveStatus, previous *v1alpha1.PreviousStatus) State {
	s := State{in: in, out: effect.NewOutput(in), active: active}
	if active == nil {
		s.keepSchedules()
		return s
	}
	if previous != nil {
		s.previous = in.ContentOf(&previous.RevisionStatus)
	}
	switch s.content = in.ContentOf(&active.RevisionStatus); {
	case in.IsUninstalled():
		s.converge(nil, in.Parts)
	case s.content != nil:
		s.converge(s.content.Parts(), in.Parts)
	default:
		s.reportLost()
	}
	return s
}

// converge makes some objects run the wanted parts, and removes those that run others.
//
//guard:i19
func (s *State) converge(wanted []v1alpha1.Workload, objects []world.Part) {
	for i := range wanted {
		s.Status = append(s.Status, s.follow(&wanted[i]))
	}
	for _, have := range objects {
		if have.Exists && have.Labeled && !slices.ContainsFunc(wanted, func(p v1alpha1.Workload) bool { return world.IDOf(p) == have.ID }) {
			s.remove(have)
		}
	}
}

// keepSchedules runs the CronJobs as they ran when the Release arrived, because the operator has suspended their sources. It
// starts nothing that a policy would refuse without the Release. It leaves alone what a backup or an earlier Release has left.
//
//guard:i19
func (s *State) keepSchedules() {
	arrived := s.in.StoredRevision(s.in.Release.Status.Arrived)
	if s.in.InitialRevision == nil && s.in.Release.Status.Arrived == "" && len(s.in.SpecProblems) == 0 {
		arrived = &revision.Stored{} // no source has run, so the CronJobs of earlier sources end
	}
	if arrived == nil || !s.in.Namespace.Passed || s.in.NotInIndex {
		return
	}
	s.active, s.content = &v1alpha1.ActiveStatus{CompletionTime: s.in.TimestampPtr()}, &arrived.Revision
	wanted := slices.DeleteFunc(arrived.Parts(), func(p v1alpha1.Workload) bool {
		source, have := s.in.SourceOfPart(p.Name), s.in.Part(world.IDOf(p))
		ran := p.Kind == v1alpha1.PartCronJob && p.Source == source.Name && source.CronJob && source.InitialContent != nil // the spec can have changed its sources
		return !ran || !source.PausedByRelease() || have.UID != "" && have.Epoch != "0" || s.in.OtherWorkloads.Judge(&p.Pod().Spec).Refused()
	})
	s.converge(wanted, slices.DeleteFunc(slices.Clone(s.in.Parts), func(have world.Part) bool { return have.Epoch != "0" }))
}

// reportLost leaves the parts as they are, because the content of the active revision is unknown.
//
//guard:i19
func (s *State) reportLost() {
	for _, have := range s.in.Parts {
		if have.Exists && have.Labeled {
			s.Status = append(s.Status, v1alpha1.PartStatus{
				Kind: have.ID.Kind, Name: have.ID.Name, Replicas: have.Replicas, AvailableReplicas: have.Available, Suspended: have.Suspended, Message: "its active content is unknown",
			})
			s.WaitingFor = have.ID.String() + " to get the active revision"
		}
	}
	s.out.Alarm(v1alpha1.ReasonDrifted, "Somebody deleted or changed ControllerRevision %s, so the operator cannot deploy the active revision", revision.ObjectName(s.in.Release.Name, s.active.Digest)).
		Advise("Apply the manifests of the active revision again, or promote a new revision")
}

// recorded returns what the status says about a part.
func (s *State) recorded(id world.PartID) v1alpha1.PartStatus {
	return ptr.Deref(world.Find(s.in.Release.Status.Parts, func(st *v1alpha1.PartStatus) bool { return st.Kind == id.Kind && st.Name == id.Name }), v1alpha1.PartStatus{})
}

// follow takes the next step for one part of the active revision.
//
//guard:i19
func (s *State) follow(p *v1alpha1.Workload) v1alpha1.PartStatus {
	id := world.IDOf(*p)
	have := s.in.Part(id)
	st := v1alpha1.PartStatus{Kind: p.Kind, Name: p.Name, Replicas: have.Replicas, Suspended: have.Suspended}
	if slices.ContainsFunc(have.Pods, world.Pod.IsServing) { // the status of the Deployment can be late
		st.AvailableReplicas = have.Available
	}
	if have.Foreign {
		s.out.WakeBy(s.in.Now.Add(world.PollInterval))
		s.out.Report(effect.Alarm, effect.ForeignPart(s.in.Release.Namespace, id.ObjectKind(), have.Name))
		st.Message = "another object has its name"
	} else {
		s.apply(p, have, &st)
	}
	if p.Kind == v1alpha1.PartWorker && !have.Exists {
		st.Replicas = ptr.Deref(s.replicas(id), 1)
	}
	s.runOnce(p, have, &st)
	s.judge(p, have, &st)
	st.Message = text.Clip(st.Message, 256)
	return st
}

// apply writes what the object of a part lacks. The API server adds defaults, and other admission controllers add more.
// So an object is up to date if it is as the operator's last write of this content has left it.
//
//guard:i19
func (s *State) apply(p *v1alpha1.Workload, have world.Part, st *v1alpha1.PartStatus) {
	id, want := world.IDOf(*p), s.render(s.content, p)
	if restart := s.lastRestart(id, have); restart > 0 {
		metav1.SetMetaDataAnnotation(&want.Template.ObjectMeta, v1alpha1.RestartsAnnotation, strconv.FormatInt(restart, 10))
	}
	a := effect.ApplyPart{
		Seen: effect.SeenPartOf(id, have), Epoch: s.active.Epoch, Sent: hash(want), Replicas: s.replicas(id), Suspend: s.suspends(p, have),
	}
	was, now := s.recorded(id).Written, world.Fingerprint(a.Sent, have.TemplateHash)
	if have.Exists && have.Labeled && !have.Paused && (now == was || now == s.in.PartWrites[id]) {
		st.Written, st.UpToDate = now, p.Kind == v1alpha1.PartCronJob || have.StatusIsCurrent && have.Total == have.Updated
		if have.Epoch != strconv.FormatInt(a.Epoch, 10) || have.Hash != a.Sent || have.Suspended != a.Suspend || a.Replicas != nil && *a.Replicas != have.Replicas {
			s.out.Do(a)
		}
		return
	}
	if strings.HasPrefix(was, world.Fingerprint(a.Sent, "")) {
		s.out.RecordWarningEvent(effect.EventPartRestored, fmt.Sprintf("Somebody changed or deleted %s %s. The operator restores it", id.ObjectKind(), v1alpha1.PartName(s.in.Release.Name, p.Name)))
	}
	switch {
	case have.IsTerminating():
		st.Message = "Kubernetes is deleting its " + id.ObjectKind()
	case !s.in.CopiesAreUsable(copiesOf(want, s.content.Config)):
		st.Message = "a copy of a ConfigMap or Secret is missing"
	case s.awaitsOldPods(p):
		st.Message = "the old Pods of Deployment " + p.Source + " still run"
	default:
		a.Content = want
		if s.out.Do(a); s.in.RefusedWrite == "" {
			s.out.WakeBy(s.in.Now.Add(recheckDelay))
		}
	}
}

// awaitsOldPods reports whether a worker must not run beside the Pods that its source had before the Release. Only its
// start waits. Otherwise anybody could keep a running worker at its content, by giving the source a ReplicaSet that never ends.
//
//guard:i19
func (s *State) awaitsOldPods(p *v1alpha1.Workload) bool {
	return p.Strategy.Type == appsv1.RecreateDeploymentStrategyType && !s.in.Part(world.IDOf(*p)).Exists && s.in.OldPodsRemain(p)
}

// render returns what a part runs in a revision. Its Pods get no label of the revision, so that an unchanged worker
// keeps them.
//
//guard:i19
func (s *State) render(of *revision.Revision, content *v1alpha1.Workload) *v1alpha1.Workload {
	want := of.Render(content)
	want.Source = "" // another source with the same content changes nothing
	pod := want.Pod()
	ours := map[string]string{v1alpha1.ReleaseLabel: s.in.Release.Name, v1alpha1.PartLabel: content.Name}
	if pod.Labels = labels.Merge(pod.Labels, ours); want.Kind == v1alpha1.PartCronJob {
		want.CronJob.JobTemplate.Labels, want.CronJob.Suspend = labels.Merge(want.CronJob.JobTemplate.Labels, ours), nil
	} else {
		pod.Labels[v1alpha1.ContentLabel] = hash(&v1alpha1.Workload{Template: *pod})
	}
	return want
}

// hash cannot fail, because the content has a digest, and the operator only adds names to it.
func hash(content *v1alpha1.Workload) string {
	sum, _ := digest.PartHash(*content)
	return sum
}

// copiesOf returns those copies of a revision that a rendered part uses.
func copiesOf(content *v1alpha1.Workload, config []v1alpha1.ConfigCopy) []v1alpha1.ConfigCopy {
	sources := configcopy.Sources(*content.Pod())
	return slices.DeleteFunc(slices.Clone(config), func(c v1alpha1.ConfigCopy) bool {
		return !slices.ContainsFunc(sources, func(s configcopy.Source) bool { return s.Kind == c.Kind && s.Name == c.Copy })
	})
}

// replicas returns the size of a worker in the newest spec, because it needs no approval. Nil leaves it to an autoscaler.
func (s *State) replicas(id world.PartID) *int32 {
	if worker := s.in.Spec.Workload(id.Kind, id.Name); worker != nil {
		return worker.Replicas
	}
	return nil
}

// suspends reports whether a CronJob should start no Jobs. If the newest spec does not describe it, it stays as it is.
func (s *State) suspends(content *v1alpha1.Workload, have world.Part) bool {
	if content.Kind != v1alpha1.PartCronJob {
		return false
	}
	if content.CronJob.ConcurrencyPolicy != batchv1.AllowConcurrent && s.in.SourceOfPart(content.Name).HasJob {
		return true // Kubernetes does not count the last Job of the source, and starts a missed run afterwards
	}
	if cronJob := s.in.Spec.Workload(content.Kind, content.Name); cronJob != nil && cronJob.Suspend != nil {
		return *cronJob.Suspend
	}
	return have.Suspended && have.Hash != "" // without a hash, the operator was about to remove it
}

// remove deletes a part that the active revision does not have. The deletion of a CronJob would end its Jobs. So
// the operator first suspends a CronJob, and waits for its Jobs.
//
//guard:i19
func (s *State) remove(have world.Part) {
	st := v1alpha1.PartStatus{Kind: have.ID.Kind, Name: have.ID.Name, Suspended: have.Suspended, Message: "the active revision no longer has it"}
	switch seen := effect.SeenPartOf(have.ID, have); {
	case have.ID.Kind == v1alpha1.PartCronJob && (!have.Suspended || have.HasJob && have.Epoch != strconv.FormatInt(s.active.Epoch, 10)):
		s.out.Do(effect.ApplyPart{Seen: seen, Epoch: s.active.Epoch, Suspend: true})
	case have.HasJob:
		st.Message += ", and the operator deletes it when its Jobs have finished"
	default:
		s.out.Do(effect.DeletePart(have))
	}
	s.Status = append(s.Status, st)
}
