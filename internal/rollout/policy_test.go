// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/world"
)

// policy changes the one policy of a world.
func (w *model) policy(change func(*approval.Policy)) {
	w.policies = slices.Clone(w.policies)
	w.policies[0].Rules = slices.Clone(w.policies[0].Rules)
	change(&w.policies[0])
}

func rule(name string, users ...string) approval.Rule {
	return approval.Rule{Name: name, RequiredApprovals: 1, Users: users}
}

// waiting is a world whose candidate is approved by bob, and still waits
// for the endpoints.
func waiting(t *testing.T, changes ...func(*model)) *model {
	w := stable(t, changes...)
	w.edit("v2")
	w.lag = true
	w.run()
	w.approve("bob")
	w.run()
	w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionTrue, v1alpha2.ReasonQuorumMet)
	w.wantsTraffic(blue)
	return w
}

// settle updates the endpoints, which are the last thing that the candidate waits for.
func (w *model) settle() {
	w.lag = false
	w.run()
}

// No change of a policy makes a new digest. The policy at the switch judges the votes.
func TestPolicyChanges(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*approval.Policy)
		needs  string // the approver whom the candidate needs beside bob
	}{
		"nothing":                 {func(*approval.Policy) {}, ""},
		"a shorter time":          {func(p *approval.Policy) { p.ValidFor = time.Hour }, ""},
		"a longer time":           {func(p *approval.Policy) { p.ValidFor = 25 * time.Hour }, ""},
		"an approver is added":    {func(p *approval.Policy) { p.Rules[0].Users = []string{"bob", "carol", "mallory"} }, ""},
		"a veto is removed":       {func(p *approval.Policy) { p.Rules[0].CanVeto = false }, ""},
		"the policy is renamed":   {func(p *approval.Policy) { p.Name = "other" }, ""},
		"another rule":            {func(p *approval.Policy) { p.Rules = append(p.Rules, rule("security", "bob", "erin")) }, "erin"},
		"more approvals":          {func(p *approval.Policy) { p.Rules[0].RequiredApprovals = 2 }, "carol"},
		"the approver is removed": {func(p *approval.Policy) { p.Rules[0].Users = []string{"carol"} }, "carol"},
		"the approver is another account of the author": {func(p *approval.Policy) {
			p.Persons = []approval.Person{{Name: "bob", Users: []string{"bob", "dev"}}}
		}, "carol"},
	} {
		t.Run("sec/54 "+name, func(t *testing.T) {
			w := waiting(t)
			before := w.rel.Status.Candidate.Digest
			w.policy(tc.change)
			w.settle()
			if tc.needs != "" {
				w.wantsTraffic(blue)
				w.approve(tc.needs)
				w.run()
			}
			w.wantsTraffic(green)
			if w.rel.Status.Active.Digest != before {
				t.Error("the digest changed")
			}
		})
	}
}

