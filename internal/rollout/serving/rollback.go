// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"maps"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/inplace"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// RollbackTarget returns the previous revision if it is unmodified and can take the traffic now, or nil.
func (s *State) RollbackTarget() *v1alpha2.RevisionStatus {
	previous := s.Previous
	if previous == nil || !s.in.EnvironmentIsUnchanged(previous.RevisionStatus) || s.whyRollbackWaits(&previous.RevisionStatus) != "" {
		return nil
	}
	return &previous.RevisionStatus
}

// whyRollbackWaits is empty once the target of a rollback can take the traffic. Otherwise it is a predicate, such as "has no ready Pod".
//
// The Pods of the target call the active backends until the switch. If their readiness depends on those, they need the rollback.
func (s *State) whyRollbackWaits(target *v1alpha2.RevisionStatus) string {
	isReady := func(deployment *world.Instance) bool { return hasReadyPod(target, deployment) }
	return whyNotReady(s.in, target, func(deployment *world.Instance) bool {
		restoresBackend := s.in.EnvironmentOf(target).Any(isReady) || s.changesInPlaceBackend(target)
		return restoresBackend && s.isDownInBothRevisions(target, deployment)
	})
}

// whyNotReady is empty if each Deployment of a revision has a ready Pod, wants none, or is exempt.
func whyNotReady(in *world.World, target *v1alpha2.RevisionStatus, isExempt func(*world.Instance) bool) string {
	environment := in.EnvironmentOf(target)
	if pod := environment.Lookalike(); pod != nil {
		return "shares its labels with Pod " + pod.Name + ", which runs other content"
	}
	for _, deployment := range environment {
		if !hasReadyPod(target, deployment) && !in.WantsNoPods(deployment.Slot.Workload) && !isExempt(deployment) {
			return "has no ready Pod" + workloadSuffix(environment, deployment)
		}
	}
	return ""
}

func hasReadyPod(of *v1alpha2.RevisionStatus, deployment *world.Instance) bool {
	wouldServe := func(pod world.Pod) bool { return pod.IsServing() && pod.RevisionHash == of.Label() }
	return deployment.Ready > 0 && slices.ContainsFunc(deployment.Pods, wouldServe)
}

// changesInPlaceBackend reports whether a rollback gives other content to an in-place workload behind a Service. That follows the switch.
func (s *State) changesInPlaceBackend(target *v1alpha2.RevisionStatus) bool {
	content := s.in.ContentOf(target)
	return slices.ContainsFunc(target.Services, func(service v1alpha2.RoutedService) bool {
		workload := content.Workload(service.Workload)
		slot := service.Slot(target.Color)
		return workload != nil && slot.IsInPlace() && s.in.Instance(slot).RevisionHash != inplace.ContentHash(content, workload)
	})
}

// isDownInBothRevisions reports whether an unready Deployment of a rollback's target has started, and its Services have no Pods to lose.
// If the active revision lacks the workload, a Pod must have failed, because the other restored workloads may call it.
func (s *State) isDownInBothRevisions(target *v1alpha2.RevisionStatus, deployment *world.Instance) bool {
	if s.Active == nil || s.isHandedOver(deployment) {
		return false
	}
	isRouted := false
	for _, service := range s.rollbackServices(target) {
		if service.Slot(target.Color) != deployment.Slot {
			continue
		}
		if s.in.Instance(s.Active.SlotBehind(service.Name)).HasServingPod() {
			return false
		}
		isRouted = true
	}
	return slices.ContainsFunc(deployment.CurrentPods(), func(pod world.Pod) bool {
		isStarting := !pod.StartTime.IsZero() && pod.Trouble == ""
		return pod.RevisionHash == target.Label() && (pod.HasFailed() || (isRouted && isStarting))
	})
}

// workloadSuffix names a workload in a message, if its environment has several.
func workloadSuffix(environment world.Environment, deployment *world.Instance) string {
	if len(environment) < 2 {
		return ""
	}
	return " of workload " + deployment.Slot.Workload
}

