// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/health"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// watchPeriod is the longest time in seconds between two checks of the previous revision.
const watchPeriod = 5

// One failed round of the previous revision counts, because a short outage can fail the active one. But a single late response is
// common, and would delay a rollback. lateRetries gives it the three attempts of a default probe.
const lateRetries = 2

// watchPrevious checks the previous revision all through the observation. Those results can be older than a failure of the active
// revision, so each check also has a fresh run, which the caller starts when it needs one.
func (s *State) watchPrevious() (previous health.Revision, freshRuns []effect.CheckRun) {
	if s.Previous == nil {
		return previous, nil
	}
	environment := s.in.EnvironmentOf(&s.Previous.RevisionStatus)
	for i, deployment := range environment {
		environment[i] = withoutSurplusPods(deployment, s.Replicas(deployment.Slot.Workload), s.hadTraffic)
	}
	previous = s.describeForHealth(&s.Previous.RevisionStatus, slices.DeleteFunc(slices.Clone(environment), s.isHandedOver))
	for _, run := range s.checksForPrevious(environment) {
		tested := world.TestedBy(run.Check, environment)
		run.Targets = checklist.Targets(run.Check, tested, 1)
		run.Check.InitialDelaySeconds = 0
		run.Check.PeriodSeconds = min(run.Check.PeriodSeconds, watchPeriod)
		run.Check.FailureThreshold = 1
		run.LateRetries = lateRetries
		if len(run.Targets) == 0 || run.Targets[0].Port == 0 || s.in.WantsNoPods(tested.Slot.Workload) {
			continue
		}
		fresh := run
		fresh.Version = "since the active revision fails"
		s.out.CheckRuns = append(s.out.CheckRuns, run)
		freshRuns = append(freshRuns, fresh)
		for _, each := range []effect.CheckRun{run, fresh} {
			previous.Checks = append(previous.Checks, health.Check{
				Spec:              each.Check,
				Result:            each.Result(s.in),
				Tested:            tested,
				IgnoresConnection: each.IgnoredFaults&world.Refused != 0,
				IsFresh:           each.Version != "",
			})
		}
	}
	return previous, freshRuns
}

// withoutSurplusPods leaves out the successor of a previous Pod while all Pods that had the traffic are ready. A revision that runs, but
// no longer starts, is still a good target.
func withoutSurplusPods(deployment *world.Instance, replicas int32, hadTraffic func(world.Pod) bool) *world.Instance {
	proven := *deployment
	proven.Pods = slices.DeleteFunc(slices.Clone(deployment.Pods), func(pod world.Pod) bool { return !pod.Ready || !hadTraffic(pod) })
	if len(proven.Pods) < int(replicas) {
		return deployment
	}
	return &proven
}

// reportPrevious sets status.previous.unhealthy.
func (s *State) reportPrevious(assessment health.Assessment) {
	previous := s.Previous
	if previous == nil {
		return
	}
	notReady := whyNotReady(s.in, &previous.RevisionStatus, s.isHandedOver)

	var problem string
	switch {
	case !s.in.EnvironmentIsUnchanged(previous.RevisionStatus):
		problem = "Its Deployment was modified or deleted"
	case len(assessment.Failures) > 0:
		problem = assessment.Failures[0].Cause
	case notReady != "":
		problem = "It " + notReady
	case len(assessment.Unreachable) > 0:
		problem = fmt.Sprintf("Check %s gets no response: %s", assessment.Unreachable[0].Name, assessment.Unreachable[0].Message)
	case assessment.AwaitsResults:
		return
	}
	if problem != "" && previous.Unhealthy == "" {
		s.out.RecordWarningEvent(effect.EventPreviousUnhealthy,
			fmt.Sprintf("The previous revision in %s is not healthy. %s", previous.Color, problem))
	}
	previous.Unhealthy = text.Clip(problem, 640)
}

