// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// The kubelet reports one of several digests of an image. A digest in the spec of the Pod is
// certain.
func TestImages(t *testing.T) {
	digest, other := "app@sha256:"+strings.Repeat("a", 64), "app@sha256:"+strings.Repeat("b", 64)
	for name, tc := range map[string]struct{ image, reported, want string }{
		"a tag":                  {"app:v1", other, other},
		"a tag, not started":     {"app:v1", "", ""},
		"one of several digests": {digest, other, digest},
	} {
		t.Run(name, func(t *testing.T) {
			p := pod("a", "blue", true)
			p.Spec.Containers = []corev1.Container{{Name: "app", Image: tc.image}}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", ImageID: tc.reported}}
			if got := blueOf(see(t, deployment("blue"), p)).Pods[0].Images["app"]; got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
