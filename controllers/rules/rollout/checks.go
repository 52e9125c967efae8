// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// declare adds checks against the ready Pods of a workload. With fewer than atLeast ready Pods,
// the checks have no targets and so no result.
func (s *stage) declare(stage v1alpha1.CheckStage, digest string, attempt int32, declared []v1alpha1.Check, w Workload, atLeast int32, recorded checkList) {
	for _, c := range declared {
		if c.Job != nil {
			continue
		}
		run := CheckRun{Stage: stage, Digest: digest, Attempt: attempt, Check: c, Targets: targets(c, w, atLeast)}
		if i := slices.IndexFunc(recorded, func(k v1alpha1.CheckStatus) bool { return k.Name == c.Name && k.Digest == digest }); i >= 0 {
			run.Failures = recorded[i].Failures
		}
		s.runs = append(s.runs, run)
	}
}

// result is the current result of a run. It is Running if there is none yet.
func (s *World) result(run CheckRun) CheckResult {
	for _, r := range s.Results {
		if r.Stage == run.Stage && r.Name == run.Check.Name && r.Digest == run.Digest && r.Attempt == run.Attempt {
			return r
		}
	}
	return CheckResult{Name: run.Check.Name, State: v1alpha1.CheckRunning}
}

// stopped reports whether Kubernetes has evicted, deleted or lost the Pod that failed a check.
//
//guard:i11
func (s *World) stopped(r CheckResult) bool {
	runs := func(pod Pod) bool { return pod.Name == r.Pod && !pod.Terminating && (pod.Ready || pod.Failed) }
	return r.Pod != "" && !slices.ContainsFunc(s.Blue.Pods, runs) && !slices.ContainsFunc(s.Green.Pods, runs)
}

// withoutStopped returns the results without the failures of stopped Pods. A check keeps asking such a Pod until the
// next decision, which can be late.
func (s *World) withoutStopped() []CheckResult {
	results := slices.Clone(s.Results)
	for i, r := range results {
		if s.stopped(r) {
			results[i] = r.Forgiven()
		}
	}
	return results
}

// podChecks are those checks that connect to Pods.
func podChecks(checks []v1alpha1.Check) []v1alpha1.Check {
	return slices.DeleteFunc(slices.Clone(checks), func(c v1alpha1.Check) bool { port, _ := c.Port(); return port == nil })
}

// unreachableAdvice names the usual reasons why checks get no answer.
const unreachableAdvice = "A NetworkPolicy or the strict mTLS of a service mesh may block the operator. " +
	"Allow it to connect to this port, or use a job or prometheus check"

// targets are the ready Pods of a workload, or none if there are fewer than atLeast.
//
//guard:i8
func targets(c v1alpha1.Check, w Workload, atLeast int32) (known []CheckTarget) {
	port := portOf(c, w.Template.Spec)
	for _, pod := range w.Pods {
		if pod.Serves() && pod.IP != "" && pod.Revision == w.Revision {
			known = append(known, CheckTarget{Pod: pod.Name, IP: pod.IP, Port: port})
		}
	}
	if int64(len(known)) < int64(atLeast) {
		return nil
	}
	return known
}

// portOf resolves the port of a check. It is 0 if the check has none, or if the template does not
// name it.
func portOf(c v1alpha1.Check, pod corev1.PodSpec) int32 {
	switch port, _ := c.Port(); {
	case port == nil:
		return 0
	case port.Type == intstr.Int:
		return port.IntVal
	default:
		return speccheck.PortNumber(pod, port.StrVal)
	}
}

// checkList has the recorded results of the checks before or after a switch, sorted by name.
type checkList []v1alpha1.CheckStatus

func checksOf(st *v1alpha1.ReleaseStatus, stage v1alpha1.CheckStage) checkList {
	return slices.DeleteFunc(slices.Clone(st.Checks), func(c v1alpha1.CheckStatus) bool { return c.Stage != stage })
}

// record copies the results of a revision to the list. Results stay there when
// the operator restarts and has not repeated the check yet.
//
//guard:i8
func (l *checkList) record(s *World, stage v1alpha1.CheckStage, digest string, attempt int32, declared []v1alpha1.Check) {
	*l = slices.DeleteFunc(*l, func(c v1alpha1.CheckStatus) bool {
		return c.Digest != digest || !slices.ContainsFunc(declared, func(d v1alpha1.Check) bool { return d.Name == c.Name })
	})
	for _, r := range s.Results {
		if r.Stage == stage && r.Digest == digest && r.Attempt == attempt {
			l.setResult(r)
		}
	}
}

// setResult records a result. Before the switch, a failure is final, and a success counts until the check fails or
// gets no answer.
//
//guard:i8
func (l *checkList) setResult(r CheckResult) {
	if i := slices.IndexFunc(*l, func(c v1alpha1.CheckStatus) bool { return c.Name == r.Name }); i >= 0 && r.Stage == v1alpha1.StageBeforeSwitch {
		if was := (*l)[i].State; was == v1alpha1.CheckFailed || was == v1alpha1.CheckPassed && r.State != v1alpha1.CheckFailed && r.Unreachable == 0 {
			return
		}
	}
	l.set(v1alpha1.CheckStatus{
		Stage: r.Stage, Name: r.Name, Digest: r.Digest, State: r.State, Message: clip(r.Message, 512), Failures: r.Failures, Time: *wholeSeconds(r.At),
	})
}

func (l *checkList) set(c v1alpha1.CheckStatus) {
	i, known := slices.BinarySearchFunc(*l, c.Name, func(have v1alpha1.CheckStatus, name string) int { return compare(have.Name, name) })
	if !known {
		*l = slices.Insert(*l, i, c)
		return
	}
	if have := (*l)[i]; have.State == c.State && have.Message == c.Message {
		c.Time = have.Time
	}
	(*l)[i] = c
}

// passNow reports whether all runs of a stage pass now. The status can be older than the operator process.
//
//guard:i8
func (s *stage) passNow(of v1alpha1.CheckStage) bool {
	return !slices.ContainsFunc(s.runs, func(run CheckRun) bool { return run.Stage == of && s.result(run).State != v1alpha1.CheckPassed })
}

// failed says which check of a revision failed. It is empty if none did.
func (l checkList) failed(digest string) string {
	if c := l.first(digest, v1alpha1.CheckFailed); c != nil {
		return fmt.Sprintf("Check %s failed: %s", c.Name, c.Message)
	}
	return ""
}

// inconclusive says which check has no clear result, and why. It is empty if there is none.
func (l checkList) inconclusive(digest string) string {
	if c := l.first(digest, v1alpha1.CheckInconclusive); c != nil {
		return fmt.Sprintf("Check %s is inconclusive: %s", c.Name, c.Message)
	}
	return ""
}

func (l checkList) first(digest string, state v1alpha1.CheckState) *v1alpha1.CheckStatus {
	for i := range l {
		if l[i].Digest == digest && l[i].State == state {
			return &l[i]
		}
	}
	return nil
}

// passed reports whether every declared check passed. A missing result counts as not passed.
func (l checkList) passed(digest string, declared []v1alpha1.Check) bool {
	for _, d := range declared {
		passed := slices.ContainsFunc(l, func(c v1alpha1.CheckStatus) bool {
			return c.Name == d.Name && c.Digest == digest && c.State == v1alpha1.CheckPassed
		})
		if !passed {
			return false
		}
	}
	return true
}
