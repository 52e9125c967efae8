// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var legacy = map[string]string{"app": "legacy"}

// withOrigin has a Deployment that serves through the Service, and is to be taken
// over.
func withOrigin(w *model) {
	t := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: legacy}, Spec: template("v0").Spec}
	w.origin = &color{exists: true, version: 1, template: t, replicas: 2}
	w.services["shop"].selector = legacy
	w.rel.Spec.AdoptedDeploymentRef = &v1alpha1.AdoptedDeploymentRef{Name: "legacy"}
}

func (w *model) readOrigin(s *world.World) {
	if w.origin != nil {
		s.AdoptedDeployment.Workload, s.AdoptedDeployment.UsedBy = w.asRead(w.origin, "legacy"), w.usedBy
		s.AdoptedDeployment.RevisionHash, s.AdoptedDeployment.Config, s.AdoptedDeployment.Missing = w.resolve(v1alpha1.ReleaseSpec{Template: w.origin.template}, "copy-of-"+tagOf(w.origin.template))
	}
}

// isCopy tells whether a rollback leads to a copy of what served before the Release, by
// labels that only the operator writes.
func (w *model) isCopy(sw *v1alpha1.SwitchStatus) bool {
	return sw.Reason == v1alpha1.SwitchRollback && w.origin != nil && tagOf(w.colors[sw.To.Color].template) == "v0"
}

func tagOf(template corev1.PodTemplateSpec) string {
	tag, _, _ := strings.Cut(template.Spec.Containers[0].Image, "@")
	return tag
}

func (w *model) wantsOrigin(service string) {
	w.t.Helper()
	if svc := w.services[service]; !maps.Equal(svc.selector, legacy) {
		w.t.Errorf("Service %s leads to %v, want what served before", service, svc.selector)
	}
}