// A requirement also stops a candidate that people approved before it existed. Without the requirement, their votes count again.
func TestRequirementsAfterTheVotes(t *testing.T) {
	for name, tc := range map[string]struct {
		policy            approval.Policy
		condition, reason string
	}{
		"approvalBeforeStart":   {approval.Policy{ApprovalBeforeStart: true}, v1alpha2.ConditionStalled, v1alpha2.ReasonRequirementNotMet},
		"imageDigests":          {approval.Policy{RequireImageDigests: true}, v1alpha2.ConditionStalled, v1alpha2.ReasonRequirementNotMet},
		"podSecurity":           {approval.Policy{PodSecurity: "restricted"}, v1alpha2.ConditionStalled, v1alpha2.ReasonRequirementNotMet},
		"checkTemplates":        {approval.Policy{CheckTemplates: []string{"healthy"}}, v1alpha2.ConditionStalled, v1alpha2.ReasonRequirementNotMet},
		"minObservationSeconds": {approval.Policy{MinObservationSeconds: 86400}, v1alpha2.ConditionStalled, v1alpha2.ReasonRequirementNotMet},
		"attestations":          {approval.Policy{Attestations: &v1alpha2.Attestations{Images: []string{"*"}}}, v1alpha2.ConditionApproved, v1alpha2.ReasonAttestationMissing},
		"people":                {approval.Policy{Persons: []approval.Person{{Users: []string{"bob", "dev"}}}}, v1alpha2.ConditionApproved, v1alpha2.ReasonAwaitingApproval},
	} {
		for when, committed := range map[string]bool{"before the commit": false, "between the commit and the switch": true} {
			t.Run(name+" "+when, func(t *testing.T) {
				w := waiting(t, func(w *model) { w.named = tagged })
				before := w.rel.Status.Candidate.Digest
				if committed {
					w.writes, w.lag = 0, false
					w.step()
					w.writes = 1 << 30
				}
				tc.policy.Name = "company"
				w.policies = append(w.policies, tc.policy)
				w.settle()
				w.wantsTraffic(blue)
				if committed {
					w.wantsNotice("SwitchCanceled")
				}
				if got := w.condition(tc.condition); got.Reason != tc.reason {
					t.Errorf("got %+v, want the reason %s", got, tc.reason)
				}
				w.policies = w.policies[:1]
				w.pass(time.Minute)
				w.wantsTraffic(green)
				if w.rel.Status.Active.Digest != before {
					t.Error("the digest changed")
				}
			})
		}
	}
}

// Votes count again when a rule is removed again.
func TestRuleAddedAndRemoved(t *testing.T) {
	w := waiting(t)
	before := w.rel.Status.Candidate.Digest
	w.policy(func(p *approval.Policy) { p.Rules = append(p.Rules, rule("security", "erin")) })
	w.run()
	w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonAwaitingApproval)
	w.policy(func(p *approval.Policy) { p.Rules = p.Rules[:1] })
	w.run()
	if c := w.rel.Status.Candidate; c.Digest != before {
		t.Error("restoring the approved policy makes the votes void")
	}
	w.settle()
	w.wantsTraffic(green)
}

// The webhook refuses votes while the newest spec has a fault, so nobody is asked for them.
func TestNobodyVotesOnAnEarlierSpec(t *testing.T) {
	w := waiting(t)
	w.edit("v3")
	w.problems = []string{"ConfigMap settings does not exist"}
	w.run()
	w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonProgressing)
}

// A rejection becomes a veto when a policy gives its voter that right.
func TestVetoAddedAfterRejection(t *testing.T) {
	w := waiting(t)
	w.reject("zoe")
	w.run()
	w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionTrue, v1alpha2.ReasonQuorumMet)
	w.policy(func(p *approval.Policy) { p.Rules[0].Users, p.Rules[0].CanVeto = []string{"bob", "zoe"}, true })
	w.settle()
	w.wantsTraffic(blue)
	w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonRejected)
}

func changeFreeze(p *approval.Policy) { p.ChangeFreeze = "the database is being moved" }

