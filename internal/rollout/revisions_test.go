// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// writeRecord writes ControllerRevisions as package act does. It logs them separately, because few
// scenarios are about them.
func (w *model) writeRecord(a effect.Action) bool {
	switch a := a.(type) {
	case effect.StoreRevision:
		w.recorded = append(w.recorded, "Keep "+a.Digest)
		stored, err := revision.Decode([]byte(a.Content))
		if err != nil || stored.Digest != a.Digest {
			w.t.Fatalf("the stored revision does not have its digest: %v", err)
		}
		if name := revision.ObjectName("shop", a.Digest); w.records[name] == nil {
			w.version++
			w.records[name], w.labels[name] = &world.RevisionObject{Name: name, UID: fmt.Sprint(w.version), Stored: stored}, a.Label
		}
	case effect.Delete:
		w.recorded = append(w.recorded, "Drop "+cmp.Or(w.records[a.Name].Stored, &revision.Stored{}).Digest)
		delete(w.records, a.Name)
	}
	return true
}

// forge replaces the ControllerRevision of a digest by one with other data.
func (w *model) forge(digest string) {
	name := revision.ObjectName("shop", digest)
	w.records[name] = &world.RevisionObject{Name: name, UID: "forged", Invalid: true}
}

// third is a world whose third revision is active and has passed its observation. The first one
// is no longer in any color.
func third(t *testing.T, changes ...func(*model)) (w *model, first, second string) {
	t.Helper()
	w = stable(t, changes...)
	first = w.rel.Status.Active.Digest
	w.release("v2")
	w.pass(600 * time.Second)
	second = w.rel.Status.Active.Digest
	w.release("v3")
	w.pass(600 * time.Second)
	w.wants(v1alpha2.PhaseStable)
	w.wantsTraffic(blue)
	w.did, w.reported, w.recorded = nil, nil, nil
	return w, first, second
}

// replaced is a world whose third revision serves. A candidate has since used the color of the second one, which is
// the free rollback target.
func replaced(t *testing.T, changes ...func(*model)) (w *model, target string) {
	t.Helper()
	w, _, target = third(t, changes...)
	w.edit("withdrawn")
	w.run()
	w.edit("v3")
	w.run()
	w.wants(v1alpha2.PhaseStable)
	w.did, w.reported, w.recorded = nil, nil, nil
	return w, target
}

// askRollbackTo requests a rollback, which must have this target.
func (w *model) askRollbackTo(to, by string) {
	w.t.Helper()
	if target := w.rel.Status.RollbackTarget(); target != to {
		w.t.Fatalf("a rollback restores %q, want %s", target, to)
	}
	w.askRollback(by)
}

// wantsStored expects the ControllerRevisions of some digests, and no others.
func (w *model) wantsStored(digests ...string) {
	w.t.Helper()
	var got []string
	for _, r := range w.records {
		got = append(got, cmp.Or(r.Stored, &revision.Stored{}).Digest)
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(digests))) {
		w.t.Errorf("the stored revisions are %v, want %v", got, digests)
	}
}

// image of a color, without its digest.
func (w *model) image(c v1alpha2.Color) string {
	name, _, _ := strings.Cut(w.colors[c].template.Spec.Containers[0].Image, "@")
	return name
}

