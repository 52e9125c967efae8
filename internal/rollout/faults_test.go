// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
)

// Each fault blocks a candidate, says what to do, and ends when it is fixed.
// The active revision keeps serving.
func TestFaults(t *testing.T) {
	for name, row := range map[string]struct {
		reason, says string
		breaks       func(*model)
		fixes        func(*model)
	}{
		"a Service is missing": {v1alpha2.ReasonObjectMissing, "Create it",
			func(w *model) { delete(w.services, "admin") }, func(w *model) { w.addService("admin") }},
		"a Service has too many ports to change them": {v1alpha2.ReasonServiceUnsupported, "has more than 16 ports, so a rollback could not restore them after a change. Apply its earlier manifest again",
			func(w *model) {
				w.run()
				w.services["admin"].ports = manyPorts(17).WithDefaults()
				w.applyPorts("admin", manyPorts(16)...)
			}, func(w *model) { w.applyPorts("admin", manyPorts(17)...) }},
		"sec/86 a Service belongs to another Release": {v1alpha2.ReasonNameTaken, "belongs to Release other. Use another Service",
			func(w *model) { w.services["admin"].owner = "other" }, func(w *model) { w.services["admin"].owner = "" }},
		"a Service has no selector to switch": {v1alpha2.ReasonServiceUnsupported, "has no ports",
			func(w *model) { w.services["admin"].unsupported = "has no ports" }, func(w *model) { w.services["admin"].unsupported = "" }},
		"sec/86 the preview's name is taken": {v1alpha2.ReasonNameTaken, "Set services[].previewName to another name",
			func(w *model) { w.addService("admin-preview") }, func(w *model) { delete(w.services, "admin-preview") }},
		"the Deployment's name is taken": {v1alpha2.ReasonNameTaken, "kubectl delete deployment shop-green",
			func(w *model) {
				w.touch(&w.colors[green].version, func() { *w.colors[green] = color{exists: true, foreign: true} })
			},
			func(w *model) { w.colors[green] = &color{} }},
		"the spec contradicts itself": {v1alpha2.ReasonInvalidSpec, "Fix it",
			func(w *model) { w.problems = []string{"spec.x is wrong. Fix it"} }, func(w *model) { w.problems = nil }},
		"no policy": {v1alpha2.ReasonNoPolicy, "ask the platform team",
			func(w *model) { w.policies = nil }, func(w *model) { w.policies = newModel(w.t).policies }},
		"the authors are not proven": {v1alpha2.ReasonAuthorsUnknown, "(as told)",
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
			if svc := w.services["shop"]; svc.selector[v1alpha2.ColorLabel] != "blue" || svc.endpoints.Blue != 3 {
				t.Errorf("the active revision is affected: %+v", svc)
			}
			row.fixes(w)
			w.run()
			w.wantsCondition(v1alpha2.ConditionStalled, "", "")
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
		for i := range 32 {
			name := fmt.Sprint("old", i)
			w.addService(name)
			w.rel.Spec.Services = append(w.rel.Spec.Services, v1alpha2.ServiceRef{Name: name})
		}
	})
	w.respec(func(s *v1alpha2.ReleaseSpec) {
		s.Services = nil
		for i := range 32 {
			name := fmt.Sprint("new", i)
			w.addService(name)
			s.Services = append(s.Services, v1alpha2.ServiceRef{Name: name})
		}
	})
	w.run()
	w.wantsStalled(v1alpha2.ReasonInvalidSpec, "switches 65 Services")
}

// The status says why the Pods of a candidate cannot start, both while the operator waits
// and after the deadline.
func TestTroubledCandidate(t *testing.T) {
	w := stable(t)
	w.edit("v2")
	w.colors[green] = &color{slow: true, trouble: "its container app cannot start with image v2 (ImagePullBackOff)"}
	w.run()
	w.wantsWaiting("the candidate's Pods: its container app cannot start with image v2 (ImagePullBackOff)")
	w.pass(600 * time.Second)
	w.wantsStalled(v1alpha2.ReasonProgressDeadlineExceeded,
		"The candidate in green was not ready and tested within 10 minutes: its container app cannot start with image v2 (ImagePullBackOff). Apply a fixed template, or retry: ")
	w.wantsTraffic(blue)
}

// wantsRepairOfBlue checks that the operator has done nothing but write the approved template v1 again.
func (w *model) wantsRepairOfBlue() {
	w.t.Helper()
	w.wantsActions("ApplyDeployment blue 3")
	w.wantsNotice(effect.EventWorkloadRestored)
	w.wantsCondition(v1alpha2.ConditionStalled, "", "")
	if got := w.colors[blue].template; got.Spec.Containers[0].Image != template("v1").Spec.Containers[0].Image || len(got.Annotations) > 0 {
		w.t.Errorf("blue has the template %+v", got)
	}
}