func TestChangeFreeze(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a change freeze blocks an approved candidate, and is not a failure": func(t *testing.T) {
			w := waiting(t)
			w.policy(changeFreeze)
			w.settle()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonAwaitingApproval)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonChangeFreeze)
			w.wantsCondition(v1alpha2.ConditionStalled, "", "")
			w.wantsWaiting("the end of the change freeze of policy prod (the database is being moved)")
			w.pass(48 * time.Hour)
			w.wantsTraffic(blue)
		},
		"votes are accepted during a change freeze, and count when it is lifted": func(t *testing.T) {
			w := stable(t)
			w.policies = append(w.policies, approval.Policy{Name: "stop", ChangeFreeze: "an incident"})
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.run()
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonChangeFreeze)
			if v := w.rel.Status.Votes[0]; !v.Counted || w.rel.Status.Approvals != "1/1" {
				t.Errorf("the vote is %+v, approvals %s", v, w.rel.Status.Approvals)
			}
			if m := w.condition(v1alpha2.ConditionApproved).Message; !strings.Contains(m, "kubectl delete approvalpolicy stop") {
				t.Errorf("the message is %q", m)
			}
			w.policies = w.policies[:1]
			w.run()
			w.wantsTraffic(green)
		},
		"a change freeze between the commit and the switch cancels the promotion": func(t *testing.T) {
			w := waiting(t)
			w.writes, w.lag = 0, false
			w.step()
			w.wantsTraffic(blue)
			w.policy(changeFreeze)
			w.writes = 1 << 30
			w.run()
			w.wantsTraffic(blue)
			w.wantsNotice("SwitchCanceled")
		},
		"a rollback works during a change freeze": func(t *testing.T) {
			w := secondObserved(t)
			w.policy(changeFreeze)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"a veto stays valid when a policy changes": func(t *testing.T) {
			w := stable(t)
			w.policy(func(p *approval.Policy) { p.Rules[0].CanVeto = true })
			w.edit("v2")
			w.run()
			w.reject("bob")
			w.run()
			before := w.rel.Status.Candidate.Digest
			w.policy(func(p *approval.Policy) { p.Rules[0].Users = append(slices.Clone(p.Rules[0].Users), "dana") })
			w.run()
			w.approve("dana")
			w.settle()
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonRejected)
			w.withdraw("bob")
			w.run()
			w.wantsTraffic(green)
			if w.rel.Status.Active.Digest != before {
				t.Error("the digest changed")
			}
		},
		"a policy with only a change freeze allows no promotion": func(t *testing.T) {
			w := newModel(t, func(w *model) { w.policies = []approval.Policy{{Name: "stop", ChangeFreeze: "x"}} })
			w.run()
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonNoPolicy)
		},
	})
}

// noonToOne is a daily window. Every model starts at noon.
func noonToOne(p *approval.Policy) {
	p.Windows = approval.Windows{Allow: []approval.Window{{Schedule: "0 12 * * *", Duration: time.Hour}}}
}

func TestWindowsAtTheSwitch(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D30 a window that closes between vote and switch blocks the promotion until it opens again": func(t *testing.T) {
			w := waiting(t, func(w *model) { w.policy(noonToOne) })
			w.pass(2 * time.Hour)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonOutsideWindow)
			w.settle()
			w.wantsTraffic(blue)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonAwaitingApproval)
			w.wantsWaiting("the next change window at 2026-11-25 12:00 UTC")
			opens := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
			if !w.last.WakeAt.Equal(opens) {
				t.Errorf("it wakes at %s, want %s", w.last.WakeAt, opens)
			}
			w.policy(func(p *approval.Policy) { p.ValidFor = 72 * time.Hour }) // the approval would expire at noon
			w.run()
			w.pass(22 * time.Hour)
			w.wantsTraffic(green)
		},
		"D30 a window that closes between the commit and the switch cancels the promotion": func(t *testing.T) {
			w := waiting(t, func(w *model) { w.policy(noonToOne) })
			w.writes, w.lag = 0, false
			w.step()
			w.now = w.now.Add(2 * time.Hour)
			w.writes = 1 << 30
			w.run()
			w.wantsTraffic(blue)
			w.wantsNotice("SwitchCanceled")
		},
		"windows do not make votes void": func(t *testing.T) {
			w := waiting(t)
			before := w.rel.Status.Candidate.Digest
			w.policy(noonToOne)
			w.run()
			if w.rel.Status.Candidate.Digest != before {
				t.Error("the digest changed")
			}
			w.settle()
			w.wantsTraffic(green)
		},
		"sec/61 break-glass does not wait for a window": func(t *testing.T) {
			w := stable(t, onCall, func(w *model) {
				w.policies[0].Windows = approval.Windows{Exclude: []approval.Window{{Schedule: "0 13 * * *", Duration: time.Hour}}}
			})
			w.edit("v2")
			w.pass(time.Hour)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonOutsideWindow)
			w.breakGlass()
			w.run()
			w.wantsTraffic(green)
		},
		"a rollback does not wait for a window": func(t *testing.T) {
			w := secondObserved(t)
			w.policy(func(p *approval.Policy) {
				p.Windows = approval.Windows{Exclude: []approval.Window{{Schedule: "0 0 * * *", Duration: 24 * time.Hour}}}
			})
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/60 a clock that runs backwards makes nothing last longer": func(t *testing.T) {
			w := waiting(t)
			w.now = w.now.Add(-2 * time.Minute)
			w.settle()
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonAwaitingApproval)
		},
		"sec/60 nor does one that runs ahead": func(t *testing.T) {
			w := waiting(t)
			w.now = w.now.Add(25 * time.Hour)
			w.settle()
			w.wantsTraffic(blue)
		},
		"an unknown time zone blocks all promotions": func(t *testing.T) {
			w := waiting(t)
			w.policy(func(p *approval.Policy) { noonToOne(p); p.Windows.TimeZone = "Europe/Atlantis" })
			w.settle()
			w.wantsTraffic(blue)
			w.wantsWaiting("the change windows of the policies to be fixed")
			if m := w.condition(v1alpha2.ConditionApproved).Message; !strings.Contains(m, "Europe/Atlantis") {
				t.Errorf("the message is %q", m)
			}
		},
	})
}

