// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package serving is the stage that watches the active revision, and keeps the previous revision ready for a
// rollback. A rollback has to work in an emergency, so it needs no votes. Decide calls the stage three times:
//
//	Watch            observes the active revision, and may ask for a rollback or a repair
//	CopyAdopted      runs a copy of the adopted Deployment in the color that the candidate leaves free
//	SyncDeployments  scales, restarts and restores the Deployments of promoted revisions
//
// Only a rollback to the previous revision needs no approval. Otherwise, one person could roll back past a
// security fix. Applying the previous revision counts as a rollback too, because that is what helm rollback and
// git revert do.
//
// When a shared database fails, both revisions fail, and a rollback would not help. So the operator rolls back
// automatically only if the previous revision passes its own checks. Time in which the operator could not watch
// the Pods counts neither as observation nor against a deadline.
//
// The Deployment in a workloadRef is paused and has no ReplicaSets, so it runs no Pods. The operator does not
// scale it to zero, because that would stop the autoscaler of the chart, and GitOps tools would report a
// difference.
package serving

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/parts"
	"github.com/countersign/countersign/controllers/rules/rollout/traffic"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// State is the state of the active revision, and of the one to which people can roll back.
type State struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	Active   *v1alpha1.ActiveStatus
	Previous *v1alpha1.PreviousStatus
	Adopted  *v1alpha1.AdoptedStatus
	// arrived is status.arrived. firstTarget is the value of FirstRollbackTarget.
	arrived     string
	firstTarget *revision.Stored
	// UnconfirmedRestore is the revision from a backup that waits for a confirmation, or nil.
	UnconfirmedRestore *v1alpha1.RestoreStatus
	// Parts are the workers and CronJobs of the active revision.
	Parts parts.State
	// Checks are the results after the switch.
	Checks checklist.List
	// SwitchRequest is the rollback, the repair or the end of an overlap that this stage asks for, or nil.
	SwitchRequest *effect.SwitchRequest
	// RolledBackRevision is the revision that a rollback replaced in this decision, or nil.
	RolledBackRevision *v1alpha1.ActiveStatus
	// RedeployingPrevious is true while the operator deploys the previous revision to the idle color for a
	// requested rollback.
	RedeployingPrevious bool
	// SpecIsRollbackTarget is true while the spec is that of the rollback target. The candidate then only stands for that rollback.
	SpecIsRollbackTarget bool
	// UnreachableCheck is a check that gets no answer from either color. It is nil if the operator can see.
	UnreachableCheck *effect.Wait

	traffic traffic.State
	// promoting is true if a promotion starts at the end of this decision.
	promoting bool
	// applied is true if an apply requests a rollback, and no annotation does.
	applied bool
}

// FromStatus returns the state that the status records.
func FromStatus(in *world.World, flow traffic.State) State {
	s := State{in: in, out: effect.NewOutput(in), traffic: flow}
	st := &s.in.Release.Status
	s.Active, s.Previous, s.Adopted, s.Checks = st.Active, st.Previous, st.Adopted, checklist.Of(st, v1alpha1.StageAfterSwitch)
	s.UnconfirmedRestore, s.Parts.Status, s.arrived = st.Restore, st.Parts, st.Arrived
	if st.Active == nil && st.Adopted != nil && st.Adopted.RevisionHash != "" {
		s.firstTarget = s.in.StoredRevision(st.Arrived)
	}
	s.unshare()
	return s
}

// Output returns the writes, events and faults that this stage has decided so far.
func (s *State) Output() effect.Output { return s.out }

// FillStatus sets the fields of the status that this stage owns.
func (s *State) FillStatus(st *v1alpha1.ReleaseStatus) {
	st.Active, st.Previous, st.Adopted = s.Active, s.Previous, s.Adopted
	st.Restore, st.Parts, st.Arrived = s.UnconfirmedRestore, s.Parts.Status, s.arrived
}

// unshare copies these fields, so that a change does not show in an earlier value.
func (s *State) unshare() {
	s.Active, s.Previous, s.Adopted = s.Active.DeepCopy(), s.Previous.DeepCopy(), s.Adopted.DeepCopy()
}

// Routes returns where the Services belong.
func (s *State) Routes() effect.Routes { return effect.Routes{Active: s.Active, Adopted: s.Adopted} }

