// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Each fault keeps a candidate out, says what to do, and ends when it is mended.
// What serves goes on serving.
func TestFaults(t *testing.T) {
	for name, row := range map[string]struct {
		reason, says string
		breaks       func(*model)
		mends        func(*model)
	}{
		"a Service is not there": {v1alpha1.ReasonServiceMissing, "Create it",
			func(w *model) { delete(w.services, "admin") }, func(w *model) { w.addService("admin") }},
		"a Service is not there, and can be made": {v1alpha1.ReasonServiceMissing, "or set services[].ports and the operator creates it: kubectl edit release shop -n prod",
			func(w *model) { delete(w.services, "admin") }, func(w *model) { w.setPorts("admin", 80) }},
		"a Service has too many other ports": {v1alpha1.ReasonServicePortsDiffer, `kubectl patch release shop -n prod --type=json -p '[{"op":"remove","path":"/spec/services/1/ports"}]'`,
			func(w *model) {
				w.setPorts("admin", 81)
				w.services["admin"].ports = slices.Repeat(w.services["admin"].ports, 17)
			}, func(w *model) { w.setPorts("admin") }},
		"sec/86 a Service is another Release's": {v1alpha1.ReasonServiceForeign, "belongs to Release other. Use another Service",
			func(w *model) { w.services["admin"].owner = "other" }, func(w *model) { w.services["admin"].owner = "" }},
		"a Service has no selector to switch": {v1alpha1.ReasonServiceUnsupported, "is headless",
			func(w *model) { w.services["admin"].unsupported = "is headless" }, func(w *model) { w.services["admin"].unsupported = "" }},
		"sec/86 the preview's name is taken": {v1alpha1.ReasonServiceForeign, "Set services[].previewName to another name",
			func(w *model) { w.addService("admin-preview") }, func(w *model) { delete(w.services, "admin-preview") }},
		"the Deployment's name is taken": {v1alpha1.ReasonWorkloadForeign, "kubectl delete deployment shop-green",
			func(w *model) {
				w.touch(&w.colors[green].version, func() { *w.colors[green] = color{exists: true, foreign: true} })
			},
			func(w *model) { w.colors[green] = &color{} }},
		"the spec contradicts itself": {v1alpha1.ReasonInvalidSpec, "Fix it",
			func(w *model) { w.problems = []string{"spec.x is wrong. Fix it"} }, func(w *model) { w.problems = nil }},
		"no policy": {v1alpha1.ReasonNoPolicy, "ask the platform team",
			func(w *model) { w.policies = nil }, func(w *model) { w.policies = newModel(w.t).policies }},
		"the authors are not proven": {v1alpha1.ReasonAuthorsUnknown, "(as told)",
			func(w *model) { w.authors.Known, w.authors.Why = false, "as told" }, func(w *model) { w.authors.Known = true }},
	} {
		t.Run(name, func(t *testing.T) {
			w := stable(t)
			withTwoServices(w)
			w.edit("v2")
			row.breaks(w)
			w.run()
			w.approveIfAny()
			w.run()
			w.wantsStalled(row.reason, row.says)
			w.wantsNotice("Stalled")
			if svc := w.services["shop"]; svc.selector[v1alpha1.ColorLabel] != "blue" || svc.endpoints.Blue != 3 {
				t.Errorf("what serves is disturbed: %+v", svc)
			}
			row.mends(w)
			w.run()
			w.wantsCondition(v1alpha1.ConditionStalled, "", "")
			w.approveIfAny()
			w.run()
			w.wantsTraffic(green)
		})
	}
}

func (w *model) approveIfAny() {
	if c := w.rel.Status.Candidate; c != nil {
		w.approve("bob")
	}
}

func TestMoreServicesThanCanFollow(t *testing.T) {
	w := stable(t, func(w *model) {
		w.rel.Spec.Services = nil
		for _, name := range []string{"shop", "a", "b", "c", "d", "e", "f", "g", "h"} {
			w.addService(name)
			w.rel.Spec.Services = append(w.rel.Spec.Services, v1alpha1.ServiceRef{Name: name})
		}
	})
	w.respec(func(s *v1alpha1.ReleaseSpec) {
		s.Services = nil
		for _, name := range []string{"i", "j", "k", "l", "m", "n", "o", "p"} {
			w.addService(name)
			s.Services = append(s.Services, v1alpha1.ServiceRef{Name: name})
		}
	})
	w.run()
	w.wantsStalled(v1alpha1.ReasonInvalidSpec, "switches 17 Services")
}

