// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

func approved(p *plan) {
	p.gate.verdict = approval.Verdict{Outcome: approval.Approved, Seats: []approval.Seat{{User: "bob"}}, ValidUntil: noon.Add(time.Minute)}
}

func withBreakGlass(p *plan) {
	p.gate.verdict, p.gate.breakGlass = p.evaluate(p.candidate.status), &approval.BreakGlassRequest{User: "eve", At: noon}
}

func TestAskingForAPromotion(t *testing.T) {
	step := func(p *plan) { p.promote() }
	testStep(t, all(withCandidate, approved), step, []row{
		{"no obstacle", asIs, "switch Promote green, reread green, event ReleaseApproved"},
		{"break-glass", withBreakGlass, "switch BreakGlass green, reread green"},
		{"break-glass against a veto", all(vetoed, withBreakGlass), noEffect},
		{"break-glass with too many open reviews", all(withBreakGlass, func(p *plan) { p.traffic.reviews = make([]v1alpha1.PendingReview, approval.ReviewLimit) }), noEffect},
		{"an open review", func(p *plan) { p.traffic.reviews = make([]v1alpha1.PendingReview, 1) }, noEffect},
		{"no candidate", noCandidate, noEffect},
		{"halted", aborted, noEffect},
		{"no digest", noDigest, noEffect},
		{"the spec has changed", func(p *plan) { p.Revision = "r3" }, noEffect},
		{"a changed Deployment", greenChanged, noEffect},
		{"a copy is missing", func(p *plan) { p.candidate.status.Config = settingsOnly }, noEffect},
		{"Pods are missing", greenDown, noEffect},
		{"the active revision has more Pods", func(p *plan) { p.Blue.Replicas, p.Blue.Ready = 4, 4 }, noEffect},
		{"not tested", untested, noEffect},
		{"not approved", func(p *plan) { p.gate.verdict = p.evaluate(p.candidate.status) }, noEffect},
		{"the gate is not verified", func(p *plan) { p.Gate.Intact = false }, noEffect},
		{"the image of a Pod is unknown", func(p *plan) { p.Green.Pods[0].Images = nil }, noEffect},
		{"the Deployment counts a Pod that is not ready", func(p *plan) { p.Green.Pods[0].Ready = false }, noEffect},
		{"no image has a digest to compare", func(p *plan) { p.Green.Template.Spec.Containers[0].Image, p.Green.Pods = "app:1", nil },
			"switch Promote green, reread green, event ReleaseApproved"},
		{"a Pod of another revision", otherPodInGreen, noEffect},
		{"the Service was not read", serviceNotRead, noEffect},
		{"the preview selects another color", func(p *plan) { p.Services[0].Preview.Color = blue }, noEffect},
		{"the preview lacks endpoints", func(p *plan) { p.Services[0].Preview.Endpoints.Green = 2 }, noEffect},
		{"the adopted Deployment has no copy", all(adopting, blueGone), noEffect},
		{"the Service has no owner", noOwner, noEffect},
		{"the last switches were canceled", all(canceled, func(p *plan) { p.traffic.current.Epoch, p.Services[0].Epoch = 4, 4 }), "wake 9s"},
		{"an ignored break-glass is reported", all(untested, ignoredIn("a")), "event BreakGlassIgnored, candidate.ignored=[a: old]"},
		{"a preview grows first", all(previewSized, func(p *plan) { p.Green.Available = 1 }),
			"event CandidateScaledUp, candidate.attempt=1, candidate.progressTime=now, -candidate.readyTime, candidate.size=Full, " +
				"-candidate.testTime, -candidate.testedReplicas"},
	})
}