func TestDrift(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"drift of the active revision is repaired, although the spec has changed": func(t *testing.T) {
			w := awaiting(t)
			w.did = nil
			w.touch(&w.colors[blue].version, func() { w.colors[blue].template = template("evil") })
			w.run()
			w.wantsRepairOfBlue()
		},
		"drift of the active revision is reported if its content is lost": func(t *testing.T) {
			w := awaiting(t)
			w.did = nil
			clear(w.records)
			w.touch(&w.colors[blue].version, func() { w.colors[blue].template = template("evil") })
			w.run()
			w.wantsStalled(v1alpha2.ReasonDrifted, "romote a new revision")
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonDrifted)
			w.wantsActions() // I2: the operator does not change the active revision
			w.release("v2")
			w.wantsTraffic(green)
		},
		"drift of the candidate is reverted": func(t *testing.T) {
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
				t.Errorf("the promoted revision is %+v", a)
			}
		},
		"the active Deployment is deleted": func(t *testing.T) {
			w := stable(t)
			w.colors[blue] = &color{}
			w.run()
			w.wantsActions("ApplyDeployment blue 3")
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"the active Deployment is deleted after a spec change, while the previous revision still runs": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template = template("v3"); s.Paused = true })
			w.colors[green] = &color{}
			w.run()
			w.wantsTraffic(blue)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonPaused)
		},
		"drift of the candidate is reverted every time": func(t *testing.T) {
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
		"people voted on a template that was never in the spec": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			for !w.colors[green].exists {
				w.step()
			}
			w.touch(&w.colors[green].version, func() { w.colors[green].template.Spec.Containers[0].Command = []string{"evil"} })
			w.run()
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.run()
			w.approve("bob")
			first := w.rel.Status.Candidate.Digest
			w.colors[green] = &color{}
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = false })
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic(blue)
			if c := w.rel.Status.Candidate; first == "" || c.Digest == first || w.colors[green].template.Spec.Containers[0].Command != nil {
				t.Errorf("the candidate was %q and is %q, of %s", first, c.Digest, w.image(green))
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"both are deleted": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			clear(w.records)
			w.edit("v3")
			w.colors[blue], w.colors[green] = &color{}, &color{}
			w.run()
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonDrifted)
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"the operator waits for a Deployment that is being deleted": func(t *testing.T) {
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
		"the operator also waits for the active Deployment": func(t *testing.T) {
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
			w.wantsStalled(v1alpha2.ReasonInvalidSpec, "its Release is not known")
		},
	})
}

func TestPause(t *testing.T) {
	w := stable(t)
	w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused, s.Template = true, template("v2") })
	w.run()
	w.wants(v1alpha2.PhasePaused)
	w.wantsActions()
	w.wantsReady(metav1.ConditionTrue, v1alpha2.ReasonPaused)
	w.wantsCondition(v1alpha2.ConditionPaused, metav1.ConditionTrue, v1alpha2.ReasonPaused)
	w.wantsWaiting("spec.paused")
	w.pass(1000 * time.Hour)
	w.wants(v1alpha2.PhasePaused)
	w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = false })
	w.run()
	w.wants(v1alpha2.PhaseAwaitingApproval)
	w.wantsCondition(v1alpha2.ConditionPaused, "", "")
}

func TestRetire(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"D09 not while a foreign Service selects the color": func(t *testing.T) {
			w := stable(t, withTwoServices)
			w.release("v2")
			w.pass(700 * time.Second)
			w.services["admin"].selector, w.services["admin"].owner = ours("blue"), "other"
			w.pass(2 * time.Hour)
			w.wantsReplicas(blue, 3)
		},
		"not during a rollback to the color": func(t *testing.T) {
			w := secondObserved(t)
			w.pass(600 * time.Second)
			w.edit("v3")
			w.problems = []string{"spec.x is wrong. Fix it"} // so that there is no candidate
			w.colors[green], w.writes = &color{}, 0
			w.step()
			w.wants(v1alpha2.PhaseRollingBack)
			w.now, w.writes = w.now.Add(2*time.Hour), 9
			w.step()
			w.wantsTraffic(blue)
			w.wantsReplicas(blue, 3)
		},
		"the previous color runs for the approved delay": func(t *testing.T) {
			w := secondObserved(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.ScaleDownDelaySeconds = ptr(int32(0)) }) // of the next revision
			w.run()
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.ScaleDownDelaySeconds = ptr(int32(3600)) })
			w.pass(600 * time.Second)
			w.pass(3599 * time.Second)
			w.wantsReplicas(blue, 3)
			w.pass(time.Second)
			w.wantsReplicas(blue, 0)
			w.pass(1000 * time.Hour)
			w.wantsActions("Scale blue 0")
		},
		"D09 not while a Service of the Release still selects the color": func(t *testing.T) {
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
			w.t.Errorf("the operator does not allow the deletion")
		}
		w.wants(v1alpha2.PhaseDeleting)
	}
	scenarios(t, map[string]func(*testing.T){
		"I2 a color that just lost the traffic stays until the nodes have followed": func(t *testing.T) {
			w := rolledBack(t)
			now := metav1.NewTime(w.now)
			w.rel.DeletionTimestamp = &now
			w.run()
			w.wantsActions()
			w.wants(v1alpha2.PhaseDeleting)
			w.pass(3 * time.Second)
			w.wantsActions("Delete shop-preview", "Keep blue", "Delete green", "RemoveFinalizer")
		},
		"D14 I17 the active revision keeps serving": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.did = nil
			deleted(w)
			w.wantsActions("Delete shop-preview", "Keep blue", "Delete green", "RemoveFinalizer")
			w.wantsTraffic(blue)
			w.wantsReplicas(blue, 3)
		},
		"D14 both colors stay during a partial switch": func(t *testing.T) {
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
		"foreign objects stay": func(t *testing.T) {
			w := stable(t)
			w.colors[green] = &color{exists: true, foreign: true, version: 9}
			w.services["shop"].owner = "other"
			deleted(w)
			w.wantsActions("Delete shop-preview", "Orphan blue", "RemoveFinalizer")
		},
	})
}

// manyPorts returns ports with different names and numbers.
func manyPorts(n int32) (ports v1alpha2.ServicePorts) {
	for i := range n {
		ports = append(ports, v1alpha2.ServicePort{Name: fmt.Sprint("p", i), Port: 80 + i})
	}
	return ports
}
