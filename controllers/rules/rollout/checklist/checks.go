// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package checklist has the code that the checks before a switch and the checks after it share. It chooses the
// Pods and ports to test, and keeps the results for the status in a List:
//
//	list.Record(w, v1alpha1.StageAfterSwitch, digest, 0, checks)
//	why := list.Failed(digest)
package checklist

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

// PodChecks are those checks that connect to Pods.
func PodChecks(checks []v1alpha1.Check) []v1alpha1.Check {
	return slices.DeleteFunc(slices.Clone(checks), func(c v1alpha1.Check) bool { port, _ := c.Port(); return port == nil })
}

// Targets are the ready Pods of a workload, or none if there are fewer than atLeast.
//
//guard:i8
func Targets(c v1alpha1.Check, w world.Deployment, atLeast int32) (known []world.CheckTarget) {
	port := PortOf(c, w.Template.Spec)
	for _, pod := range w.Pods {
		if pod.IsServing() && pod.IP != "" && pod.RevisionHash == w.RevisionHash {
			known = append(known, world.CheckTarget{Pod: pod.Name, IP: pod.IP, Port: port})
		}
	}
	if int64(len(known)) < int64(atLeast) {
		return nil
	}
	return known
}

// JobTargets are the same Pods for a Job.
func JobTargets(w world.Deployment, atLeast int32) (pods []speccheck.JobTarget) {
	for _, t := range Targets(v1alpha1.Check{}, w, atLeast) {
		pods = append(pods, speccheck.JobTarget{Pod: t.Pod, IP: t.IP})
	}
	return pods
}

// PortOf resolves the port of a check. It is 0 if the check has none, or if the template does not
// name it.
func PortOf(c v1alpha1.Check, pod corev1.PodSpec) int32 {
	switch port, _ := c.Port(); {
	case port == nil:
		return 0
	case port.Type == intstr.Int:
		return port.IntVal
	default:
		return speccheck.PortNumber(pod, port.StrVal)
	}
}

// List has the recorded results of the checks before or after a switch, sorted by name.
type List []v1alpha1.CheckStatus

// Of returns the recorded results of a stage.
func Of(st *v1alpha1.ReleaseStatus, stage v1alpha1.CheckStage) List {
	return slices.DeleteFunc(slices.Clone(st.Checks), func(c v1alpha1.CheckStatus) bool { return c.Stage != stage })
}

// Record copies the results of a revision to the list. Results stay there when
// the operator restarts and has not repeated the check yet.
//
//guard:i8
func (l *List) Record(w *world.World, stage v1alpha1.CheckStage, digest string, attempt int32, declared []v1alpha1.Check) {
	*l = slices.DeleteFunc(*l, func(c v1alpha1.CheckStatus) bool {
		return c.Digest != digest || !slices.ContainsFunc(declared, func(d v1alpha1.Check) bool { return d.Name == c.Name })
	})
	for _, r := range w.CheckResults {
		if r.Stage == stage && r.Digest == digest && r.Attempt == attempt {
			l.SetResult(r)
		}
	}
}

// SetResult records a result. Before the switch, a failure is final, and a success counts until the check fails or
// gets no answer.
//
//guard:i8
func (l *List) SetResult(r world.CheckResult) {
	if i := slices.IndexFunc(*l, func(c v1alpha1.CheckStatus) bool { return c.Name == r.Name }); i >= 0 && r.Stage == v1alpha1.StageBeforeSwitch {
		if was := (*l)[i].State; was == v1alpha1.CheckFailed || was == v1alpha1.CheckPassed && r.State != v1alpha1.CheckFailed && r.Unreachable == 0 {
			return
		}
	}
	l.Set(v1alpha1.CheckStatus{
		Stage: r.Stage, Name: r.Name, Digest: r.Digest, State: r.State, Message: text.Clip(r.Message, 512), Failures: r.Failures, Time: *world.WholeSeconds(r.At),
	})
}

// Set adds or replaces a result. It keeps its time if nothing has changed.
func (l *List) Set(c v1alpha1.CheckStatus) {
	i, known := slices.BinarySearchFunc(*l, c.Name, func(have v1alpha1.CheckStatus, name string) int { return cmp.Compare(have.Name, name) })
	if !known {
		*l = slices.Insert(*l, i, c)
		return
	}
	if have := (*l)[i]; have.State == c.State && have.Message == c.Message {
		c.Time = have.Time
	}
	(*l)[i] = c
}

// Find returns a copy of the result of a check, or nil.
func (l List) Find(digest, name string) *v1alpha1.CheckStatus {
	return world.Find(l, func(c *v1alpha1.CheckStatus) bool { return c.Name == name && c.Digest == digest }).DeepCopy()
}

// OfJob returns the result of the check that records a Job, or nil.
func (l List) OfJob(job world.Job) *v1alpha1.CheckStatus {
	return world.Find(l, func(c *v1alpha1.CheckStatus) bool {
		return c.Job != nil && job.IsRunOf(world.Task{Check: c.Name, Digest: c.Digest}, *c.Job)
	})
}

// Failed says which check of a revision failed. It is empty if none did.
func (l List) Failed(digest string) string {
	if c := l.First(digest, v1alpha1.CheckFailed); c != nil {
		return fmt.Sprintf("Check %s failed: %s", c.Name, c.Message)
	}
	return ""
}

// Inconclusive says which check has no clear result, and why. It is empty if there is none.
func (l List) Inconclusive(digest string) string {
	if c := l.First(digest, v1alpha1.CheckInconclusive); c != nil {
		return fmt.Sprintf("Check %s is inconclusive: %s", c.Name, c.Message)
	}
	return ""
}

// First returns the first result of a revision with a state, or nil.
func (l List) First(digest string, state v1alpha1.CheckState) *v1alpha1.CheckStatus {
	return world.Find(l, func(c *v1alpha1.CheckStatus) bool { return c.Digest == digest && c.State == state })
}

// Passed reports whether every declared check passed. A missing result counts as not passed.
func (l List) Passed(digest string, declared []v1alpha1.Check) bool {
	return !slices.ContainsFunc(declared, func(d v1alpha1.Check) bool {
		c := l.Find(digest, d.Name)
		return c == nil || c.State != v1alpha1.CheckPassed
	})
}

// BeforeSwitch returns the checks of the candidate.
func BeforeSwitch(spec resolved.Spec) []v1alpha1.Check {
	return ptr.Deref(spec.Checks, v1alpha1.Checks{}).BeforeSwitch
}

// AfterSwitch returns a copy of the checks of the observation.
func AfterSwitch(spec resolved.Spec) []v1alpha1.Check {
	return slices.Clone(ptr.Deref(spec.Checks, v1alpha1.Checks{}).AfterSwitch)
}

// Declares reports whether a container of a Pod declares a port.
func Declares(pod corev1.PodSpec, number int32) bool {
	return HasPort(pod, func(p corev1.ContainerPort) bool { return p.ContainerPort == number })
}

// HasPort reports whether any container of a Pod has a matching port.
func HasPort(pod corev1.PodSpec, matches func(corev1.ContainerPort) bool) bool {
	return slices.ContainsFunc(slices.Concat(pod.Containers, pod.InitContainers), func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, matches)
	})
}
