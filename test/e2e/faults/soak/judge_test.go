// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

var start = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// at returns a time of the run, in seconds from its start.
func at(seconds float64) time.Time {
	return start.Add(time.Duration(seconds * float64(time.Second)))
}

// answer returns a request on a new connection that succeeded within 10 ms.
func answer(sent float64, version string) load.Record {
	return load.Record{At: at(sent), Took: 10 * time.Millisecond, Status: 200, Version: version, Pod: "pod-of-" + version, Nth: 1}
}

func with(r load.Record, change func(*load.Record)) load.Record {
	change(&r)
	return r
}

func kept(r load.Record) load.Record { return with(r, func(r *load.Record) { r.Nth = 7 }) }

func sick(r load.Record) load.Record { return with(r, func(r *load.Record) { r.Status = 503 }) }

// switched returns a run with one promotion and one rollback. Version p1 was promoted after 10 s,
// became unhealthy after 20 s, and was rolled back after 21.5 s.
func switched(kind Kind, records ...load.Record) Run {
	return Run{
		Records: map[Kind][]load.Record{kind: records},
		Switches: []Switch{
			{Epoch: 1, To: "p0", Asked: at(-11), Received: at(-10.01), Written: at(-10)},
			{Epoch: 2, To: "p1", Asked: at(9.95), Received: at(9.99), Written: at(10)},
			{Epoch: 3, To: "p0", Rollback: true, Asked: at(20), Received: at(21.49), Written: at(21.5)},
		},
		Sick: map[string]time.Time{"p1": at(20)},
	}
}

func TestExamine(t *testing.T) {
	for name, c := range map[string]struct {
		request load.Record
		sick    bool
		why     string // a part of the reason for the failure; empty if the request did not fail
	}{
		"the first revision":                                {answer(1, "p0"), false, ""},
		"the promoted revision":                             {answer(11, "p1"), false, ""},
		"the revision after the rollback":                   {answer(30, "p0"), false, ""},
		"a new connection while the endpoints follow":       {answer(14.9, "p0"), false, ""},
		"a new connection to the previous revision":         {answer(15.1, "p0"), false, "more than 5s after the switch"},
		"an open connection to the previous revision":       {kept(answer(19, "p0")), false, ""},
		"the first request of an open connection":           {with(kept(answer(19, "p0")), func(r *load.Record) { r.Nth = 1 }), false, "its new connection reached"},
		"a revision before its promotion":                   {answer(9, "p1"), false, "was not promoted yet"},
		"the same on an open connection":                    {kept(answer(9, "p1")), false, "was not promoted yet"},
		"a revision without a promotion":                    {answer(15, "p2"), false, "was not promoted yet"},
		"an answer while the API server writes the Service": {answer(9.985, "p1"), false, ""},
		"an unhealthy application":                          {sick(answer(20.5, "p1")), true, ""},
		"it becomes unhealthy during the answer":            {sick(answer(19.995, "p1")), true, ""},
		"an error before it becomes unhealthy":              {sick(answer(19.9, "p1")), false, "application was healthy"},
		"an error of the healthy version":                   {sick(answer(30, "p0")), false, "application was healthy"},
		"unhealthy on an open connection":                   {kept(sick(answer(40, "p1"))), true, ""},
		"a new connection to the unhealthy version":         {sick(answer(26.6, "p1")), false, "its new connection reached"},
		"a client error of an unhealthy application":        {with(answer(21, "p1"), func(r *load.Record) { r.Status = 404 }), false, "status 404"},
		"an answer from another program":                    {with(answer(1, ""), func(r *load.Record) { r.Status = 502 }), false, "status 502, which did not come from the application"},
		"no answer":                                         {load.Record{At: at(1), Cause: "timeout", Error: "it took too long"}, false, "timeout: it took too long"},
		"no answer from an unhealthy application":           {with(sick(answer(21, "p1")), func(r *load.Record) { r.Cause = "connection reset" }), false, "connection reset"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, kind := range Kinds() {
				v := Judge(switched(kind, c.request))
				f := v.Kinds[kind]
				if failed := c.why != ""; v.Sent != 1 || f.Sent != 1 || (f.Failed == 1) != failed || v.Failed != f.Failed || (f.Sick == 1) != c.sick || v.Sick != f.Sick {
					t.Fatalf("%s: figures are %+v", kind, *f)
				}
				if len(f.Around)+len(f.Away) != 1-f.Failed-f.Sick {
					t.Errorf("%s: the figures do not add up: %+v", kind, *f)
				}
				if c.why != "" && !strings.Contains(v.Failures[0].String(), c.why) {
					t.Errorf("%s: the failure is %s, want it to say %q", kind, v.Failures[0], c.why)
				}
			}
		})
	}
}

