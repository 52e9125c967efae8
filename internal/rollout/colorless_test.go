// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"maps"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// onlyParts leaves a Release with a worker and a CronJob, and nothing else.
func onlyParts(w *model) {
	w.rel.Spec.Services, w.rel.Spec.Template = nil, corev1.PodTemplateSpec{}
	w.rel.Spec.Replicas = nil
	unlist(&w.rel.Spec, "shop")
	clear(w.services)
}

// promoteParts gets another image of the parts approved.
func (w *model) promoteParts(image string) {
	w.t.Helper()
	w.editParts(image)
	w.pass(time.Hour)
	w.wants(v1alpha2.PhaseAwaitingApproval)
	w.wantsStarts("")
	w.approve("bob")
	w.run()
}

func TestAReleaseWithoutServicesPromotesAndRollsBack(t *testing.T) {
	w := stableWithParts(t, onlyParts)
	w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
	w.promoteParts("v2")
	w.wantsStarts("mail v2, invoices v2")
	w.pass(24 * time.Hour)
	w.wants(v1alpha2.PhaseStable)
	w.askRollback("olga")
	w.run()
	w.wantsStarts("mail v1, invoices v1")
	w.ask(v1alpha2.RollbackAnnotation, "", "")
	w.askToReinstate("olga")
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
	w.ask(v1alpha2.RollbackAnnotation, "", "")
	w.editParts("v3")
	w.askToReinstate("olga")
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
	w.parts.ails["v2"] = func(pod *world.Pod) { pod.Ready, pod.Faults = false, stagetest.Crashed(3) }
	w.promoteParts("v2")
	w.wantsStarts("mail v2, invoices v2, mail v1, invoices v1")
	w.wantsStalled(v1alpha2.ReasonRolledBack, "Container app ended with exit code 1")
}

func TestAReleaseWithoutServicesWaitsForTheGuards(t *testing.T) {
	w := newModel(t, withParts, onlyParts)
	w.unlisted = true
	w.run()
	w.approve("bob")
	w.pass(time.Hour) // This wait does not count toward the progress deadline.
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

// servingWithoutColors is a stable Release without colors. Its Services mail and admin select the worker mail.
func servingWithoutColors(t *testing.T) *model {
	return stable(t, onlyParts, withWorkerService, withTwoServices, func(w *model) {
		w.services["admin"].manifestSelector = w.services["mail"].manifestSelector
	})
}

// wantsMailServes checks that the worker runs an image, and that both Services select it with the epoch of the last switch.
func (w *model) wantsMailServes(image string) {
	w.t.Helper()
	w.wantsMailImage(image)
	for _, name := range []string{"mail", "admin"} {
		svc := w.services[name]
		if svc.owner != "shop" || !maps.Equal(svc.selector, mail.Labels("shop")) || svc.epoch != w.rel.Status.Epoch {
			w.t.Errorf("in epoch %d, Service %s is %+v", w.rel.Status.Epoch, name, svc)
		}
	}
}

func TestAnInterruptedSwitchWithoutColors(t *testing.T) {
	for name, row := range map[string]struct {
		writtenServices int
		meanwhile       func(*model)
		want            string
	}{
		"it is repeated if it had not begun":    {0, func(*model) {}, "v2"},
		"a veto cancels it if it had not begun": {0, func(w *model) { w.reject("carol") }, "v1"},
		"it is finished if it had begun":        {1, func(*model) {}, "v2"},
		"it ignores a newer spec":               {1, func(w *model) { w.parts.workerTemplate.Spec = template("v3").Spec }, "v2"},
	} {
		t.Run(name, func(t *testing.T) {
			w := servingWithoutColors(t)
			w.parts.workerTemplate.Spec = template("v2").Spec
			w.run()
			w.approve("bob")
			w.writes = row.writtenServices
			w.step()
			w.wants(v1alpha2.PhasePromoting)
			w.wantsMailImage("v1")

			w.writes = 1 << 30
			w.restartOperator(time.Second)
			row.meanwhile(w)
			w.run()
			w.pass(time.Minute)
			w.wantsMailServes(row.want)
		})
	}
	t.Run("a rollback is finished", func(t *testing.T) {
		w := servingWithoutColors(t)
		w.releaseMail("v2")
		w.askRollback("olga")
		w.writes = 1
		w.step()
		w.wants(v1alpha2.PhaseRollingBack)
		w.writes = 1 << 30
		w.restartOperator(time.Second)
		w.run()
		w.wantsMailServes("v1")
	})
}

func TestDeletionWithoutColors(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"the Services keep all workloads running and protected": func(t *testing.T) {
			w := servingWithoutColors(t)
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			w.wantsActions("RemoveFinalizer")
			w.wantsMailServes("v1")
			for _, slot := range []v1alpha2.Slot{mail, invoices} {
				if object := w.parts.objects[slot]; object == nil || object.Abandoned || !object.OwnedByServices {
					t.Errorf("%s is %+v", slot, object)
				}
			}
		},
		"nothing stays without the Services": func(t *testing.T) {
			w := servingWithoutColors(t)
			clear(w.services)
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			if len(w.parts.objects)+len(w.records)+len(w.rel.Finalizers) > 0 {
				t.Errorf("%v and %v stay", w.parts.objects, w.records)
			}
		},
		"the Release returns without votes, and can roll back": func(t *testing.T) {
			w := servingWithoutColors(t)
			w.releaseMail("v2")
			content := w.parts.objects[mail].RevisionHash
			w.returnAfterDeletion()
			w.wants(v1alpha2.PhaseObserving)
			w.wantsMailServes("v2")
			if worker := w.parts.objects[mail]; worker.OwnedByServices || worker.RevisionHash != content {
				t.Errorf("the worker still belongs to the Services, or has new Pods: %+v", worker)
			}
			w.rollBack()
			w.wantsMailServes("v1")
		},
		"a return approves no newer spec": func(t *testing.T) {
			w := servingWithoutColors(t)
			w.parts.workerTemplate.Spec = template("v2").Spec
			w.returnAfterDeletion()
			w.pass(time.Hour)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsMailServes("v1")
		},
	})
}
