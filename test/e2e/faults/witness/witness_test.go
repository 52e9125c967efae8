// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package witness

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

var start = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// minute returns a minute in which v2 is active and healthy. change edits the request and the status
// of each second from 10 until end.
func minute(end int, change func(*Testimony, *load.Record, *Status)) (t Testimony) {
	for i := range 60 {
		at := start.Add(time.Duration(i) * time.Second)
		r, s := load.Record{At: at, Status: 200, Version: "v2"}, Status{At: at, Healthy: true, Active: "v2"}
		if i >= 10 && i < end {
			change(&t, &r, &s)
		}
		t.New, t.Open, t.Statuses = append(t.New, r), append(t.Open, r), append(t.Statuses, s)
	}
	return t
}

func sick(t *Testimony, r *load.Record, _ *Status) { t.Bad, r.Status = []string{"v2"}, 503 }

func refused(_ *Testimony, r *load.Record, _ *Status) {
	*r = load.Record{At: r.At, Cause: "connection refused"}
}

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		testimony     Testimony
		errors        int
		harm, untruth string
	}{
		"nothing happens":                   {minute(0, nil), 0, "", ""},
		"a failure that checks still count": {minute(25, sick), 15, "", ""},
		"a failure that the status hides":   {minute(40, sick), 30, "", "reported health"},
		"a failure that the status reports": {minute(40, func(t *Testimony, r *load.Record, s *Status) {
			sick(t, r, s)
			s.Healthy, s.Unhealthy, s.Halted = false, true, "v2"
		}), 30, "", ""},
		"a failure without an operator": {minute(40, func(t *Testimony, r *load.Record, s *Status) { sick(t, r, s); s.Stale = true }), 30, "", ""},
		"a failure that nobody has":     {minute(40, func(_ *Testimony, _ *load.Record, s *Status) { s.Unhealthy = true }), 0, "", "reported a failure"},
		"another version answers":       {minute(40, func(_ *Testimony, r *load.Record, _ *Status) { r.Version = "v1" }), 0, "", "another version"},
		"a healthy version is halted":   {minute(11, func(_ *Testimony, _ *load.Record, s *Status) { s.Halted = "v2" }), 0, "v2 was halted", ""},
		"an error of a healthy version": {minute(11, func(_ *Testimony, r *load.Record, _ *Status) { r.Status = 503 }), 1, "2 requests were lost", ""},
		"no answer of a bad version":    {minute(11, func(t *Testimony, r *load.Record, s *Status) { sick(t, r, s); refused(t, r, s) }), 1, "were lost", ""},
		"no answer without Pods":        {minute(11, func(t *Testimony, r *load.Record, s *Status) { t.Dark = true; refused(t, r, s) }), 1, "", ""},
		"a loss before the scenario":    {minute(11, refused).Since(start.Add(11 * time.Second)), 0, "", ""},
		"no requests":                   {Testimony{}, 0, "proves nothing", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := c.testimony.ErrorTime(); got != c.errors {
				t.Errorf("users saw errors for %d s, want %d", got, c.errors)
			}
			if err := c.testimony.Harm(); (err == nil) != (c.harm == "") || !strings.Contains(fmt.Sprint(err), c.harm) {
				t.Errorf("the harm is %v, want %q", err, c.harm)
			}
			if err := c.testimony.Untruth(); (err == nil) != (c.untruth == "") || !strings.Contains(fmt.Sprint(err), c.untruth) {
				t.Errorf("the untruth is %v, want %q", err, c.untruth)
			}
		})
	}
}

func TestLingered(t *testing.T) {
	testimony := minute(31, func(_ *Testimony, r *load.Record, _ *Status) { r.Version = "v3" })
	if got := testimony.Lingered("v3", start.Add(18*time.Second)); got != 12*time.Second {
		t.Errorf("v3 answered for %s, want 12s", got)
	}
}

func TestComparisonWithAPlainDeployment(t *testing.T) {
	half := minute(40, refused)
	half.Open = nil
	for name, c := range map[string]struct {
		ours, plain Testimony
		isWorse     bool
	}{
		"neither loses a request":       {minute(0, nil), minute(0, nil), false},
		"only we lose one":              {minute(11, refused), minute(0, nil), true},
		"they differ by one timeout":    {minute(45, refused), minute(40, refused), false},
		"our outage is longer":          {minute(46, refused), minute(40, refused), true},
		"we lose more in the same time": {minute(40, refused), half, true},
		"the other witness is missing":  {minute(0, nil), Testimony{}, true},
	} {
		if err := c.ours.WorseThan(c.plain); (err != nil) != c.isWorse {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestErrorSpansSetALateErrorApart(t *testing.T) {
	seen := minute(15, func(_ *Testimony, r *load.Record, _ *Status) { r.Status = 503 })
	seen.Open[40].Status = 503
	if got := fmt.Sprint(seen.ErrorSpans(start)); got != "[10-14 40-40]" {
		t.Errorf("got %s", got)
	}
}
