// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package hostaliases points the usual names of Services at the revision Services, with entries in a Pod's /etc/hosts:
// https://kubernetes.io/docs/tasks/network/customize-hosts-file-for-pods/
//
//	hostAliases:
//	- ip: 10.96.4.7 # of api-countersign-0123456789abcdef
//	  hostnames: [api, api.shop, api.shop.svc, api.shop.svc.cluster.local]
//
// The API server assigns the addresses, and a restore changes them, so approvals cannot cover these entries. An annotation
// lists them, and approvers see each entry that it does not list.
package hostaliases

import (
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// DefaultClusterDomain is the kubelet's usual clusterDomain.
const DefaultClusterDomain = "cluster.local"

// Hostnames returns the names by which a Pod can resolve a Service of its own namespace:
// https://kubernetes.io/docs/concepts/services-networking/dns-pod-service/#namespaces-of-services
func Hostnames(service, namespace, clusterDomain string) []string {
	inNamespace := service + "." + namespace
	return []string{service, inNamespace, inNamespace + ".svc", inNamespace + ".svc." + clusterDomain}
}

// Set replaces the operator's entries in a template. It leaves out each hostname that the template defines itself.
func Set(template *corev1.PodTemplateSpec, aliases []corev1.HostAlias) {
	*template = Without(*template)
	template.Annotations = maps.Clone(template.Annotations)
	delete(template.Annotations, v1alpha2.HostAliasesAnnotation)

	added := withoutOwnHostnames(aliases, &template.Spec)
	if len(added) == 0 {
		return
	}
	text, _ := json.Marshal(added) // strings always have an encoding
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, v1alpha2.HostAliasesAnnotation, string(text))
	template.Spec.HostAliases = slices.Concat(template.Spec.HostAliases, added)
}

func withoutOwnHostnames(aliases []corev1.HostAlias, pod *corev1.PodSpec) (remaining []corev1.HostAlias) {
	isOwn := func(hostname string) bool {
		defines := func(own corev1.HostAlias) bool { return slices.Contains(own.Hostnames, hostname) }
		return hostname == pod.Hostname || slices.ContainsFunc(pod.HostAliases, defines)
	}
	for _, alias := range aliases {
		alias.Hostnames = slices.DeleteFunc(slices.Clone(alias.Hostnames), isOwn)
		if len(alias.Hostnames) > 0 {
			remaining = append(remaining, alias)
		}
	}
	return remaining
}

// Added returns the operator's entries in the template of a color. It returns nil if the template lacks one that its annotation lists.
func Added(template corev1.PodTemplateSpec) (added []corev1.HostAlias) {
	text := template.Annotations[v1alpha2.HostAliasesAnnotation]
	if text == "" || template.Labels[v1alpha2.ColorLabel] == "" { // Only the operator writes that label.
		return nil
	}
	isMissing := func(alias corev1.HostAlias) bool { return !contains(template.Spec.HostAliases, alias) }
	if jsonsize.Unmarshal([]byte(text), &added, jsonsize.SmallLimit) != nil || slices.ContainsFunc(added, isMissing) {
		return nil
	}
	return added
}

// Without returns a template without the changes of Set.
func Without(template corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	added := Added(template)
	if len(added) == 0 {
		return template
	}
	template.Annotations = maps.Clone(template.Annotations)
	delete(template.Annotations, v1alpha2.HostAliasesAnnotation)

	var own []corev1.HostAlias
	for _, alias := range template.Spec.HostAliases {
		if !contains(added, alias) {
			own = append(own, alias)
		}
	}
	template.Spec.HostAliases = own
	return template
}

// AreCurrent reports whether the operator's entries in the template of a color are those that Set would give it.
func AreCurrent(template corev1.PodTemplateSpec, aliases []corev1.HostAlias) bool {
	own := Without(template).Spec
	return equality.Semantic.DeepEqual(Added(template), withoutOwnHostnames(aliases, &own))
}

// maxAdded is the largest number of the operator's entries: 32 Services, each with an IPv4 and an IPv6 address. They end the list.
const maxAdded = 64

// Outline returns the address and the first hostname of a Pod's last entries, which is all that Conflicts needs.
func Outline(aliases []corev1.HostAlias) (outline []corev1.HostAlias) {
	for _, alias := range aliases[max(0, len(aliases)-maxAdded):] {
		if len(alias.Hostnames) > 0 && len(alias.IP)+len(alias.Hostnames[0]) <= validation.DNS1123SubdomainMaxLength {
			outline = append(outline, corev1.HostAlias{IP: alias.IP, Hostnames: []string{alias.Hostnames[0]}})
		}
	}
	return outline
}

// Conflicts reports whether the Outline of a Pod has another address for a name than the operator's entries in a template. It ignores
// entries that admission has added to the Pod or removed from it, because a new Pod would be no different.
func Conflicts(ofPod, added []corev1.HostAlias) bool {
	return slices.ContainsFunc(added, func(wanted corev1.HostAlias) bool {
		hasName := func(alias corev1.HostAlias) bool { return slices.Contains(wanted.Hostnames, alias.Hostnames[0]) }
		isWanted := func(alias corev1.HostAlias) bool { return hasName(alias) && alias.IP == wanted.IP }
		return slices.ContainsFunc(ofPod, hasName) && !slices.ContainsFunc(ofPod, isWanted)
	})
}

func contains(aliases []corev1.HostAlias, alias corev1.HostAlias) bool {
	return slices.ContainsFunc(aliases, func(other corev1.HostAlias) bool {
		return other.IP == alias.IP && slices.Equal(other.Hostnames, alias.Hostnames)
	})
}