// replaceLostPodsAfterRollback is for Pods whose node was already dead when the rollback chose them. Kubernetes reports such Pods as
// ready for almost a minute, and replaces them five minutes later.
func (s *State) replaceLostPodsAfterRollback() {
	if s.in.Release.Status.RolledBack != nil && s.IsObserving() {
		s.out.ReplaceLostPods(s.Active.Color)
	}
}

// startRollback asks for a rollback, which replaces a switch that is still in progress. request is empty for an automatic rollback.
func (s *State) startRollback(to v1alpha2.RevisionStatus, why string, request v1alpha2.RollbackRequest) {
	s.requestSwitch(s.announceRollback(to, why, request))
}

// announceRollback sends the event of a rollback, and returns the request for its switch. A rollback needs no approval, so it
// must not allow people to delete any further Service.
func (s *State) announceRollback(to v1alpha2.RevisionStatus, why string, request v1alpha2.RollbackRequest) effect.SwitchRequest {
	if active := s.Active; active != nil {
		approved := to.Services
		isNeededAgain := func(name string) bool {
			return v1alpha2.HasService(approved, name) && !slices.Contains(to.RemovedServices, name)
		}
		to.Services = s.rollbackServices(&to)
		to.PortHashes = maps.Clone(active.PortHashes)
		to.RemovedServices = slices.DeleteFunc(slices.Clone(active.RemovedServices), isNeededAgain)
	}
	s.restorePorts(&to)

	warning := ""
	targetIsUnhealthy := s.Previous != nil && s.Previous.Digest == to.Digest && s.Previous.Unhealthy != ""
	if request != "" && targetIsUnhealthy {
		warning = ", although it is not healthy. " + s.Previous.Unhealthy
	}
	s.out.RecordWarningEvent(effect.EventRollbackStarted,
		fmt.Sprintf("%s. The operator rolls back to %s%s", why, text.Describe(to), warning))

	annotationOf := map[v1alpha2.RollbackRequest]string{
		v1alpha2.ByRollback: v1alpha2.RollbackAnnotation,
		v1alpha2.ByAbort:    v1alpha2.AbortAnnotation,
	}
	evidence := collectEvidence(why, s.in.InColors(to.Color.Other()).Pods())
	if s.Active != nil && s.Active.Stopped != nil {
		stopped := s.Active.Stopped.Evidence
		evidence.Pods = stopped.Pods
		evidence.Crash = text.Clip(text.Sentences(stopped.Message, stopped.Crash), maxCrashBytes)
	}
	return effect.SwitchRequest{
		Reason:      v1alpha2.SwitchRollback,
		To:          to,
		Message:     why,
		Request:     request,
		RequestedBy: s.in.AnnotationWriter(annotationOf[request]),
		Evidence:    evidence,
	}
}

// maxEvidencePods is how many Pods the evidence of a rollback names.
const maxEvidencePods = 10

// maxCrashBytes limits RollbackEvidence.Crash.
const maxCrashBytes = 1536

// collectEvidence describes the Pods that a rollback is about to terminate.
func collectEvidence(why string, pods []world.Pod) v1alpha2.RollbackEvidence {
	var failed, others []world.Pod
	for _, pod := range pods {
		if len(pod.Faults) > 0 {
			failed = append(failed, pod)
		} else {
			others = append(others, pod)
		}
	}

	evidence := v1alpha2.RollbackEvidence{Message: text.Clip(why, 1024)}
	for _, pod := range slices.Concat(failed, others)[:min(len(pods), maxEvidencePods)] {
		evidence.Pods = append(evidence.Pods, pod.Name)
	}
	if len(failed) > 0 {
		fault := failed[0].Faults[0]
		evidence.Crash = text.Clip(text.Sentences(fault.Cause, fault.Details), maxCrashBytes)
	}
	return evidence
}

// rollbackServices returns the Services that a rollback switches: those of the active revision. The target's other Services
// may have other users now, and must not delay the rollback. reclaimServices takes them back afterward.
func (s *State) rollbackServices(target *v1alpha2.RevisionStatus) []v1alpha2.RoutedService {
	services := s.in.ServicesWithActive(s.Active, target.Services)
	for i, ref := range services {
		if !v1alpha2.HasService(target.Services, ref.Name) {
			services[i].Backend = world.CounterpartOf(ref.Backend, s.in.WorkloadsOf(&s.Active.RevisionStatus), s.in.WorkloadsOf(target))
		}
	}
	return slices.DeleteFunc(services, func(ref v1alpha2.RoutedService) bool { return !s.Active.Routes(ref.Name) })
}

