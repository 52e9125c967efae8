// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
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

// Runs of these stages are the operator's own. status.checks does not list them.
const (
	// StageConnect tests before the switch that the Services and the afterSwitch checks can connect to the candidate.
	StageConnect v1alpha1.CheckStage = "Connect"
	// StagePrevious watches the previous revision during the observation.
	StagePrevious v1alpha1.CheckStage = "Previous"
)

// CheckFault is a set of ways in which a request to a Pod can fail.
type CheckFault uint8

const (
	// WrongAnswer: the Pod answered, but not as expected.
	WrongAnswer CheckFault = 1 << iota
	// Refused: nothing listens on the port, or a firewall rejects the connection.
	Refused
	// NoAnswer: the request timed out, or the connection ended without an answer. The network can be the cause.
	NoAnswer
)

// CheckRun is one check that should be running.
type CheckRun struct {
	Stage v1alpha1.CheckStage
	// Digest of the tested revision. A new digest starts without results.
	Digest string
	// Attempt is that of the candidate. A new one also starts without results. It is
	// 0 after the switch.
	Attempt int32
	Check   v1alpha1.Check
	// Targets must all answer. A run without targets neither passes nor fails.
	Targets []CheckTarget
	// Ignores are the faults that count as a success.
	Ignores CheckFault
	// Failures is the recorded number of failed rounds in a row, with which a new run begins.
	Failures int32
	// Stopped is the Pod of the last result, if Kubernetes has stopped it. The runner then forgets its failures.
	Stopped string
}

// CheckResult is the current result of a run.
type CheckResult struct {
	Stage   v1alpha1.CheckStage
	Name    string
	Digest  string
	Attempt int32
	// State is Passed once successThreshold rounds in a row succeeded, Failed
	// once failureThreshold rounds in a row failed, else Running. Before the switch, a
	// failed check stays failed until its digest or attempt changes.
	State   v1alpha1.CheckState
	Message string
	At      time.Time
	// Failures is the number of failed rounds since the last successful one, at most failureThreshold.
	Failures int32
	// Unreachable is Refused or NoAnswer if that is the reason of the state, and 0 otherwise.
	Unreachable CheckFault
	// PassedFrom and PassedUntil are the last time span in which the state was Passed. PassedUntil is zero while it lasts.
	PassedFrom, PassedUntil time.Time
	// Pod is the Pod that caused the last failure, or empty.
	Pod string
}

// Forgiven returns the result without its failures.
func (r CheckResult) Forgiven() CheckResult {
	if r.Failures, r.Unreachable = 0, 0; r.State != v1alpha1.CheckPassed {
		r.State, r.Message = v1alpha1.CheckRunning, "Kubernetes stopped Pod "+r.Pod+" during the check"
	}
	return r
}
