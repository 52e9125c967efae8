// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// serving is the stage for the active revision, and for those to which people can roll back.
type serving struct {
	stage
	traffic   *traffic
	active    *v1alpha1.ActiveStatus
	previous  *v1alpha1.PreviousStatus
	revisions []v1alpha1.PastRevision
	adopted   *v1alpha1.AdoptedStatus
	// checks are the results after the switch.
	checks checkList
	// failed is the revision that a rollback replaced in this decision, or nil.
	failed *v1alpha1.ActiveStatus
	// restoring is the earlier revision that the operator deploys to the idle color for a
	// requested rollback, or nil.
	restoring *v1alpha1.PastRevision
	// blind says which check gets no answer from either color. It is empty if the operator can see.
	blind string
}

func recordedServing(t *traffic, st *v1alpha1.ReleaseStatus) *serving {
	return &serving{
		stage: stage{World: t.World}, traffic: t,
		active: st.Active, previous: st.Previous, revisions: st.Revisions, adopted: st.Adopted,
		checks: checksOf(st, v1alpha1.StageAfterSwitch),
	}
}

// watch observes the active revision from the decision to switch to it until its observation
// ends. If it fails, the operator rolls back without asking anybody.
func (a *serving) watch() {
	a.forgetDeleted()
	if sw := a.traffic.landed; sw != nil {
		a.landed(sw)
	}
	a.acceptAdmission()
	a.adopt()
	a.observe()
	a.repair()
	a.endOverlap()
	a.keepRevisions()
	a.restoreOnRequest()
}

// landed records which revision is active after a switch.
func (a *serving) landed(sw *v1alpha1.SwitchStatus) {
	switch {
	case sw.Reason.Promotes():
		a.promoted(sw)
	case sw.Reason == v1alpha1.SwitchRollback:
		a.rolledBack(sw)
	case a.active != nil:
		a.active.Epoch = sw.Epoch
	}
}

// acceptAdmission accepts what other admission controllers changed when the operator wrote the approved template
// of the active revision, for example at a restart. They are trusted, but the images have to stay the same.
//
//guard:i1
func (a *serving) acceptAdmission() {
	if now := a.active; now != nil {
		if own := a.ownWrite(now.Color); own != nil && own.Sent == now.TemplateHash && own.LostDigest == "" {
			now.TemplateHash = own.Stored
		}
	}
}

// forgetDeleted removes Services from the active revision that people deleted with approval, or created again
// with other ports. They belong to those people.
//
//guard:i1
func (a *serving) forgetDeleted() {
	if a.active == nil {
		return
	}
	gone := func(name string) bool {
		svc := a.service(name)
		if svc == nil || !svc.Exists {
			return slices.Contains(a.active.RemovedServices, name)
		}
		return !a.mayRoute(a.active, svc)
	}
	a.active.Services = slices.DeleteFunc(slices.Clone(a.active.Services), func(ref v1alpha1.ServiceRef) bool { return gone(ref.Name) })
	a.active.RemovedServices = slices.DeleteFunc(slices.Clone(a.active.RemovedServices), func(name string) bool { return !a.active.Routes(name) })
}

// rollbackServices are the Services that a rollback moves: those of the active revision. Another Service of
// the target was deleted since, and may belong to another user now.
//
//guard:i1
func (a *serving) rollbackServices(target []v1alpha1.ServiceRef) []v1alpha1.ServiceRef {
	return slices.DeleteFunc(a.servicesWithActive(a.active, target), func(s v1alpha1.ServiceRef) bool { return !a.active.Routes(s.Name) })
}

//guard:i2
func (a *serving) promoted(sw *v1alpha1.SwitchStatus) {
	replaced := ""
	if a.active != nil {
		a.cancelRestart(&a.active.Content)
		a.previous, replaced = &v1alpha1.PreviousStatus{Content: a.active.Content}, a.active.Digest
	}
	a.active = &v1alpha1.ActiveStatus{Content: sw.To, Epoch: sw.Epoch, StartTime: a.now(), Replaced: replaced, Restored: sw.Reason == v1alpha1.SwitchUndo}
	a.checks = nil
}