// Watch observes the active revision from the decision to switch to it until its observation
// ends. If it fails, the result asks for a rollback.
func Watch(in *world.World, flow traffic.State) State {
	s := FromStatus(in, flow)
	s.UnconfirmedRestore = nil
	s.forgetDeleted()
	if sw := flow.CompletedSwitch; sw != nil {
		s.recordSwitch(sw)
	}
	s.acceptAdmission()

	s.Parts = parts.Watch(s.in, s.Active, s.Previous)
	s.holdSources()
	s.warnOfMissedRuns()
	s.adopt()
	s.keepArrived()
	s.watchRevert()
	s.observe()
	s.join()
	s.repair()
	s.endOverlap()
	s.storeActive()
	s.restoreOnRequest()
	s.makeRoom()
	return s
}

// FollowSwitch only records which revision is active after a switch.
func FollowSwitch(in *world.World, flow traffic.State) State {
	s := FromStatus(in, flow)
	if sw := flow.CompletedSwitch; sw != nil {
		s.recordSwitch(sw)
	}
	return s
}

// ask requests a switch. The first request of a decision wins.
func (s *State) ask(m effect.SwitchRequest) { s.SwitchRequest = cmp.Or(s.SwitchRequest, &m) }

// busy reports whether traffic moves, or will at the end of this decision.
func (s *State) busy() bool {
	return s.SwitchRequest != nil || s.promoting || s.traffic.PatchingSwitch() != nil
}

// settled reports whether traffic has arrived where the last switch led it, and stays there.
func (s *State) settled() bool { return !s.busy() && s.traffic.SwitchInFlight() == nil }

// recordSwitch records which revision is active after a switch.
func (s *State) recordSwitch(sw *v1alpha1.SwitchStatus) {
	switch {
	case sw.Reason.Promotes():
		s.recordPromotion(sw)
	case sw.Reason == v1alpha1.SwitchRollback:
		s.recordRollback(sw)
	case sw.Reason == v1alpha1.SwitchRestore:
		s.recordRestore(sw)
	case s.Active != nil:
		s.Active.Epoch = sw.Epoch
	}
}

// acceptAdmission accepts what other admission controllers changed when the operator wrote the approved template
// of the active revision, for example at a restart. They are trusted, but the images have to stay the same.
//
//guard:i1
func (s *State) acceptAdmission() {
	if active := s.Active; active != nil {
		if own := s.in.LastTemplateWrite(active.Color); own != nil && (own.Sent == active.TemplateHash || own.Digest == active.Digest) && own.LostDigest == "" {
			active.TemplateHash = own.Stored
		}
	}
}

// forgetDeleted removes Services from the active revision that people deleted with approval, or created again
// with other ports. Only the approval frees the name: the others keep their port hashes, and select nothing.
//
//guard:i1
func (s *State) forgetDeleted() {
	if s.Active == nil {
		return
	}
	gone := func(name string) bool {
		svc := s.in.Service(name)
		if svc == nil || !svc.Exists {
			return slices.Contains(s.Active.RemovedServices, name)
		}
		return !s.in.MayRoute(s.Active, svc)
	}
	s.Active.Services = slices.DeleteFunc(slices.Clone(s.Active.Services), func(ref v1alpha1.RoutedService) bool { return gone(ref.Name) })
	maps.DeleteFunc(s.Active.PortHashes, func(name, _ string) bool {
		return !s.Active.Routes(name) && slices.Contains(s.Active.RemovedServices, name)
	})
	s.Active.RemovedServices = slices.DeleteFunc(slices.Clone(s.Active.RemovedServices), func(name string) bool { return !s.Active.Routes(name) })
}

// rollbackServices are the Services that a rollback moves: those of the active revision. Another Service of
// the target was deleted since, and may belong to another user now.
//
//guard:i1
func (s *State) rollbackServices(target []v1alpha1.RoutedService) []v1alpha1.RoutedService {
	return slices.DeleteFunc(s.in.ServicesWithActive(s.Active, target), func(ref v1alpha1.RoutedService) bool { return !s.Active.Routes(ref.Name) })
}

//guard:i2
func (s *State) recordPromotion(sw *v1alpha1.SwitchStatus) {
	if was := s.Active; was != nil {
		s.cancelRestart(&was.RevisionStatus)
		s.Previous = &v1alpha1.PreviousStatus{RevisionStatus: was.RevisionStatus, Failed: was.Failed != ""}
	}
	s.Active = &v1alpha1.ActiveStatus{RevisionStatus: sw.To, Epoch: sw.Epoch, StartTime: s.in.Timestamp(), Restored: sw.Reason == v1alpha1.SwitchUndo}
	if s.Previous != nil {
		s.Active.Replaced = s.Previous.Digest
	}
	if s.Active.Restored { // its Pods are new
		s.cancelRestart(&s.Active.RevisionStatus)
	}
	s.Checks = s.dueJobs()
}

