// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/framework"
)

// trafficRules say which responses a scenario expects at which time.
type trafficRules struct {
	allowedFrom, forbiddenFrom map[string]time.Time // by version
	// unhealthyUntil ends the time in which 5xx responses are expected, because the scenario has caused them.
	unhealthyUntil time.Time
}

func newTrafficRules() *trafficRules {
	return &trafficRules{allowedFrom: map[string]time.Time{}, forbiddenFrom: map[string]time.Time{}}
}

// allow lets a version respond from now on.
func (r *trafficRules) allow(v values) {
	r.allowedFrom[v.version()] = cmp.Or(r.allowedFrom[v.version()], time.Now())
}

// forbid fails the scenario if a version responds to any later request.
func (r *trafficRules) forbid(v values) { r.forbiddenFrom[v.version()] = time.Now() }

// check returns an error if a response breaks a rule.
func (r *trafficRules) check(request load.Record) error {
	if request.Status >= http.StatusInternalServerError && request.At.After(r.unhealthyUntil) {
		return errors.New("unexpected 5xx response")
	}
	if request.Version == "" {
		return nil
	}
	// At is the time of sending, and a request can be in flight during the last approval.
	approval, isAllowed := r.allowedFrom[request.Version]
	if !isAllowed || request.At.Add(time.Second).Before(approval) {
		return errors.New("a version responded without approval")
	}
	rollback, isForbidden := r.forbiddenFrom[request.Version]
	if isForbidden && request.At.After(rollback) {
		return errors.New("a version responded after its rollback")
	}
	return nil
}

// startTraffic sends requests to the Service until stopTraffic is called, or until t ends.
func (s *shop) startTraffic(t *testing.T) {
	t.Helper()
	s.traceFile = filepath.Join(t.TempDir(), "trace.jsonl")
	s.load = s.StartLoad(t, framework.LoadOptions{Rate: 10, Trace: s.traceFile})
	t.Cleanup(func() { s.stopTraffic(t) })
}

// stopTraffic fails the test if a request was lost, or if a response broke a rule.
func (s *shop) stopTraffic(t *testing.T) {
	t.Helper()
	if s.load == nil {
		return
	}
	summary := s.load.ExpectNoLoss(t)
	s.load = nil
	trace, err := os.ReadFile(s.traceFile)
	framework.Must(t, err)
	requests, err := load.NewTraceReader(bytes.NewReader(trace)).Next()
	framework.Must(t, err)
	if len(requests) != summary.Sent {
		t.Fatalf("the trace has %d of %d requests", len(requests), summary.Sent)
	}
	for _, request := range requests {
		if err := s.traffic.check(request); err != nil {
			t.Fatalf("%v: %+v", err, request)
		}
	}
}

func TestTrafficRules(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	rules := trafficRules{
		allowedFrom:    map[string]time.Time{"v1": at(0), "v2": at(10)},
		forbiddenFrom:  map[string]time.Time{"v2": at(20)},
		unhealthyUntil: at(20),
	}
	for name, c := range map[string]struct {
		request load.Record
		valid   bool
	}{
		"approved":                  {load.Record{At: at(11), Status: 200, Version: "v2"}, true},
		"in flight during approval": {load.Record{At: at(9), Status: 200, Version: "v2"}, true},
		"before approval":           {load.Record{At: at(8), Status: 200, Version: "v2"}, false},
		"never approved":            {load.Record{At: at(11), Status: 200, Version: "v3"}, false},
		"after rollback":            {load.Record{At: at(21), Status: 200, Version: "v2"}, false},
		"expected 5xx":              {load.Record{At: at(19), Status: 500, Version: "v2"}, true},
		"unexpected 5xx":            {load.Record{At: at(21), Status: 500, Version: "v1"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if err := rules.check(c.request); (err == nil) != c.valid {
				t.Errorf("got %v, want valid=%t", err, c.valid)
			}
		})
	}
}
