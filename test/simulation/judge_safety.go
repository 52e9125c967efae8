// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// notice is how long the operator may need to notice a change: the longest period of a check, and two steps.
const notice = 9 * time.Second

// truth records the real health of Pods, and what the operator could see of it. Its times are durations since the
// beginning, without the jumps of the clock.
type truth struct {
	clock   time.Time
	elapsed time.Duration
	health  map[string]*health
	// blindAt is the last time at which the operator could not see.
	blindAt time.Duration
	// switchedAt is when the observation of the active revision began.
	switchedAt time.Duration
	// observed is for how long an operator saw a healthy active revision. wellAt is the last such time.
	observed, wellAt time.Duration
	// podsAt is the version of the last change of a Pod. askedInVain is the newest version at which Kubernetes
	// stopped a Pod that a check asked afterwards.
	podsAt, askedInVain int64
	// calmAt is when the faults stopped.
	calmAt time.Time
}

// health is the history of an image.
type health struct {
	// failed is true once its Pods have failed by their own fault. firstFailureTime includes the jumps of the clock.
	failed           bool
	firstFailureTime time.Time
	failures         []period
	// fault is what all its Pods do wrong now, and since is when that began.
	fault world.CheckFault
	since time.Duration
}

// period is one uninterrupted failure.
type period struct{ start, end time.Duration }

// failureAt returns the first failure that the operator can still see at a time or later, or else the last one.
func (h *health) failureAt(t time.Duration) period {
	for _, failure := range h.failures {
		if failure.end+symptomLag+notice >= t {
			return failure
		}
	}
	return h.failures[len(h.failures)-1]
}

func (o *oracle) healthOf(image string) *health {
	if o.health[image] == nil {
		o.health[image] = &health{}
	}
	return o.health[image]
}

// recordFailure continues the last failure, unless the operator has had time to notice a recovery.
func (o *oracle) recordFailure(image string, lasts time.Duration) {
	h := o.healthOf(image)
	hasRecovered := h.failed && h.fault == 0 && o.elapsed > h.failures[len(h.failures)-1].end+symptomLag+notice
	if !h.failed || hasRecovered {
		h.failures = append(h.failures, period{start: o.elapsed})
	}
	current := &h.failures[len(h.failures)-1]
	current.end = max(current.end, o.elapsed+lasts)
	if !h.failed {
		h.failed = true
		h.firstFailureTime = o.sim.clock
	}
}

func (o *oracle) examine(image string) *health {
	h := o.healthOf(image)
	fault := o.sim.symptom(image)
	if fault != 0 || h.fault != 0 {
		o.recordFailure(image, 0)
	}
	if fault != h.fault {
		h.fault = fault
		h.since = o.elapsed
	}
	return h
}

// elapse records the time since the last step.
func (o *oracle) elapse() {
	s, passed := o.sim, o.sim.clock.Sub(o.clock)
	o.clock, o.elapsed = s.clock, o.elapsed+passed
	for _, d := range s.deployments() {
		o.examine(held(d))
	}
	watched, blind := len(s.running()) > 0, s.blindBy(networkCut) || s.blindBy(noData)
	if blind || !watched {
		o.blindAt = o.elapsed
	}
	rel := s.release()
	if rel == nil || rel.Status.Active == nil {
		return
	}
	a := rel.Status.Active
	o.watchWorkers(a, passed)
	o.watchDatabase(a, passed)
	h := o.healthOf(o.offered[a.Digest].image)
	well := watched && !o.stopped(a.Color) && (len(a.PostPromotion) == 0 || !blind && h.fault == 0)
	if well || o.elapsed-o.wellAt < notice || o.wellAt == o.elapsed-passed {
		o.observed += passed
	}
	if well {
		o.wellAt = o.elapsed
	}
}

// podsIn returns the Pods of a color, except those of a server that an earlier Release has left to its team.
func (o *oracle) podsIn(c v1alpha2.Color) []*corev1.Pod {
	return live(o.sim, kindPod, func(p *corev1.Pod) bool {
		if p.Labels[v1alpha2.ReleaseLabel] != releaseName || p.Labels[v1alpha2.ColorLabel] != string(c) || p.DeletionTimestamp != nil {
			return false
		}
		workload := p.Labels[v1alpha2.WorkloadLabel]
		d := o.sim.deploymentOf(workload, c)
		return workload == releaseName || d == nil || labelled(d)
	})
}

