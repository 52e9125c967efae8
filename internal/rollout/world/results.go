// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// CheckTarget is a Pod to check.
type CheckTarget struct {
	// Pod name, for messages.
	Pod string
	// IP of the Pod.
	IP string
	// Port to connect to.
	Port int32
}

// CheckFault is a set of ways in which a request to a Pod can fail.
type CheckFault uint8

const (
	// WrongAnswer: the Pod answered, but not as expected.
	WrongAnswer CheckFault = 1 << iota
	// `Refused`: nothing listens on the port, or a firewall rejects the connection.
	Refused
	// NoAnswer: the Pod accepted the connection, and did not respond in time.
	NoAnswer
	// Closed: the connection ended without a response. A service mesh does that to clients outside the mesh.
	Closed
	// Unreachable: the connection was neither accepted nor rejected.
	Unreachable

	// Silence are the faults that the network can cause before a Pod has any traffic.
	Silence = NoAnswer | Closed | Unreachable
)

// CheckResult is the current result of a run.
type CheckResult struct {
	Stage   v1alpha2.CheckStage
	Name    string
	Digest  string
	Attempt int32
	// State is Passed once successThreshold rounds in a row succeeded, Failed
	// once failureThreshold rounds in a row failed, else Running. Before the switch, a
	// failed check stays failed until its digest or attempt changes.
	State   v1alpha2.CheckState
	Message string
	At      time.Time
	// Failures is the number of failed rounds since the last successful one, at most failureThreshold.
	Failures int32
	// AllPodsFail is true if a postPromotion check has failed, and no Pod of its workload passed its last round.
	AllPodsFail bool
	// Unreachable is the fault that has caused the state, unless that is WrongAnswer. It is 0 otherwise.
	Unreachable CheckFault
	// MissesPod is true if a Pod was Unreachable in the last round.
	MissesPod bool
	// PassedFrom and PassedUntil are the last time span in which the state was Passed. PassedUntil is zero while it lasts.
	PassedFrom, PassedUntil time.Time
	// Pod is the Pod that caused the last failure, or empty.
	Pod string
	// Version is that of the run, and Answer is its last conclusive result. Only a precondition has an Answer. Its State is that of its
	// last request alone.
	Version string
	Answer  Answer
}

// Answer is a pass or fail result from an HTTP API. The zero value means that there is none.
type Answer struct {
	Yes bool
	// Time is when the operator sent the request.
	Time time.Time
	// Shows is the result of that expression, as one short line.
	Shows string
	// Hash is sha256:... of the response body. With several requests, it covers their bodies in order.
	Hash string
}

// WithoutFailures returns the result without its failures.
func (r CheckResult) WithoutFailures() CheckResult {
	r.Failures = 0
	r.Unreachable = 0
	r.AllPodsFail = false
	r.MissesPod = false
	if r.State != v1alpha2.CheckPassed {
		r.State = v1alpha2.CheckRunning
		r.Message = "Kubernetes stopped Pod " + r.Pod + " during the check"
	}
	return r
}

// CheckedPodWasStopped reports whether Kubernetes has evicted, deleted or lost the Pod that failed a check.
func (w *World) CheckedPodWasStopped(r CheckResult) bool {
	runs := func(pod Pod) bool { return pod.Name == r.Pod && !pod.Terminating && (pod.Ready || pod.HasFailed()) }
	return r.Pod != "" && Find(w.Instances, func(d *Instance) bool { return slices.ContainsFunc(d.Pods, runs) }) == nil
}

// ResultsWithoutStoppedPods returns the results without the failures of stopped Pods. A check keeps asking such a Pod until the
// next decision, which can be late.
func (w *World) ResultsWithoutStoppedPods() []CheckResult {
	results := slices.Clone(w.CheckResults)
	for i, r := range results {
		if w.CheckedPodWasStopped(r) {
			results[i] = r.WithoutFailures()
		}
	}
	return results
}
