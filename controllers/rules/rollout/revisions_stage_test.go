// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
)

func TestFindingARecord(t *testing.T) {
	ask := func(p *plan) any { return p.Record(p.serving.revisions[0]) != nil }
	testAnswer(t, inHistory(0), ask, []row{
		{"unchanged", asIs, "true"},
		{"another name", func(p *plan) { p.Records[0].Name = "other" }, "false"},
		{"changed", func(p *plan) { p.Records[0].Hash = "changed" }, "false"},
		{"empty hashes do not match", func(p *plan) { p.Records[0].Hash, p.serving.revisions[0].Hash = "", "" }, "false"},
	})
}

func noHistoryWanted(p *plan) { p.Release.Spec.RevisionHistoryLimit = new(int32(0)) }

func justLanded(p *plan) { endpointsLag(p); p.traffic.landed = p.traffic.current }

func TestKeepingTheHistory(t *testing.T) {
	step := func(p *plan) { p.serving.keepRevisions() }
	testStep(t, all(inHistory(3), inHistory(2)), step, []row{
		{"a new active revision", asIs, "CreateRecord(Template), +revisions.d1"},
		{"already recorded", inHistory(1), noEffect},
		{"its record was deleted", all(inHistory(1), func(p *plan) { p.Records = nil }),
			"CreateRecord(Template), revisions.d1.hash=..., revisions.d1.revision=..."},
		{"no active revision", noActive, noEffect},
		{"a failed revision", all(inHistory(1), func(p *plan) { p.serving.active.Failed, p.Records = "failed", nil }), "-revisions.d1"},
		{"a changed Deployment", blueChanged, noEffect},
		{"during a switch", promoting, noEffect},
		{"a lower limit removes nothing", noHistoryWanted, noEffect},
		{"a promotion applies the limit", all(noHistoryWanted, justLanded), "-revisions.d2"},
		{"a repair does not apply the limit", all(noHistoryWanted, justLanded, asRepair), noEffect},
	})
}

func TestRecordHasNoRestart(t *testing.T) {
	p := stable()
	restartOpen(p)
	p.Blue.Template.Annotations = map[string]string{v1alpha1.RestartsAnnotation: "1"}
	p.serving.keepRevisions()
	if got := p.traffic.later.actions[0].(CreateRecord); got.Content.Restart != nil || len(got.Template.Annotations) > 0 {
		t.Errorf("the record has restart %v and annotations %v, want none", got.Content.Restart, got.Template.Annotations)
	}
}

func recordHasSettings(p *plan) { p.Records[0].Content.Config = settingsOnly }

// wroteGreen remembers a write of revision 0 that admission turned into the current template.
func wroteGreen(lostDigest string, age time.Duration) func(*plan) {
	return func(p *plan) {
		p.Written = map[v1alpha1.Color]Written{green: {Sent: "h0", Stored: p.Green.TemplateHash, LostDigest: lostDigest, Time: ago(age).Time}}
	}
}

