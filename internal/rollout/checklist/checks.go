// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package checklist contains the code that pre-promotion and post-promotion checks share. It chooses the
// Pods and ports to test, and keeps the results for the status in a List:
//
//	list.UpdateResults(in, v1alpha2.StagePostPromotion, digest, 0, checks)
//	why := list.DescribeFailure(digest)
package checklist

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/rollout/jobrun"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
)

// PrePromotion returns the checks of the candidate.
func PrePromotion(spec resolved.Spec) []v1alpha2.Check {
	return ptr.Deref(spec.Checks, v1alpha2.Checks{}).PrePromotion
}

// PostPromotion returns a copy of the post-promotion checks.
func PostPromotion(spec resolved.Spec) []v1alpha2.Check {
	return slices.Clone(ptr.Deref(spec.Checks, v1alpha2.Checks{}).PostPromotion)
}

// PodChecks returns the checks that connect to Pods of an environment.
func PodChecks(checks []v1alpha2.Check, environment world.Environment) []v1alpha2.Check {
	return slices.DeleteFunc(slices.Clone(checks), func(check v1alpha2.Check) bool {
		port, _ := check.Port()
		return port == nil || !slices.Contains(environment, world.TestedBy(check, environment))
	})
}

// Targets are the ready Pods that run the newest template of a Deployment. If there are fewer than atLeast, it returns
// no Pods, so that a check cannot pass on too few of them.
func Targets(check v1alpha2.Check, deployment *world.Instance, atLeast int32) (targets []world.CheckTarget) {
	port := PortOf(check, deployment.Template.Spec)
	for _, pod := range deployment.Pods {
		if pod.IsServing() && pod.IP != "" && pod.RevisionHash == deployment.RevisionHash {
			targets = append(targets, world.CheckTarget{Pod: pod.Name, IP: pod.IP, Port: port})
		}
	}
	if int64(len(targets)) < int64(atLeast) {
		return nil
	}
	return targets
}

// JobTargets are the same Pods as Targets, for a check that is a Job.
func JobTargets(deployment *world.Instance, atLeast int32) (pods []jobrun.Target) {
	for _, target := range Targets(v1alpha2.Check{}, deployment, atLeast) {
		pods = append(pods, jobrun.Target{Pod: target.Pod, IP: target.IP})
	}
	return pods
}

// PortOf returns the number of the port of a check. It is 0 if the check has no port, or names a port that the Pod does not have.
func PortOf(check v1alpha2.Check, pod corev1.PodSpec) int32 {
	port, _ := check.Port()
	switch {
	case port == nil:
		return 0
	case port.Type == intstr.Int:
		return port.IntVal
	default:
		return speccheck.PortNumber(pod, port.StrVal)
	}
}

// Declares reports whether a container of a Pod declares a port.
func Declares(pod corev1.PodSpec, number int32) bool {
	return HasPort(pod, func(port corev1.ContainerPort) bool { return port.ContainerPort == number })
}

// HasPort reports whether any container of a Pod has a matching port.
func HasPort(pod corev1.PodSpec, matches func(corev1.ContainerPort) bool) bool {
	return slices.ContainsFunc(slices.Concat(pod.Containers, pod.InitContainers), func(container corev1.Container) bool {
		return slices.ContainsFunc(container.Ports, matches)
	})
}

// List has the results of the checks before or after a switch, as the status stores them. It is sorted by name.
type List []v1alpha2.CheckStatus

// FromStatus returns the results that a status has for the checks before or after the switch.
func FromStatus(status *v1alpha2.ReleaseStatus, stage v1alpha2.CheckStage) List {
	return slices.DeleteFunc(slices.Clone(status.Checks), func(entry v1alpha2.CheckStatus) bool { return entry.Stage != stage })
}