func TestRollbackToAStoredRevision(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a revision that is in no color is restored": func(t *testing.T) {
			w, target := replaced(t)
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsActions("ApplyDeployment green 3", "Shift green epoch 4")
			if got := w.image(green); got != "v2" {
				t.Errorf("traffic is routed to %s, want v2", got)
			}
			if a := w.rel.Status.Active; a.Digest != target || a.CompletionTime != nil {
				t.Errorf("active is %+v, want %s, under observation", a, target)
			}
			if h := w.rel.Status.History[0]; h.RequestedBy != "olga" || h.Reason != v1alpha2.SwitchRollback || h.Digest != target {
				t.Errorf("on record is %+v", h)
			}
			w.wants(v1alpha2.PhaseRolledBack)
			w.wantsStalled(v1alpha2.ReasonRolledBack, "olga requested a rollback")
		},
		"sec/92 regardless of the Services that the spec now names": func(t *testing.T) {
			w, target := replaced(t)
			w.rel.Spec.Services = append(w.rel.Spec.Services, v1alpha2.ServiceRef{Name: "nope"})
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(green)
		},
		"sec/137 although the newest spec names a Service that selects the idle color": func(t *testing.T) {
			w, target := replaced(t)
			w.addService("trap").selector = w.colors[green].template.Labels
			w.full = true // so the operator cannot take ownership of it
			w.rel.Spec.Services = append(w.rel.Spec.Services, v1alpha2.ServiceRef{Name: "trap"})
			w.askRollbackTo(target, "olga")
			w.run()
			if got, _ := routesTo(w.services["shop"].selector); got != green {
				t.Errorf("Service shop selects %s, want green", got)
			}
		},
		"sec/201 also to one with other labels, although such a Service belongs to the Release": func(t *testing.T) {
			w, target := replaced(t)
			trap := w.addService("trap")
			trap.selector = map[string]string{"app": w.colors[green].template.Labels["app"]}
			w.respec(func(s *v1alpha2.ReleaseSpec) {
				s.Services = append(s.Services, v1alpha2.ServiceRef{Name: "trap"})
				s.Template.Labels = map[string]string{"app": "renamed"}
			})
			w.run()
			w.askRollbackTo(target, "olga")
			w.run()
			if got, _ := routesTo(w.services["shop"].selector); got != green || w.image(green) != "v2" {
				t.Errorf("Service shop selects %s with %s, want green with v2", got, w.image(green))
			}
		},
		"sec/202 only one step back is free, and a rollback frees no other revision": func(t *testing.T) {
			w, oldest, target := third(t)
			newest := w.rel.Status.Active.Digest
			w.ask(v1alpha2.RollbackAnnotation, oldest, "dev")
			w.pass(time.Minute)
			w.wantsActions()
			w.askRollbackTo(target, "olga")
			w.pass(time.Hour)
			w.wantsStored(target, newest) // for an undo
			w.did = nil
			for _, request := range []string{target, oldest, newest} {
				w.ask(v1alpha2.RollbackAnnotation, request, "dev")
				w.pass(time.Minute)
				w.wantsActions()
			}
		},
		"sec/204 although Pods of an unapproved revision take an hour to end, and sec/207 although their node waits for a hook": func(t *testing.T) {
			w, target := replaced(t)
			w.edit("evil")
			w.run()
			w.colors[green].leftovers = []world.Pod{slow(w, green)}
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(green)
		},
		"sec/209 and it takes back a Service that somebody created again": func(t *testing.T) {
			w, _, _ := third(t, withTwoServices)
			target := w.rel.Status.Active.Digest
			w.rel.Spec.Services = w.rel.Spec.Services[:1]
			w.release("v4")
			w.pass(2 * time.Hour)
			delete(w.services, "admin")
			w.run()
			w.addService("admin")
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsAdminTakenBack(blue)
		},
		"sec/138 with the times that were approved with it": func(t *testing.T) {
			w, target := replaced(t, func(w *model) { w.rel.Spec.MinReadySeconds, w.rel.Spec.ProgressDeadlineSeconds = 3, 60 })
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.MinReadySeconds, s.ProgressDeadlineSeconds = 1<<30, 0 })
			w.askRollbackTo(target, "olga")
			for _, a := range rollout.Decide(w.observe()).Actions {
				if m, ok := a.(effect.ApplyDeployment); ok && (m.MinReadySeconds != 3 || m.ProgressDeadlineSeconds != 60) {
					t.Errorf("minReadySeconds is %d and progressDeadlineSeconds is %d, want 3 and 60", m.MinReadySeconds, m.ProgressDeadlineSeconds)
				}
			}
			w.run()
			w.wantsTraffic(green)
		},
		"sec/139 although a Service of the active revision was deleted": func(t *testing.T) {
			w, target := replaced(t, withTwoServices)
			delete(w.services, "admin")
			w.askRollbackTo(target, "olga")
			w.run()
			if got, _ := routesTo(w.services["shop"].selector); got != green {
				t.Errorf("Service shop selects %s, want green", got)
			}
		},
		"nothing moves before its Pods are available": func(t *testing.T) {
			w, target := replaced(t)
			w.colors[green].slow = true
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhasePreparing)
			w.wantsWaiting("the Pods of green for the rollback to " + target[:19])
			w.pass(24 * time.Hour)
			w.wantsTraffic(blue)
			w.wantsReplicas(green, 3) // it is not retired meanwhile
			w.colors[green].slow = false
			w.run()
			w.wantsTraffic(green)
		},
		"sec/144 with as many Pods as serve now, whatever spec.replicas is": func(t *testing.T) {
			w, target := replaced(t)
			w.colors[blue].missing, w.colors[green].missing = 7, 7
			w.scale(10)
			w.run()
			w.colors[blue].missing = 7
			w.askRollbackTo(target, "olga")
			w.step()
			w.colors[green].missing = 7
			w.run()
			w.wantsTraffic(green)
		},
		"it waits for one ready Pod": func(t *testing.T) {
			w, target := replaced(t)
			w.askRollbackTo(target, "olga")
			w.step()
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.colors[green].missing = 2
			w.run()
			w.wantsTraffic(green)
		},
		"sec/164 it does not wait for the endpoints of its previews, because people can delete these": func(t *testing.T) {
			w, target := replaced(t)
			w.askRollbackTo(target, "olga")
			w.lag = true
			w.run()
			w.wantsTraffic(green)
		},
		"it needs no votes and does not depend on the gate": func(t *testing.T) {
			w, target := replaced(t)
			w.policies, w.votes, w.frozen = nil, nil, "a policy is gone"
			w.authors.Known = false
			w.problems = []string{"spec.x is wrong. Fix it"}
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(green)
		},
		"the request is withdrawn in time": func(t *testing.T) {
			w, target := replaced(t)
			w.colors[green].slow = true
			w.askRollbackTo(target, "olga")
			w.run()
			w.ask(v1alpha2.RollbackAnnotation, "", "")
			w.colors[green].slow = false
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha2.PhaseStable)
		},
		"a rollback to the previous revision is immediate": func(t *testing.T) {
			w, _, second := third(t)
			w.askRollbackTo(second, "olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsActions("Shift green epoch 4")
		},
		"to the previous revision, while the active one is observed": func(t *testing.T) {
			w := secondObserved(t)
			w.askRollbackTo(w.rel.Status.Previous.Digest, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsActions("Shift blue epoch 3")
		},
		"to the previous revision, after its color was scaled to zero": func(t *testing.T) {
			w, _, second := third(t)
			w.pass(3601 * time.Second)
			w.wantsReplicas(green, 0)
			w.did = nil
			w.askRollbackTo(second, "olga")
			w.run()
			w.wantsTraffic(green)
			w.wantsActions("Scale green 3", "Shift green epoch 4")
		},
		"I2 a color that just lost the traffic is not replaced": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[blue].template = template("evil")
			w.askRollback("olga")
			w.run()
			w.wantsActions()
			w.pass(3 * time.Second)
			w.wantsTraffic(blue)
		},
		"a candidate waits and comes after it": func(t *testing.T) {
			w, target := replaced(t)
			w.edit("v4")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(green)
			w.pass(3 * time.Second)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			if got := w.image(blue); got != "v4" {
				t.Errorf("the candidate stands as %s, want v4", got)
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"a candidate that is approved in the meantime waits": func(t *testing.T) {
			w, target := replaced(t)
			w.edit("v4")
			w.run()
			w.colors[green].slow = true
			w.askRollbackTo(target, "olga")
			w.step()
			w.colors[green].slow = true
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			if got := w.image(green); got != "v2" {
				t.Errorf("green holds %s, want v2", got)
			}
		},
		"a record that was changed": func(t *testing.T) {
			w, target := replaced(t)
			w.forge(target)
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsActions()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "To withdraw the request: kubectl annotate release shop -n prod --overwrite countersign.dev/rollback-")
		},
		"a record that was changed, beside an aborted candidate": func(t *testing.T) {
			w, target := replaced(t)
			w.edit("v4")
			w.run()
			w.ask(v1alpha2.AbortAnnotation, w.rel.Status.Candidate.Digest, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
			w.forge(target)
			w.askRollbackTo(target, "olga")
			w.run()
			w.wants(v1alpha2.PhaseAborted)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "a client deleted or changed")
		},
		"a foreign Deployment occupies the color": func(t *testing.T) {
			w, target := replaced(t)
			w.colors[green].foreign = true
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsActions()
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "Deployment shop-green does not belong")
		},
		"endpoints of earlier Pods do not count": func(t *testing.T) {
			w, target := replaced(t)
			w.services["shop-preview"].selector = ours("green")
			w.follow()
			w.lag = true
			w.askRollbackTo(target, "olga")
			w.step()
			w.colors[green].slow = true
			w.run()
			w.wantsTraffic(blue)
		},
		"the Deployment of the color was changed": func(t *testing.T) {
			w, _, second := third(t)
			w.colors[green].template.Spec.Containers[0].Image = "evil"
			w.askRollbackTo(second, "olga")
			w.run()
			w.wantsTraffic(green)
			if got := w.image(green); got != "v2" {
				t.Errorf("traffic is routed to %s, want v2", got)
			}
		},
		"somebody keeps routing a Service to the color": func(t *testing.T) {
			w, target := replaced(t)
			for range 4 {
				w.services["shop"].selector = ours("green")
				w.run()
			}
			w.did = nil
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsActions()
			w.wantsStalled(v1alpha2.ReasonSelectorConflict, "keeps changing")
		},
		"a copy is gone, and the original has changed": func(t *testing.T) {
			w, target := replaced(t, withConfig, func(w *model) { w.named = configured })
			w.edit("v4")
			w.rel.Spec.Template = configured("v4")
			w.config[settings] = "sha256:s2"
			w.run()
			clear(w.copies)
			w.did = nil
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonRollbackImpossible, "a ConfigMap or Secret snapshot is missing, and the original has changed")
			w.config[settings] = "sha256:s1"
			w.run()
			w.wantsTraffic(green)
		},
		"an irreversible revision needs a confirmation": func(t *testing.T) {
			w, _ := replaced(t, irreversible)
			request := w.rel.Status.Active.Digest
			w.ask(v1alpha2.RollbackAnnotation, request, "olga")
			w.run()
			w.wantsTraffic(blue)
			w.ask(v1alpha2.RollbackAnnotation, v1alpha2.IrreversiblePrefix+request, "olga")
			w.run()
			w.wantsTraffic(green)
		},
		"a Service that the Release does not name any more is taken back": func(t *testing.T) {
			w := stable(t, withTwoServices)
			w.release("v2")
			w.pass(600 * time.Second)
			target := w.rel.Status.Active.Digest
			delete(w.services, "admin")
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Services = s.Services[:1] })
			w.release("v3")
			w.pass(600 * time.Second)
			w.addService("admin").selector = map[string]string{"app": "foreign"}
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsAdminTakenBack(green)
		},
		"the operator dies between every two writes": func(t *testing.T) {
			w, target := replaced(t, withTwoServices)
			w.askRollbackTo(target, "olga")
			for range 12 {
				w.writes = 1
				w.step()
			}
			w.writes = 1 << 30
			w.run()
			w.wantsTraffic(green)
		},
	})
}

