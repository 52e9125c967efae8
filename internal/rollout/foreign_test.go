// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestForeignEndpoints(t *testing.T) {
	const says = "endpointslice/early sends traffic of Service shop to unapproved addresses. Ask who created it, then delete it and remove any finalizers: kubectl delete endpointslice/early -n prod"
	scenarios(t, map[string]func(*testing.T){
		"sec/69 a Service with foreign endpoints is not taken over": func(t *testing.T) {
			w := newModel(t)
			w.foreign["shop"] = "endpointslice/early"
			w.run()
			w.wantsStalled(v1alpha2.ReasonForeignEndpoints, says)
			w.wantsActions("AddFinalizer")
			w.foreign["shop"] = ""
			w.run()
			w.approve("bob")
			w.run()
			w.wantsTraffic(blue)
		},
		"sec/69 the same applies to a preview": func(t *testing.T) {
			w := stable(t)
			w.foreign["shop-preview"] = "endpointslice/early"
			w.release("v2")
			w.wantsTraffic(blue)
			w.wantsStalled(v1alpha2.ReasonForeignEndpoints, "traffic of Service shop-preview")
		},
		"sec/69 no promotion, and sec/82 traffic is not settled": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.approve("bob")
			w.foreign["shop"] = "endpointslice/early"
			w.run()
			w.pass(time.Hour)
			w.wantsTraffic(blue)
			w.wantsReady(metav1.ConditionFalse, v1alpha2.ReasonForeignEndpoints)
			w.foreign["shop"] = ""
			w.run()
			w.wantsTraffic(green)
			w.wantsCondition(v1alpha2.ConditionStalled, "", "")
		},
		"sec/187 a Pod that nobody approved gets traffic": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].leftovers = []world.Pod{{Name: "rogue", ContentHash: w.colors[blue].revision, Ready: true}}
			w.step()
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionUnknown, v1alpha2.ReasonForeignEndpoints)
			w.wantsActions("DeletePod rogue")
			w.wantsNotice(effect.EventPodDeleted)
			w.run()
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionTrue, v1alpha2.ReasonServing)
		},
		"a Pod that a backup has restored without its ReplicaSet does not stop the candidate": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.colors[green].leftovers = []world.Pod{{Name: "restored", Ready: true}}
			w.did = nil
			w.step()
			w.wantsActions("DeletePod restored")
		},
		"a Pod that nobody approved does not wait for the other Pods": func(t *testing.T) {
			w := overlapping(t)
			w.did = nil
			w.colors[blue].missing = 1
			w.colors[blue].leftovers = []world.Pod{{Name: "rogue", RevisionHash: "x", Ready: true}}
			w.run()
			w.wantsActions("TerminatePod rogue 1")
		},
		"sec/187 the last ready Pod is not deleted if it only lacks an owner": func(t *testing.T) {
			w := stable(t)
			w.colors[blue].missing = 1
			w.colors[blue].leftovers = []world.Pod{{Name: "rogue", ContentHash: w.colors[blue].revision, Ready: true}}
			w.run()
			w.wantsActions()
			w.colors[blue].missing = 0
			w.step()
			w.wantsActions("DeletePod rogue")
		},
		"sec/193 a paused Deployment continues": func(t *testing.T) {
			w := secondObserved(t)
			for _, c := range []v1alpha2.Color{blue, green} {
				w.did, w.colors[c].paused = nil, true
				w.step()
				w.wantsActions("Scale " + string(c) + " 3")
				w.run()
			}
		},
		"sec/191 a rollback routes to no unapproved Pod": func(t *testing.T) {
			w := secondObserved(t)
			w.colors[blue].leftovers = []world.Pod{{Name: "rogue", ContentHash: w.colors[blue].revision, Ready: true}}
			w.colors[green].missing = 3
			w.step()
			w.wantsTraffic(green)
			w.wantsActions("DeletePod rogue")
			w.run()
			w.wantsTraffic(blue)
			if len(w.colors[blue].leftovers) > 0 {
				t.Error("the Pod gets traffic")
			}
		},
		"sec/69 a rollback does not wait, and sec/82 reports the remaining endpoints": func(t *testing.T) {
			w := secondObserved(t)
			w.foreign["shop"] = "endpointslice/early"
			w.colors[green].missing = 3
			w.run()
			w.wantsTraffic(blue)
			w.wantsNoNotice("TrafficSettled")
			w.wantsCondition(v1alpha2.ConditionAvailable, metav1.ConditionUnknown, v1alpha2.ReasonForeignEndpoints)
		},
	})
}