// recordRollback records that the earlier revision has the traffic again, and which one failed. The operator
// observes the earlier revision, but it has no rollback target: a rollback frees no older revision.
//
//guard:i2
func (s *State) recordRollback(sw *v1alpha1.SwitchStatus) {
	next := &v1alpha1.ActiveStatus{RevisionStatus: *sw.To.DeepCopy(), Epoch: sw.Epoch, StartTime: s.in.Timestamp()}
	s.cancelRestart(&next.RevisionStatus)
	if was := s.Active; was != nil {
		next.Services = s.rollbackServices(next.Services)
		if was.Color == next.Color { // the promotion did not finish
			next.Replaced, next.Retired, next.Restored = was.Replaced, s.restorable(), was.Restored
		} else {
			s.RolledBackRevision = was
		}
	}
	s.Previous, s.Active = nil, next
	s.out.RecordWarningEvent(effect.EventRolledBack, fmt.Sprintf("%s %s again. Reason for the rollback: %s", text.Describe(sw.To), s.in.ServesPhrase(), sw.Message))
}

// IsObserving reports whether the active revision is under observation.
func (s *State) IsObserving() bool { return s.Active != nil && s.Active.CompletionTime == nil }

// KeepsPrevious reports whether a rollback of the observed revision needs the idle color. After a
// first promotion it does not, so the next candidate need not wait.
//
//guard:i3
func (s *State) KeepsPrevious() bool { return s.IsObserving() && s.Previous != nil }

// watchHalfSwitched rolls back a promotion that cannot finish while some Services already
// select the candidate.
//
//guard:i7
func (s *State) watchHalfSwitched(sw *v1alpha1.SwitchStatus) {
	to := s.halfSwitchTarget()
	if to == nil || !s.traffic.HasMoved(s.Routes()) {
		return
	}
	limit := sw.To.ProgressDeadlineSeconds // the spec may have changed since it was approved
	by := ""
	if c := s.in.Release.Status.Candidate; c != nil && c.Digest == sw.To.Digest {
		by = s.in.RequesterOf(c, v1alpha1.AbortAnnotation)
	}
	deadline := sw.StartTime.Add(world.Seconds(limit))
	switch {
	case by != "":
		s.startRollback(*to, by+" aborted the release while the operator was switching the Services", v1alpha1.ByAbort)
	case s.in.Deployment(sw.To.Color).Ready == 0:
		s.startRollback(*to, "The candidate lost all ready Pods while the operator was switching the Services", "")
	case !s.in.HasPassed(deadline):
		s.out.WakeBy(deadline)
	case limit > 0:
		s.startRollback(*to, fmt.Sprintf("The operator could not switch all Services within %d seconds", limit), "")
	}
}

// halfSwitchTarget is the rollback target of a half-finished promotion: the active revision or, for
// a first promotion, the copy of the adopted Deployment while that has ready Pods.
func (s *State) halfSwitchTarget() *v1alpha1.RevisionStatus {
	if s.Active != nil {
		return &s.Active.RevisionStatus
	}
	return s.RollbackTarget()
}

// RollbackTarget is the previous revision if it is unchanged and has a ready Pod, or nil. It is nil
// while a ready Pod there runs something else: the operator deletes that Pod. At zero replicas, it needs no Pod.
//
//guard:i1
func (s *State) RollbackTarget() *v1alpha1.RevisionStatus {
	if to := s.Previous; to != nil && s.in.DeploymentIsUnchanged(to.RevisionStatus) && (s.in.Deployment(to.Color).Ready > 0 || s.in.IsScaledToZero() || s.in.HasNoServices()) &&
		s.in.Deployment(to.Color).OutdatedPod(world.Pod.IsServing) == nil {
		return &to.RevisionStatus
	}
	return nil
}

