// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// setPorts writes the ports of a Service into the spec. Without ports,
// people create the Service.
func (w *model) setPorts(name string, ports ...int32) {
	w.respec(func(s *v1alpha1.ReleaseSpec) {
		i := slices.IndexFunc(s.Services, func(r v1alpha1.ServiceRef) bool { return r.Name == name })
		s.Services[i].Ports = nil
		for _, port := range ports {
			s.Services[i].Ports = append(s.Services[i].Ports, v1alpha1.ServicePort{Name: "http", Port: port, TargetPort: ptr(intstr.IntOrString{})})
		}
	})
}

// withPorts lets the operator create the missing Service shop.
func withPorts(w *model) {
	delete(w.services, "shop")
	w.setPorts("shop", 80)
}

// deleteShop deletes Service shop outside the operator.
func (w *model) deleteShop() {
	w.version++
	delete(w.services, "shop")
}

// insist deletes Service shop each time that the operator
// creates it again.
func (w *model) insist() {
	w.t.Helper()
	w.did = nil
	for range 3 {
		w.step()
		w.step()
		w.now = w.now.Add(5 * time.Second)
		w.wantsActions("CreateService shop", "CreateService shop")
	}
}

func TestServiceIsCreated(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"before the first revision, the Service is unrouted": func(t *testing.T) {
			w := newModel(t, withPorts)
			w.run()
			w.wantsActions("AddFinalizer", "CreateService shop", "ApplyDeployment blue 3", "RoutePreview shop-preview blue")
			w.wants(v1alpha1.PhaseAwaitingApproval)
			w.wantsTraffic("")
			if svc := w.services["shop"]; svc.owner != "shop" || svc.epoch != 0 || len(svc.ports) != 1 || svc.ports[0].Protocol != corev1.ProtocolTCP {
				t.Errorf("it is %+v", svc)
			}
			digest := w.rel.Status.Candidate.Digest
			w.approve("bob")
			w.run()
			w.wantsActions("Shift blue epoch 1")
			w.wantsTraffic(blue)
			if w.rel.Status.Active.Digest != digest || w.rel.Status.RevisionNumber != 1 {
				t.Errorf("creating the Service caused a new revision: %d", w.rel.Status.RevisionNumber)
			}
		},
		"the Service has the ports of the spec, with the API server's defaults": func(t *testing.T) {
			w := newModel(t, withPorts, func(w *model) {
				w.rel.Spec.Services[0].Ports = []v1alpha1.ServicePort{{Port: 81}, {Name: "https", Port: 443, TargetPort: ptr(intstr.FromString("http")), Protocol: "UDP", AppProtocol: "https"}}
			})
			w.run()
			want := []corev1.ServicePort{
				{Port: 81, TargetPort: intstr.FromInt32(81), Protocol: "TCP"},
				{Name: "https", Port: 443, TargetPort: intstr.FromString("http"), Protocol: "UDP", AppProtocol: ptr("https")},
			}
			if got := w.services["shop"].ports; !reflect.DeepEqual(got, want) {
				t.Errorf("they are %+v, want %+v", got, want)
			}
			w.wantsCondition(v1alpha1.ConditionStalled, "", "")
		},
		"a Service with these ports is adopted, in any order and with any node port": func(t *testing.T) {
			w := newModel(t, func(w *model) {
				w.rel.Spec.Services[0].Ports = []v1alpha1.ServicePort{{Name: "a", Port: 80}, {Name: "b", Port: 80, Protocol: "UDP"}, {Name: "c", Port: 79}}
				ports := w.rel.Spec.Services[0].ServedPorts()
				slices.Reverse(ports)
				ports[0].NodePort = 30080
				w.services["shop"].ports = ports
			})
			w.run()
			w.wantsActions("AddFinalizer", "Unroute shop", "ApplyDeployment blue 3", "RoutePreview shop-preview blue")
			w.wants(v1alpha1.PhaseAwaitingApproval)
		},
		"a Service with other ports gets these ports with the promotion": func(t *testing.T) {
			for what, change := range map[string]func(*corev1.ServicePort){
				"name": func(p *corev1.ServicePort) { p.Name = "x" }, "port": func(p *corev1.ServicePort) { p.Port = 81 },
				"target": func(p *corev1.ServicePort) { p.TargetPort.IntVal = 81 }, "protocol": func(p *corev1.ServicePort) { p.Protocol = "UDP" },
				"appProtocol": func(p *corev1.ServicePort) { p.AppProtocol = ptr("https") },
			} {
				w := newModel(t)
				w.setPorts("shop", 80)
				change(&w.services["shop"].ports[0])
				w.run()
				want := w.rel.Spec.Services[0].ServedPorts()
				if reflect.DeepEqual(w.services["shop"].ports, want) {
					t.Errorf("%s: the ports changed before the approval", what)
				}
				w.approve("bob")
				w.run()
				if got := w.services["shop"].ports; !reflect.DeepEqual(got, want) {
					t.Errorf("%s: the ports are %+v, want %+v", what, got, want)
				}
			}
		},
		"an added Service is unrouted until a revision with it is promoted": func(t *testing.T) {
			w := stable(t)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Services = append(s.Services, v1alpha1.ServiceRef{Name: "admin"}) })
			w.setPorts("admin", 80)
			w.run()
			w.wants(v1alpha1.PhaseAwaitingApproval)
			if _, unrouted := routesTo(w.services["admin"].selector); !unrouted {
				t.Errorf("it is %+v", w.services["admin"])
			}
			w.approve("bob")
			w.run()
			w.wantsTraffic(green)
		},
		"not while the spec contradicts itself": func(t *testing.T) {
			w := newModel(t, withPorts, func(w *model) { w.problems = []string{"spec.x is wrong. Fix it"} })
			w.run()
			w.wantsActions("AddFinalizer")
		},
		"not while traffic moves": func(t *testing.T) {
			w := halfSwitched(t)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Services = append(s.Services, v1alpha1.ServiceRef{Name: "more"}) })
			w.setPorts("more", 80)
			w.step()
			w.wantsActions("Shift green epoch 2")
		},
		"a candidate whose Service is gone has to wait, and keeps its votes": func(t *testing.T) {
			w := newModel(t, withPorts)
			w.run()
			digest := w.rel.Status.Candidate.Digest
			w.deleteShop()
			w.approve("bob")
			w.step()
			if w.rel.Status.Switch != nil || w.rel.Status.Candidate.Digest != digest {
				t.Errorf("without a Service it decides %+v", w.rel.Status)
			}
			w.run()
			w.wantsTraffic(blue)
			if w.rel.Status.Active.Digest != digest {
				t.Errorf("the revision changed: %s", w.rel.Status.Active.Digest)
			}
		},
		"it stays when the Release is deleted": func(t *testing.T) {
			w := stable(t, withPorts)
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			if svc := w.services["shop"]; svc == nil || svc.owner != "" {
				t.Errorf("it is %+v", svc)
			}
		},
		"a Release that is being deleted creates no Service": func(t *testing.T) {
			w := stable(t, withPorts)
			w.deleteShop()
			w.rel.DeletionTimestamp = &metav1.Time{Time: w.now}
			w.run()
			if w.services["shop"] != nil {
				t.Error("the Service was created")
			}
		},
	})
}

