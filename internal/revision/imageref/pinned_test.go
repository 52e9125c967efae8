// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package imageref_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/revision/imageref"
	corev1 "k8s.io/api/core/v1"
)

// Container runtimes report images in different formats, especially imported images.
func TestPin(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("ab", 32)
	for name, tc := range map[string]struct{ image, id, want string }{
		"containerd":                 {"nginx:1.29", "docker.io/library/nginx" + digest, "nginx:1.29" + digest},
		"no tag":                     {"nginx", "docker.io/library/nginx" + digest, "nginx" + digest},
		"a registry with a port":     {"localhost:5000/app:v2", "localhost:5000/app" + digest, "localhost:5000/app:v2" + digest},
		"cri-dockerd":                {"nginx:1.29", "docker-pullable://nginx" + digest, "nginx:1.29" + digest},
		"also from another registry": {"nginx:1.29", "mirror.example.com/nginx" + digest, "nginx:1.29" + digest},
		"imported by kind":           {"app:dev", "docker.io/library/import-2026-11-24" + digest, "app:dev"},
		"imported":                   {"app:dev", digest[1:], "app:dev"},
		"imported, cri-dockerd":      {"app:dev", "docker://" + digest[1:], "app:dev"},
	} {
		if got := imageref.Pin(tc.image, tc.id); got != tc.want {
			t.Errorf("%s: %s, reported as %q, is %q, want %q", name, tc.image, tc.id, got, tc.want)
		}
	}
}

func TestAnUnusableDigestDoesNotPassForAnImportedImage(t *testing.T) {
	containers := []corev1.Container{{Name: "app", Image: "app:v2"}}
	for name, id := range map[string]string{
		"another algorithm":              "registry.example.com/app@sha512:" + strings.Repeat("ab", 64),
		"a name that the cache shortens": "registry.example.com/a…p@sha256:" + strings.Repeat("ab", 32),
	} {
		if got := imageref.PinAll(containers, map[string]string{"app": id}); got != nil {
			t.Errorf("%s: the images are %q", name, got)
		}
	}
}

func TestUsePinned(t *testing.T) {
	digest := "@sha256:" + strings.Repeat("0", 64)
	template := corev1.PodTemplateSpec{Spec: corev1.PodSpec{
		InitContainers: []corev1.Container{{Name: "migrate", Image: "app:v2"}, {Name: "sidecar", Image: "imported"}},
		Containers:     []corev1.Container{{Name: "app", Image: "app:v2"}, {Name: "next", Image: "app:v20"}, {Name: "proxy", Image: "proxy" + digest}},
	}}
	if n := len(imageref.TaggedContainers(template.Spec)); n != 4 {
		t.Errorf("%d containers have a tag, want 4", n)
	}
	imageref.UsePinned(&template, []string{"app:v20" + digest, "app:v2" + digest})
	var got []string
	for _, c := range append(template.Spec.InitContainers, template.Spec.Containers...) {
		got = append(got, c.Image)
	}
	if want := []string{"app:v2" + digest, "imported", "app:v2" + digest, "app:v20" + digest, "proxy" + digest}; !slices.Equal(got, want) {
		t.Errorf("the template has %q, want %q", got, want)
	}
}