// UpdateResults copies the latest results of a revision from the World to the list. It removes the entries of other revisions, and
// of checks that are no longer declared. An entry stays when the operator restarts and has not repeated the check yet.
func (l *List) UpdateResults(in *world.World, stage v1alpha2.CheckStage, digest string, attempt int32, declared []v1alpha2.Check) {
	*l = slices.DeleteFunc(*l, func(entry v1alpha2.CheckStatus) bool {
		isDeclared := slices.ContainsFunc(declared, func(check v1alpha2.Check) bool { return check.Name == entry.Name })
		return entry.Digest != digest || !isDeclared
	})
	for _, result := range in.CheckResults {
		if result.Stage == stage && result.Digest == digest && result.Attempt == attempt {
			l.SetResult(result)
		}
	}
}

// SetResult adds the result of a check, or replaces its entry. Before the switch, some entries stay as they are:
//
//	entry   new result                     entry afterward
//	Failed  any                            Failed, because a failure is final
//	Passed  Running, as with a new leader  Passed
//	Passed  Failed, or without an answer   the new result
func (l *List) SetResult(result world.CheckResult) {
	i := slices.IndexFunc(*l, func(entry v1alpha2.CheckStatus) bool { return entry.Name == result.Name })
	if i >= 0 && result.Stage == v1alpha2.StagePrePromotion {
		earlier := (*l)[i].State
		stillPasses := earlier == v1alpha2.CheckPassed && result.State != v1alpha2.CheckFailed && result.Unreachable == 0
		if earlier == v1alpha2.CheckFailed || stillPasses {
			return
		}
	}
	l.Set(v1alpha2.CheckStatus{
		Stage:    result.Stage,
		Name:     result.Name,
		Digest:   result.Digest,
		State:    result.State,
		Message:  text.Clip(result.Message, 512),
		Failures: result.Failures,
		Time:     *world.WholeSeconds(result.At),
	})
}

// Set adds or replaces an entry. If its state and message are unchanged, the entry keeps its time, so that the status needs no write.
func (l *List) Set(entry v1alpha2.CheckStatus) {
	compareName := func(listed v1alpha2.CheckStatus, name string) int { return cmp.Compare(listed.Name, name) }
	i, isListed := slices.BinarySearchFunc(*l, entry.Name, compareName)
	if !isListed {
		*l = slices.Insert(*l, i, entry)
		return
	}
	if earlier := (*l)[i]; earlier.State == entry.State && earlier.Message == entry.Message {
		entry.Time = earlier.Time
	}
	(*l)[i] = entry
}

// Find returns a copy of the result of a check, or nil.
func (l List) Find(digest, name string) *v1alpha2.CheckStatus {
	return world.Find(l, func(entry *v1alpha2.CheckStatus) bool { return entry.Name == name && entry.Digest == digest }).DeepCopy()
}

// OfJob returns the result of the check that runs as this Job, or nil.
func (l List) OfJob(job world.Job) *v1alpha2.CheckStatus {
	return world.Find(l, func(entry *v1alpha2.CheckStatus) bool {
		return entry.Job != nil && job.IsRunOf(world.Task{Check: entry.Name, Digest: entry.Digest}, *entry.Job)
	})
}

// DescribeFailure says which check of a revision failed. It is empty if no check failed.
func (l List) DescribeFailure(digest string) string {
	if entry := l.First(digest, v1alpha2.CheckFailed); entry != nil {
		return fmt.Sprintf("Check %s failed: %s", entry.Name, entry.Message)
	}
	return ""
}

// DescribeInconclusive says which check has no clear result, and why. It is empty if there is no such check.
func (l List) DescribeInconclusive(digest string) string {
	if entry := l.First(digest, v1alpha2.CheckInconclusive); entry != nil {
		return fmt.Sprintf("Check %s is inconclusive: %s", entry.Name, entry.Message)
	}
	return ""
}

// First returns the first result of a revision with a state, or nil.
func (l List) First(digest string, state v1alpha2.CheckState) *v1alpha2.CheckStatus {
	return world.Find(l, func(entry *v1alpha2.CheckStatus) bool { return entry.Digest == digest && entry.State == state })
}

// Passed reports whether every declared check passed. A missing result counts as not passed.
func (l List) Passed(digest string, declared []v1alpha2.Check) bool {
	return !slices.ContainsFunc(declared, func(check v1alpha2.Check) bool {
		entry := l.Find(digest, check.Name)
		return entry == nil || entry.State != v1alpha2.CheckPassed
	})
}
