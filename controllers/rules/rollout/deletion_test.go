// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// mortal sets the deletionPolicy that deletes the Deployments with the Release.
func mortal(w *model) { w.rel.Spec.DeletionPolicy = v1alpha1.DeleteOnDeletion }

func TestTakenDown(t *testing.T) {
	gone := func(w *model) {
		w.t.Helper()
		w.did, w.rel.DeletionTimestamp = nil, &metav1.Time{Time: w.now}
		w.run()
		if len(w.rel.Finalizers) > 0 {
			w.t.Errorf("the operator does not allow the deletion")
		}
	}
	scenarios(t, map[string]func(*testing.T){
		"all Deployments are deleted, and the Services are orphaned": func(t *testing.T) {
			w := finished(t, mortal)
			gone(w)
			w.wantsActions("Delete shop-preview", "Orphan shop", "Delete blue", "Delete green", "RemoveFinalizer")
			w.wantsWaiting("with the application")
			if m := w.condition(v1alpha1.ConditionReconciling).Message; !strings.Contains(m, "The operator deletes the application too") {
				t.Errorf("the message is %q", m)
			}
		},
		"before the first promotion": func(t *testing.T) {
			w := newModel(t, mortal)
			w.run()
			gone(w)
			w.wantsActions("Delete shop-preview", "Orphan shop", "Delete blue", "RemoveFinalizer")
		},
		"the deletionPolicy of the promoted revision applies": func(t *testing.T) {
			w := stable(t)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.DeletionPolicy = v1alpha1.DeleteOnDeletion })
			w.run()
			w.wants(v1alpha1.PhaseAwaitingApproval) // it is part of the revision
			gone(w)
			w.wantsReplicas(blue, 3)
			w.wantsWaiting("the application keeps running")
		},
		"the spec now says to keep the Deployments": func(t *testing.T) {
			w := stable(t, mortal)
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.DeletionPolicy = v1alpha1.RetainOnDeletion })
			gone(w)
			w.wantsReplicas(blue, 3)
			w.wantsTraffic(blue)
		},
		"during a switch to a revision that keeps its Deployments": func(t *testing.T) {
			w := halfSwitched(t)
			w.rel.Status.Active.DeletionPolicy = v1alpha1.DeleteOnDeletion
			w.respec(func(s *v1alpha1.ReleaseSpec) { s.DeletionPolicy = v1alpha1.DeleteOnDeletion })
			gone(w)
			w.wantsReplicas(blue, 3)
			w.wantsReplicas(green, 3)
		},
		"foreign objects stay": func(t *testing.T) {
			w := stable(t, mortal)
			w.colors[green] = &color{exists: true, foreign: true, version: 9}
			w.services["shop"].owner = "other"
			gone(w)
			w.wantsActions("Delete shop-preview", "Delete blue", "RemoveFinalizer")
		},
	})
}