func TestRestoringARevision(t *testing.T) {
	ask := func(p *plan) any {
		p.serving.restoreOnRequest()
		if p.serving.restoring != nil {
			return "restoring"
		}
		return faultSays(&p.serving.stage, "ControllerRevision", "does not belong")
	}
	testAnswer(t, all(inHistory(0), requested(v1alpha1.RollbackAnnotation, "d1/d0"), func(p *plan) {
		p.Green, p.Records[0].Content.Color, p.serving.active.Replaced = running("0"), blue, "d0"
	}), ask, []row{
		{"its Pods are available", asIs, "restoring, switch Rollback green, reread green, event RollbackStarted"},
		{"no request", func(p *plan) { p.Release.Annotations = nil }, noEffect},
		{"during a switch", promoting, noEffect},
		{"it is the previous revision", withPrevious, "switch Rollback green, event RollbackStarted"},
		{"it is the previous revision and is changed", all(withPrevious, greenChanged), "restoring, ApplyDeployment(green r0 3 Template), -previous"},
		{"a previous revision in another color stays", all(withPrevious, greenChanged, func(p *plan) { p.serving.previous.Color = blue }),
			"restoring, ApplyDeployment(green r0 3 Template)"},
		{"the last promotion replaced another revision", func(p *plan) { p.serving.active.Replaced = "d5" }, noEffect},
		{"the request names no target", requested(v1alpha1.RollbackAnnotation, "d1"), "restoring, switch Rollback green, reread green, event RollbackStarted"},
		{"admission changed the template", all(greenChanged, wroteGreen("", 0)), "restoring, switch Rollback green, reread green, event RollbackStarted"},
		{"somebody changed it afterwards", all(wroteGreen("", 0), greenChanged), "restoring, ApplyDeployment(green r0 3 Template)"},
		{"admission removed a digest", all(greenChanged, wroteGreen("app", 20)), "restoring, alarm RollbackImpossible, wake 40s"},
		{"the rule may be fixed by now", all(greenChanged, wroteGreen("app", 60)), "restoring, ApplyDeployment(green r0 3 Template)"},
		{"its record is gone", func(p *plan) { p.Records = nil }, "ControllerRevision, alarm RollbackImpossible"},
		{"a foreign Deployment", greenForeign, "does not belong, alarm RollbackImpossible"},
		{"a canceled switch can still happen", canceled, "restoring"},
		{"a canceled switch just happened", lateSwitchUndone, "restoring, wake 29s"},
		{"traffic just left the color", justLeftGreen, "restoring, wake 2s"},
		{"the color has endpoints", greenInUse, "restoring"},
		{"a terminating Deployment", greenTerminating, "restoring"},
		{"a copy is lost", recordHasSettings, "restoring, alarm RollbackImpossible"},
		{"its copies come first", all(recordHasSettings, settingsWanted), "restoring, CopyConfig"},
		{"no Deployment", greenGone, "restoring, ApplyDeployment(green r0 3 Template)"},
		{"no Deployment and an empty record", all(greenGone, func(p *plan) { p.Records[0].Content = v1alpha1.Content{} }),
			"restoring, ApplyDeployment(green 3 Template)"},
		{"another revision", func(p *plan) { p.Green.Revision = "r2" }, "restoring, ApplyDeployment(green r0 3 Template)"},
		{"a restarted Deployment", func(p *plan) { p.Green.Restarts = 1 }, "restoring, ApplyDeployment(green r0 3 Template)"},
		{"scaled to zero", func(p *plan) { p.Green.Replicas = 0 }, "restoring, Scale(green 3)"},
		{"a Pod of another revision", otherPodInGreen, "restoring, DeletePod"},
	})
}

func TestEndingPodsBeforeARollback(t *testing.T) {
	ask := func(p *plan) any { return p.serving.endOthers(p.Green, 3) }
	testAnswer(t, all(withPrevious, otherPodInGreen), ask, []row{
		{"it runs", asIs, "true, DeletePod"},
		{"the Deployment is still replacing it", greenDown, "true"},
		{"it has ended", func(p *plan) { p.Green.Pods[0].Ended = true }, "false"},
		{"it terminates", func(p *plan) { p.Green.Pods[0].Terminating, p.Green.Pods[0].DeletionTime = true, ago(10).Time }, "true, wake 20s"},
		{"it terminates too slowly", func(p *plan) { p.Green.Pods[0].Terminating, p.Green.Pods[0].DeletionTime = true, ago(30).Time },
			"true, DeletePod(Now)"},
	})
}

func TestRestoringCopies(t *testing.T) {
	ask := func(p *plan) any { return p.serving.restoreConfig(settingsOnly) }
	testAnswer(t, withCopy, ask, []row{
		{"intact", asIs, "true"},
		{"not readable", func(p *plan) { p.Config.Copies[0].Unread, p.Config.Copies[0].Hash = true, "" }, "true"},
		{"marked as unused", func(p *plan) { p.Config.Copies[0].Unused = true }, "true, MarkConfig"},
		{"marked as unused and changed", func(p *plan) { p.Config.Copies[0].Unused, p.Config.Copies[0].Hash = true, "changed" }, "false"},
		{"changed while the original is intact", all(settingsWanted, func(p *plan) { p.Config.Copies[0].Hash = "changed" }), "true, DeleteConfig"},
		{"foreign", all(settingsWanted, foreignCopy), "false"},
	})
}

func TestCopyWithoutAHashIsNotUsable(t *testing.T) {
	p, wanted := stable(), settings
	withCopy(p)
	wanted.Hash, p.Config.Copies[0].Hash = "", ""
	if p.copyUsable(wanted) {
		t.Error("two empty hashes match")
	}
}
