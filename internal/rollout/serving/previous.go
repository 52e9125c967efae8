// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// previousHealth is what the operator knows about the previous revision. Without such a revision, it is the zero value.
type previousHealth struct {
	// problem says why the revision should get no traffic, after the word "it". It is empty if there is no reason.
	problem string
	// isAtFault is true if that problem is a failed check or Pod, and not just Pods that have yet to start.
	isAtFault bool
	// isWatched is true if a check would notice that the revision does not answer.
	isWatched bool
	// awaitsResults is true until each of its checks has a result.
	awaitsResults bool
	// isSilent is true if a check gets no answer, and no check gets a wrong one.
	isSilent bool
	// isOnlyUnreachable is true if that silence is its only problem.
	isOnlyUnreachable bool
	// isBroken is true if it answers a check wrongly, and has not passed that check since the switch.
	isBroken bool
}

// isBetterThan reports whether a rollback helps against a failure. If Kubernetes reports the failure, it does not matter
// whether the operator can reach the previous revision.
//
//guard:i11
func (h previousHealth) isBetterThan(found failure) bool {
	if h.awaitsResults {
		return false
	}
	problemIsIrrelevant := h.isOnlyUnreachable && found.seenByKubernetes
	return h.problem == "" || problemIsIrrelevant
}

// networkMayHaveCaused reports whether the operator's own network can be why a check did not reach the active revision.
// The network is suspect if neither revision answers. It is also suspect if the check timed out, and the previous revision
// has no result to compare.
//
//guard:i11
func (h previousHealth) networkMayHaveCaused(unreachable world.CheckFault) bool {
	bothAreSilent := unreachable != 0 && h.isSilent
	hasNoComparison := !h.isWatched || h.awaitsResults
	timedOutWithoutComparison := unreachable == world.NoAnswer && hasNoComparison
	return bothAreSilent || timedOutWithoutComparison
}

// watchPeriod is the longest time in seconds between two checks of the previous revision.
const watchPeriod = 5

// watchPrevious checks the previous revision all through the observation, so that a rollback need not wait for the results.
//
//guard:i11
func (s *State) watchPrevious() previousHealth {
	var health previousHealth
	previous := s.Previous
	if previous == nil {
		return health
	}
	environment := s.in.Environment(previous.Color)

	var noAnswer, wrongAnswer string
	for _, run := range s.checksForPrevious(environment) {
		run.Targets = checklist.Targets(run.Check, world.TestedBy(run.Check, environment), 1)
		run.Check.InitialDelaySeconds = 0
		run.Check.PeriodSeconds = min(run.Check.PeriodSeconds, watchPeriod)
		if len(run.Targets) == 0 || run.Targets[0].Port == 0 {
			continue
		}
		s.out.CheckRuns = append(s.out.CheckRuns, run)

		result := run.Result(s.in)
		noticesSilence := run.IgnoredFaults&world.NoAnswer == 0
		health.isWatched = health.isWatched || noticesSilence
		health.awaitsResults = health.awaitsResults || result.State == v1alpha1.CheckRunning
		if result.State != v1alpha1.CheckFailed {
			continue
		}
		if result.Unreachable != 0 {
			noAnswer = fmt.Sprintf("does not answer check %s: %s", result.Name, result.Message)
		} else {
			wrongAnswer = fmt.Sprintf("fails check %s: %s", result.Name, result.Message)
			health.isBroken = health.isBroken || result.PassedFrom.IsZero()
		}
	}

	lacksPods := s.whyPreviousLacksPods(environment)
	health.problem = text.Clip(cmp.Or(lacksPods, wrongAnswer, noAnswer), 640)
	hasPodAtFault := func(d *world.Instance) bool { return s.in.HealthOf(d, 0, s.Active.StartTime.Time).HasPodAtFault }
	podsFail := lacksPods != "" && environment.Any(hasPodAtFault)
	health.isAtFault = podsFail || wrongAnswer != "" || noAnswer != ""
	health.isSilent = noAnswer != "" && wrongAnswer == ""
	health.isOnlyUnreachable = health.isSilent && lacksPods == ""

	if health.problem != "" && previous.Unhealthy == "" {
		s.out.RecordWarningEvent(effect.EventPreviousUnhealthy,
			fmt.Sprintf("The previous revision in %s %s", previous.Color, health.problem))
	}
	if health.problem != "" || !health.awaitsResults {
		previous.Unhealthy = health.problem
	}
	return health
}

// whyPreviousLacksPods says why the previous revision cannot carry the traffic, or is empty. It may lack a quarter of
// the active revision's ready Pods, rounded up. So against 10 active Pods, it needs 7.
//
//guard:i11
func (s *State) whyPreviousLacksPods(environment world.Environment) string {
	switch {
	case !s.in.EnvironmentIsUnchanged(s.Previous.RevisionStatus):
		return "has a changed or deleted Deployment"
	case s.RollbackTarget() == nil:
		return environment.WhyNotReady()
	case s.Active.IdleColor != "" && environment.RunningOutdatedPod() != nil:
		return "shares its color with a Pod of the candidate"
	}
	for _, deployment := range environment {
		activePods := s.ReadyPods(deployment.Slot.Workload)
		quarter := (activePods + 3) / 4 // rounded up
		if deployment.Ready < activePods-quarter {
			return fmt.Sprintf("has only %d of %d ready Pods", deployment.Ready, activePods)
		}
	}
	return ""
}

