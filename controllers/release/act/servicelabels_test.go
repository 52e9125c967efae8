// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act_test

import (
	"errors"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

func TestDerivedServicesInheritOnlyRequiredLabels(t *testing.T) {
	ofTeam := map[string]string{"app": "shop", "team": "till"}
	original := service("shop")
	original.Labels = ofTeam
	earlier := service("earlier")
	earlier.Labels = map[string]string{"app": "old", "team": "till", v1alpha2.RoleLabel: v1alpha2.RolePreview}
	rel := release()
	rel.Labels = ofTeam

	for name, action := range map[string]effect.Action{
		"preview":  effect.RoutePreview{Service: "shop", Preview: "preview", Slot: blueSlot},
		"revision": effect.ApplyRevisionService{RevisionService: world.RevisionService{Name: "revision", Slot: blueSlot, Label: "r1"}},
		"earlier":  effect.DropInheritedLabels{Service: "earlier", Original: "shop"},
	} {
		for _, required := range []map[string]string{nil, {"team": "till"}} {
			c := newCluster(t, original.DeepCopy(), earlier.DeepCopy())
			c.admitWith(func(o client.Object) error {
				if required != nil && o.GetLabels()["team"] == "" {
					return apierrors.NewForbidden(corev1.Resource("services"), o.GetName(), errors.New("the label team is required"))
				}
				return nil
			})
			c.must(rel, action)
			svc := get[corev1.Service](c, name)
			if !maps.Equal(propagation.Filter(svc.Labels), required) || caches.HasInheritedLabels(svc) {
				t.Errorf("Service %s has %v and %v, want only the required labels %v", name, svc.Labels, svc.Annotations, required)
			}
		}
	}
}
