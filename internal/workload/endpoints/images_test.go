// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package endpoints

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

func TestOnlyTheDigestDecidesWhetherAnImageIsApproved(t *testing.T) {
	approvedDigest := "@sha256:" + strings.Repeat("a", 64)
	otherDigest := "@sha256:" + strings.Repeat("b", 64)
	pod := corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "init", Image: "init" + approvedDigest}},
		Containers:     []corev1.Container{{Name: "app", Image: "shop:v1"}, {Name: "imported", Image: "local:v1"}},
	}
	approved := &revision.Revision{
		Workloads: []v1alpha2.Workload{{Name: "shop", Template: corev1.PodTemplateSpec{Spec: pod}}},
		Images:    []string{"local:v1", "shop:v1" + approvedDigest},
	}
	for _, c := range []struct{ container, image, want string }{
		{"app", "shop:v1" + approvedDigest, ""},
		{"app", "mirror.example.com/shop" + approvedDigest, ""},
		{"app", "shop:v1", "app"},
		{"app", "shop:v1" + otherDigest, "app"},
		{"init", "init" + otherDigest, "init"},
		{"imported", "local:v1", ""},
	} {
		if got := WrongImage(approved, "shop", map[string]string{c.container: c.image}); got != c.want {
			t.Errorf("with image %s in container %s, the wrong container is %q, want %q", c.image, c.container, got, c.want)
		}
	}
}
