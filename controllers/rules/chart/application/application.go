// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package application says which objects belong to one Helm release or GitOps application. The tools mark their objects, and
// authors can forge these marks. So they decide only how long a new workload waits, and what approvers are told.
package application

import (
	"cmp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These annotations name the application of an object. The value of Argo CD is APPLICATION:GROUP/KIND:NAMESPACE/NAME.
const (
	HelmAnnotation = "meta.helm.sh/release-name"
	ArgoAnnotation = "argocd.argoproj.io/tracking-id"
)

const (
	fluxLabel = "kustomize.toolkit.fluxcd.io/name"
	// instanceLabel is set by most charts, and by Argo CD before version 3.
	instanceLabel = "app.kubernetes.io/instance"
)

// maxName is Kubernetes' limit for the name of an Application or a Kustomization.
const maxName = 253

// Of returns the name of the Helm release or GitOps application of an object. It is empty if the object has no mark.
func Of(object metav1.Object) string {
	annotations := object.GetAnnotations()
	labels := object.GetLabels()
	argoName, _, _ := strings.Cut(annotations[ArgoAnnotation], ":")
	name := cmp.Or(annotations[HelmAnnotation], argoName, labels[fluxLabel], labels[instanceLabel])
	return strings.Clone(name[:min(len(name), maxName)])
}