func TestUnsatisfiablePolicies(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"too few people for the seats are reported before anyone votes": func(t *testing.T) {
			w := stable(t)
			w.policy(func(p *approval.Policy) { p.Rules[0].RequiredApprovals = 3 })
			w.edit("v2")
			w.run()
			w.wantsCondition(v1alpha2.ConditionApproved, metav1.ConditionFalse, v1alpha2.ReasonUnsatisfiable)
			w.wantsWaiting("more eligible approvers: 3 approvals from bob or carol")
			if m := w.condition(v1alpha2.ConditionApproved).Message; strings.Contains(m, "kubectl annotate") {
				t.Errorf("it asks for votes that cannot help: %q", m)
			}
		},
		"sec/51 a program that acts for an unknown author requires one more approval": func(t *testing.T) {
			w := stable(t)
			w.authors.Names = []string{"system:serviceaccount:argocd:app"}
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsWaiting("1 extra approval from carol (an author is unknown)")
			w.approve("carol")
			w.run()
			w.wantsTraffic(green)
		},
		"sec/51 a policy can refuse an unknown author": func(t *testing.T) {
			w := stable(t)
			w.policy(func(p *approval.Policy) { p.DenyUnknownAuthor = true })
			w.authors.Names = []string{"system:serviceaccount:argocd:app"}
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.approve("carol")
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonAuthorsUnknown, "a person has to apply the active revision")
		},
	})
}

// The Pods of a candidate start before anybody approves them: where a policy requires
// a level, those that do not meet it never start.
func TestPodSecurity(t *testing.T) {
	w := stable(t)
	w.policy(func(p *approval.Policy) { p.PodSecurity = "baseline" })
	w.run()
	w.wants(v1alpha2.PhaseStable) // the active revision was promoted earlier
	w.did = nil
	w.respec(func(s *v1alpha2.ReleaseSpec) {
		s.Template = template("v2")
		s.Template.Spec.HostPID = true
	})
	w.run()
	w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "host namespaces (hostPID=true)")
	w.wantsActions()
	w.release("v3")
	w.wantsTraffic(green)
}

// A policy that is newer than the spec keeps a revision without checks from starting.
func TestRequiredChecks(t *testing.T) {
	w := stable(t)
	w.policy(func(p *approval.Policy) { p.CheckTemplates = []string{"healthy"} })
	w.run()
	w.wants(v1alpha2.PhaseStable)
	w.release("v2")
	w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "Policy prod requires more tests: spec.checks does not use CheckTemplate healthy")
	w.wantsTraffic(blue)
}

const pinned = "example.com/app@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

