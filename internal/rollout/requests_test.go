// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ask sets an annotation as admission accepts it. An empty value withdraws the request.
func (w *model) ask(key, value, by string) {
	w.rel.Annotations = map[string]string{key: value, key + "-by": by}
	if value == "" {
		w.rel.Annotations = nil
	}
}

// askRollback requests a rollback from the active revision.
func (w *model) askRollback(by string) {
	w.ask(v1alpha2.RollbackAnnotation, w.rel.Status.Active.Digest, by)
}

// finished is a world whose second revision is active and has passed its observation. The first one
// still runs.
func finished(t tester, changes ...func(*model)) *model {
	w := secondObserved(t, changes...)
	w.pass(600 * time.Second)
	w.wants(v1alpha2.PhaseStable)
	w.did, w.reported = nil, nil
	return w
}

func TestRollbackByHand(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"while it is observed": func(t *testing.T) {
			w := secondObserved(t)
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsActions("Shift blue epoch 3")
			w.wantsNotice("RollbackStarted")
			w.wantsStalled(v1alpha2.ReasonRolledBack, "olga requested a rollback. To try again, apply a fixed template")
		},
		"after the observation": func(t *testing.T) {
			w := finished(t)
			w.askRollback("olga")
			w.lag = true
			w.step()
			w.wants(v1alpha2.PhaseRollingBack)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonRollingBack)
			w.wantsTraffic(blue)
			w.lag = false
			w.run()
			w.wants(v1alpha2.PhaseRolledBack)
			if h := w.rel.Status.History[0]; h.RequestedBy != "olga" || h.Reason != v1alpha2.SwitchRollback {
				t.Errorf("on record is %+v, want a rollback that olga asked for", h)
			}
		},
		"a rollback needs no approval and does not wait": func(t *testing.T) {
			w := finished(t)
			w.policies, w.votes, w.frozen = nil, nil, "a policy is gone"
			w.authors.Known = false
			w.problems = []string{"spec.x is wrong. Fix it"}
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(blue)
		},
		"the request has no recorded person": func(t *testing.T) {
			w := finished(t)
			w.askRollback("")
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "an unknown user")
		},
		"a request for another revision is ignored": func(t *testing.T) {
			w := finished(t)
			w.ask(v1alpha2.RollbackAnnotation, w.rel.Status.Previous.Digest, "olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsActions()
		},
		"of nothing": func(t *testing.T) {
			w := finished(t)
			w.ask(v1alpha2.RollbackAnnotation, "", "olga")
			w.run()
			w.wantsTraffic(green)
		},
		"of a record without a digest": func(t *testing.T) {
			w := finished(t)
			w.rel.Status.Active.Digest = ""
			w.step()
			w.wantsTraffic(green)
			w.wantsActions()
		},
		"I11 a request is carried out once": func(t *testing.T) {
			w := finished(t)
			w.askRollback("olga")
			w.run()
			w.pass(2 * time.Hour)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template.Annotations = map[string]string{"try": "2"} })
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
			w.pass(2 * time.Hour)
			w.wantsTraffic(green)
			if e := w.rel.Status.Epoch; e != 4 {
				t.Errorf("the epoch is %d, want 4", e)
			}
		},
		"without a previous revision": func(t *testing.T) {
			w := finished(t)
			w.rel.Status.Previous.Failed = true
			w.pass(3601 * time.Second)
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"the previous revision has no ready Pod": func(t *testing.T) {
			w := finished(t)
			w.colors[blue].missing = 3
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "as olga requested, because the previous revision in blue has no ready Pod")
			w.colors[blue].missing = 2
			w.run()
			w.wantsTraffic(blue)
		},
		"the previous revision was changed": func(t *testing.T) {
			w := finished(t)
			w.rel.Status.Previous.Failed = true
			w.colors[blue].template = template("evil")
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "no longer has the previous revision")
			w.ask(v1alpha2.RollbackAnnotation, "", "")
			w.run()
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"before the endpoints have followed": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.lag = true
			w.run()
			w.askRollback("olga")
			w.run()
			w.wantsTraffic(blue)
		},
		"just as a candidate is about to replace the previous revision": func(t *testing.T) {
			w := finished(t)
			w.edit("v3")
			w.askRollback("olga")
			w.step()
			w.wantsTraffic(blue)
		},
		"the authors of a rolled-back revision are authors of the next one": func(t *testing.T) {
			w := finished(t)
			w.authors.Names = []string{"carol"}
			w.edit("v3")
			w.askRollback("olga")
			w.run()
			if a := strings.Join(w.rel.Status.Candidate.Authors, " "); a != "carol dev" {
				t.Errorf("the authors are %q, want carol and dev", a)
			}
		},
		"of a Release that is being deleted": func(t *testing.T) {
			w := finished(t)
			w.askRollback("olga")
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			w.wantsTraffic(green)
		},
	})
}