func (o *oracle) podsOf(workload string, c v1alpha2.Color) []*corev1.Pod {
	return slices.DeleteFunc(o.podsIn(c), func(p *corev1.Pod) bool { return p.Labels[v1alpha2.WorkloadLabel] != workload })
}

func (o *oracle) readyPods(workload string, c v1alpha2.Color) (n int32) {
	for _, p := range o.podsOf(workload, c) {
		if ready(p) {
			n++
		}
	}
	return n
}

func (o *oracle) observePod(r record) {
	earlierChange := o.podsAt
	o.podsAt = r.version
	if facts := o.sim.pods[r.key.Name]; facts != nil && facts.leftAt == 0 && r.after != nil && r.after.GetDeletionTimestamp() != nil {
		facts.leftAt = r.version
	}
	o.previousPodsKept(r, earlierChange)
}

// previousPodsKept checks I2 and I3 for the replacement of the previous Pods: if the operator ends a ready Pod of the rollback target,
// the target still has as many ready Pods as the active revision wants. earlierChange is the version of the last write to any Pod.
func (o *oracle) previousPodsKept(r record, earlierChange int64) {
	rel := o.sim.release()
	was, existed := r.before.(*corev1.Pod)
	if !isOperator(r.actor) || !existed || !ready(was) || was.DeletionTimestamp != nil || rel == nil || rel.Status.Previous == nil {
		return
	}
	previous := rel.Status.Previous
	workload := was.Labels[v1alpha2.WorkloadLabel]
	active := o.sim.deploymentOf(workload, previous.Color.Other())
	isOfTarget := was.Labels[v1alpha2.ColorLabel] == string(previous.Color) && was.Labels[v1alpha2.RevisionLabel] == previous.RevisionHash
	if active == nil || !isOfTarget || previous.Failed || o.healthOf(imageOf(was)).failed || o.meddled(previous.Color) { // these Pods are broken
		return
	}
	o.sim.seen.add("previous Pods replaced")
	if rel.Status.Active.Irreversible {
		o.violateIfKnown("I3", "Pod %s is replaced after an irreversible revision", was.Name)
	}

	if a := rel.Status.Active; a.ObservedSeconds >= a.ObservationSeconds && (o.standbyCannotStart(a, previous.Color) || o.becameOverdueInFaults(a)) {
		return // The observation waits only for the open connections.
	}
	left := int32(0)
	for _, pod := range o.podsOf(workload, previous.Color) {
		if ready(pod) && pod.Name != was.Name { // The operator may only have marked it.
			left++
		}
	}
	version, _ := number(active.ResourceVersion)
	isOutdated := o.excused(r.actor, earlierChange, kindPod) || o.excused(r.actor, version, kindDeployment)
	wanted := *active.Spec.Replicas
	scalesWithRelease := rel.Spec.Replicas != nil && workload == rel.Workloads()[0].Name
	if scalesWithRelease && rel.Annotations[v1alpha2.DeferredReplicasAnnotation] == "" {
		wanted = min(wanted, *rel.Spec.Replicas) // The same decision may scale the active Deployment down afterward.
	}
	if left < wanted && !isOutdated && !o.excused(r.actor, o.editedAt, kindRelease) {
		o.sim.violate("I3", "Pod %s is deleted, which leaves the rollback target %d of %d ready Pods", was.Name, left, wanted)
	}
}

// standbyCannotStart reports whether a previous Pod has no node, or is still unready a progress deadline after the observed time.
func (o *oracle) standbyCannotStart(a *v1alpha2.ActiveStatus, previous v1alpha2.Color) bool {
	isOverdue := a.ObservedTime != nil && o.sim.clock.Sub(a.ObservedTime.Time) >= seconds(a.ProgressDeadlineSeconds)
	return slices.ContainsFunc(o.podsIn(previous), func(p *corev1.Pod) bool { return !ready(p) && (isOverdue || !o.hasNode(p)) })
}