// rolledBack records that the earlier revision has the traffic again, and which one failed. The operator
// observes the earlier revision, but it has no rollback target: a rollback frees no older revision.
//
//guard:i2
func (a *serving) rolledBack(sw *v1alpha1.SwitchStatus) {
	next := &v1alpha1.ActiveStatus{Content: *sw.To.DeepCopy(), Epoch: sw.Epoch, StartTime: a.now()}
	a.cancelRestart(&next.Content)
	if was := a.active; was != nil {
		next.Services = a.rollbackServices(next.Services)
		if was.Color == next.Color { // the promotion did not finish
			next.Replaced, next.Restored = was.Replaced, was.Restored
		} else {
			a.failed = was
			a.revisions = slices.DeleteFunc(a.revisions, func(r v1alpha1.PastRevision) bool { return r.Digest == was.Digest })
		}
	}
	a.previous, a.active = nil, next
	a.note(true, NoticeRolledBack, fmt.Sprintf("%s serves traffic again. Reason for the rollback: %s", full(sw.To), sw.Message))
}

// observing reports whether the active revision is under observation.
func (a *serving) observing() bool { return a.active != nil && a.active.CompletionTime == nil }

// keepsPrevious reports whether a rollback of the observed revision needs the idle color. After a
// first promotion it does not, so the next candidate need not wait.
//
//guard:i3
func (a *serving) keepsPrevious() bool { return a.observing() && a.previous != nil }

// watchHalfSwitched rolls back a promotion that cannot finish while some Services already
// select the candidate.
//
//guard:i7
func (a *serving) watchHalfSwitched(sw *v1alpha1.SwitchStatus) {
	to := a.halfSwitchTarget()
	if _, some := a.traffic.progress(sw); !some || to == nil {
		return
	}
	limit := sw.To.ProgressDeadlineSeconds // the spec may have changed since it was approved
	by := ""
	if c := a.Release.Status.Candidate; c != nil && c.Digest == sw.To.Digest {
		by = a.requesterOf(c, v1alpha1.AbortAnnotation)
	}
	switch {
	case by != "":
		a.startRollback(*to, by+" aborted the release while the operator was switching the Services", by)
	case a.Workload(sw.To.Color).Ready == 0:
		a.startRollback(*to, "The candidate lost all ready Pods while the operator was switching the Services", "")
	case limit > 0 && a.due(sw.StartTime.Add(time.Duration(limit)*time.Second)):
		a.startRollback(*to, fmt.Sprintf("The operator could not switch all Services within %d seconds", limit), "")
	}
}

// halfSwitchTarget is the rollback target of a half-finished promotion: the active revision or, for
// a first promotion, the copy of the adopted Deployment while that has ready Pods.
func (a *serving) halfSwitchTarget() *v1alpha1.Content {
	if a.active != nil {
		return &a.active.Content
	}
	return a.rollbackTarget()
}

// unchanged reports whether the Deployment of a revision is as it was approved.
//
//guard:i1
func (s *World) unchanged(r v1alpha1.Content) bool {
	w := s.Workload(r.Color)
	return w.Exists && !w.Foreign && w.TemplateHash == r.TemplateHash
}

// rollbackTarget is the previous revision if it is unchanged and has a ready Pod, or nil. It is nil
// while a ready Pod there runs something else: the operator deletes that Pod.
//
//guard:i1
func (a *serving) rollbackTarget() *v1alpha1.Content {
	if to := a.previous; to != nil && a.unchanged(to.Content) && a.Workload(to.Color).Ready > 0 && a.Workload(to.Color).otherPod(Pod.Serves) == nil {
		return &to.Content
	}
	return nil
}