// restorePorts gives the target of a rollback the ports that its Services had.
func (s *State) restorePorts(to *v1alpha2.RevisionStatus) {
	to.Services = s.withReplacedPorts(to.Services)
	hashes := s.in.PortHashes(to.Services)
	for name, hash := range to.PortHashes {
		if svc := s.in.Service(name); svc == nil || !world.PortsDiffer(to.Services, svc) {
			hashes[name] = hash
		}
	}
	to.PortHashes = hashes
}

// withReplacedPorts returns Services with the ports that they had before the last promotion.
func (s *State) withReplacedPorts(refs []v1alpha2.RoutedService) []v1alpha2.RoutedService {
	var replaced []v1alpha2.RoutedService
	if sw := s.traffic.PatchingSwitch(); sw != nil && sw.Reason.Promotes() {
		replaced = sw.To.ReplacedPorts
	} else if s.Active != nil {
		replaced = s.Active.ReplacedPorts
	}
	refs = slices.Clone(refs)
	for _, before := range replaced {
		if i := slices.IndexFunc(refs, func(ref v1alpha2.RoutedService) bool { return ref.Name == before.Name }); i >= 0 {
			refs[i].SwitchedPorts = before.SwitchedPorts
		}
	}
	return refs
}

// rollBackOnRequest follows an unfinished promotion, or a request for a rollback.
func (s *State) rollBackOnRequest() {
	switch sw := s.traffic.PatchingSwitch(); {
	case sw != nil && sw.Reason.Promotes():
		s.watchUnfinishedPromotion(sw)
	case sw == nil || sw.Reason != v1alpha2.SwitchRollback:
		s.rollBackIfRequested()
		s.redeployPreviousIfRequested()
	}
}

// rollBackIfDeploymentIsGone prefers a rollback to a new Deployment during the observation or after a change of the spec. It is faster.
func (s *State) rollBackIfDeploymentIsGone() {
	active := s.Active
	if active == nil || s.isSwitching() || s.in.IsUninstalled() {
		return
	}
	isGone := s.environment().Any(func(d *world.Instance) bool { return !d.Exists && !d.IsTerminating() })
	isInDoubt := s.IsObserving() || active.RevisionHash != s.in.RevisionHash
	if !isGone || !isInDoubt || active.Irreversible || active.Health.PreviousFailureTime != nil {
		return
	}
	if target := s.RollbackTarget(); target != nil {
		s.startRollback(*target, activeWasDeleted, "")
	}
}

const activeWasDeleted = "The active Deployment was deleted"

// watchUnfinishedPromotion rolls back a promotion that cannot finish, while some Services already select the candidate.
func (s *State) watchUnfinishedPromotion(sw *v1alpha2.SwitchStatus) {
	target := s.targetOfUnfinishedPromotion()
	if target == nil || !s.traffic.SomeServicesHaveSwitched(s.Routes()) {
		return
	}
	abortedBy := ""
	if candidate := s.in.Release.Status.Candidate; candidate != nil && candidate.Digest == sw.To.Digest {
		abortedBy = s.in.RequesterOf(candidate, v1alpha2.AbortAnnotation)
	}
	limit := sw.To.ProgressDeadlineSeconds // the spec may have changed since it was approved
	deadline := sw.StartTime.Add(world.Seconds(limit))
	switch {
	case abortedBy != "":
		s.startRollback(*target, abortedBy+" aborted the release while the operator was switching the Services", v1alpha2.ByAbort)
	case !s.in.EnvironmentOf(&sw.To).HasReadyPods():
		s.startRollback(*target, "The candidate lost all ready Pods while the operator was switching the Services", "")
	case !s.in.HasPassed(deadline):
		s.out.WakeBy(deadline)
	case limit > 0:
		s.startRollback(*target, fmt.Sprintf("The operator could not switch all Services within %s", wording.Seconds(limit)), "")
	}
}

