// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// listApprovedKeys tells the policy pods-run-as-approved which labels and annotations people approved. The policy sees only
// the Pod, which also has those of sidecar injectors and network plugins. If the template mounts all labels or all annotations,
// the list also has "metadata.labels/*" or "metadata.annotations/*", which cannot be keys.
func listApprovedKeys(template *corev1.PodTemplateSpec) {
	delete(template.Annotations, v1alpha2.ApprovedKeysAnnotation)
	keys := slices.Concat(slices.Collect(maps.Keys(template.Labels)), slices.Collect(maps.Keys(template.Annotations)))
	for _, ref := range fieldRefs(&template.Spec) {
		if ref == nil {
			continue
		}
		if _, key, named := strings.Cut(ref.FieldPath, "['"); named {
			keys = append(keys, strings.TrimSuffix(key, "']"))
		} else if ref.FieldPath == "metadata.labels" || ref.FieldPath == "metadata.annotations" {
			keys = append(keys, ref.FieldPath+"/*")
		}
	}
	slices.Sort(keys)
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, v1alpha2.ApprovedKeysAnnotation, strings.Join(slices.Compact(keys), " "))
}

// fieldRefs returns each place where a Pod can use the downward API. Those that it does not use are nil.
func fieldRefs(pod *corev1.PodSpec) (refs []*corev1.ObjectFieldSelector) {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, variable := range c.Env {
			refs = append(refs, ptr.Deref(variable.ValueFrom, corev1.EnvVarSource{}).FieldRef)
		}
	}
	for _, volume := range pod.Volumes {
		files := ptr.Deref(volume.DownwardAPI, corev1.DownwardAPIVolumeSource{}).Items
		for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
			files = slices.Concat(files, ptr.Deref(source.DownwardAPI, corev1.DownwardAPIProjection{}).Items)
		}
		for _, file := range files {
			refs = append(refs, file.FieldRef)
		}
	}
	return refs
}
