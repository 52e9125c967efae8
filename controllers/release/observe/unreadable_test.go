// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe_test

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/observe"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
)

// Objects that people can write must not keep the operator from reading a Release. A rollback
// would wait for them.
func TestUnreadableObjects(t *testing.T) {
	tooLarge := int64(1<<53 + 1)
	endless := corev1.PodTemplateSpec{Spec: corev1.PodSpec{TerminationGracePeriodSeconds: &tooLarge}}
	for _, name := range []string{"..", ".", "a/b", "../pods"} {
		t.Run("sec/140 ConfigMap "+name, func(t *testing.T) {
			rel := configured()
			rel.Spec.Template.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name = name
			r := newReader(t, secret("password", "p"))
			if s := look(t, observer(r, r, &observe.Memory{}, key), rel); len(s.Config.Missing) != 1 || len(s.Problems) != 1 {
				t.Errorf("missing %q, problems %q, want one of each", s.Config.Missing, s.Problems)
			}
			if r.read["ConfigMap"] != 0 {
				t.Errorf("the operator asks for ConfigMap %s", name)
			}
		})
	}
	t.Run("sec/141 adopted Deployment", func(t *testing.T) {
		rel := release()
		rel.Spec.AdoptedDeploymentRef = &v1alpha1.AdoptedDeploymentRef{Name: "old"}
		r := newReader(t, &appsv1.Deployment{ObjectMeta: meta("old"), Spec: appsv1.DeploymentSpec{Template: endless}})
		if s := look(t, observer(r, r, &observe.Memory{}, key), rel); len(s.AdoptedDeployment.Missing) != 1 || !s.AdoptedDeployment.Exists {
			t.Errorf("the adopted Deployment is %+v", s.AdoptedDeployment)
		}
	})
	for name, spec := range map[string]corev1.PodSpec{
		"containers":            {Containers: make([]corev1.Container, 15_500)},
		"environment variables": {Containers: []corev1.Container{{Env: make([]corev1.EnvVar, 200_000)}}},
	} {
		t.Run("sec/176 adopted Deployment with thousands of "+name, func(t *testing.T) {
			rel := release()
			rel.Spec.AdoptedDeploymentRef = &v1alpha1.AdoptedDeploymentRef{Name: "old"}
			d := &appsv1.Deployment{ObjectMeta: meta("old")}
			d.Spec.Template.Labels, d.Spec.Template.Spec = map[string]string{"app": "shop"}, spec
			r := newReader(t, d)
			s := look(t, observer(r, r, &observe.Memory{}, key), rel)
			if a := s.AdoptedDeployment; len(a.Missing) != 1 || len(a.Template.Spec.Containers) > 0 || a.Template.Labels["app"] != "shop" {
				t.Errorf("it keeps %d containers and labels %v, and says %q", len(a.Template.Spec.Containers), a.Template.Labels, a.Missing)
			}
		})
	}
	t.Run("sec/176 adopted Deployment that is too large", func(t *testing.T) {
		rel := release()
		rel.Spec.AdoptedDeploymentRef = &v1alpha1.AdoptedDeploymentRef{Name: "old"}
		r := newReader(t)
		r.broken, r.err = "Deployment", apierrors.NewRequestEntityTooLargeError("deployment")
		if s := look(t, observer(newReader(t), r, &observe.Memory{}, key), rel); len(s.AdoptedDeployment.Missing) != 1 || !strings.Contains(s.AdoptedDeployment.Missing[0], "too large") {
			t.Errorf("it says %q", s.AdoptedDeployment.Missing)
		}
	})
	t.Run("sec/176 adopted Deployment with thousands of labels", func(t *testing.T) {
		rel := release()
		rel.Spec.AdoptedDeploymentRef = &v1alpha1.AdoptedDeploymentRef{Name: "old"}
		d := &appsv1.Deployment{ObjectMeta: meta("old")}
		d.Spec.Template.Labels = map[string]string{"a": strings.Repeat("x", 600<<10)}
		r := newReader(t, d)
		if s := look(t, observer(r, r, &observe.Memory{}, key), rel); len(s.AdoptedDeployment.Template.Labels) > 0 {
			t.Error("it keeps the labels")
		}
	})
	t.Run("sec/166 another Deployment with the name of the adopted one", func(t *testing.T) {
		rel := release()
		rel.Status.Active, rel.Status.Adopted = &v1alpha1.ActiveStatus{}, &v1alpha1.AdoptedStatus{Name: "old", UID: "1"}
		for uid, exists := range map[types.UID]bool{"1": true, "2": false} {
			d := &appsv1.Deployment{ObjectMeta: meta("old")}
			d.UID = uid
			if s := look(t, observer(newReader(t, d), newReader(t, d), &observe.Memory{}, key), rel); s.AdoptedDeployment.Exists != exists {
				t.Errorf("UID %s: the adopted Deployment exists: %v, want %v", uid, s.AdoptedDeployment.Exists, exists)
			}
		}
	})
	t.Run("sec/141 Deployment with the name of a color", func(t *testing.T) {
		r := newReader(t, &appsv1.Deployment{ObjectMeta: meta("shop-green"), Spec: appsv1.DeploymentSpec{Template: endless}})
		if s := look(t, observer(r, r, &observe.Memory{}, key), release()); !s.Green.Exists || s.Green.TemplateHash != "" {
			t.Errorf("green is %+v", s.Green)
		}
	})
}