// deletePodsOfBrokenPrevious replaces the Pods of a broken revision once, after a healthy one has replaced it. Otherwise,
// clients with open connections would not reach the fix for as long as the operator keeps the previous revision.
//
//guard:i2
func (s *State) deletePodsOfBrokenPrevious(health previousHealth) {
	previous := s.Previous
	if !health.isBroken || previous.RestartTime != nil {
		return
	}
	if !s.activeIsHealthy() || s.traffic.CanReach(previous.Color) {
		return
	}
	if restartAt := s.endOfAbortDelay(s.Active.StartTime.Time); !s.in.HasPassed(restartAt) {
		s.out.WakeBy(restartAt)
		return
	}
	previous.RestartTime = s.in.TimestampPtr()
	for _, pod := range s.in.Environment(previous.Color).Pods() {
		if !pod.Terminating && !pod.Ended {
			s.out.Delete(effect.Pod, pod.Name, pod.UID, "clients of this failing Pod have to connect to the active revision")
		}
	}
	s.out.RecordWarningEvent(effect.EventPreviousUnhealthy,
		fmt.Sprintf("The operator restarts the failing Pods in %s, so that their clients connect to the active revision", previous.Color))
}

// checksForPrevious returns the checks for the previous revision: its own, or else those of the active revision. It takes
// only checks that connect to Pods, because Prometheus knows nothing about Pods without traffic. It adds the readiness
// probe, which shows a broken dependency before Kubernetes does.
func (s *State) checksForPrevious(environment world.Environment) []effect.CheckRun {
	var runs []effect.CheckRun
	for _, check := range checklist.PodChecks(s.Previous.AfterSwitch, environment) {
		runs = append(runs, s.runOnPrevious(check, noFaults))
	}
	if len(runs) == 0 {
		for _, check := range checklist.PodChecks(s.Active.AfterSwitch, environment) {
			runs = append(runs, s.adaptCheckToPrevious(*check.DeepCopy(), world.TestedBy(check, environment)))
		}
	}
	for _, container := range world.TestedBy(v1alpha1.Check{}, environment).Template.Spec.Containers {
		if probe := container.ReadinessProbe; probe != nil && probe.HTTPGet != nil && probe.HTTPGet.Host == "" {
			run := s.runOnPrevious(checkFromProbe(probe), world.Refused|world.NoAnswer)
			runs = append(runs, run)
			if s.allActivePodsFail() { // The last result can be older than the outage. A second run asks at once.
				run.Version = "since the active Pods fail"
				runs = append(runs, run)
			}
			return runs
		}
	}
	return runs
}

// noFaults is the empty set of faults.
const noFaults world.CheckFault = 0

func (s *State) runOnPrevious(check v1alpha1.Check, ignored world.CheckFault) effect.CheckRun {
	workload := world.TestedBy(check, s.in.Environment(s.Previous.Color)).Slot.Workload
	return effect.CheckRun{Stage: effect.StagePrevious, Digest: s.Previous.Digest, Check: check, Workload: workload, IgnoredFaults: ignored}
}

// allActivePodsFail reports whether no active Pod serves, and some have crashed or fail a probe.
//
//guard:i11
func (s *State) allActivePodsFail() bool {
	pods := s.environment().Pods()
	hasFailed := func(pod world.Pod) bool { return pod.Failed }
	return slices.ContainsFunc(pods, hasFailed) && !slices.ContainsFunc(pods, world.Pod.IsServing)
}

// noServerError are the statuses that a healthy revision may send for a request that is not meant for it.
const noServerError = "100-499"

// adaptCheckToPrevious adapts a check of the active revision. The previous revision may lack the path and use another
// port, so only a server error or a missing answer counts.
func (s *State) adaptCheckToPrevious(check v1alpha1.Check, tested *world.Instance) effect.CheckRun {
	pod := tested.Template.Spec
	if !checklist.Declares(pod, checklist.PortOf(check, pod)) {
		port, _ := check.Port()
		served := s.tcpTargetPorts(s.withReplacedPorts(s.Previous.Services), tested.Slot.Workload)
		if len(served) > 0 && !slices.Contains(served, *port) {
			*port = served[0]
		}
	}
	if check.HTTP == nil {
		return s.runOnPrevious(check, world.WrongAnswer)
	}
	check.HTTP.Statuses = []v1alpha1.StatusRange{noServerError}
	check.HTTP.BodyContains = ""
	check.HTTP.BodyMatches = ""
	return s.runOnPrevious(check, noFaults)
}

// checkFromProbe converts an HTTP readiness probe. No check of a spec can have the name of the result.
func checkFromProbe(probe *corev1.Probe) v1alpha1.Check {
	request := resolved.HTTPProbe(probe.HTTPGet)
	request.Statuses = []v1alpha1.StatusRange{noServerError} // a service mesh answers clients outside the mesh with 403
	return v1alpha1.Check{Name: "readinessProbe", HTTP: request, PeriodSeconds: watchPeriod, TimeoutSeconds: 1, FailureThreshold: 2}
}

// tcpTargetPorts returns the TCP ports of a workload to which some Services send traffic.
func (s *State) tcpTargetPorts(refs []v1alpha1.RoutedService, workload string) []intstr.IntOrString {
	var targets []intstr.IntOrString
	for _, ref := range refs {
		for _, port := range s.in.ApprovedPorts(ref) {
			reachesWorkload := ref.Workload == workload && ref.Serves(port)
			if reachesWorkload && port.Protocol == corev1.ProtocolTCP && !slices.Contains(targets, port.TargetPort) {
				targets = append(targets, port.TargetPort)
			}
		}
	}
	return targets
}
