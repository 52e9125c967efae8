// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package livetemplate finds the Pod template that a Pod really runs. Users can edit a ReplicaSet, and Kubernetes then keeps its
// Pods. At an adoption, an author could use that to pass off a change as the running version.
//
// A Pod also has what admission controllers have added, such as a token or a sidecar. The API server gives these fields no owner in
// metadata.managedFields, which distinguishes them from fields that were removed from the template
// (https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management):
//
//	template   Pod                  result
//	LIMIT=9    LIMIT=1              LIMIT=1
//	LIMIT=9
//	           LIMIT=1              LIMIT=1
//	           LIMIT=1, no owner
package livetemplate

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/countersign/countersign/internal/text/jsondiff"
)

// rewrittenFields keep the value of the template. Kubernetes and autoscalers change them in each Pod, and they run no code.
var rewrittenFields = []string{
	"nodeName", "affinity", "tolerations", "topologySpreadConstraints", "schedulerName", "schedulingGates",
	"resources", "imagePullPolicy", "enableServiceLinks", "hostPort", "terminationGracePeriodSeconds",
	"ephemeralContainers", "activeDeadlineSeconds", // no template can have these
}

// Template returns the template of a ReplicaSet with the values that one of its Pods has. differs is false if that changes nothing.
func Template(claimed corev1.PodTemplateSpec, pod *corev1.Pod) (actual corev1.PodTemplateSpec, differs bool, err error) {
	var owners ownedFields
	for _, entry := range pod.ManagedFields {
		var fields map[string]any
		if entry.FieldsV1 != nil && json.NewDecoder(entry.FieldsV1.GetRawReader()).Decode(&fields) == nil {
			owners = append(owners, fields)
		}
	}
	spec := correctValue(jsondiff.Tree(claimed.Spec), jsondiff.Tree(pod.Spec), owners.ofField("spec"))
	if err := json.Unmarshal([]byte(jsondiff.ValueOf(spec)), &actual.Spec); err != nil {
		return claimed, false, err
	}

	keepProxiedProbes(claimed.Spec, pod.Spec, actual.Spec)
	actual.Spec.Tolerations = slices.DeleteFunc(actual.Spec.Tolerations, func(toleration corev1.Toleration) bool {
		return !slices.ContainsFunc(pod.Spec.Tolerations, func(other corev1.Toleration) bool { return other.MatchToleration(&toleration) })
	})
	actual.ObjectMeta = *claimed.ObjectMeta.DeepCopy()
	actual.Labels = valuesOfKeys(claimed.Labels, pod.Labels)
	actual.Annotations = valuesOfKeys(claimed.Annotations, pod.Annotations)
	return actual, !equality.Semantic.DeepEqual(actual, claimed), nil
}

// valuesOfKeys ignores the further labels or annotations of a Pod, because many controllers add their own.
func valuesOfKeys(claimed, inPod map[string]string) map[string]string {
	actual := maps.Clone(inPod)
	maps.DeleteFunc(actual, func(key, _ string) bool {
		_, isClaimed := claimed[key]
		return !isClaimed
	})
	return actual
}

// A mesh points each probe that uses the network at its sidecar. If the Pod has an injected container, keepProxiedProbes gives the
// containers of actual such probes of the template again.
func keepProxiedProbes(claimed, pod, actual corev1.PodSpec) {
	containersOf := func(spec corev1.PodSpec) []corev1.Container {
		return slices.Concat(spec.InitContainers, spec.Containers)
	}
	if len(containersOf(pod)) == len(containersOf(actual)) {
		return
	}
	keep := func(from, to *corev1.Probe) {
		if from != nil && to != nil && from.Exec == nil && to.HTTPGet != nil {
			to.ProbeHandler = from.ProbeHandler
		}
	}
	for _, to := range containersOf(actual) {
		for _, from := range containersOf(claimed) {
			if from.Name == to.Name {
				keep(from.StartupProbe, to.StartupProbe)
				keep(from.ReadinessProbe, to.ReadinessProbe)
				keep(from.LivenessProbe, to.LivenessProbe)
			}
		}
	}
}

// correctValue returns what the template had in the place of a value of the Pod. It returns nil if the template had nothing there.
func correctValue(claimed, inPod any, owners ownedFields) any {
	if claimed == nil && len(owners) == 0 {
		return nil
	}
	switch inPod := inPod.(type) {
	case map[string]any:
		object, _ := claimed.(map[string]any)
		if object != nil {
			return correctObject(object, inPod, owners)
		}
	case []any:
		if keyOfItem(inPod[0]) != "" {
			list, _ := claimed.([]any)
			return correctList(list, inPod, owners)
		}
	}
	return inPod
}

func correctObject(claimed, inPod map[string]any, owners ownedFields) map[string]any {
	actual := map[string]any{}
	for key, value := range inPod {
		actual[key] = correctValue(claimed[key], value, owners.ofField(key))
	}
	for _, key := range rewrittenFields {
		delete(actual, key)
		if value, has := claimed[key]; has {
			actual[key] = value
		}
	}
	// An admission controller can add the digest to a tag.
	tag, _ := claimed["image"].(string)
	if image, _ := inPod["image"].(string); strings.HasPrefix(image, tag+"@") {
		actual["image"] = tag
	}
	return actual
}

func correctList(claimed, inPod []any, owners ownedFields) (actual []any) {
	claimedByKey := map[string]any{}
	for _, item := range claimed {
		claimedByKey[keyOfItem(item)] = item
	}
	ownersByKey := owners.ofItems()
	for _, item := range inPod {
		key := keyOfItem(item)
		if corrected := correctValue(claimedByKey[key], item, ownersByKey[key]); corrected != nil {
			actual = append(actual, corrected)
		}
	}
	return actual
}

// keyOfItem returns the value by which Kubernetes identifies an item of a list. It is empty if the list is one value, such as args.
func keyOfItem(item any) string {
	object, _ := item.(map[string]any)
	for _, field := range []string{"mountPath", "containerPort", "name"} {
		if value, has := object[field]; has {
			return fmt.Sprint(value, object["protocol"])
		}
	}
	return ""
}

// ownedFields has what each owner of a value owns within it, in the format of FieldsV1. It is empty if the value has no owner.
type ownedFields []map[string]any

func (owners ownedFields) ofField(name string) (inner ownedFields) {
	for _, fields := range owners {
		if field, isOwned := fields["f:"+name].(map[string]any); isOwned {
			inner = append(inner, field)
		}
	}
	return inner
}

// ofItems returns the owners of each item of a list, by keyOfItem. FieldsV1 names an item as in k:{"name":"app"}.
func (owners ownedFields) ofItems() map[string]ownedFields {
	byKey := map[string]ownedFields{}
	for _, fields := range owners {
		for name, value := range fields {
			var item any
			if err := json.Unmarshal([]byte(strings.TrimPrefix(name, "k:")), &item); err == nil {
				inner, _ := value.(map[string]any)
				byKey[keyOfItem(item)] = append(byKey[keyOfItem(item)], inner)
			}
		}
	}
	return byKey
}