// What keeps the Pods of a candidate from starting is said while it is waited for,
// and when it is given up.
func TestTroubledCandidate(t *testing.T) {
	w := stable(t)
	w.edit("v2")
	w.colors[green] = &color{slow: true, trouble: "its container app cannot start with image v2 (ImagePullBackOff)"}
	w.run()
	w.wantsWaiting("the Pods of green: its container app cannot start with image v2 (ImagePullBackOff)")
	w.pass(600 * time.Second)
	w.wantsStalled(v1alpha1.ReasonProgressDeadlineExceeded,
		"The candidate in green was not ready and tested within 600 seconds: its container app cannot start with image v2 (ImagePullBackOff). Apply a fixed template, or retry: ")
	w.wantsTraffic(blue)
}

func TestDrift(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"of what serves is told, and what was approved is not forgotten": func(t *testing.T) {
			w := stable(t)
			w.touch(&w.colors[blue].version, func() { w.colors[blue].template = template("evil") })
			w.run()
			w.wantsStalled(v1alpha1.ReasonDrifted, "Promote a new revision, or roll back")
			w.wantsReady(metav1.ConditionFalse, v1alpha1.ReasonDrifted)
			w.wantsActions() // I2: what serves is not changed by us
			w.release("v2")
			w.wantsTraffic(green)
		},
		"of the candidate is undone": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			d := w.rel.Status.Candidate.Digest
			w.touch(&w.colors[green].version, func() { w.colors[green].template = template("evil") })
			w.approve("bob")
			w.step()
			w.wantsTraffic(blue)
			w.run()
			w.wantsTraffic(green)
			if a := w.rel.Status.Active; a.Digest != d || w.image(green) != "v2" {
				t.Errorf("what was promoted is %+v", a)
			}
		},
		"the Deployment that serves is deleted": func(t *testing.T) {
			w := stable(t)
			w.colors[blue] = &color{}
			w.run()
			w.wantsActions("ApplyDeployment blue 3")
			w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonServing)
		},
		"it is deleted, the spec has moved on and the former content is warm": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Template = template("v3"); s.Paused = true })
			w.colors[green] = &color{}
			w.run()
			w.wantsTraffic(blue)
			w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonPaused)
		},
		"of the candidate is undone as often as it is done": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			d := w.rel.Status.Candidate.Digest
			for range 3 {
				w.touch(&w.colors[green].version, func() { w.colors[green].template = template("evil") })
				w.run()
				if got := w.rel.Status.Candidate.Digest; got != d || w.image(green) != "v2" {
					t.Fatalf("the candidate was %s and is %s, of %s", d, got, w.image(green))
				}
			}
		},
		"what people voted on was never the spec's": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			for !w.colors[green].exists {
				w.step()
			}
			w.touch(&w.colors[green].version, func() { w.colors[green].template.Spec.Containers[0].Command = []string{"evil"} })
			w.run()
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Paused = true })
			w.run()
			w.approve("bob")
			first := w.rel.Status.Candidate.Digest
			w.colors[green] = &color{}
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Paused = false })
			w.run()
			w.wants(v1alpha1.PhaseAwaitingApproval)
			w.wantsTraffic(blue)
			if c := w.rel.Status.Candidate; first == "" || c.Digest == first || w.colors[green].template.Spec.Containers[0].Command != nil {
				t.Errorf("the candidate was %q and is %q, of %s", first, c.Digest, w.image(green))
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"both are deleted": func(t *testing.T) {
			w := secondObserved(t, unrecorded)
			w.pass(600 * time.Second)
			w.edit("v3")
			w.colors[blue], w.colors[green] = &color{}, &color{}
			w.run()
			w.wantsReady(metav1.ConditionFalse, v1alpha1.ReasonUnavailable)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonObserving)
		},
		"a Deployment that is being deleted is waited for": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].exists, w.colors[blue].leaving = false, true
			w.colors[green] = &color{leaving: true, version: 9}
			w.edit("v2")
			w.run()
			w.wantsActions()
			w.colors[green] = &color{}
			w.run()
			w.wantsActions("ApplyDeployment green 3", "RoutePreview shop-preview green")
		},
		"the one that serves is waited for, too": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].exists, w.colors[blue].leaving = false, true
			w.run()
			w.wantsActions()
			w.colors[blue] = &color{}
			w.run()
			w.wantsActions("ApplyDeployment blue 3")
		},
		"the digest without a cluster id": func(t *testing.T) {
			w := newModel(t)
			w.rel.UID = ""
			w.run()
			w.wantsStalled(v1alpha1.ReasonInvalidSpec, "the uid is not known")
		},
	})
}