// becameOverdueInFaults reports whether faults, such as a denied deletion, lasted until a progress deadline after the observed time.
func (o *oracle) becameOverdueInFaults(a *v1alpha2.ActiveStatus) bool {
	return a.ObservedTime != nil && a.ObservedTime.Add(seconds(a.ProgressDeadlineSeconds)).Before(o.calmAt)
}

func (o *oracle) hasNode(p *corev1.Pod) bool {
	isUnscheduled := func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse
	}
	return o.sim.undisturbed(p) && !slices.ContainsFunc(p.Status.Conditions, isUnscheduled)
}

// meddled reports whether somebody has changed a Deployment of a color without admission.
func (o *oracle) meddled(c v1alpha2.Color) bool { return o.tamperedIn(c) > 0 }

// blamed checks I11: only a failure of the revision counts against it. The operator is excused if its cache still had
// a Pod that Kubernetes had stopped.
func (o *oracle) blamed(actor string, c v1alpha2.Color, digest, what string) {
	if image := o.offered[digest].image; !o.healthOf(image).failed && !o.workerFailed(digest) && !o.meddled(c) && !o.excused(actor, o.askedInVain, kindPod) {
		o.sim.violate("I11", "%s never failed, but %s", image, what)
	}
}

// verdicts checks what a new status says about the health of revisions.
func (o *oracle) verdicts(actor string, was, now *v1alpha2.ReleaseStatus) {
	for _, c := range now.Checks {
		if c.State == v1alpha2.CheckInconclusive {
			o.sim.seen.add("inconclusive " + string(c.Stage))
		}
	}
	if c := conditionOf(now, v1alpha2.ConditionStalled); c != nil {
		o.sim.seen.add("stalled by " + c.Reason)
	}
	if c, had := now.Candidate, was.Candidate; c != nil && c.Halted != nil && had != nil && had.Halted == nil && had.Digest == c.Digest {
		if c.Halted.Reason == v1alpha2.ReasonCheckFailed {
			o.blamed(actor, c.Color, c.Digest, "it is halted: "+c.Halted.Message)
		}
		if c.Halted.Reason == v1alpha2.ReasonProgressDeadlineExceeded && checkIs(now, c.Digest, v1alpha2.CheckInconclusive) {
			o.sim.seen.add("candidates halted while checks were inconclusive")
		}
	}
	a, had := now.Active, was.Active
	if a == nil {
		return
	}
	if had == nil || had.Digest != a.Digest || !had.StartTime.Equal(&a.StartTime) {
		o.observed = o.sinceDecision(actor)
		o.switchedAt = o.elapsed
		return
	}
	if a.FailureTime != nil && had.FailureTime == nil || a.ObservedSeconds < had.ObservedSeconds && a.Restart.LastNumber() == had.Restart.LastNumber() {
		o.blamed(actor, a.Color, a.Digest, "its observation starts again: "+now.WaitingFor)
	}
	if a.IdleColor == v1alpha2.IdleColorLent && had.IdleColor != a.IdleColor {
		o.lends(actor, now)
	}
	if had.CompletionTime == nil && a.EndedBy != "" {
		o.endedByPerson(actor, now)
		return
	}
	if had.CompletionTime == nil && a.CompletionTime != nil && a.Failed == "" && !o.givesUp(actor, was, now) {
		o.verified(actor, a)
	}
}

// givesUp reports whether I3 lets an observation end without a result. A newer revision must wait for the color of the
// previous revision, the whole time of the observation must be over, and the observation must be unable to get a result.
func (o *oracle) givesUp(actor string, was, now *v1alpha2.ReleaseStatus) bool {
	a := now.Active
	if !o.hasNewer(actor, now) || was.Previous == nil || o.sim.clock.Before(a.StartTime.Add(seconds(a.ObservationSeconds))) {
		return false
	}
	// With an unreadyTime, the revision can still fail, so the observation can get a result.
	lacksPods := slices.ContainsFunc(now.InPlaceWorkloads, func(p v1alpha2.InPlaceStatus) bool { return p.AvailableReplicas < p.Replicas })
	undecided := a.UnreadyTime != nil
	isStuck := slices.ContainsFunc(now.InPlaceWorkloads, func(p v1alpha2.InPlaceStatus) bool { return !p.UpToDate && !o.updateCanFail(actor, p) })
	isUnavailable := conditionOf(now, v1alpha2.ConditionAvailable).Reason == v1alpha2.ReasonUnavailable
	runsNothing := o.sim.parts.app.colorless && !slices.ContainsFunc(now.InPlaceWorkloads, func(p v1alpha2.InPlaceStatus) bool { return p.Replicas > 0 })
	lacksPods = lacksPods || isStuck || isUnavailable || runsNothing
	return checkIs(now, a.Digest, v1alpha2.CheckInconclusive) || (lacksPods && !undecided)
}