// startRollback asks for a rollback. It replaces a switch that is still in progress. People may delete no other
// Services afterwards than before.
//
//guard:i14
func (s *State) startRollback(to v1alpha1.RevisionStatus, why string, request v1alpha1.RollbackRequest) {
	if active, approved := s.Active, to.Services; active != nil {
		to.Services, to.PortHashes = s.rollbackServices(to.Services), maps.Clone(active.PortHashes)
		to.RemovedServices = slices.DeleteFunc(slices.Clone(active.RemovedServices), func(name string) bool {
			return v1alpha1.HasService(approved, name) && !slices.Contains(to.RemovedServices, name)
		})
	}
	s.restorePorts(&to)
	warning := ""
	if previous := s.Previous; request != "" && previous != nil && previous.Digest == to.Digest && previous.Unhealthy != "" {
		warning = ", although it " + previous.Unhealthy
	}
	s.out.RecordWarningEvent(effect.EventRollbackStarted, fmt.Sprintf("%s. The operator rolls back to %s%s", why, text.Describe(to), warning))
	key := map[v1alpha1.RollbackRequest]string{v1alpha1.ByRollback: v1alpha1.RollbackAnnotation, v1alpha1.ByAbort: v1alpha1.AbortAnnotation}[request]
	s.ask(effect.SwitchRequest{Reason: v1alpha1.SwitchRollback, To: to, Message: why, Request: request, AskedBy: s.in.AnnotationWriter(key)})
}

// rollbackRequested rolls back to the previous revision on request, also after the observation,
// and reports whether it does. One request causes one rollback: afterwards there is no previous
// revision, and the next promotion has another digest.
//
//guard:i1
func (s *State) rollbackRequested() bool {
	if s.Active == nil || s.Previous == nil {
		return false
	}
	to := s.Previous.RevisionStatus
	by := s.requester()
	switch {
	case by == "":
		return false
	case s.RollbackTarget() != nil:
		s.rollBackOnRequest(to)
		return true
	case s.in.DeploymentIsUnchanged(to):
		s.cannotRollBack(by, to.Digest, fmt.Sprintf("the previous revision in %s %s", to.Color, s.in.Deployment(to.Color).WhyNotReady())).
			Advise("Check its Pods: %s", s.in.PodsCommand(to.Color))
	case s.Previous.Failed: // otherwise restoreOnRequest deploys it again
		s.cannotRollBack(by, to.Digest, "Deployment "+world.DeploymentName(s.in.Release.Name, to.Color)+" no longer has the previous revision").
			Advise("Apply the template that you need. To withdraw the request: %s", s.withdrawal())
	}
	return false
}

// SyncDeployments scales and repairs the Deployments of the active and the previous revision, after it is
// clear whether this decision starts a promotion. The result asks for a rollback if the active Deployment is gone.
func SyncDeployments(s State, slot effect.IdleColorUse, promotion *effect.SwitchRequest) State {
	s.unshare()
	if slot.StartsIrreversibleStep {
		s.markIrreversible()
	}
	if slot.ReplacesPrevious {
		s.dropPrevious()
	}
	if s.promoting = promotion != nil; s.promoting && s.Active == nil {
		s.Previous = s.copyOfAdopted(slot.Candidate.Other()) // now: somebody may change the Deployment while traffic moves
	}
	if s.in.IsUninstalled() {
		s.stop()
		return s
	}
	s.retire()
	s.scaleDownIdle(slot)
	s.scaleDownAdopted()
	s.endOldWorkers()
	s.restart()
	s.keepActive()
	s.showPods()
	return s
}

// stop scales both colors to zero. The revisions stay, so that the application returns with its Deployment and Services.
func (s *State) stop() {
	for _, c := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} {
		if w := s.in.Deployment(c); w.Exists && !w.Foreign && w.Replicas > 0 {
			s.out.Scale(c, 0, "the Deployment and all Services of the application are gone")
		}
	}
}

// retire forgets the previous revision after scaleDownDelaySeconds. Without colors, it has no Pods, and stays the rollback target.
//
//guard:i2
func (s *State) retire() {
	if s.Active == nil && s.settled() && s.traffic.IsFenced() && !s.traffic.CanceledSwitchMayStillRoute() {
		s.Previous = nil // the first promotion was canceled, and the next one records its own rollback target
	}
	previous := s.Previous
	if s.Active == nil || previous == nil || !s.settled() || s.IsObserving() || s.RedeployingPrevious || s.in.HasNoServices() {
		return
	}
	if previous.ScaleDownTime == nil {
		previous.ScaleDownTime = s.scaleDownTime()
	}
	if s.out.WakeBy(previous.ScaleDownTime.Time); s.in.HasPassed(previous.ScaleDownTime.Time) {
		s.dropPrevious()
		s.out.RecordEvent(effect.EventColorRetired, fmt.Sprintf("The operator scales %s to zero, because its %d seconds as a rollback target are over", previous.Color, s.Active.ScaleDownDelaySeconds))
	}
}

