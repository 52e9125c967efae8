// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/world"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func vote(user, digest string, at time.Time) approval.Vote {
	return approval.Vote{Suffix: user, User: user, Decision: approval.Approve, Digest: digest, At: at}
}

// Each row has the vote, and removes one other thing that a promotion needs.
func TestPromotionIsBlocked(t *testing.T) {
	rows := map[string]struct {
		before  func(*model) // the candidate is brought up
		after   func(*model) // it is approved
		waiting string
	}{
		"D02 its Pods are not available": {after: func(w *model) { w.colors[green].missing = 1 }, waiting: "the candidate's Pods"},
		"its Pods are not available, and the endpoints lag": {after: func(w *model) {
			w.lag, w.colors[green].missing = true, 1
		}, waiting: "the candidate's Pods"},
		"its checks run":                       {before: func(w *model) { w.outcomes["smoke"] = v1alpha2.CheckRunning }, waiting: "the pre-promotion checks"},
		"nobody approved":                      {after: func(w *model) { w.votes = map[string]approval.Vote{} }, waiting: "1 approval from bob or carol"},
		"D19 the vote is for another revision": {after: func(w *model) { w.votes["bob"] = vote("bob", "sha256:other", w.now) }, waiting: "1 approval from bob or carol"},
		"the vote proves nothing": {after: func(w *model) {
			v := w.votes["bob"]
			v.Invalid = "the signature is not valid"
			w.votes["bob"] = v
		}, waiting: "1 approval from bob or carol"},
		"its author approved": {after: func(w *model) {
			w.authors.Names = []string{"bob"}
		}, waiting: "1 approval from carol"},
		"D08 the endpoints of the preview lag":      {before: func(w *model) { w.lag = true }, waiting: "preview"},
		"D08 the preview also routes to other Pods": {after: func(w *model) { w.services["shop-preview"].others = 1 }, waiting: "preview"},
		"no policy": {after: func(w *model) { w.policies = nil }, waiting: "an ApprovalPolicy with rules for this namespace"},
		"authors not known": {after: func(w *model) {
			w.authors = world.Authors{Why: "there is no record of the author of the content"}
		}, waiting: "a change with known authors"},
		"it is paused":                {before: func(w *model) {}, after: func(w *model) { w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true }) }, waiting: "spec.paused"},
		"the gate is not verified":    {after: func(w *model) { w.frozen = "a guard is gone" }, waiting: "GateBroken"},
		"sec/80 nobody answers":       {after: func(w *model) { w.untested = true }, waiting: "GateNotVerified"},
		"the spec contradicts itself": {after: func(w *model) { w.problems = []string{"spec.x is wrong. Fix it"} }, waiting: "spec.x is wrong"},
	}
	for name, row := range rows {
		t.Run(name, func(t *testing.T) {
			w := stable(t, withChecks)
			w.edit("v2")
			if row.before != nil {
				row.before(w)
			}
			w.run()
			w.approve("bob")
			if row.after != nil {
				row.after(w)
			}
			w.run()
			w.wantsTraffic(blue)
			w.wantsWaiting(row.waiting)
			if w.rel.Status.Epoch != 1 {
				t.Errorf("a switch was decided: %+v", w.rel.Status.Switch)
			}
			w.pass(300 * time.Second)
			w.wantsTraffic(blue)
		})
	}
}

