// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

func TestApprovedKeys(t *testing.T) {
	template := &corev1.PodTemplateSpec{}
	template.Labels = map[string]string{"app": "shop"}
	template.Annotations = map[string]string{"app": "", "example.com/mode": "safe", v1alpha1.ApprovedKeysAnnotation: "none"}
	template.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{
		{ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.annotations['example.com/account']"}}},
		{Value: `"fieldPath":"metadata.labels['text']"`},
	}}}
	template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{DownwardAPI: &corev1.DownwardAPIVolumeSource{Items: []corev1.DownwardAPIVolumeFile{
		{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels['zone']"}},
		{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels"}},
	}}}}}
	listApprovedKeys(template)
	if got, want := template.Annotations[v1alpha1.ApprovedKeysAnnotation], "app example.com/account example.com/mode zone"; got != want {
		t.Errorf("the keys are %q, want %q", got, want)
	}
}