func TestAround(t *testing.T) {
	for name, c := range map[string]struct {
		request load.Record
		around  bool
	}{
		"before":                         {answer(8.9, "p0"), false},
		"just before":                    {answer(9.1, "p0"), true},
		"just after":                     {answer(10.9, "p1"), true},
		"after":                          {answer(11.1, "p1"), false},
		"around the rollback":            {answer(22, "p0"), true},
		"a long request during a switch": {with(answer(5, "p0"), func(r *load.Record) { r.Took = 10 * time.Second }), true},
		"around the first switch":        {answer(-10, "p0"), false},
	} {
		t.Run(name, func(t *testing.T) {
			if f := Judge(switched(New, c.request)).Kinds[New]; (len(f.Around) == 1) != c.around || (len(f.Away) == 1) == c.around {
				t.Errorf("figures are %+v", *f)
			}
		})
	}
}

func TestSwitchTimes(t *testing.T) {
	v := Judge(switched(New, answer(10.2, "p0"), answer(10.4, "p0"), answer(10.6, "p1"), sick(answer(21.7, "p1"))))
	if got := v.VoteToSwitch; len(got) != 1 || got.Max() != 50*time.Millisecond {
		t.Errorf("vote to switch is %v", got)
	}
	if got := v.SickToReturned; len(got) != 1 || got.Max() != 1500*time.Millisecond {
		t.Errorf("sick to returned is %v", got)
	}
	if got := v.Followed; len(got) != 2 || got[0] != 200*time.Millisecond || got[1] != 400*time.Millisecond {
		t.Errorf("followed within %v", got)
	}
	back := switched(New, answer(21.4, "p0"), answer(22, "p0"))
	back.Switches[1].Written = at(20.5)
	if got := Judge(back).Followed; got.Max() != 900*time.Millisecond {
		t.Errorf("followed within %v; requests to the rollback target must not count", got)
	}
	v = Judge(switched(Kept, sick(kept(answer(40, "p1")))))
	if got := v.SickKept; len(got) != 1 || got[0] != 18500*time.Millisecond {
		t.Errorf("open connections reached the unhealthy version for %v", got)
	}
}

func TestTimes(t *testing.T) {
	var all Times
	if all.String() != "none" || all.Max() != 0 {
		t.Errorf("no times are %s", all)
	}
	for i := range 200 {
		all = append(all, time.Duration(i+1)*time.Millisecond)
	}
	if all.Median() != 100*time.Millisecond || all.P99() != 198*time.Millisecond || all.Max() != 200*time.Millisecond {
		t.Errorf("200 times are %s", all)
	}
	if three := all[:3]; three.Median() != 2*time.Millisecond {
		t.Errorf("three times are %s", three)
	}
	if one := all[:1]; one.Median() != time.Millisecond || one.P99() != time.Millisecond {
		t.Errorf("one time is %s", one)
	}
}

func TestProblems(t *testing.T) {
	fine := switched(New, answer(1, "p0"))
	fine.Records[Kept] = []load.Record{answer(1, "p0"), sick(kept(answer(66, "p1")))}
	fine.Records[Long] = []load.Record{answer(1, "p0")}
	if err := errors.Join(Judge(fine).Problems(), Judge(fine).Slow(time.Second)); err != nil {
		t.Errorf("a good run has problems: %v", err)
	}
	for name, c := range map[string]struct {
		change func(*Run)
		want   string
	}{
		"a failure":               {func(r *Run) { r.Records[Long] = append(r.Records[Long], sick(answer(2, "p0"))) }, "1 requests failed"},
		"no such traffic":         {func(r *Run) { delete(r.Records, Kept) }, "no kept request was answered"},
		"a connection that stays": {func(r *Run) { r.Records[Kept] = append(r.Records[Kept], sick(kept(answer(67.5, "p1")))) }, "for 46s after its rollback"},
		"no connection to leave":  {func(r *Run) { r.Records[Kept] = r.Records[Kept][:1] }, "no connection to the failed revision"},
		"a slow rollback":         {func(r *Run) { r.Switches[2].Written = at(22.1) }, "a rollback took up to 2100.0 ms, want at most 2000.0 ms"},
	} {
		t.Run(name, func(t *testing.T) {
			run := switched(New, fine.Records[New]...)
			run.Records[Kept], run.Records[Long] = fine.Records[Kept], fine.Records[Long]
			c.change(&run)
			v := Judge(run)
			err := errors.Join(v.Problems(), v.Slow(time.Second))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the problems are %v, want %q", err, c.want)
			}
			var out bytes.Buffer
			v.Print(&out, time.Second)
			if got := strings.Count(out.String(), "failed: "); got != v.Failed {
				t.Errorf("%d failures are printed, want %d:\n%s", got, v.Failed, out.String())
			}
		})
	}
}

// TestFailureNamesTheSwitch checks that a failure can be understood from its text alone.
func TestFailureNamesTheSwitch(t *testing.T) {
	v := Judge(switched(Kept, with(kept(answer(21.75, "p1")), func(r *load.Record) { r.Status = 404 })))
	want := "12:00:21.750 kept, request 7 of its connection, after 10ms: status 404, although the application was healthy, " +
		"answered by pod-of-p1 of version p1; sent +0.250 s from epoch 3 (rollback to p0)"
	if got := v.Failures[0].String(); got != want {
		t.Errorf("it says\n%s, want\n%s", got, want)
	}
}