// scaleDownIdle scales the idle color to zero when nothing needs its Pods. The Pods of a revision that failed, or
// that people stopped, get abortScaleDownDelaySeconds. Their clients connect again only when they end.
//
//guard:i2
func (s *State) scaleDownIdle(slot effect.IdleColorUse) {
	free := s.settled()
	if slot.Unapproved { // the endpoints of a switch may never settle, but a late write of a canceled one would need the Pods
		free = !s.busy() && s.traffic.IsFenced() && !s.traffic.CanceledSwitchMayStillRoute()
	}
	if s.Active == nil && slot.Candidate == "" || s.RedeployingPrevious || !free {
		return
	}
	idle := slot.Idle
	w := s.in.Deployment(idle)
	if !w.Exists || w.Foreign || w.Replicas == 0 || s.Previous != nil && s.Previous.Color == idle {
		return
	}
	unused := slot.Candidate == ""
	if since := slot.StoppedSince; !since.IsZero() {
		end := since.Add(world.Seconds(s.in.AbortDelaySeconds()))
		s.out.WakeBy(end)
		unused = s.in.HasPassed(end)
	}
	size := s.LimitIdleReplicas(w.Replicas)
	if unused || slot.Unapproved && !slot.ReplacesPrevious {
		size = 0
	}
	if size < w.Replicas && !s.traffic.CanReach(idle) {
		s.out.Scale(idle, size, "these Pods of the idle color are unused or unapproved, or the active Pods need their capacity")
	}
}

// scaleDownTime returns until when the operator keeps the Pods that the last promotion replaced.
func (s *State) scaleDownTime() *metav1.Time {
	return world.WholeSeconds(s.Active.CompletionTime.Add(world.Seconds(s.Active.ScaleDownDelaySeconds)))
}

// keepActive scales the active color and the rollback target to spec.replicas, and reports
// changes to the active Deployment.
//
//guard:i2
func (s *State) keepActive() {
	active := s.Active
	if active == nil || s.in.HasNoServices() {
		return
	}
	if previous := s.Previous; previous != nil && !s.busy() {
		if w := s.in.Deployment(previous.Color); w.Exists && w.TemplateHash == previous.TemplateHash && (w.Paused || w.Replicas != s.LimitIdleReplicas(s.in.Replicas())) {
			s.out.Scale(previous.Color, s.LimitIdleReplicas(s.in.Replicas()), "the previous revision stays ready for a rollback")
		}
	}
	w := s.in.Deployment(active.Color)
	if w.Exists && w.TemplateHash != active.TemplateHash {
		s.out.Alarm(v1alpha1.ReasonDrifted, "Somebody changed the active Deployment %s, so it runs a template that nobody approved", w.Name).Advise("Promote a new revision, or roll back")
	}
	switch {
	case w.Exists && (w.Paused || w.Replicas != s.in.Replicas()):
		s.out.Scale(active.Color, s.in.Replicas(), "the active color follows the replicas of the Release")
	case w.IsTerminating() || s.busy():
	case w.Exists:
		s.replacePods(w)
	default:
		s.recreate()
	}
}

// recreate creates a deleted active Deployment again. If the spec has moved on, a rollback is faster and comes first.
//
//guard:i1
func (s *State) recreate() {
	active := s.Active
	switch content, to := s.in.ContentOf(&active.RevisionStatus), s.RollbackTarget(); {
	case to != nil && !active.Irreversible && active.RevisionHash != s.in.RevisionHash:
		s.startRollback(*to, "Somebody deleted the active Deployment", "")
	case content != nil && s.restoreConfig(active.Config):
		if s.in.CopiesAreUsable(active.Config) {
			m := effect.NewApplyDeployment(s.in, content, active.RevisionHash, active.Color, s.in.Replicas())
			m.Digest, m.Restarts, m.EndOld = active.Digest, active.Restart.LastNumber(), false
			s.out.Do(m)
		}
	case active.Irreversible:
		s.alarmIrreversible("Somebody deleted the active Deployment")
	}
}

