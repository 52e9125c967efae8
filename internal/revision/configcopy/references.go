// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// reference is a field of a template that names an object.
type reference struct {
	kind v1alpha2.ConfigKind
	// name points into the template, so that Rewrite can change it.
	name *string
	// keys are the keys that the object must have.
	keys []string
	// optional is true if the Pod starts without the object.
	optional bool
	// field is the path of the reference, for messages.
	field string
}

// visitReferences calls f for each reference in the spec of a Pod. Both Split and Rewrite use it, so they
// always find the same references. at is the path of the spec, for messages.
func visitReferences(pod *corev1.PodSpec, at string, f func(reference)) {
	for i := range pod.InitContainers {
		c := &pod.InitContainers[i]
		visitContainer(c, fmt.Sprintf("%s.initContainers[name=%s]", at, c.Name), f)
	}
	for i := range pod.Containers {
		c := &pod.Containers[i]
		visitContainer(c, fmt.Sprintf("%s.containers[name=%s]", at, c.Name), f)
	}

	mounted := map[string]bool{}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, mount := range c.VolumeMounts {
			mounted[mount.Name] = true
		}
	}
	for i := range pod.Volumes {
		v := &pod.Volumes[i]
		visitVolume(v, fmt.Sprintf("%s.volumes[name=%s]", at, v.Name), func(ref reference) {
			ref.optional = ref.optional || !mounted[v.Name] // the kubelet ignores such a volume
			f(ref)
		})
	}
}

func visitContainer(c *corev1.Container, at string, f func(reference)) {
	for i := range c.EnvFrom {
		e := &c.EnvFrom[i]
		if r := e.ConfigMapRef; r != nil {
			f(reference{v1alpha2.ConfigMap, &r.Name, nil, isTrue(r.Optional), at + ".envFrom"})
		}
		if r := e.SecretRef; r != nil {
			f(reference{v1alpha2.Secret, &r.Name, nil, isTrue(r.Optional), at + ".envFrom"})
		}
	}
	for i := range c.Env {
		e := &c.Env[i]
		if e.ValueFrom == nil {
			continue
		}
		field := fmt.Sprintf("%s.env[name=%s]", at, e.Name)
		if r := e.ValueFrom.ConfigMapKeyRef; r != nil {
			f(reference{v1alpha2.ConfigMap, &r.Name, []string{r.Key}, isTrue(r.Optional), field})
		}
		if r := e.ValueFrom.SecretKeyRef; r != nil {
			f(reference{v1alpha2.Secret, &r.Name, []string{r.Key}, isTrue(r.Optional), field})
		}
	}
}

func visitVolume(v *corev1.Volume, at string, f func(reference)) {
	if r := v.ConfigMap; r != nil {
		f(reference{v1alpha2.ConfigMap, &r.Name, keysOf(r.Items), isTrue(r.Optional), at})
	}
	if r := v.Secret; r != nil {
		f(reference{v1alpha2.Secret, &r.SecretName, keysOf(r.Items), isTrue(r.Optional), at})
	}
	if v.Projected == nil {
		return
	}
	for i := range v.Projected.Sources {
		s := &v.Projected.Sources[i]
		if r := s.ConfigMap; r != nil {
			f(reference{v1alpha2.ConfigMap, &r.Name, keysOf(r.Items), isTrue(r.Optional), at})
		}
		if r := s.Secret; r != nil {
			f(reference{v1alpha2.Secret, &r.Name, keysOf(r.Items), isTrue(r.Optional), at})
		}
	}
}

func keysOf(items []corev1.KeyToPath) (keys []string) {
	for _, item := range items {
		keys = append(keys, item.Key)
	}
	return keys
}

func isTrue(b *bool) bool { return b != nil && *b }

// RenameSecrets replaces the name in each reference to a Secret.
func RenameSecrets(pod *corev1.PodSpec, rename func(string) string) {
	visitReferences(pod, "", func(ref reference) {
		if ref.kind == v1alpha2.Secret {
			*ref.name = rename(*ref.name)
		}
	})
}
