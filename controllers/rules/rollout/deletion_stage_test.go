// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

func deleteInSpec(p *plan) { p.Release.Spec.DeletionPolicy = v1alpha1.DeleteOnDeletion }

func deleteApproved(p *plan) { p.serving.active.DeletionPolicy = v1alpha1.DeleteOnDeletion }

func blueUsesCopy(p *plan) {
	withCopy(p)
	source := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: settings.Copy}}
	p.Blue.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: source}}
}

func TestCleaningUpARelease(t *testing.T) {
	step := func(p *plan) { p.upkeep.remove() }
	testStep(t, releaseDeleted, step, []row{
		{"the active color keeps its budget and copies", all(withBudget, blueUsesCopy),
			"OrphanService(shop), OrphanBudget(blue), OrphanDeployment(blue), OrphanConfig([blue]), RemoveFinalizer"},
		{"a color that is already orphaned keeps its copies", all(blueForeign, blueUsesCopy),
			"OrphanService(shop), OrphanConfig([blue]), RemoveFinalizer"},
		{"the candidate and the history are deleted", all(withJob, inHistory(1)),
			"DeletePreview, OrphanService(shop), OrphanDeployment(blue), DeleteDeployment(green), DeleteJob, DeleteRecord, RemoveFinalizer"},
		{"the application is deleted too", all(deleteInSpec, deleteApproved, withBudget),
			"OrphanService(shop), DeleteDeployment(blue), DeleteBudget(blue), RemoveFinalizer"},
		{"the active color has no Service", serviceGone, "OrphanDeployment(blue), RemoveFinalizer"},
		{"a color has traffic before the first promotion", all(withCandidate, noActive),
			"DeletePreview, OrphanService(shop), OrphanDeployment(blue), DeleteDeployment(green), RemoveFinalizer"},
		{"foreign Services", all(otherOwner, func(p *plan) { p.Services[0].Preview = Preview{Exists: true, Foreign: true} }),
			"OrphanDeployment(blue), RemoveFinalizer"},
		{"an unused preview", func(p *plan) { p.UnusedPreviews = []Preview{{Exists: true}} },
			"OrphanService(shop), DeletePreview, OrphanDeployment(blue), RemoveFinalizer"},
		{"no finalizer", func(p *plan) { p.Release.Finalizers = nil }, noEffect},
		{"traffic just left green", justLeftGreen, "wake 2s"},
		{"traffic just left blue", all(justLeftGreen, func(p *plan) { p.traffic.current.From, p.traffic.current.To.Color = new(blue), green }), "wake 2s"},
		{"an overlap ends first", selectsBoth, "switch EndOverlap blue, ShiftTraffic(blue), epoch=2, +switch"},
		{"an overlap without an active revision", all(selectsBoth, noActive), "OrphanService(shop), OrphanDeployment(blue), RemoveFinalizer"},
		{"an overlap just ended", all(promoting, func(p *plan) { p.traffic.current.Reason = v1alpha1.SwitchEndOverlap }), "wake 2s"},
		{"the nodes have followed its end", all(promoting, func(p *plan) {
			p.traffic.current.Reason, p.traffic.current.StartTime = v1alpha1.SwitchEndOverlap, *microAgo(3)
		}),
			"OrphanService(shop), OrphanDeployment(blue), RemoveFinalizer"},
		{"another switch just started", promoting, "OrphanService(shop), OrphanDeployment(blue), RemoveFinalizer"},
	})
}

func TestDeletingTheApplication(t *testing.T) {
	ask := func(p *plan) any { return p.traffic.deletesWorkload() }
	testAnswer(t, all(deleteInSpec, deleteApproved), ask, []row{
		{"approved", asIs, "true"},
		{"not approved", func(p *plan) { p.serving.active.DeletionPolicy = "" }, "false"},
		{"no longer in the spec", func(p *plan) { p.Release.Spec.DeletionPolicy = "" }, "false"},
		{"no active revision", noActive, "true"},
		{"a switch to a revision that stays", promoting, "false"},
		{"a switch to a revision that is deleted too", all(promoting, func(p *plan) { p.traffic.current.To.DeletionPolicy = v1alpha1.DeleteOnDeletion }), "true"},
	})
}
