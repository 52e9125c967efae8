// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package application says which objects belong to one Helm release or GitOps application. Helm, Argo CD and Flux mark their
// objects, but authors can forge these markers. So the markers never decide which code runs or gets traffic.
package application

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These annotations name the application of an object. The value of Argo CD is APPLICATION:GROUP/KIND:NAMESPACE/NAME.
const (
	HelmAnnotation = "meta.helm.sh/release-name"
	ArgoAnnotation = "argocd.argoproj.io/tracking-id"
)

// HelmNamespaceAnnotation names the namespace in which Helm stores its release.
const HelmNamespaceAnnotation = "meta.helm.sh/release-namespace"

// These labels name the application too.
const (
	FluxLabel = "kustomize.toolkit.fluxcd.io/name"
	// InstanceLabel is set by most charts, and by Argo CD before version 3.
	InstanceLabel = "app.kubernetes.io/instance"
)

// Flux gives these labels to the objects of a HelmRelease. They name the HelmRelease, which can differ from Helm's release.
const (
	HelmReleaseLabel          = "helm.toolkit.fluxcd.io/name"
	HelmReleaseNamespaceLabel = "helm.toolkit.fluxcd.io/namespace"
)

// maxName is Kubernetes' limit for the name of an Application or a Kustomization.
const maxName = 253

// Of returns the name of the Helm release or GitOps application of an object. It is empty if the object has no mark.
func Of(object metav1.Object) string {
	annotations := object.GetAnnotations()
	labels := object.GetLabels()
	name := cmp.Or(annotations[HelmAnnotation], argoApplicationOf(object), labels[FluxLabel], labels[InstanceLabel])
	return strings.Clone(name[:min(len(name), maxName)])
}

// IsKnown reports whether an object has any mark that Includes can compare.
func IsKnown(object metav1.Object) bool { return Of(object) != "" || IsOfFlux(object) }

// Includes reports whether the application of a hook also has another object. It compares the most specific mark of the hook, because
// two applications of Argo CD or Flux can have the same InstanceLabel.
func Includes(hook, other metav1.Object) bool {
	hasSameLabel := func(key string) bool { return hook.GetLabels()[key] == other.GetLabels()[key] }
	switch instance := hook.GetLabels()[InstanceLabel]; {
	case argoApplicationOf(hook) != "":
		return argoApplicationOf(hook) == argoApplicationOf(other)
	case hook.GetLabels()[HelmReleaseLabel] != "":
		return hasSameLabel(HelmReleaseLabel) && hasSameLabel(HelmReleaseNamespaceLabel)
	case hook.GetAnnotations()[HelmAnnotation] != "":
		return hook.GetAnnotations()[HelmAnnotation] == other.GetAnnotations()[HelmAnnotation]
	case hook.GetLabels()[FluxLabel] != "":
		return hasSameLabel(FluxLabel)
	default:
		return instance != "" && (hasSameLabel(InstanceLabel) || Of(other) == instance)
	}
}

func argoApplicationOf(object metav1.Object) string {
	name, _, _ := strings.Cut(object.GetAnnotations()[ArgoAnnotation], ":")
	return name
}

// IsOfFlux reports whether a Kustomization or a HelmRelease applies an object.
func IsOfFlux(object metav1.Object) bool {
	return object.GetLabels()[FluxLabel] != "" || object.GetLabels()[HelmReleaseLabel] != ""
}

// IsOfPlatform reports whether an object belongs to no application: a ServiceAccount token, or an unmarked object that has a controller.
func IsOfPlatform(object metav1.Object) bool {
	isToken := object.GetAnnotations()[corev1.ServiceAccountNameKey] != ""
	return isToken || (Of(object) == "" && metav1.GetControllerOfNoCopy(object) != nil)
}

// IsCABundle reports whether Kubernetes, Istio or OpenShift publishes a ConfigMap with this name in each namespace.
func IsCABundle(name string) bool {
	return name == "kube-root-ca.crt" || name == "istio-ca-root-cert" || name == "openshift-service-ca.crt"
}

// Tool is the deployment tool that applies and prunes an object.
type Tool string

// Values of Tool. A HelmRelease of Flux uses Helm.
const (
	Helm Tool = "Helm"
	Argo Tool = "Argo CD"
	Flux Tool = "Flux"
)

// ToolOf returns the tool of an object, or an empty string. An object keeps the mark of Helm when a GitOps tool takes it over.
func ToolOf(object metav1.Object) Tool {
	switch {
	case object.GetAnnotations()[ArgoAnnotation] != "":
		return Argo
	case object.GetLabels()[FluxLabel] != "":
		return Flux
	case object.GetAnnotations()[HelmAnnotation] != "":
		return Helm
	case object.GetLabels()[InstanceLabel] != "":
		return Argo
	}
	return ""
}
