// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package placement makes the scheduling rules of a Pod template apply to each color on its own. A team writes
// these rules for one Deployment, but both colors have the same labels. With a rule such as "one Pod on each
// node", the active Pods would keep the candidate from starting.
//
// So the package adds an expression to each selector that matches the Pod itself. For the blue Pods:
//
//	labelSelector:
//	  matchLabels: {app: shop}
//	  matchExpressions: [{key: countersign.dev/environment, operator: NotIn, values: [shop-green]}]
//
// The selector still matches the Pods of other applications. The package also finds a hostPort or a
// PersistentVolumeClaim that two templates both use, to explain why a candidate does not start.
package placement

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Separate changes the template of Deployment own, so that its rules ignore the Pods of Deployment other.
// With hostNetwork, the two never share a node, because an unapproved Pod would have the address of an active one.
func Separate(t *corev1.PodTemplateSpec, own, other string) {
	// An author can write rules that look like the rules that Separate adds. Approvers see only the result of
	// WithoutSeparation, which lacks such rules, so the Pods must not have them either. That function needs the label.
	t.Labels = labels.Merge(t.Labels, labels.Set{v1alpha2.EnvironmentLabel: own})
	*t = WithoutSeparation(*t)

	t.Labels[v1alpha2.EnvironmentLabel] = own
	for _, s := range perColorSelectors(&t.Spec) {
		if matchesLabels(s, t.Labels) {
			s.MatchExpressions = append(s.MatchExpressions, deploymentExpression(metav1.LabelSelectorOpNotIn, other))
		}
	}

	if !t.Spec.HostNetwork {
		return
	}
	t.Spec.Affinity = cmp.Or(t.Spec.Affinity, &corev1.Affinity{})
	t.Spec.Affinity.PodAntiAffinity = cmp.Or(t.Spec.Affinity.PodAntiAffinity, &corev1.PodAntiAffinity{})
	required := &t.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	*required = append(*required, corev1.PodAffinityTerm{
		TopologyKey: corev1.LabelHostname,
		LabelSelector: &metav1.LabelSelector{
			MatchExpressions: []metav1.LabelSelectorRequirement{deploymentExpression(metav1.LabelSelectorOpIn, other)},
		},
	})
}

// WithoutSeparation returns a template without the changes of Separate. It is the same for both colors.
func WithoutSeparation(t corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	if _, separated := t.Labels[v1alpha2.EnvironmentLabel]; !separated {
		return t
	}
	t = *t.DeepCopy()
	delete(t.Labels, v1alpha2.EnvironmentLabel)
	if t.Spec.HostNetwork {
		removeAddedAntiAffinity(&t.Spec)
	}
	for _, s := range perColorSelectors(&t.Spec) {
		s.MatchExpressions = slices.DeleteFunc(s.MatchExpressions, isAddedExpression(metav1.LabelSelectorOpNotIn))
		if len(s.MatchExpressions) == 0 {
			s.MatchExpressions = nil
		}
	}
	return t
}

// removeAddedAntiAffinity removes the term that Separate adds with hostNetwork, and the fields that are empty afterward.
func removeAddedAntiAffinity(pod *corev1.PodSpec) {
	affinity := pod.Affinity
	if affinity == nil || affinity.PodAntiAffinity == nil {
		return
	}
	required := &affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	*required = slices.DeleteFunc(*required, func(term corev1.PodAffinityTerm) bool {
		selector := term.LabelSelector
		return selector != nil && slices.ContainsFunc(selector.MatchExpressions, isAddedExpression(metav1.LabelSelectorOpIn))
	})
	if affinity.PodAntiAffinity.Size() == 0 {
		affinity.PodAntiAffinity = nil
	}
	if affinity.Size() == 0 {
		pod.Affinity = nil
	}
}

func deploymentExpression(operator metav1.LabelSelectorOperator, name string) metav1.LabelSelectorRequirement {
	return metav1.LabelSelectorRequirement{Key: v1alpha2.EnvironmentLabel, Operator: operator, Values: []string{name}}
}

// isAddedExpression returns a test for the results of deploymentExpression with this operator.
func isAddedExpression(operator metav1.LabelSelectorOperator) func(metav1.LabelSelectorRequirement) bool {
	return func(r metav1.LabelSelectorRequirement) bool {
		return r.Key == v1alpha2.EnvironmentLabel && r.Operator == operator && len(r.Values) == 1
	}
}

// perColorSelectors returns the selectors of the scheduling rules that apply to each color on its own. If the Pod has a
// PersistentVolumeClaim, podAffinity applies to both colors, because it may bring their Pods to the node with the volume.
func perColorSelectors(pod *corev1.PodSpec) (all []*metav1.LabelSelector) {
	add := func(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) {
		for _, term := range required {
			all = append(all, term.LabelSelector)
		}
		for _, term := range preferred {
			all = append(all, term.PodAffinityTerm.LabelSelector)
		}
	}
	if a := pod.Affinity; a != nil && a.PodAntiAffinity != nil {
		rules := a.PodAntiAffinity
		add(rules.RequiredDuringSchedulingIgnoredDuringExecution, rules.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if a := pod.Affinity; a != nil && a.PodAffinity != nil && len(claimNames(*pod)) == 0 {
		rules := a.PodAffinity
		add(rules.RequiredDuringSchedulingIgnoredDuringExecution, rules.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	for _, spread := range pod.TopologySpreadConstraints {
		all = append(all, spread.LabelSelector)
	}
	return slices.DeleteFunc(all, func(s *metav1.LabelSelector) bool { return s == nil })
}

func matchesLabels(s *metav1.LabelSelector, podLabels map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && selector.Matches(labels.Set(podLabels))
}

// Repels reports whether the required anti-affinity of a Pod keeps away the Pods of another ReplicaSet with some labels.
func Repels(pod corev1.PodSpec, otherLabels map[string]string) bool {
	if pod.Affinity == nil || pod.Affinity.PodAntiAffinity == nil {
		return false
	}
	for _, term := range pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		onlyOwnReplicaSet := slices.Contains(term.MatchLabelKeys, appsv1.DefaultDeploymentUniqueLabelKey)
		if matchesLabels(term.LabelSelector, otherLabels) && !onlyOwnReplicaSet {
			return true
		}
	}
	return false
}

// SharedClaim returns a PersistentVolumeClaim that two Pods use, or an empty string.
func SharedClaim(a, b corev1.PodSpec) string { return firstShared(claimNames(a), claimNames(b)) }

// SharedHostPort returns a port of the node that two Pods need, or 0.
func SharedHostPort(a, b corev1.PodSpec) int32 { return firstShared(hostPorts(a), hostPorts(b)) }

func firstShared[T comparable](a, b []T) (first T) {
	if i := slices.IndexFunc(a, func(x T) bool { return slices.Contains(b, x) }); i >= 0 {
		return a[i]
	}
	return first
}

func claimNames(pod corev1.PodSpec) (names []string) {
	for _, v := range pod.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}

func hostPorts(pod corev1.PodSpec) (ports []int32) {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, p := range c.Ports {
			if pod.HostNetwork {
				ports = append(ports, p.ContainerPort)
			} else if p.HostPort != 0 {
				ports = append(ports, p.HostPort)
			}
		}
	}
	return ports
}
