// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// The operator reports each ignored break-glass request once, and says what to
// do. It reports the request again when the reason changes.
func TestBreakGlassIgnored(t *testing.T) {
	start := func(t *testing.T) *model {
		w := stable(t, withChecks, onCall)
		w.edit("v2")
		w.run()
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"sec/61 once": func(t *testing.T) {
			w := start(t)
			w.breakGlass(func(g *approval.BreakGlassRequest) { g.Groups = nil })
			want := "The break-glass request with key erin does not count: "
			const command = ". To remove it: kubectl annotate release shop -n prod --overwrite break-glass.countersign.dev/erin-"
			if !slices.ContainsFunc(rollout.Decide(w.observe()).Events, func(n effect.Event) bool {
				return n.Warning && n.Reason == "BreakGlassIgnored" && strings.HasPrefix(n.Message, want) && strings.HasSuffix(n.Message, command)
			}) {
				t.Errorf("no notice says %q", want)
			}
			w.run()
			w.wantsNotice("BreakGlassIgnored")
			w.reported = nil
			w.pass(time.Minute)
			w.wantsNoNotice("BreakGlassIgnored")
			if n := len(w.rel.Status.Candidate.Ignored); n != 1 {
				t.Errorf("on record are %d", n)
			}
		},
		"sec/61 a request is reported again for another reason": func(t *testing.T) {
			w := start(t)
			w.breakGlass(func(g *approval.BreakGlassRequest) { g.Groups = nil })
			w.run()
			w.reported = nil
			w.breakGlassRequests[0].Groups, w.breakGlassRequests[0].User = []string{"sre"}, "dev"
			w.run()
			w.wantsNotice("BreakGlassIgnored")
		},
		"sec/61 the request expires": func(t *testing.T) {
			w := start(t)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.breakGlass(func(g *approval.BreakGlassRequest) { g.At = g.At.Add(-time.Hour) })
			w.run()
			w.wantsNotice("BreakGlassIgnored")
		},
		"the request is removed": func(t *testing.T) {
			w := start(t)
			w.breakGlass(func(g *approval.BreakGlassRequest) { g.Groups = nil })
			w.run()
			w.breakGlassRequests = nil
			w.run()
			if got := w.rel.Status.Candidate.Ignored; got != nil {
				t.Errorf("on record is %q", got)
			}
		},
		"a valid request is not reported": func(t *testing.T) {
			w := afterBreakGlass(t)
			w.wantsNoNotice("BreakGlassIgnored")
		},
		"nothing is reported while there is no digest for break-glass": func(t *testing.T) {
			w := stable(t, withChecks, onCall)
			w.edit("v2")
			w.breakGlassRequests = []approval.BreakGlassRequest{{Suffix: "erin", User: "erin", Invalid: "its receipt is not valid", At: w.now}}
			w.step()
			if c := w.rel.Status.Candidate; c == nil || c.Digest != "" {
				t.Fatalf("the candidate is %+v, want one without a digest", c)
			}
			w.wantsNoNotice("BreakGlassIgnored")
		},
		"a request for another revision is not reported": func(t *testing.T) {
			w := start(t)
			w.breakGlass(func(g *approval.BreakGlassRequest) { g.Digest = "sha256:other" })
			w.run()
			w.wantsNoNotice("BreakGlassIgnored")
		},
	})
}
