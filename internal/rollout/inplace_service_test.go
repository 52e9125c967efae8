// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// withWorkerService adds the Service mail, whose manifest selects the worker of that name.
func withWorkerService(w *model) {
	withParts(w)
	w.parts.workerTemplate.Labels = map[string]string{"app": "mail"}
	w.addService("mail").manifestSelector = map[string]string{"app": "mail"}
	w.rel.Spec.Services = append(w.rel.Spec.Services, v1alpha2.ServiceRef{Name: "mail"})
}

// wantsWorkerService checks that the Service shop selects a color, while the Service mail selects its worker.
func (w *model) wantsWorkerService(c v1alpha2.Color) {
	w.t.Helper()
	if got, _ := routesTo(w.services["shop"].selector); got != c {
		w.t.Errorf("Service shop selects %q, want %q", got, c)
	}
	if selector := w.services["mail"].selector; selector[v1alpha2.InPlaceLabel] != "mail" {
		w.t.Errorf("Service mail selects %v, want its worker", selector)
	}
	if w.services["mail-preview"] != nil {
		w.t.Errorf("Service mail has a preview, although a worker has no candidate Pods")
	}
}

func TestServiceKeepsSelectingItsWorker(t *testing.T) {
	rolledBack := func(t *testing.T) *model {
		w := secondObserved(t, withWorkerService)
		w.askRollback("olga")
		w.run()
		w.pass(time.Minute)
		w.ask(v1alpha2.RollbackAnnotation, "", "")
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"after a promotion": func(t *testing.T) {
			secondObserved(t, withWorkerService).wantsWorkerService(green)
		},
		"after a rollback, which leaves the revision halted": func(t *testing.T) {
			w := rolledBack(t)
			w.wantsWorkerService(blue)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "olga")
		},
		"after the revision is reinstated": func(t *testing.T) {
			w := rolledBack(t)
			w.askToReinstate("olga")
			w.pass(time.Minute)
			w.wantsWorkerService(green)
		},
		"after a fix is promoted": func(t *testing.T) {
			w := rolledBack(t)
			w.release("v3")
			w.wantsWorkerService(green)
		},
	})
}