func TestTakeOver(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"sec/113 its copy runs the image that its tag stood for when people approved": func(t *testing.T) {
			w := newModel(t, withOrigin, func(w *model) {
				w.origin.template.Spec = tagged("v0").Spec
				w.colors[green].runs = inRegistry("v0", "a")
			})
			w.run()
			before := w.rel.Status.Candidate.Digest
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			if got, want := w.running(green), "v0@sha256:"+strings.Repeat("a", 64); got != want || before == "" {
				t.Errorf("the copy runs %s, want %s", got, want)
			}
		},
		"sec/112 a copy beside Pods of something else is nothing to go back to": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.colors[green].leftovers = []world.Pod{{Name: "evil", RevisionHash: "other", Ready: true, Terminating: true}}
			w.origin.missing = 3 // somebody scales it to zero
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			if f := w.rel.Status.Previous; f != nil {
				t.Errorf("it can be rolled back to %s, where a Pod of something else runs", f.Color)
			}
		},
		"I1 the operator writes its copy again if somebody changed it": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.colors[green].template.Spec.Containers[0].Image = "evil"
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
			if got := tagOf(w.colors[green].template); got != "v0" {
				t.Errorf("the copy runs %s, want v0", got)
			}
		},
		"a Service that would also select the copy stops it, also before the Service is listed": func(t *testing.T) {
			w := newModel(t, withOrigin, func(w *model) { w.unlisted, w.origin.missing = true, w.origin.replicas })
			w.rel.Spec.Template.Labels = legacy
			w.step()
			w.origin.missing = 0
			w.run()
			w.wantsStalled(v1alpha1.ReasonSelectorConflict, "Change spec.template.metadata.labels")
			w.wantsActions("AddFinalizer")
			w.unlisted = false
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Template.Labels = map[string]string{"app": "shop"} })
			w.run()
			w.wants(v1alpha1.PhaseAwaitingApproval)
			w.wantsOrigin("shop")
		},
		"D04 what serves is not touched until people agree": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.wants(v1alpha1.PhaseAwaitingApproval)
			w.wantsActions("AddFinalizer", "ApplyDeployment green 3", "TakeOwnership shop", "ApplyDeployment blue 3", "RoutePreview shop-preview blue")
			w.wantsOrigin("shop")
			if labels := w.colors[green].template.Labels; labels["app"] != "shop" {
				t.Errorf("the Service sends traffic to the copy, which has the labels %v", labels)
			}
			w.wantsCondition(v1alpha1.ConditionAvailable, metav1.ConditionTrue, v1alpha1.ReasonAdoptedServing)
			w.pass(time.Hour)
			w.wantsActions()
			w.wantsOrigin("shop")
		},
		"it is kept while the first content is observed and for its time, then scaled to zero once": func(t *testing.T) {
			w := observing(t, withOrigin)
			w.wantsTraffic(blue)
			w.pass(600 * time.Second)
			w.wants(v1alpha1.PhaseStable)
			w.pass(3599 * time.Second)
			w.wantsActions()
			w.pass(time.Second)
			w.wantsActions("Scale green 0", "ScaleDownAdopted")
			w.wantsNotice("AdoptedScaledDown")
			w.origin.replicas = 2 // somebody wants it after all
			w.pass(time.Hour)
			w.wantsActions()
			if w.origin.replicas != 2 {
				t.Errorf("it has %d Pods, and somebody wants 2", w.origin.replicas)
			}
		},
		"sec/72 when the first content fails, a copy of what served before serves": func(t *testing.T) {
			w := observing(t, withOrigin)
			w.colors[blue].missing = 3
			w.run()
			w.wantsActions("Shift green epoch 2")
			w.wantsTraffic(green) // by labels that nobody else can write
			w.wants(v1alpha1.PhaseHalted)
			w.wantsStalled(v1alpha1.ReasonRolledBack, "No Pod of blue is ready")
			w.wantsCondition(v1alpha1.ConditionAvailable, metav1.ConditionTrue, v1alpha1.ReasonActiveServing)
			w.pass(2 * time.Hour)
			w.wantsActions("Scale blue 0", "ScaleDownAdopted")
			w.colors[blue].missing = 0
			w.release("v2")
			w.wantsTraffic(blue)
			w.wants(v1alpha1.PhaseObserving)
		},
		"a failed check leads back, too, and so does whoever asks": func(t *testing.T) {
			w := observing(t, withOrigin, withChecks)
			w.outcomes["live"] = v1alpha1.CheckFailed
			w.run()
			w.wantsTraffic(green)
			w = stable(t, withOrigin)
			w.ask(v1alpha1.RollbackAnnotation, w.rel.Status.Active.Digest, "olga")
			w.run()
			w.wantsTraffic(green)
			if h := w.rel.Status.History[0]; h.Color != green || h.AskedBy != "olga" {
				t.Errorf("the history says %+v", h)
			}
		},
		"half switched, it is compensated": func(t *testing.T) {
			w := newModel(t, withOrigin, withTwoServices)
			w.run()
			w.approve("bob")
			w.writes = 1
			for range 3 {
				w.step()
			}
			if svc := w.services["shop"]; svc.selector[v1alpha1.ColorLabel] != "blue" {
				t.Fatalf("it is not half switched: %v", svc.selector)
			}
			w.colors[blue].missing = 3
			w.writes = 1 << 30
			w.run()
			w.wants(v1alpha1.PhaseHalted)
			if got := w.services["shop"].selector; got[v1alpha1.ColorLabel] != "green" {
				t.Errorf("Service shop leads to %v", got)
			}
			if svc := w.services["admin"]; svc.selector[v1alpha1.ColorLabel] != v1alpha1.ColorNone {
				t.Errorf("a Service that led nowhere leads to %v", svc.selector)
			}
		},
		"sec/72 a change of the Deployment stops no rollback": func(t *testing.T) {
			for name, change := range map[string]func(*model){
				"changed": func(w *model) { w.origin.template.Spec.Containers = []corev1.Container{{Name: "app", Image: "evil"}} },
				"scaled":  func(w *model) { w.origin.replicas = 0 },
				"deleted": func(w *model) { w.origin.exists = false },
			} {
				w := newModel(t, withOrigin, withTwoServices)
				w.run()
				w.approve("bob")
				w.writes = 1
				w.step() // one of the Services has moved
				change(w)
				w.writes = 1 << 30
				w.run()
				w.wantsTraffic(blue)
				w.colors[blue].missing = 3
				w.run()
				w.wantsTraffic(green)
				if image := w.image(green); image != "v0" {
					t.Errorf("%s: %s serves", name, image)
				}
			}
		},
		"nothing is promoted before the copy stands": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.colors[green].slow = true
			w.run()
			w.approve("bob")
			w.run()
			w.wantsOrigin("shop")
			w.wantsWaiting("the copy of Deployment legacy for a rollback")
			w.colors[green].slow = false
			w.colors[green].leftovers = []world.Pod{{Name: "slow", RevisionHash: "other", Ready: true, Terminating: true}}
			w.run()
			w.wantsOrigin("shop")
			w.wantsWaiting("Pod slow to end")
			w.colors[green].leftovers = nil
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/72 an approval covers what a rollback restores, and sec/192 so does one more": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.approve("bob")
			w.origin.template.Spec.Containers = []corev1.Container{{Name: "app", Image: "evil"}}
			w.run()
			w.wantsOrigin("shop")
			w.wants(v1alpha1.PhaseAwaitingApproval)
			w.approve("bob")
			w.run()
			w.wantsOrigin("shop") // bob may have changed the Deployment
			w.wantsWaiting("1 more, because an author is unknown")
			w.approve("carol")
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/192 nobody can make the operator forget the change": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.origin.template.Spec.Containers = []corev1.Container{{Name: "app", Image: "evil"}}
			w.run()
			ref := w.rel.Spec.AdoptedDeploymentRef
			for _, next := range []*v1alpha1.AdoptedDeploymentRef{nil, ref} {
				w.respec(func(s *v1alpha1.ReleaseSpec) { s.AdoptedDeploymentRef = next })
				w.run()
			}
			w.approve("bob")
			w.run()
			w.wantsOrigin("shop")
			w.wantsWaiting("1 more, because an author is unknown")
		},
		"sec/195 a copy runs what served": func(t *testing.T) {
			for _, change := range []func(*color){func(c *color) { c.paused = true }, func(c *color) { c.older = 1 }} {
				w := newModel(t, withOrigin, func(w *model) { change(w.origin) })
				w.run()
				w.approve("bob")
				w.run()
				w.wantsOrigin("shop")
				w.wantsStalled(v1alpha1.ReasonAdoptedUnusable, "kubectl rollout resume deployment/legacy -n prod")
				w.origin.paused, w.origin.older = false, 0
				w.run()
				w.approve("bob")
				w.run()
				w.wantsTraffic(blue)
				w = newModel(t, withOrigin, func(w *model) { change(w.origin) })
				w.run()
				w.origin.template.Spec.Containers = []corev1.Container{{Name: "app", Image: "evil"}}
				w.origin.paused, w.origin.older = false, 0
				w.run()
				w.approve("bob")
				w.run()
				w.wantsWaiting("1 more, because an author is unknown")
			}
		},
		"a Deployment without ready Pods delays no promotion": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.origin.missing, w.colors[green].slow = 2, true
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"the copy keeps the configuration that the Deployment had": func(t *testing.T) {
			w := newModel(t, withOrigin, withConfig)
			w.origin.template.Spec = configured("v0").Spec
			w.run()
			w.config[settings] = "sha256:s2"
			w.run()
			w.wantsConfig(green, "sha256:s2", "hmac-sha256:p1")
			w.approveBoth()
			w.run()
			w.wantsTraffic(blue)
			w.config[settings] = "sha256:s3"
			w.colors[blue].missing = 3
			w.run()
			w.wantsTraffic(green)
			w.wantsConfig(green, "sha256:s2", "hmac-sha256:p1")
		},
		"a Deployment whose configuration is not there cannot be copied": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.origin.template.Spec.Volumes = volumesOf("gone", false)
			w.run()
			w.wantsStalled(v1alpha1.ReasonAdoptedUnusable, "cannot copy the adopted Deployment legacy for a rollback: ConfigMap gone")
		},
		"there is no place for a copy": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.colors[green] = &color{exists: true, foreign: true, version: 9}
			w.run()
			w.wantsStalled(v1alpha1.ReasonAdoptedUnusable, "Deployment shop-green blocks the copy")
		},
		"it is not gone back to when the content after the first fails": func(t *testing.T) {
			w := secondObserved(t, withOrigin)
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.ask(v1alpha1.RollbackAnnotation, w.rel.Status.Active.Digest, "olga")
			w.pass(time.Minute)
			w.wantsTraffic(blue)
		},
		"sec/132 one that belongs to another Release by now is left alone": func(t *testing.T) {
			w := stable(t, withOrigin)
			w.origin.foreign = true
			w.pass(2 * time.Hour)
			w.wantsActions("Scale green 0")
		},
		"it stays while another Service leads to its Pods, and that is told once": func(t *testing.T) {
			w := stable(t, withOrigin)
			w.usedBy = []string{"internal"}
			w.pass(2 * time.Hour)
			w.wantsActions("Scale green 0")
			w.wantsNotice("AdoptedInUse")
			w.told, w.usedBy = nil, nil
			w.pass(time.Minute)
			w.wantsActions("ScaleDownAdopted")
			w.wantsNoNotice("AdoptedInUse")
		},
		"a Service that is led to the candidate before people agree is led back": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.services["shop"].selector = ours("blue")
			w.run()
			w.wantsOrigin("shop")
		},
		"sec/126 one that is not there, leads nowhere, is another Release's or has more Pods": func(t *testing.T) {
			for name, c := range map[string]struct {
				change func(*model)
				says   string
			}{
				"missing": {func(w *model) { w.origin.exists = false }, "does not exist in namespace prod"},
				"foreign": {func(w *model) { w.origin.foreign = true }, "belongs to a Release"},
				"sec/126": {func(w *model) {
					w.origin.template.Spec.Volumes = []corev1.Volume{{Name: "code", VolumeSource: corev1.VolumeSource{Image: &corev1.ImageVolumeSource{Reference: "code:v1"}}}}
				}, "mounts image code:v1"},
				"sec/143": {func(w *model) { w.origin.template.Spec.Containers = make([]corev1.Container, 65) }, "its template.spec has 65 containers"},
				"sec/161": {func(w *model) {
					for i := range 65 {
						w.origin.template.Spec.Containers[0].EnvFrom = append(w.origin.template.Spec.Containers[0].EnvFrom, corev1.EnvFromSource{
							ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: fmt.Sprintf("many-%d", i)}},
						})
						w.config[v1alpha1.ConfigRef{Kind: v1alpha1.ConfigMap, Name: fmt.Sprintf("many-%d", i)}] = "sha256:x"
					}
				}, "uses 65 ConfigMaps and Secrets"},
				"no Pods":  {func(w *model) { w.services["shop"].selector = map[string]string{"app": "else"} }, "No Service in spec.services selects the Pods"},
				"too many": {func(w *model) { w.origin.replicas = 5 }, "--replicas=5"},
			} {
				t.Run(name, func(t *testing.T) {
					w := newModel(t, withOrigin)
					c.change(w)
					w.run()
					w.wantsStalled(v1alpha1.ReasonAdoptedUnusable, c.says)
					if w.colors[blue].exists && name != "too many" && !strings.HasPrefix(name, "sec/") {
						t.Error("a candidate is prepared")
					}
				})
			}
		},
		"it is let go when the Release is deleted": func(t *testing.T) {
			w := newModel(t, withOrigin)
			w.run()
			w.rel.DeletionTimestamp = new(metav1.NewTime(w.now))
			w.run()
			w.wantsOrigin("shop")
			if w.services["shop"].owner != "" || w.origin.replicas != 2 {
				t.Errorf("it is kept: %+v, %+v", w.services["shop"], w.origin)
			}
		},
	})
}