func TestServiceIsCreatedAgain(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"the new Service selects the active revision": func(t *testing.T) {
			w := stable(t, withPorts)
			w.deleteShop()
			w.step()
			w.wantsActions("CreateService shop")
			w.wantsTraffic("") // a stale operator that creates it late leaves it unrouted
			if sw := w.rel.Status.Switch; sw.Reason != v1alpha1.SwitchRepair || sw.Epoch != 2 || sw.PatchTime != nil {
				t.Errorf("it is on record as %+v", sw)
			}
			w.run()
			w.wantsActions("Shift blue epoch 2")
			w.wantsTraffic(blue)
			w.wantsNotice("SelectorRepaired")
			w.wants(v1alpha1.PhaseStable)
			if h := w.rel.Status.History; len(h) != 2 || h[0].Epoch != 2 {
				t.Errorf("the history is %+v", h)
			}
		},
		"with the promoted ports": func(t *testing.T) {
			w := stable(t, withPorts)
			w.setPorts("shop", 81)
			w.deleteShop()
			w.run()
			w.wantsTraffic(blue)
			if p := w.services["shop"].ports[0].Port; p != 80 {
				t.Errorf("its port is %d", p)
			}
			w.wants(v1alpha1.PhaseAwaitingApproval)
		},
		"not with ports that were never promoted": func(t *testing.T) {
			w := stable(t)
			w.setPorts("shop", 80)
			w.deleteShop()
			w.run()
			w.wantsActions()
			w.wantsStalled(v1alpha1.ReasonServiceMissing, "no approved services[].ports describe it. Create it in namespace prod")
		},
		"not after it was removed from the spec": func(t *testing.T) {
			w := stable(t, withPorts, withTwoServices)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Services = s.Services[1:] })
			w.run()
			w.deleteShop()
			w.did = nil
			w.run()
			w.wantsActions()
		},
		"while another active Service is misrouted, which is repaired first": func(t *testing.T) {
			w := stable(t, withPorts, withTwoServices)
			w.deleteShop()
			w.services["admin"].selector = nil
			w.step()
			w.wantsActions("Shift blue epoch 2", "CreateService shop")
			w.run()
			w.wantsTraffic(blue)
		},
		"while another active Service cannot be repaired": func(t *testing.T) {
			w := stable(t, withPorts, withTwoServices)
			w.unwanted, w.writes = map[string]bool{"shop": true}, 0
			w.deleteShop()
			w.services["admin"].selector = nil
			for range 5 {
				w.step()
				w.now = w.now.Add(5 * time.Second)
			}
			w.unwanted, w.writes = nil, 9
			w.run()
			w.wantsTraffic(blue)
		},
		"during a rollback that has no other Service to switch": func(t *testing.T) {
			w := secondObserved(t, withPorts)
			w.askRollback("olga")
			w.writes = 0
			w.step()
			w.deleteShop()
			w.writes, w.did = 9, nil
			w.run()
			w.wantsActions("CreateService shop", "Shift blue epoch 3")
			w.wantsTraffic(blue)
			w.wants(v1alpha1.PhaseHalted)
		},
		"when it is deleted while the endpoints follow": func(t *testing.T) {
			w := stable(t, withPorts)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.lag = true
			w.run()
			w.deleteShop()
			w.lag = false
			w.run()
			w.wantsTraffic(green)
			w.wants(v1alpha1.PhaseObserving)
		},
		"when the observation ends without it": func(t *testing.T) {
			w := observing(t, withPorts)
			w.unwanted = map[string]bool{"shop": true}
			w.deleteShop()
			w.insist()
			w.now = w.now.Add(585 * time.Second)
			w.step()
			if w.rel.Status.Active.CompletionTime != nil {
				t.Error("the observation finished, but no Service selects the revision")
			}
		},
		"once it is gone": func(t *testing.T) {
			w := stable(t, withPorts)
			w.services["shop"].unsupported = "is being deleted"
			w.run()
			w.wantsActions()
			w.wantsStalled(v1alpha1.ReasonServiceUnsupported, "Service shop in spec.services is being deleted")
			w.deleteShop()
			w.run()
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha1.ConditionStalled, "", "")
		},
		"repeated deletions are reported, and the operator stops creating the Service": func(t *testing.T) {
			w := stable(t, withPorts)
			for range 3 {
				w.deleteShop()
				w.run()
				w.wantsTraffic(blue)
			}
			w.deleteShop()
			w.did = nil
			w.run()
			w.wantsActions()
			w.wantsStalled(v1alpha1.ReasonSelectorConflict, "Something keeps deleting the active Service shop, or the API server refuses to create it. Exclude the Service from pruning, and check the quota: kubectl get resourcequota -n prod")
			w.pass(10 * time.Minute)
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha1.ConditionStalled, "", "")
		},
		"the operator also stops if the Service is deleted at once": func(t *testing.T) {
			w := stable(t, withPorts)
			w.unwanted = map[string]bool{"shop": true}
			w.deleteShop()
			w.insist()
			w.run()
			w.wantsActions()
			w.wantsStalled(v1alpha1.ReasonSelectorConflict, "Something keeps deleting the active Service shop")
			w.unwanted = nil
			w.pass(10 * time.Minute)
			w.wantsTraffic(blue)
			w.wantsCondition(v1alpha1.ConditionStalled, "", "")
		},
		"a missing Service never blocks the rollback of a failed revision": func(t *testing.T) {
			w := secondObserved(t, withTwoServices, withPorts)
			w.unwanted = map[string]bool{"shop": true}
			w.deleteShop()
			w.step()
			w.colors[green].missing = 3
			w.did = nil
			w.step()
			w.wantsActions("Shift blue epoch 4")
			w.unwanted = nil
			w.run()
			w.wantsTraffic(blue)
			w.wants(v1alpha1.PhaseHalted)
		},
	})
}