// unfit says why the Pods of a color cannot take a rollback.
func (s *World) unfit(c v1alpha1.Color) string {
	if pod := s.Workload(c).otherPod(Pod.Serves); pod != nil {
		return "shares its color with Pod " + pod.Name + " of another revision"
	}
	return "has no ready Pod"
}

// startRollback asks for a rollback. It replaces a switch that is still in progress. People may delete no other
// Services afterwards than before.
//
//guard:i14
func (a *serving) startRollback(to v1alpha1.Content, why, askedBy string) {
	if now := a.active; now != nil {
		to.Services, to.PortHashes = a.rollbackServices(to.Services), maps.Clone(now.PortHashes)
		to.RemovedServices = slices.DeleteFunc(slices.Clone(to.RemovedServices), func(name string) bool { return !slices.Contains(now.RemovedServices, name) })
	}
	a.restorePorts(&to)
	warning := ""
	if f := a.previous; askedBy != "" && f != nil && f.Digest == to.Digest && f.Unhealthy != "" {
		warning = ", although it " + f.Unhealthy
	}
	a.note(true, NoticeRollbackStarted, fmt.Sprintf("%s. The operator rolls back to %s%s", why, full(to), warning))
	a.traffic.ask(move{reason: v1alpha1.SwitchRollback, to: to, message: why, askedBy: askedBy})
}

// askPeople reports that a revision marked irreversible needs a decision.
func (a *serving) askPeople(why string) {
	if a.previous == nil {
		a.alarm(v1alpha1.ReasonIrreversible, why+". There is no previous revision for a rollback. Apply a fixed template")
		return
	}
	a.alarm(v1alpha1.ReasonIrreversible, fmt.Sprintf(
		"%s. The revision is marked irreversible, so the operator does not roll back automatically. Apply a fixed template, or roll back: %s",
		why, a.annotate(v1alpha1.RollbackAnnotation+"="+a.active.RollbackRequest())))
}

// rollbackRequested rolls back to the previous revision on request, also after the observation,
// and reports whether it does. One request causes one rollback: afterwards there is no previous
// revision, and the next promotion has another digest.
//
//guard:i1
func (a *serving) rollbackRequested() bool {
	if a.active == nil || a.previous == nil {
		return false
	}
	to := a.previous.Content
	by := a.requester(v1alpha1.RollbackAnnotation, a.active.RollbackRequest())
	switch {
	case by == "":
		return false
	case a.rollbackTarget() != nil:
		a.startRollback(to, by+" requested a rollback", by)
		return true
	case a.unchanged(to):
		a.alarm(v1alpha1.ReasonRollbackImpossible, fmt.Sprintf(
			"The operator cannot roll back, as %s requested, because the previous revision in %s %s. Check its Pods: %s",
			by, to.Color, a.unfit(to.Color), a.lookAt(to)))
	case a.freeTarget() == nil: // otherwise restoreOnRequest deploys it again
		a.alarm(v1alpha1.ReasonRollbackImpossible, fmt.Sprintf(
			"The operator cannot roll back, as %s requested, because Deployment %s no longer has the previous revision. Apply the template that you need. %s",
			by, WorkloadName(a.Release.Name, to.Color), a.withdrawRollback()))
	}
	return false
}

// keep scales and repairs the Deployments of the active and the previous revision, after it is
// clear whether this decision moves traffic.
func (a *serving) keep(c *candidate) {
	if c.replaces {
		a.previous = nil
	}
	if next := a.traffic.next; a.active == nil && next != nil && next.reason.Promotes() {
		a.previous = a.copyOfAdopted(c) // now: somebody may change the Deployment while traffic moves
	}
	a.retire()
	a.scaleDownIdle(c)
	a.scaleDownAdopted()
	a.restart()
	a.keepActive()
}

