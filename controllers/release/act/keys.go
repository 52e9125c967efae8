// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// readByName matches a path of the downward API that names one label or annotation.
var readByName = regexp.MustCompile(`"fieldPath":"metadata\.(?:labels|annotations)\['([\w./-]+)'\]"`)

// listApprovedKeys tells the policy pods-run-as-approved which labels and annotations people approved. The policy sees only
// the Pod, which also has those of sidecar injectors and network plugins.
//
//guard:i1
func listApprovedKeys(template *corev1.PodTemplateSpec) {
	delete(template.Annotations, v1alpha1.ApprovedKeysAnnotation)
	keys := slices.Concat(slices.Collect(maps.Keys(template.Labels)), slices.Collect(maps.Keys(template.Annotations)))
	spec, _ := json.Marshal(template.Spec) // it came from JSON
	for _, match := range readByName.FindAllSubmatch(spec, -1) {
		keys = append(keys, string(match[1]))
	}
	slices.Sort(keys)
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, v1alpha1.ApprovedKeysAnnotation, strings.Join(slices.Compact(keys), " "))
}