func TestPromotionRecordsApproversAndRemovedServices(t *testing.T) {
	p := stable()
	all(withCandidate, withAdminService, approved)(p)
	p.gate.verdict.Votes = []approval.ExplainedVote{
		{Vote: approval.Vote{User: "carol"}, Counted: true, Rule: "prod/minDistinctApprovers"}, // fills no seat
		{Vote: approval.Vote{User: "bob"}, Counted: true, Rule: "prod/qa"},
		{Vote: approval.Vote{User: "dana"}},
	}
	p.promote()
	if got := list(p.traffic.next.rules); got != "prod/qa, prod/minDistinctApprovers" {
		t.Errorf("the rules are %s", got)
	}
	if to := p.traffic.next.to; list(to.Approvers) != "bob, carol" || list(to.RemovedServices) != "admin" {
		t.Errorf("the approvers are %v and the removed Services are %v, want [bob carol] and [admin]", to.Approvers, to.RemovedServices)
	}
}

func TestPodsThatRunSomethingElse(t *testing.T) {
	ask := func(p *plan) any { return len(p.Blue.strangers()) }
	testAnswer(t, asIs, ask, []row{
		{"none", asIs, "0"},
		{"a first Pod that runs", func(p *plan) { p.Blue.Pods[0].Revision += firstPod }, "1"},
		{"a first Pod that terminates", func(p *plan) { p.Blue.Pods[0].Revision, p.Blue.Pods[0].Terminating = "r1"+firstPod, true }, "0"},
		{"another revision that terminates", func(p *plan) { p.Blue.Pods[0].Revision, p.Blue.Pods[0].Terminating = "r0", true }, "1"},
		{"another image", func(p *plan) { p.Blue.Pods[0].Images["app"] = "other" }, "1"},
	})
}

func TestExpiryOfAPromotion(t *testing.T) {
	ask := func(p *plan) any { return p.gate.validUntil(p.traffic.current.Reason).Sub(noon) }
	testAnswer(t, all(withCandidate, approved, promoting), ask, []row{
		{"approvals", asIs, "1m0s"},
		{"break-glass", all(withBreakGlass, func(p *plan) { p.traffic.current.Reason = v1alpha1.SwitchBreakGlass }), "1h0m0s"},
		{"a withdrawn break-glass", func(p *plan) { p.traffic.current.Reason = v1alpha1.SwitchBreakGlass }, "0s"},
	})
}

func ignoredIn(slots string) func(*plan) {
	return func(p *plan) {
		for slot := range strings.FieldsSeq(slots) {
			p.gate.ignored = append(p.gate.ignored, ignored{slot, "old"})
		}
	}
}

func alreadyReported(p *plan) { p.candidate.reportIgnored(p.gate.ignored); p.candidate.notices = nil }

func TestReportingIgnoredBreakGlass(t *testing.T) {
	step := func(p *plan) { p.candidate.reportIgnored(p.gate.ignored) }
	testStep(t, all(withCandidate, ignoredIn("a")), step, []row{
		{"a new request", asIs, "event BreakGlassIgnored, candidate.ignored=[a: old]"},
		{"the same request twice", ignoredIn("a"), "event BreakGlassIgnored, candidate.ignored=[a: old]"},
		{"already reported", alreadyReported, noEffect},
		{"withdrawn", all(alreadyReported, func(p *plan) { p.gate.ignored = nil }), "-candidate.ignored"},
		{"no digest", noDigest, noEffect},
		{"the status is full", all(ignoredIn("b c d e f g h"), alreadyReported, ignoredIn("i")), noEffect},
	})
}

func TestDigestOfAServiceThatWasNotRead(t *testing.T) {
	p := stable()
	with, _ := p.contentDigest(1, p.Blue, p.Policies, "")
	serviceNotRead(p)
	if without, _ := p.contentDigest(1, p.Blue, p.Policies, ""); with == without {
		t.Errorf("the digest is %q with and without the Service", with)
	}
}