func TestStoredRevisions(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"only the active and the previous revision are stored": func(t *testing.T) {
			w, _, second := third(t)
			w.wantsStored(w.rel.Status.Active.Digest, second)
		},
		"sec/118 the previous revision stays while a new one is pending": func(t *testing.T) {
			w, _, second := third(t)
			w.edit("v4")
			w.run()
			w.wantsStored(w.rel.Status.Active.Digest, second, w.rel.Status.Candidate.Digest)
		},
		"a revision that was rolled back stays stored for an undo, but is no rollback target": func(t *testing.T) {
			w := secondObserved(t)
			first := w.rel.Status.Previous.Digest
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			if w.wantsStored(first, w.rel.Status.RolledBack.Digest); w.rel.Status.RollbackTarget() != "" {
				t.Errorf("a rollback restores %s", w.rel.Status.RollbackTarget())
			}
		},
		"a revision that failed without a rollback is not started again": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[blue].missing, w.colors[green].missing = 3, 3
			w.colors[green].staysBroken = true
			w.edit("v3")
			w.run()
			w.pass(12 * time.Minute)
			w.approve("bob")
			w.run()
			w.pass(600 * time.Second)
			w.pass(time.Hour)
			if w.wantsStored(w.rel.Status.Active.Digest); w.image(w.rel.Status.Active.Color) != "v3" || w.rel.Status.RollbackTarget() != "" {
				t.Errorf("the status is %+v", w.rel.Status.Active)
			}
		},
		"a deleted record is created again while its revision is still in a color": func(t *testing.T) {
			w := stable(t)
			clear(w.records)
			w.run()
			w.wantsStored(w.rel.Status.Active.Digest)
		},
		"not from a template that somebody changed": func(t *testing.T) {
			w := stable(t)
			clear(w.records)
			w.colors[blue].template.Spec.Containers[0].Image = "evil"
			w.step()
			if len(w.records) != 0 {
				t.Errorf("records are %v, want none", w.records)
			}
			w.run()
			w.wantsRepairOfBlue()
			w.wantsStored(w.rel.Status.Active.Digest)
		},
		"the records are deleted with a Release that leaves for good": func(t *testing.T) {
			w, _, _ := third(t)
			now := metav1.NewTime(w.now)
			w.leave()
			w.rel.DeletionTimestamp = &now
			w.run()
			if len(w.records) != 0 {
				t.Errorf("%d records are left", len(w.records))
			}
		},
		"a deleted active Deployment is restored from its record": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.run()
			*w.colors[blue] = color{}
			w.run()
			if got := w.image(blue); got != "v1" || w.colors[blue].ready() != 3 {
				t.Errorf("blue runs %s, want v1", got)
			}
			w.wantsTraffic(blue)
		},
		"also when it is irreversible, and before any rollback": func(t *testing.T) {
			w := finished(t, irreversible)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.edit("v3")
			w.run()
			*w.colors[green] = color{}
			w.run()
			w.wantsTraffic(green)
			if got := w.image(green); got != "v2" || w.colors[green].ready() != 3 {
				t.Errorf("green runs %s, want v2", got)
			}
		},
		"the copies of a record stay": func(t *testing.T) {
			w, target := replaced(t, withConfig, func(w *model) { w.named = configured })
			for _, c := range w.copies {
				if c.Unused {
					t.Errorf("%s is marked as unused", c.Name)
				}
			}
			w.askRollbackTo(target, "olga")
			w.run()
			w.wantsTraffic(green)
		},
	})
}