func TestVotes(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a veto halts the candidate, and its withdrawal resumes it": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.reject("carol")
			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseRejected)
			w.wantsStalled(v1alpha2.ReasonRejected, "carol")
			w.wantsWaiting("carol to withdraw the veto")
			w.wantsNotice("ReleaseRejected")
			w.wantsTraffic(blue)
			w.withdraw("carol")
			w.run()
			w.wantsTraffic(green)
		},
		"sec/37 I07 a withdrawal before the commit never counts": func(t *testing.T) {
			w := stable(t, withChecks)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.run()
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionTrue, v1alpha2.ReasonQuorumMet)
			w.withdraw("bob")
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"D30 an approval expires while it waits for something else": func(t *testing.T) {
			w := stable(t, func(w *model) { w.policies[0].ValidFor = time.Minute })
			w.edit("v2")
			w.lag = true
			w.run()
			w.approve("bob")
			w.run()
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionTrue, v1alpha2.ReasonQuorumMet)
			if at := w.last.WakeAt; !at.Equal(w.now.Add(time.Minute)) {
				t.Errorf("it wakes at %s, want when the approval expires", at)
			}
			w.pass(time.Minute)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonAwaitingApproval)
			w.lag = false
			w.run()
			w.wantsTraffic(blue)
		},
		"a new digest runs the checks again": func(t *testing.T) {
			w := stable(t, withChecks)
			w.edit("v2")
			w.run()
			w.services["shop"].ports[0].Port = 81
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.run()
			w.wants(v1alpha2.PhaseTesting)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/09 ports that change while votes are open make them void": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			before := w.rel.Status.Candidate.Digest
			w.touch(&w.services["shop"].version, func() { w.services["shop"].ports = []corev1.ServicePort{{Name: "http", Port: 81}} })
			w.run()
			w.wantsActions("ApplyDeployment green 3", "RoutePreview shop-preview green", "RoutePreview shop-preview green")
			w.votes["bob"] = vote("bob", before, w.now)
			w.run()
			w.wantsTraffic(blue)
		},
		"an approval from a clock that is ahead counts once the operator's clock is close enough": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.votes["bob"] = vote("bob", w.rel.Status.Candidate.Digest, w.now.Add(2*time.Minute))
			w.step()
			w.wantsTraffic(blue)
			if at := w.last.WakeAt; !at.Equal(w.now.Add(2*time.Minute - approval.ClockSkew)) {
				t.Errorf("it wakes at %s", at)
			}
			w.now = w.last.WakeAt
			w.run()
			w.wantsTraffic(green)
		},
		"nothing is decided before the Release owns the Services": func(t *testing.T) {
			w := newModel(t)
			w.run()
			w.services["shop"].owner = ""
			w.approve("bob")
			w.step()
			if sw := w.rel.Status.Switch; sw != nil {
				t.Errorf("a switch was decided: %+v", sw)
			}
			w.run()
			w.wantsTraffic(blue)
		},
		"I16 every vote is explained, also without a candidate": func(t *testing.T) {
			w := stable(t)
			for i := range 40 {
				user := fmt.Sprintf("u%02d", i)
				w.votes[user] = vote(user, "sha256:x", w.now)
			}
			w.run()
			w.wantsNoNotice("ApprovalIgnored")
			if n := len(w.rel.Status.Votes); n != 32 {
				t.Errorf("%d votes are explained, want as many as fit", n)
			}
		},
		"the authors are unknown if there are more than the status can hold": func(t *testing.T) {
			w := stable(t)
			w.authors.Names = nil
			for i := range 64 {
				w.authors.Names = append(w.authors.Names, fmt.Sprintf("dev%02d", i))
			}
			w.edit("v2")
			w.run()
			w.authors.Names = []string{"bob", "zoe"}
			w.edit("v3")
			w.run()
			w.authors.Names = []string{"zoe"}
			w.run()
			w.approve("bob")
			w.run()
			w.wantsStalled(v1alpha2.ReasonAuthorsUnknown, "apply the active revision")
			w.wantsTraffic(blue)
		},
	})
}

// The barrier before and after a switch requires enough endpoints of the color's current revision,
// and no other endpoints.
func TestEndpointsOnly(t *testing.T) {
	for name, tc := range map[string]struct {
		e    world.Endpoints
		only bool
	}{
		"enough":                  {world.Endpoints{Green: 2}, true},
		"more":                    {world.Endpoints{Green: 3}, true},
		"too few":                 {world.Endpoints{Green: 1}, false},
		"some of the other color": {world.Endpoints{Green: 2, Blue: 1}, false},
		"some of foreign Pods":    {world.Endpoints{Green: 2, Other: 1}, false},
		"of the earlier revision": {world.Endpoints{Green: 3, Outdated: 1}, false},
	} {
		if got := tc.e.AllBelongTo(green, 2); got != tc.only {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
