// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package soak evaluates a run with many switches under traffic. Judge takes the recorded requests
// and switches. It returns the failed requests, and how long switches and rollbacks took.
package soak

import (
	"fmt"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

// Kind is a kind of traffic.
type Kind string

const (
	// New sends each request on a new connection.
	New Kind = "new"
	// Kept sends many requests on each connection.
	Kept Kind = "kept"
	// Long sends requests that take longer than a switch.
	Long Kind = "long"
)

// Kinds returns all kinds of traffic.
func Kinds() []Kind { return []Kind{New, Kept, Long} }

const (
	// near is the largest distance from a switch at which a request counts as around it.
	near = time.Second
	// followWithin is the time after a switch in which a new connection may still reach the
	// previous revision. EndpointSlices and the rules on each node follow the selector with a
	// delay.
	followWithin = 5 * time.Second
)

// Switch is one change of the Service's selector.
type Switch struct {
	Epoch    int64
	Rollback bool
	// To is the version that the Service selects after the switch.
	To string
	// Asked is when the last required vote was written, or when the application became unhealthy.
	Asked time.Time
	// Received is when the API server received the change, and Written when it had stored it.
	Received, Written time.Time
}

func (s Switch) String() string {
	what := "promotion"
	if s.Rollback {
		what = "rollback"
	}
	return fmt.Sprintf("epoch %d (%s to %s)", s.Epoch, what, s.To)
}

// Run has the recorded requests and switches.
type Run struct {
	Records map[Kind][]load.Record
	// Switches are in the order of their time. The first one happened before the traffic and is not
	// evaluated.
	Switches []Switch
	// Sick has the time from which a version answers with errors on purpose.
	Sick map[string]time.Time
}

// judged returns the switches that happened under traffic.
func (r Run) judged() []Switch { return r.Switches[min(1, len(r.Switches)):] }

// nearest returns the switch closest to a request, and the time from the switch to the request.
func (r Run) nearest(at time.Time) (near Switch, after time.Duration) {
	for i, s := range r.judged() {
		if d := at.Sub(s.Written); i == 0 || d.Abs() < after.Abs() {
			near, after = s, d
		}
	}
	return near, after
}

// around reports whether a request was in progress close to a switch.
func (r Run) around(q load.Record) bool {
	for _, s := range r.judged() {
		if q.Done().After(s.Written.Add(-near)) && q.At.Before(s.Written.Add(near)) {
			return true
		}
	}
	return false
}

// served reports whether the version that answered a request was promoted by then, and whether a
// connection opened for this request could still reach it.
func (r Run) served(q load.Record) (promoted, reachable bool) {
	for i, s := range r.Switches {
		if s.To != q.Version || i > 0 && q.Done().Before(s.Received) {
			continue
		}
		promoted = true
		if i+1 == len(r.Switches) || !q.At.After(r.Switches[i+1].Written.Add(followWithin)) {
			reachable = true
		}
	}
	return promoted, reachable
}