// retire forgets the previous revision after scaleDownDelaySeconds.
//
//guard:i2
func (a *serving) retire() {
	f := a.previous
	if a.active == nil || f == nil || !a.traffic.settled() || a.observing() || a.restoring != nil {
		return
	}
	if f.ScaleDownTime == nil {
		f.ScaleDownTime = a.scaleDownTime()
	}
	if a.due(f.ScaleDownTime.Time) {
		a.previous = nil
		a.note(false, NoticeColorRetired, fmt.Sprintf("The operator scales %s to zero, because its %d seconds as a rollback target are over", f.Color, a.active.ScaleDownDelaySeconds))
	}
}

// scaleDownIdle scales the idle color to zero when nothing needs its Pods. The Pods of a revision that failed, or
// that people stopped, get abortScaleDownDelaySeconds. Their clients connect again only when they end.
//
//guard:i2
func (a *serving) scaleDownIdle(c *candidate) {
	if a.active == nil && c.status == nil || a.restoring != nil || !a.traffic.settled() {
		return
	}
	idle := c.idle()
	w := a.Workload(idle)
	if !w.Exists || w.Foreign || w.Replicas == 0 || a.previous != nil && a.previous.Color == idle {
		return
	}
	since, stopped := c.stoppedSince(w)
	if (stopped && a.due(since.Add(time.Duration(a.abortDelay())*time.Second)) || !stopped && c.status == nil) && !a.traffic.reachable(idle) {
		a.scale(idle, 0)
	}
}

// abortDelay is spec.abortScaleDownDelaySeconds. With its default and that of terminationGracePeriodSeconds, even
// a Pod that ignores SIGTERM has ended after 40 seconds.
func (s *World) abortDelay() int32 { return orDefault(s.spec().AbortScaleDownDelaySeconds, 10) }

func (a *serving) scaleDownDelay() time.Duration {
	return time.Duration(a.active.ScaleDownDelaySeconds) * time.Second
}

// scaleDownTime returns until when the operator keeps the Pods that the last promotion replaced.
func (a *serving) scaleDownTime() *metav1.Time {
	return wholeSeconds(a.active.CompletionTime.Add(a.scaleDownDelay()))
}

// keepActive scales the active color and the rollback target to spec.replicas, and reports
// changes to the active Deployment.
//
//guard:i2
func (a *serving) keepActive() {
	now := a.active
	if now == nil {
		return
	}
	if f := a.previous; f != nil && !a.traffic.busy() {
		if w := a.Workload(f.Color); w.Exists && w.TemplateHash == f.TemplateHash && (w.Paused || w.Replicas != a.replicas()) {
			a.scale(f.Color, a.replicas())
		}
	}
	w := a.Workload(now.Color)
	if w.Exists && w.TemplateHash != now.TemplateHash {
		a.alarm(v1alpha1.ReasonDrifted, fmt.Sprintf(
			"Somebody changed the active Deployment %s, so it runs a template that nobody approved. Promote a new revision, or roll back",
			w.Name))
	}
	switch {
	case w.Exists && (w.Paused || w.Replicas != a.replicas()):
		a.scale(now.Color, a.replicas())
	case w.leaving() || a.traffic.busy():
	case w.Exists:
		a.replacePods(w)
	default:
		a.recreate()
	}
}

// recreate handles a deleted active Deployment. The operator creates it from the spec or, if
// that has changed, rolls back if possible, and otherwise creates it from its record.
//
//guard:i1
func (a *serving) recreate() {
	now := a.active
	m := ApplyDeployment{
		Color: now.Color, Revision: now.Revision, Replicas: a.replicas(), Restarts: now.Restart.Last(),
		MinReadySeconds: now.MinReadySeconds, ProgressDeadlineSeconds: now.ProgressDeadlineSeconds,
	}
	if now.Revision == a.Revision {
		if a.copyConfig(now.Config) {
			m.Config, m.Images = now.Config, now.Images
			a.do(m)
		}
		return
	}
	var record *RevisionRecord
	for _, k := range a.revisions {
		if k.Digest == now.Digest {
			record = a.Record(k)
		}
	}
	to := a.rollbackTarget()
	switch {
	case to != nil && !now.Irreversible:
		a.startRollback(*to, "Somebody deleted the active Deployment", "")
	case record != nil && a.restoreConfig(now.Config):
		if a.copied(now.Config) {
			m.Template = &record.Template
			a.do(m)
		}
	case now.Irreversible:
		a.askPeople("Somebody deleted the active Deployment")
	}
}