// targetOfUnfinishedPromotion returns the revision to which an unfinished promotion rolls back, or nil. That is the
// active revision. For a first promotion, it is the copy of the adopted Deployment, while that copy has ready Pods.
func (s *State) targetOfUnfinishedPromotion() *v1alpha2.RevisionStatus {
	if s.Active != nil {
		return &s.Active.RevisionStatus
	}
	return s.RollbackTarget()
}

// rollBackIfRequested rolls back to the previous revision on request, also after the observation. One request causes one
// rollback: afterwards there is no previous revision, and the next promotion has another digest.
//
// If the Deployment no longer has the previous revision, redeployPreviousIfRequested handles the request.
func (s *State) rollBackIfRequested() (started bool) {
	if s.Active == nil || s.Previous == nil {
		return false
	}
	requester := s.rollbackRequester()
	if requester == "" {
		return false
	}
	to := s.Previous.RevisionStatus
	switch {
	case s.RollbackTarget() != nil:
		if s.awaitsInPlaceBackends(&to) {
			return false
		}
		s.startRequestedRollback(to)
		return true
	case s.in.EnvironmentIsUnchanged(to):
		s.pendingRollback = new(collectEvidence("", s.environment().Pods()))
		s.out.ReplaceLostPods(to.Color)
		because := fmt.Sprintf("the previous revision in %s %s", to.Color, s.whyRollbackWaits(&to))
		s.reportImpossibleRollback(requester, to.Digest, because).
			Advise("Check its Pods: %s", s.in.PodsCommand(to.Color)).
			Advise("To release a fix instead, first withdraw the request: %s", s.howToWithdrawRequest())
	case s.Previous.Failed: // the operator does not deploy a failed revision again
		because := string(to.Color) + " no longer has the previous revision"
		s.reportImpossibleRollback(requester, to.Digest, because).
			Advise("Apply the template that you need. To withdraw the request: %s", s.howToWithdrawRequest())
	}
	return false
}

// rollbackRequester names who requests a rollback, for messages. It is empty without a request.
func (s *State) rollbackRequester() string {
	if s.applyRequestsRollback {
		return "an apply"
	}
	return s.in.Requester(v1alpha2.RollbackAnnotation, s.Active.RollbackRequest())
}

// startRequestedRollback starts the rollback that an annotation or an apply requests. The operator does not know who made
// the last of several changes, so the message of an apply names all authors.
func (s *State) startRequestedRollback(to v1alpha2.RevisionStatus) {
	if !s.applyRequestsRollback {
		why := s.rollbackRequester() + " requested a rollback"
		if _, reason := v1alpha2.ParseRollback(s.in.Release.Annotations[v1alpha2.RollbackAnnotation]); reason != "" {
			why += fmt.Sprintf(": %q", reason)
		}
		s.startRollback(to, why, v1alpha2.ByRollback)
		return
	}
	candidate := s.in.Release.Status.Candidate
	why := "The previous revision was reapplied"
	if len(candidate.Authors) > 0 {
		why += " (changes by " + text.Clip(text.List(candidate.Authors), 512) + ")"
	}
	if len(candidate.UnknownAuthors) > 0 {
		why += ". It is unknown who changed " + candidate.UnknownAuthors.String()
	}
	s.startRollback(to, why, v1alpha2.ByApply)
}

// reportImpossibleRollback reports why the operator cannot carry out a requested rollback to a digest.
func (s *State) reportImpossibleRollback(requester, digest, because string) *effect.Wait {
	return s.out.Alarm(v1alpha2.ReasonRollbackImpossible,
		"The operator cannot roll back to %s, as %s requested, because %s", wording.ShortDigest(digest), requester, because)
}

// rollbackCommand returns the command that requests a rollback.
func (s *State) rollbackCommand() string {
	return s.in.AnnotateCommand(v1alpha2.RollbackAnnotation + "=" + s.Active.RollbackRequest())
}

// howToWithdrawRequest says how to withdraw the request for a rollback.
func (s *State) howToWithdrawRequest() string {
	if s.applyRequestsRollback {
		return "apply another revision"
	}
	return s.in.AnnotateCommand(v1alpha2.RollbackAnnotation + "-")
}
