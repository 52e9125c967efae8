// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package speccheck validates the parts of a Release's spec that the CRD schema cannot:
//
//	speccheck.Problems(spec) // ["spec.template.spec.containers is empty; add a container"]
//
// The webhook denies such a spec. If a spec gets past the webhook, the Release stalls with the same message.
package speccheck

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// reservedPrefix is the domain of the operator's own labels and annotations.
const reservedPrefix = "countersign.dev/"

// Problems returns the mistakes in a spec. Each message names the field, and says how to fix it.
func Problems(spec resolved.Spec) []string {
	written := spec.Written
	if written.TemplateError != "" { // the other rules would only find an empty template
		return []string{fmt.Sprintf("spec.template is not a valid Pod template (%s); fix it", written.TemplateError)}
	}
	problems := duplicateProblems(spec.Workloads)
	for _, workload := range spec.Workloads {
		problems = append(problems, workloadProblems(workload)...)
		if written.PodRoleLabel {
			problems = append(problems, roleProblems(workload.TemplatePath(), workload.Template.Spec)...)
		}
	}
	if written.ProgressDeadlineSeconds > 0 && written.MinReadySeconds >= written.ProgressDeadlineSeconds {
		problems = append(problems, fmt.Sprintf(
			"spec.minReadySeconds is %d, but spec.progressDeadlineSeconds is only %d; "+
				"decrease spec.minReadySeconds, or increase spec.progressDeadlineSeconds",
			written.MinReadySeconds, written.ProgressDeadlineSeconds))
	}
	scalesWithRelease := func(workload v1alpha2.WorkloadSpec) bool { return workload.ScalesWithRelease }
	if written.Replicas != nil && !slices.ContainsFunc((&v1alpha2.Release{Spec: written}).Workloads(), scalesWithRelease) {
		problems = append(problems,
			"spec.replicas has no effect, because the first workload is no Deployment or has its own replicas; remove it")
	}
	problems = append(problems, serviceNameProblems(spec.ListedServices)...)
	problems = append(problems, configProblems(spec)...)
	problems = append(problems, prePromotionJobProblems(spec)...)
	return append(problems, checksProblems(spec)...)
}

func serviceNameProblems(services []v1alpha2.ServiceRef) (problems []string) {
	for _, service := range services {
		for _, name := range []string{service.Name, service.PreviewName} {
			if v1alpha2.IsRevisionServiceName(name) {
				problems = append(problems, fmt.Sprintf("spec.services has the name %s, which is reserved for revision Services; "+
					"list a Service from your own manifests", name))
			}
		}
	}
	return problems
}

// CommonProblems returns the mistakes that every Pod template can have. at is the path of the template, for messages.
func CommonProblems(at string, t corev1.PodTemplateSpec) []string {
	return append(containerCountProblems(at, t.Spec), reservedKeyProblems(at+".metadata.labels", t.Labels)...)
}

// podProblems returns the mistakes that the template of any workload can have.
func podProblems(at string, t corev1.PodTemplateSpec) []string {
	problems := append(CommonProblems(at, t), reservedKeyProblems(at+".metadata.annotations", t.Annotations)...)
	if len(t.Spec.Containers) == 0 {
		problems = append(problems, at+".spec.containers is empty; add a container")
	}
	for _, v := range imageref.TaggedVolumes(t.Spec) {
		problems = append(problems, fmt.Sprintf("%s.spec.volumes[name=%s].image.reference is %q; add the digest, as in NAME@sha256:<64 "+
			"hex digits>, because a tag can be moved after the approval", at, v.Name, v.Image.Reference))
	}
	if len(t.Spec.EphemeralContainers) > 0 {
		problems = append(problems, at+".spec.ephemeralContainers is not allowed in a template; remove it")
	}
	return problems
}

// templateProblems returns the mistakes in the template of a Deployment, whose Pods keep running.
func templateProblems(at string, t corev1.PodTemplateSpec) []string {
	problems := podProblems(at, t)
	pod := t.Spec
	if pod.RestartPolicy != "" && pod.RestartPolicy != corev1.RestartPolicyAlways {
		problems = append(problems, fmt.Sprintf("%s.spec.restartPolicy is %s; write Always, or remove it", at, pod.RestartPolicy))
	}
	if pod.ActiveDeadlineSeconds != nil {
		problems = append(problems, at+".spec.activeDeadlineSeconds would stop active Pods; remove it")
	}
	return problems
}