// Only the current status decides where a Service that was created late routes to.
func TestServiceIsCreatedLate(t *testing.T) {
	w := stable(t, withPorts)
	w.deleteShop()
	d := rollout.Decide(w.observe())
	w.rel.Status = d.Status
	w.addService("shop") // somebody was faster
	for _, a := range d.Actions {
		if w.carry(a) {
			t.Errorf("%s, and it is there", spell(a))
		}
	}
	w.run()
	w.wantsTraffic(blue)
}

// TestUnapprovedSpecComesLast checks the order of writes. The operator stops at the first error, and an
// unapproved spec can name a Service that refuses every write.
func TestUnapprovedSpecComesLast(t *testing.T) {
	t.Run("sec/177 scale the active revision before its record", func(t *testing.T) {
		w := stable(t)
		clear(w.records)
		w.respec(func(s *v1alpha1.ReleaseSpec) { s.Replicas = ptr(int32(5)) })
		w.step()
		scale := slices.IndexFunc(w.last.Actions, func(a effect.Action) bool { _, is := a.(effect.Scale); return is })
		record := slices.IndexFunc(w.last.Actions, func(a effect.Action) bool { _, is := a.(effect.CreateRecord); return is })
		if scale < 0 || record < scale {
			t.Errorf("it does %+v", w.last.Actions)
		}
	})
	t.Run("sec/170 scale the active revision first", func(t *testing.T) {
		w := stable(t)
		w.services["other"] = &service{selector: map[string]string{"app": "other"}}
		w.did = nil
		w.respec(func(s *v1alpha1.ReleaseSpec) {
			s.Replicas, s.Services = ptr(int32(5)), append(s.Services, v1alpha1.ServiceRef{Name: "other"})
		})
		w.step()
		w.wantsActions("Scale blue 5", "TakeOwnership other", "ApplyDeployment green 5")
	})
}