func TestPause(t *testing.T) {
	w := stable(t)
	w.respec(func(s *v1alpha1.ReleaseSpec) { s.Paused, s.Template = true, template("v2") })
	w.run()
	w.wants(v1alpha1.PhasePaused)
	w.wantsActions()
	w.wantsReady(metav1.ConditionTrue, v1alpha1.ReasonPaused)
	w.wantsCondition(v1alpha1.ConditionPaused, metav1.ConditionTrue, v1alpha1.ReasonPausedBySpec)
	w.wantsWaiting("spec.paused")
	w.pass(1000 * time.Hour)
	w.wants(v1alpha1.PhasePaused)
	w.respec(func(s *v1alpha1.ReleaseSpec) { s.Paused = false })
	w.run()
	w.wants(v1alpha1.PhaseAwaitingApproval)
	w.wantsCondition(v1alpha1.ConditionPaused, "", "")
}

func TestRetire(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D09 not while a Service that is not ours to write leads there": func(t *testing.T) {
			w := stable(t, withTwoServices)
			w.release("v2")
			w.pass(700 * time.Second)
			w.services["admin"].selector, w.services["admin"].owner = ours("blue"), "other"
			w.pass(2 * time.Hour)
			w.wantsReplicas(blue, 3)
		},
		"not while it is being gone back to": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.edit("v3")
			w.problems = []string{"spec.x is wrong. Fix it"} // so that there is no candidate
			w.colors[green], w.writes = &color{}, 0
			w.step()
			w.wants(v1alpha1.PhaseRollingBack)
			w.now, w.writes = w.now.Add(2*time.Hour), 9
			w.step()
			w.wantsTraffic(blue)
			w.wantsReplicas(blue, 3)
		},
		"the former color is kept as long as approved": func(t *testing.T) {
			w := secondObserved(t)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.ScaleDownDelaySeconds = ptr(int32(0)) }) // of the next content
			w.run()
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.ScaleDownDelaySeconds = ptr(int32(3600)) })
			w.pass(600 * time.Second)
			w.pass(3599 * time.Second)
			w.wantsReplicas(blue, 3)
			w.pass(time.Second)
			w.wantsReplicas(blue, 0)
			w.pass(1000 * time.Hour)
			w.wantsActions("Scale blue 0")
		},
		"D09 not while a Service of ours still leads there": func(t *testing.T) {
			w := stable(t, withTwoServices)
			w.release("v2")
			w.pass(700 * time.Second)
			w.services["admin"].selector, w.writes = ours("blue"), 0
			for range 3 {
				w.now = w.now.Add(2 * time.Hour)
				w.step()
			}
			w.wantsReplicas(blue, 3)
		},
	})
}

func TestDeletion(t *testing.T) {
	deleted := func(w *model) {
		now := metav1.NewTime(w.now)
		w.rel.DeletionTimestamp = &now
		w.run()
		if len(w.rel.Finalizers) > 0 {
			w.t.Errorf("it does not let go")
		}
		w.wants(v1alpha1.PhaseDeleting)
	}
	scenarios(t, map[string]func(*testing.T){
		"I2 what traffic was led away from just now stays until nodes have followed": func(t *testing.T) {
			w := rolledBack(t)
			now := metav1.NewTime(w.now)
			w.rel.DeletionTimestamp = &now
			w.run()
			w.wantsActions()
			w.wants(v1alpha1.PhaseDeleting)
			w.pass(3 * time.Second)
			w.wantsActions("Delete shop-preview", "Orphan shop", "Orphan blue", "Delete green", "RemoveFinalizer")
		},
		"D14 I17 what serves goes on serving": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.did = nil
			deleted(w)
			w.wantsActions("Delete shop-preview", "Orphan shop", "Orphan blue", "Delete green", "RemoveFinalizer")
			w.wantsTraffic(blue)
			w.wantsReplicas(blue, 3)
		},
		"D14 half switched, both stay": func(t *testing.T) {
			w := halfSwitched(t)
			deleted(w)
			w.wantsReplicas(blue, 3)
			w.wantsReplicas(green, 3)
		},
		"before anything was promoted": func(t *testing.T) {
			w := newModel(t)
			w.run()
			deleted(w)
			if w.colors[blue].exists {
				t.Errorf("the candidate stays")
			}
		},
		"what is another's stays": func(t *testing.T) {
			w := stable(t)
			w.colors[green] = &color{exists: true, foreign: true, version: 9}
			w.services["shop"].owner = "other"
			deleted(w)
			w.wantsActions("Delete shop-preview", "Orphan blue", "RemoveFinalizer")
		},
	})
}