// repairLimit is how many repairs there are within repairWindow before the operator stops and
// reports the Service. Otherwise it would fight another controller forever.
const (
	repairLimit  = 3
	repairWindow = 10 * time.Minute
)

// repair restores selectors that somebody changed, and Services that somebody deleted.
func (a *serving) repair() {
	if a.active == nil || !a.traffic.settled() || !a.traffic.fenced() {
		return
	}
	moved := a.misrouted()
	if len(moved) == 0 {
		return
	}
	if n, until := a.traffic.recentRepairs(); n >= repairLimit {
		a.wake(until)
		a.block(v1alpha1.ReasonSelectorConflict, a.conflictMessage(moved[0]))
		return
	}
	a.traffic.ask(move{reason: v1alpha1.SwitchRepair, to: a.active.Content, message: a.whyRepair(moved[0])})
}

// conflictMessage reports a Service that needs a repair again and again.
func (a *serving) conflictMessage(svc *Service) string {
	if a.toMake(a.active, svc) {
		return fmt.Sprintf("Something keeps deleting the active Service %s, or the API server refuses to create it. Exclude the Service from pruning, and check the quota: kubectl get resourcequota -n %s",
			svc.Name, a.Release.Namespace)
	}
	return fmt.Sprintf("Something keeps changing the selector or the ports of Service %s. Remove the selector from the manifests of the Service", svc.Name)
}

// whyRepair says what a repair restores. Either somebody changed the selector, or a slow process
// of the operator that still carried out a canceled switch.
func (a *serving) whyRepair(svc *Service) string {
	if a.toMake(a.active, svc) {
		return fmt.Sprintf("Somebody deleted Service %s. The operator creates it again for %s", svc.Name, a.active.Color)
	}
	if svc.Color == a.active.Color && portsDiffer(a.active.Services, svc) {
		return fmt.Sprintf("Somebody changed the ports of Service %s. The operator restores the approved ports", svc.Name)
	}
	who := "Somebody"
	if sw := a.traffic.current; sw != nil && sw.CancelTime != nil && svc.Epoch == sw.Epoch && svc.Color == sw.To.Color {
		who = fmt.Sprintf("The canceled switch of epoch %d", sw.Epoch)
	}
	return fmt.Sprintf("%s changed the selector of Service %s. The operator restores it to %s", who, svc.Name, a.active.Color)
}

// misrouted are the Services of the active revision that somebody changed or deleted.
func (a *serving) misrouted() (services []*Service) {
	for i := range a.Services {
		svc := &a.Services[i]
		if a.active.Routes(svc.Name) && (a.changed(svc) || a.toMake(a.active, svc)) {
			services = append(services, svc)
		}
	}
	return services
}

// changed reports whether somebody changed what the last switch wrote to a Service.
func (a *serving) changed(svc *Service) bool {
	return a.usable(svc) && (svc.Color != a.active.Color && !a.traffic.overlaps(svc) || svc.Owner == "" || svc.Epoch < a.active.Epoch ||
		portsDiffer(a.active.Services, svc))
}

// recentRepairs counts the repairs in the window, and says when the oldest leaves it.
func (t *traffic) recentRepairs() (n int, until time.Time) {
	for _, h := range t.history {
		if end := h.Time.Add(repairWindow); h.Reason == v1alpha1.SwitchRepair && end.After(t.Now) {
			n, until = n+1, end
		}
	}
	return n, until
}