// TestPreviewsOfActiveServices checks that an unapproved spec cannot use a Service of the active revision as
// a preview. The spec alone does not show this conflict.
func TestPreviewsOfActiveServices(t *testing.T) {
	for name, preview := range map[string]string{"the preview of an active Service": "shop-preview", "sec/167 an active Service": "shop"} {
		t.Run(name, func(t *testing.T) {
			w := stable(t)
			w.services["other"] = &service{}
			w.did = nil
			w.respec(func(s *v1alpha1.ReleaseSpec) {
				s.Services = []v1alpha1.ServiceRef{{Name: "other", PreviewName: preview}}
			})
			w.run()
			w.wantsStalled(v1alpha1.ReasonInvalidSpec, "Set services[].previewName to another name")
			w.wantsActions("Unroute other")
		})
	}
}

// TestServiceIsListedFirst: as long as the API server does not guard its endpoints, a
// Service is neither taken over nor created, and no traffic moves.
func TestServiceIsListedFirst(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"sec/69 it is not taken over": func(t *testing.T) {
			w := newModel(t, func(w *model) { w.unlisted = true })
			w.run()
			w.approve("bob")
			w.run()
			if svc := w.services["shop"]; svc.owner != "" || len(svc.selector) > 0 {
				t.Errorf("Service shop belongs to %q and selects %v", svc.owner, svc.selector)
			}
			w.unlisted = false
			w.run()
			w.wants(v1alpha1.PhaseObserving)
		},
		"the Service is not created": func(t *testing.T) {
			w := newModel(t, withPorts, func(w *model) { w.unlisted = true })
			w.run()
			if w.services["shop"] != nil {
				t.Error("Service shop was created")
			}
		},
		"sec/69 the next revision waits": func(t *testing.T) {
			w := stable(t)
			w.unlisted = true
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.Template = template("v2") })
			w.run()
			w.approve("bob")
			w.run()
			w.wants(v1alpha1.PhaseAwaitingApproval)
			w.unlisted = false
			w.run()
			w.wants(v1alpha1.PhaseObserving)
		},
		"the namespace has no label yet": func(t *testing.T) {
			w := newModel(t, func(w *model) { w.unlisted, w.ungoverned, w.rel.CreationTimestamp.Time = true, true, w.now })
			if d := rollout.Decide(w.observe()); len(d.Actions)+len(d.Status.Conditions) > 0 || !d.WakeAt.Equal(w.now.Add(10*time.Second)) {
				t.Errorf("a new Release does not wait: %+v", d)
			}
			w.now = w.now.Add(10 * time.Second)
			w.run()
			w.wantsCondition(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonNamespaceNotGoverned)
		},
		"sec/701 the namespace has a planted object": func(t *testing.T) {
			w := newModel(t, func(w *model) { w.unlisted, w.ungoverned, w.planted = true, true, "replicaset/old" })
			w.run()
			w.wantsCondition(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonNamespaceNotGoverned)
		},
		"sec/704 a planted Pod has the hash of the revision": func(t *testing.T) {
			w := newModel(t)
			w.spent = []string{w.observe().RevisionHash}
			w.run()
			w.wantsCondition(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonNamespaceNotGoverned)
			if w.observe().Blue.Exists {
				t.Error("the candidate started")
			}
		},
		"the namespace has too many": func(t *testing.T) {
			w := newModel(t, func(w *model) { w.unlisted, w.full = true, true })
			w.run()
			w.wantsCondition(v1alpha1.ConditionStalled, metav1.ConditionTrue, v1alpha1.ReasonNamespaceFull)
		},
	})
}