// updateCanFail reports whether the operator sees a starting Pod of an in-place update, which becomes ready or misses its deadline.
func (o *oracle) updateCanFail(actor string, part v1alpha2.InPlaceStatus) bool {
	d, exists := o.sim.server.get(partKey(kindDeployment, part.Name)).(*appsv1.Deployment)
	if !exists || part.FailedBefore || o.excused(actor, o.podsAt, kindPod) {
		return false
	}
	isStarting := func(p *corev1.Pod) bool {
		isNew := p.Labels[v1alpha2.ContentLabel] == d.Spec.Template.Labels[v1alpha2.ContentLabel]
		return isNew && !ready(p) && o.hasNode(p) && o.sim.pods[p.Name].started
	}
	return len(live(o.sim, kindPod, isStarting)) > 0
}

// hasNewer reports whether people have written another revision than the active one. A spec with a fault has no candidate,
// so the spec that the operator read, its ConfigMaps and Secrets, and the ports in the manifests decide.
func (o *oracle) hasNewer(actor string, now *v1alpha2.ReleaseStatus) bool {
	active, read := now.Active.Digest, o.sim.operatorNamed(actor).run.read
	if now.Candidate != nil || o.offered[active].content != contentOf(read.Spec) || !maps.Equal(o.offered[active].ports, o.offeredPorts(actor, &read.Spec)) {
		return true
	}
	return slices.ContainsFunc([]v1alpha2.ConfigRef{settings, password}, func(ref v1alpha2.ConfigRef) bool {
		value, _ := o.sim.valueOf(ref)
		return value != o.promoted[active].config[ref.Name] || o.excused(actor, o.configAt[ref], configKind(ref.Kind))
	})
}

// sinceDecision returns how long ago an operator read the state on which it decided.
func (o *oracle) sinceDecision(actor string) time.Duration {
	return o.elapsed - o.sim.operatorNamed(actor).run.began
}

// verified checks I3: a revision passes its observation only after an operator saw it healthy for that long.
func (o *oracle) verified(actor string, a *v1alpha2.ActiveStatus) {
	o.sim.seen.add("observations passed")
	o.systemTested(a)
	o.workersVerified(a)
	image := o.offered[a.Digest].image
	if o.meddled(a.Color) {
		return
	}
	if want := seconds(a.ObservationSeconds); o.observed < want-time.Second {
		o.sim.violate("I3", "%s is verified after %s of observation, want %s", image, o.observed, want)
	}
	if o.elapsed-o.wellAt > notice+o.sinceDecision(actor) {
		o.sim.violate("I3", "%s is verified, but nobody has seen it healthy for %s", image, o.elapsed-o.wellAt)
	}
}

