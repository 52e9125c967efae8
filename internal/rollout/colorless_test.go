// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/world"
)

// onlyParts leaves a Release with a worker and a CronJob, and nothing else.
func onlyParts(w *model) {
	w.rel.Spec.Services, w.rel.Spec.Template = nil, corev1.PodTemplateSpec{}
	clear(w.services)
}

// promoteParts gets another image of the parts approved.
func (w *model) promoteParts(image string) {
	w.t.Helper()
	w.editParts(image)
	w.pass(time.Hour)
	w.wants(v1alpha1.PhaseAwaitingApproval)
	w.wantsStarts("")
	w.approve("bob")
	w.run()
}

func TestAReleaseWithoutServicesPromotesAndRollsBack(t *testing.T) {
	w := stableWithParts(t, onlyParts)
	w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonServing)
	w.promoteParts("v2")
	w.wantsStarts("mail v2, invoices v2")
	w.pass(24 * time.Hour)
	w.wants(v1alpha1.PhaseStable)
	w.askRollback("olga")
	w.run()
	w.wantsStarts("mail v1, invoices v1")
	w.ask(v1alpha1.RollbackAnnotation, "", "")
	w.askUndo("olga")
	w.pass(time.Minute)
	w.wantsStarts("mail v2, invoices v2")
	if w.colors[blue].exists || w.colors[green].exists || len(w.rel.Status.History) != 4 {
		t.Errorf("want no color and four switches: %+v", w.rel.Status.History)
	}
}

func TestAnEarlierRequestToUndoWaitsForTheRestOfAnApply(t *testing.T) {
	w := stableWithParts(t, onlyParts)
	w.promoteParts("v2")
	w.askRollback("olga")
	w.run()
	w.wantsStarts("mail v2, invoices v2, mail v1, invoices v1")
	w.ask(v1alpha1.RollbackAnnotation, "", "")
	w.editParts("v3")
	w.askUndo("olga")
	w.pass(time.Minute)

	w.editParts("v2") // an apply of v4 passes through this state
	w.step()
	w.step()
	w.editParts("v4")
	w.pass(time.Minute)
	w.wantsStarts("")

	w.editParts("v2")
	w.run()
	w.pass(time.Minute)
	w.wantsStarts("mail v2, invoices v2")
}

func TestACrashingWorkerRollsBackAReleaseWithoutServices(t *testing.T) {
	w := stableWithParts(t, onlyParts)
	w.parts.ails["v2"] = func(pod *world.Pod) { pod.Ready, pod.Failed, pod.Crashes = false, true, 3 }
	w.promoteParts("v2")
	w.wantsStarts("mail v2, invoices v2, mail v1, invoices v1")
	w.wantsStalled(v1alpha1.ReasonRolledBack, "of worker mail")
}

func TestAReleaseWithoutServicesWaitsForTheGuards(t *testing.T) {
	w := newModel(t, withParts, onlyParts)
	w.unlisted = true
	w.run()
	w.approve("bob")
	w.pass(9 * time.Minute) // The progress deadline applies to every candidate.
	w.wantsStarts("")
	w.unlisted = false
	w.run()
	w.wantsStarts("mail v1, invoices v1")
}

func TestThePromotionOfAReleaseWithoutServicesIsConfirmed(t *testing.T) {
	w := newModel(t, withParts, onlyParts)
	w.run()
	w.approve("bob")
	if w.step(); w.rel.Status.Switch == nil || !w.last.Promotes() {
		t.Errorf("the switch %+v would miss a veto during its commit: %+v", w.rel.Status.Switch, w.last.Actions)
	}
}