// checksForPrevious returns the checks for the previous revision: its own, or else those of the active revision. It takes
// only checks that connect to Pods, because Prometheus knows nothing about Pods without traffic. It adds the readiness
// probes, which show a broken dependency before Kubernetes does.
func (s *State) checksForPrevious(environment world.Environment) []effect.CheckRun {
	var runs []effect.CheckRun
	for _, check := range checklist.PodChecks(s.Previous.PostPromotion, environment) {
		runs = append(runs, s.runOnPrevious(check, noFaults))
	}
	if len(runs) == 0 {
		for _, check := range checklist.PodChecks(s.Active.PostPromotion, environment) {
			runs = append(runs, s.adaptCheckToPrevious(*check.DeepCopy(), world.TestedBy(check, environment)))
		}
	}
	for i, deployment := range environment {
		probe := httpReadinessProbe(deployment.Template.Spec)
		if probe == nil {
			continue
		}
		check := checkFromProbe(probe)
		if i > 0 { // As in a spec, a check without a workload tests the first one.
			check.Workload = deployment.Slot.Workload
			check.Name += "/" + check.Workload
		}
		runs = append(runs, s.runOnPrevious(check, world.Refused|world.Closed|world.Unreachable))
	}
	return runs
}

// httpReadinessProbe returns the first readiness probe that sends an HTTP request to its own Pod, or nil.
func httpReadinessProbe(pod corev1.PodSpec) *corev1.Probe {
	for _, container := range pod.Containers {
		if probe := container.ReadinessProbe; probe != nil && probe.HTTPGet != nil && probe.HTTPGet.Host == "" {
			return probe
		}
	}
	return nil
}

// noFaults is the empty set of faults.
const noFaults world.CheckFault = 0

func (s *State) runOnPrevious(check v1alpha2.Check, ignored world.CheckFault) effect.CheckRun {
	return effect.CheckRun{Stage: effect.StagePrevious, Digest: s.Previous.Digest, Check: check, IgnoredFaults: ignored}
}

// noServerError are the statuses that a healthy revision may send for a request that is not meant for it.
const noServerError = "100-499"

// adaptCheckToPrevious adapts a check of the active revision. The previous revision may lack the path and use another
// port, so only a server error or a missing answer counts.
func (s *State) adaptCheckToPrevious(check v1alpha2.Check, tested *world.Instance) effect.CheckRun {
	pod := tested.Template.Spec
	if !checklist.Declares(pod, checklist.PortOf(check, pod)) {
		port, _ := check.Port()
		served := tcpTargetPorts(s.in, s.withReplacedPorts(s.Previous.Services), tested.Slot.Workload)
		if len(served) > 0 && !slices.Contains(served, *port) {
			*port = served[0]
		}
	}
	if check.HTTP == nil {
		return s.runOnPrevious(check, world.WrongAnswer)
	}
	check.HTTP.Statuses = []v1alpha2.StatusRange{noServerError}
	check.HTTP.BodyContains = ""
	check.HTTP.BodyMatches = ""
	return s.runOnPrevious(check, noFaults)
}

// checkFromProbe converts an HTTP readiness probe. No check of a spec can have the name of the result.
func checkFromProbe(probe *corev1.Probe) v1alpha2.Check {
	request := resolved.HTTPProbe(probe.HTTPGet)
	request.Statuses = []v1alpha2.StatusRange{noServerError} // a service mesh answers clients outside the mesh with 403
	return v1alpha2.Check{Name: "readinessProbe", HTTP: request, PeriodSeconds: watchPeriod, TimeoutSeconds: max(1, probe.TimeoutSeconds)}
}

// tcpTargetPorts returns the TCP ports of a workload to which some Services send traffic.
func tcpTargetPorts(in *world.World, refs []v1alpha2.RoutedService, workload string) []intstr.IntOrString {
	var targets []intstr.IntOrString
	for _, ref := range refs {
		for _, port := range in.ApprovedPorts(ref) {
			reachesWorkload := ref.Workload == workload && ref.Serves(port)
			if reachesWorkload && port.Protocol == corev1.ProtocolTCP && !slices.Contains(targets, port.TargetPort) {
				targets = append(targets, port.TargetPort)
			}
		}
	}
	return targets
}
