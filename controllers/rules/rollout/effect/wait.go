// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// Wait is why a Release does not get on, or a risk. The stage that finds the cause also writes the sentences:
//
//	s.out.Block(v1alpha1.ReasonNameTaken, "Service %s belongs to Release %s", name, owner).Advise("Use another Service")
//
// Code reads only Reason and Severity.
type Wait struct {
	// Reason is a constant of the API. A warning has none, because it sets no condition.
	Reason string
	// Problem says what is wrong, and Advice what to do. The column WAITING-FOR shows only the problem.
	Problem, Advice string
	Severity        Severity
}

// Severity is what a Wait stops.
type Severity int

const (
	// Warning is a risk that stops nothing. People see it in status.warnings, and once as an event.
	Warning Severity = iota
	// Refusal is a request of a person that the operator cannot carry out. Everything else continues.
	Refusal
	// Alarm is a fault that does not prevent a promotion, because a promotion may fix it.
	Alarm
	// Blocker is a fault that prevents a promotion.
	Blocker
)

// NewWait formats the problem like fmt.Sprintf.
func NewWait(reason, problem string, args ...any) *Wait {
	return &Wait{Reason: reason, Problem: fmt.Sprintf(problem, args...)}
}

// WaitFor is a Wait that needs no fix. Its problem completes the words "waiting for", and no stage reports it: the function
// that holds the Release back returns it.
func WaitFor(what string, args ...any) *Wait {
	return NewWait(v1alpha1.ReasonProgressing, what, args...)
}

// Phrase returns the problem. It is empty for nil.
func (w *Wait) Phrase() string {
	if w == nil {
		return ""
	}
	return w.Problem
}

// Advise adds a sentence to the advice.
func (w *Wait) Advise(advice string, args ...any) *Wait {
	w.Advice = text.Sentences(w.Advice, fmt.Sprintf(advice, args...))
	return w
}

func (w *Wait) String() string { return text.Sentences(w.Problem, w.Advice) }

// Report adds a Wait. A stage reports the most important one first.
func (o *Output) Report(severity Severity, w *Wait) *Wait {
	w.Severity = severity
	o.Waits = append(slices.Clip(o.Waits), w)
	return w
}

// Block reports a Blocker.
func (o *Output) Block(reason, problem string, args ...any) *Wait {
	return o.Report(Blocker, NewWait(reason, problem, args...))
}

// Alarm reports an Alarm.
func (o *Output) Alarm(reason, problem string, args ...any) *Wait {
	return o.Report(Alarm, NewWait(reason, problem, args...))
}

// Warn reports a Warning.
func (o *Output) Warn(problem string, args ...any) *Wait {
	return o.Report(Warning, NewWait("", problem, args...))
}

// FirstWait returns the most important Wait of the stage with this severity, or nil.
func (o Output) FirstWait(severity Severity) *Wait {
	if i := slices.IndexFunc(o.Waits, func(w *Wait) bool { return w.Severity == severity }); i >= 0 {
		return o.Waits[i]
	}
	return nil
}

// UnreachableAdvice names the usual reasons why checks get no answer.
const UnreachableAdvice = "A NetworkPolicy or the strict mTLS of a service mesh may block the operator. " +
	NetworkPolicyAdvice + ". In a mesh, use a job or prometheus check"

// ForeignEndpoints is an object that adds endpoints to a Service which its selector does not match.
func ForeignEndpoints(namespace, service, object string) *Wait {
	return NewWait(v1alpha1.ReasonForeignEndpoints, "%s sends traffic of Service %s to addresses that nobody approved", object, service).
		Advise("Ask who created it, then delete it and remove any finalizers: kubectl delete %s -n %s", object, namespace)
}

// ForeignPart is an object of others with the name that a worker or CronJob needs.
func ForeignPart(namespace, kind, name string) *Wait {
	return NewWait(v1alpha1.ReasonNameTaken, "%s %s exists and does not belong to this Release", kind, name).
		Advise("Give the worker or CronJob another name in the Release, or delete the object if nobody uses it: kubectl delete %s %s -n %s",
			strings.ToLower(kind), name, namespace)
}

// BlockUngoverned reports that the admission policies do not protect the namespace yet.
func (o *Output) BlockUngoverned() {
	o.WakeBy(o.in.Now.Add(world.PollInterval))
	if o.in.Namespace.BlockingObject == "" {
		o.Block(v1alpha1.ReasonNamespaceNotGoverned, "The operator could not label and inspect namespace %s", o.in.Release.Namespace).
			Advise("Ask the platform team to read the operator's log, and to check the label %s", v1alpha1.GovernedLabel)
		return
	}
	o.Block(v1alpha1.ReasonNamespaceNotGoverned,
		"The object %s has labels of Countersign, but the operator did not create it", o.in.Namespace.BlockingObject).
		Advise("Delete it: kubectl delete %s -n %s", o.in.Namespace.BlockingObject, o.in.Release.Namespace)
}

// WaitForOutdatedPod waits for a Pod of an earlier revision in a color. It is nil if there is none.
func WaitForOutdatedPod(deployment world.Deployment) *Wait {
	if pod := deployment.RunningOutdatedPod(); pod != nil {
		return WaitFor("Pod %s to end", pod.Name)
	}
	return nil
}