func TestReviewerOfABreakGlass(t *testing.T) {
	ask := func(p *plan) any { return p.reviewer(p.traffic.reviews[0]) }
	testAnswer(t, func(p *plan) {
		p.traffic.reviews = []v1alpha1.PendingReview{{Digest: "d1", By: "eve"}}
		p.Reviews = []approval.BreakGlassReview{{Digest: "d1", User: "bob"}}
	}, ask, []row{
		{"an approver", asIs, "bob"},
		{"not an approver", func(p *plan) { p.Reviews[0].User = "dev" }, noEffect},
		{"an invalid receipt", func(p *plan) { p.Reviews[0].Invalid = "forged" }, noEffect},
		{"another digest", func(p *plan) { p.Reviews[0].Digest = "d0" }, noEffect},
		{"empty digests do not match", func(p *plan) { p.Reviews[0].Digest, p.traffic.reviews[0].Digest = "", "" }, noEffect},
	})
}

func TestRecordingABreakGlass(t *testing.T) {
	step := func(p *plan) { p.traffic.recordBreakGlass(p.traffic.current, p.gate.breakGlass) }
	testStep(t, all(withCandidate, withBreakGlass, promoting), step, []row{
		{"it needs a review", asIs, "event BreakGlassUsed, +reviews, +switch.breakGlass, switch.message=..."},
	})
}

func TestUnknownAuthorOfConfig(t *testing.T) {
	ask := func(p *plan) any { _, unknown := p.configAuthors(p.serving.active); return unknown }
	testAnswer(t, settingsWanted, ask, []row{
		{"no change is recorded", asIs, "ConfigMap settings"},
		{"before the first promotion", noActive, "ConfigMap settings"},
		{"the active revision has the same data", func(p *plan) { p.serving.active.Config = settingsOnly }, noEffect},
		{"sec/235 an empty object replaces a missing one", func(p *plan) {
			p.serving.active.Config = []v1alpha1.ConfigCopy{settings}
			p.serving.active.Config[0].Absent = true
		}, "ConfigMap settings"},
		{"the first unknown object is named", func(p *plan) { p.Config.Live = []v1alpha1.ConfigRef{{Kind: v1alpha1.Secret, Name: "tls"}} },
			"Secret tls, which is not copied"},
		{"a new object without data", func(p *plan) {
			p.Config.Wanted = []v1alpha1.ConfigCopy{{Kind: v1alpha1.Secret, Name: "tls", Absent: true}}
		},
			"Secret tls, which does not exist"},
	})
}

func TestEarlierDataOfConfig(t *testing.T) {
	ask := func(p *plan) any { return p.changedConfig(p.serving.active)[0].was }
	testAnswer(t, all(settingsWanted, func(p *plan) {
		p.serving.active.Config = []v1alpha1.ConfigCopy{{Kind: settings.Kind, Name: settings.Name, Hash: "c0"}}
	}), ask, []row{
		{"it had other data", asIs, "c0"},
		{"it did not exist", func(p *plan) { p.serving.active.Config[0].Absent = true }, noEffect},
	})
}

func TestRejectedRevisions(t *testing.T) {
	base := all(withCandidate, func(p *plan) {
		p.Release.Status.Candidate, p.gate.rejected = p.candidate.status, map[string]string{"d0": "r0", "withdrawn": "r9"}
		p.Votes = []approval.Vote{{Decision: approval.Reject, Digest: "d0"}, {Decision: approval.Reject, Digest: "d2"}}
	})
	landed := func(reason v1alpha1.SwitchReason) func(*plan) {
		return func(p *plan) { p.traffic.landed = &v1alpha1.SwitchStatus{Reason: reason} }
	}
	testAnswer(t, base, func(p *plan) any { return fmt.Sprint(p.gate.stillRejected()) }, []row{
		{"two rejections", asIs, "map[d0:r0 d2:r2]"},
		{"an approval", func(p *plan) { p.Votes[1].Decision = approval.Approve }, "map[d0:r0]"},
		{"an unknown digest", func(p *plan) { p.Votes[1].Digest = "other" }, "map[d0:r0]"},
		{"after a rollback", landed(v1alpha1.SwitchRollback), "map[d0:r0 d2:r2]"},
		{"after a promotion", landed(v1alpha1.SwitchPromote), "map[]"},
	})
}