func TestImages(t *testing.T) {
	demanded := func(p *approval.Policy) { p.RequireImageDigests = true }
	scenarios(t, map[string]func(*testing.T){
		"sec/10 a tag is not promoted where digests are required": func(t *testing.T) {
			w := stable(t)
			w.policy(demanded)
			w.run()
			w.wants(v1alpha2.PhaseStable) // the active revision was promoted earlier
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template = tagged("v2") })
			w.run()
			w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "containers[name=app].image")
			w.edit(pinned)
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"sec/10 a requirement that is added after the vote blocks a tag": func(t *testing.T) {
			w := waiting(t, func(w *model) { w.named = tagged })
			w.policy(demanded)
			w.settle()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "Policy prod requires image digests")
		},
		"sec/10 the running images must be the approved ones": func(t *testing.T) {
			w := stable(t)
			w.edit(pinned)
			w.run()
			w.colors[green].runs = ptr("example.com/app@sha256:" + strings.Repeat("f", 64))
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsWaiting("the approved image in container app of Pod shop-green-0")
			w.colors[green].runs = nil
			w.run()
			w.wantsTraffic(green)
		},
		"sec/10 only the images of counted Pods matter": func(t *testing.T) {
			w := stable(t)
			w.edit(pinned)
			w.lag = true
			w.run()
			w.approve("bob")
			w.run()
			w.lag = false
			promotes := func(change func(*world.Instance)) bool {
				s := w.observe()
				change(deploymentIn(s, green))
				sw := rollout.Decide(s).Status.Switch
				return sw.Epoch == 2
			}
			other := world.Pod{Name: "x", RevisionHash: w.colors[green].revision, Images: map[string]string{"app": "other"}}
			other.ContentHash = other.RevisionHash
			leaving, starting := other, other
			leaving.Ready, leaving.Terminating, starting.Images = true, true, nil
			for name, tc := range map[string]struct {
				change func(*world.Instance)
				want   bool
			}{
				"all":             {func(*world.Instance) {}, true},
				"none is known":   {func(g *world.Instance) { g.Pods = nil }, false},
				"one is not":      {func(g *world.Instance) { g.Pods = g.Pods[1:] }, false},
				"one more starts": {func(g *world.Instance) { g.Pods = append(g.Pods, starting) }, true},
				"another starts":  {func(g *world.Instance) { g.Pods = append(g.Pods, other) }, false},
				"another ends":    {func(g *world.Instance) { g.Pods = append(g.Pods, leaving) }, false},
			} {
				if got := promotes(tc.change); got != tc.want {
					t.Errorf("%s: it is promoted: %v", name, got)
				}
			}
		},
		"sec/10 the running images must be known": func(t *testing.T) {
			w := stable(t)
			w.edit(pinned)
			w.run()
			w.colors[green].runs = ptr("")
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
	})
}

// The status explains the effect that votes had on a promoted revision.
func TestVotesOfPromotedRevision(t *testing.T) {
	w := stable(t)
	w.edit("v2")
	w.lag = true
	w.run()
	w.approve("bob")
	w.run()
	w.approve("carol") // in reserve
	w.settle()
	w.wantsTraffic(green)
	why := func(suffix, want string) {
		t.Helper()
		for _, v := range w.rel.Status.Votes {
			if v.Key == suffix && (v.Counted || v.Message != want) {
				t.Errorf("the vote of %s is reported as %q, counted %v; want %q", suffix, v.Message, v.Counted, want)
			}
		}
	}
	why("bob", "The vote helped to promote the active revision")
	why("carol", "The vote is for the active revision, which was promoted without it")
	w.pass(600 * time.Second)
	w.reported = nil
	w.edit("v3")
	w.run()
	w.wantsNoNotice("ApprovalIgnored")
	why("bob", "The vote helped to promote the active revision. The current candidate needs new votes")
	w.approve("carol")
	w.run()
	why("bob", "The vote helped to promote an earlier revision")
}