// automatic checks I11 for an automatic rollback: the active revision has failed, the target is not known to be worse,
// and a failure of both has had its two minutes.
func (o *oracle) automatic(actor string, a *v1alpha2.ActiveStatus, sw *v1alpha2.SwitchStatus) {
	o.sim.seen.add("automatic rollbacks")
	o.blamed(actor, a.Color, a.Digest, "it is rolled back: "+sw.Message)
	if o.sim.parts.app.colorless || o.meddled(a.Color) || o.meddled(sw.To.Color) {
		return
	}
	image := o.offered[sw.To.Digest].image
	h, known := o.healthOf(image), o.elapsed-o.sinceDecision(actor)-notice
	checked := len(a.PostPromotion)+len(sw.To.PostPromotion) > 0 && o.blindAt < known && !o.sim.blindBy(networkCut) // a cut can begin in this step
	targetFails := h.fault != 0 && h.since < known && checked && h.fault != world.Refused
	restoresDatabase := o.databaseIn(sw.To.Digest) != nil && o.databaseContent(sw.To.Digest) != o.databaseContent(a.Digest)
	repairsDatabase := restoresDatabase && o.databaseFailed(a.Digest) && !slices.ContainsFunc(o.sim.members(), isUp)
	if targetFails && !repairsDatabase && !o.mayRollBackToFailing(a, h) {
		o.sim.violate("I11", "epoch %d rolls back to %s, which has had fault %d for %s", sw.Epoch, image, h.fault, o.elapsed-h.since)
	}
	d := o.sim.deployment(a.Color)
	if version, _ := number(d.ResourceVersion); o.excused(actor, o.podsAt, kindPod) || o.excused(actor, version, kindDeployment) {
		return
	}
	target := o.offered[sw.To.Digest]
	restoresBackend := restoresDatabase || slices.ContainsFunc(sw.To.Services, func(service v1alpha2.RoutedService) bool {
		backend := target.backendOf(service.Name)
		return backend != "" && (target.blueGreen[backend] == "" || o.readyPods(backend, sw.To.Color) > 0)
	})
	for workload := range inOrder(target.blueGreen) {
		mayNeedRollback := restoresBackend && o.readyPods(workload, a.Color) == 0
		if o.readyPods(workload, sw.To.Color) == 0 && !o.readZeroFor(actor, workload) && !mayNeedRollback {
			o.sim.violate("I11", "epoch %d rolls back to %s, which has no ready Pod", sw.Epoch, nameInColor(workload, sw.To.Color))
		}
	}
}

// symptomLag is how long a check with the simulation's periods and thresholds can take to report a fault.
const symptomLag = 20 * time.Second

// mayRollBackToFailing applies the rules f and g to the times at which the revisions really began to fail.
func (o *oracle) mayRollBackToFailing(a *v1alpha2.ActiveStatus, target *health) bool {
	active := o.healthOf(o.offered[a.Digest].image)
	sharedSince := a.StartTime.Time
	if active.failed && !o.workerFailed(a.Digest) {
		// By rule f, a failure that returns while the target still fails is the same failure.
		current := active.failureAt(max(target.failureAt(o.elapsed).start, o.switchedAt))
		headStart := current.start - max(target.since, o.switchedAt, o.blindAt)
		if headStart > time.Minute+symptomLag+notice {
			return false
		}
		sharedSince = slices.MaxFunc([]time.Time{sharedSince, active.firstFailureTime, target.firstFailureTime}, time.Time.Compare)
	}
	return o.sim.clock.Sub(sharedSince.Truncate(time.Second)) >= 2*time.Minute
}

// endWithin is how long the Pods of a stopped revision may keep running with the default delay.
const endWithin = 30 * time.Second

// stoppedPodsEnd checks I2 when there are no faults: the Pods of a failed, aborted or vetoed revision end soon.
func (o *oracle) stoppedPodsEnd(rel *v1alpha2.Release) {
	s, c := o.sim, rel.Status.Candidate
	if !s.calm || c == nil || rel.DeletionTimestamp != nil {
		return
	}
	var since time.Time
	why := "vetoed"
	if c.Halted != nil {
		since, why = c.Halted.Time.Time, c.Halted.Reason
	} else if c.Digest != "" && (question{policies: live[*v1alpha2.ApprovalPolicy](s, kindPolicy, nil), votes: o.votes, digest: c.Digest}).veto(!urgent) != "" && c.VetoTime != nil {
		since = c.VetoTime.Time
	}
	deployments := s.deploymentsOfCandidate(c)
	if previous := rel.Status.Previous; previous != nil && previous.Color == c.Color {
		return // somebody stopped an apply of the rollback target
	}
	if since.IsZero() || len(deployments) == 0 {
		return
	}
	if o.anyIsUsed(deployments) || rel.Status.Switch.InFlight() || !s.canRepair() {
		o.calmAt = s.clock // somebody keeps the traffic there
	}
	switch pods := o.podsIn(c.Color); {
	case len(pods) == 0:
		s.seen.add("Pods ended when " + why)
	case min(s.clock.Sub(since), s.clock.Sub(o.calmAt)) > endWithin:
		s.violate("I2", "Pod %s still runs %s after its revision was stopped (%s)", pods[0].Name, s.clock.Sub(since), why)
	}
}