// join routes new Services to the active color. People have not approved them, so they count as removed from the active
// revision: they follow each switch, and their names are free again when somebody deletes them.
//
//guard:i1
func (s *State) join() {
	active := s.Active
	// Without a ready Pod, the endpoints never follow the last switch.
	if active == nil || s.busy() || !s.traffic.IsFenced() || s.traffic.IsOverlapping() || s.traffic.HasJustLeft(active.Color.Other()) || !s.settled() && s.ReadyPods() > 0 {
		return
	}
	var names []string
	for _, ref := range s.in.Spec.Written.Services {
		if svc := s.in.Service(ref.Name); svc != nil && svc.InIndex && s.in.JoinsActiveRevision(active, svc) && (active.Routes(ref.Name) || len(active.Services) < world.ServiceLimit) {
			if names = append(names, ref.Name); !active.Routes(ref.Name) {
				active.Services, active.RemovedServices = append(active.Services, v1alpha1.RoutedService{ServiceRef: ref}), append(active.RemovedServices, ref.Name)
			}
		}
	}
	if len(names) > 0 {
		s.ask(effect.SwitchRequest{Reason: v1alpha1.SwitchJoin, To: active.RevisionStatus, Message: "The spec lists the new Service " + text.List(names)})
	}
}

// repairLimit is how many repairs there are within traffic.RepairWindow before the operator stops and
// reports the Service. Otherwise it would fight another controller forever.
const repairLimit = 3

// repair restores selectors that somebody changed, and routes Services that somebody created again.
func (s *State) repair() {
	if s.Active == nil || !s.settled() || !s.traffic.IsFenced() {
		return
	}
	moved := s.misrouted()
	if len(moved) == 0 {
		return
	}
	if n, until := s.recentRepairs(); n >= repairLimit {
		s.out.WakeBy(until)
		s.out.Block(v1alpha1.ReasonSelectorConflict, "Something keeps changing the selector or the ports of Service %s", moved[0].Name).
			Advise("Check that the webhook and the admission policies of Countersign are installed")
		return
	}
	s.ask(effect.SwitchRequest{Reason: v1alpha1.SwitchRepair, To: s.Active.RevisionStatus, Message: s.whyRepair(moved[0])})
}

// whyRepair says what a repair restores. Either somebody changed the selector, or a slow process
// of the operator that still carried out a canceled switch.
func (s *State) whyRepair(svc *world.Service) string {
	if svc.Color == s.Active.Color && world.PortsDiffer(s.Active.Services, svc) {
		return fmt.Sprintf("Somebody changed the ports of Service %s. The operator restores the approved ports", svc.Name)
	}
	who := "Somebody"
	if sw := s.traffic.Switch; sw != nil && sw.CancelTime != nil && svc.Epoch == sw.Epoch && svc.Color == sw.To.Color {
		who = fmt.Sprintf("The canceled switch of epoch %d", sw.Epoch)
	}
	return fmt.Sprintf("%s changed the selector of Service %s. The operator restores it to %s", who, svc.Name, s.Active.Color)
}

// misrouted are the Services of the active revision that somebody changed, or deleted and created again.
func (s *State) misrouted() (services []*world.Service) {
	for i := range s.in.Services {
		svc := &s.in.Services[i]
		if s.Active.Routes(svc.Name) && s.changed(svc) {
			services = append(services, svc)
		}
	}
	return services
}

// changed reports whether somebody changed what the last switch wrote to a Service.
func (s *State) changed(svc *world.Service) bool {
	return s.in.MayWriteSelector(svc) && (svc.Color != s.Active.Color && !s.traffic.ServiceOverlaps(svc) || svc.Owner == "" || svc.Epoch < s.Active.Epoch ||
		world.PortsDiffer(s.Active.Services, svc) || s.in.SelectorMissesPods(svc.Selector, s.Active.Color))
}

// recentRepairs counts the repairs in the window, and says when the oldest leaves it.
func (s *State) recentRepairs() (n int, until time.Time) {
	for _, h := range s.traffic.History {
		if end := h.Time.Add(traffic.RepairWindow); h.Reason == v1alpha1.SwitchRepair && end.After(s.in.Now) {
			n, until = n+1, end
		}
	}
	return n, until
}

// endOverlap makes the Services select only the active color, overlapSeconds after they began to
// select both.
//
//guard:i4
func (s *State) endOverlap() {
	sw := s.traffic.Switch
	if s.Active == nil || sw == nil || sw.PatchTime == nil || s.busy() || !s.traffic.IsOverlapping() {
		return
	}
	if end := sw.PatchTime.Add(world.Seconds(sw.OverlapSeconds)); !s.in.HasPassed(end) {
		s.out.WakeBy(end)
		return
	}
	s.ask(effect.SwitchRequest{
		Reason: v1alpha1.SwitchEndOverlap, To: s.Active.RevisionStatus,
		Message: fmt.Sprintf("The Services selected both colors for %d seconds (spec.overlapSeconds)", sw.OverlapSeconds),
	})
}
