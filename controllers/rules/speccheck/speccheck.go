// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package speccheck finds mistakes in the spec of a Release that the CRD schema cannot find:
//
//	speccheck.Problems(spec) // ["spec.template.spec.containers is empty; add a container"]
//
// The webhook refuses such a spec. If a spec gets past the webhook, the Release stalls with the same
// message.
//
// The package also names the images of a template by digest, and defines the Job of a check.
package speccheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

// reserved is the domain of the operator's own labels and annotations.
const reserved = "countersign.dev/"

// Problems returns the mistakes in a spec. Each message names the field, and says how to fix it.
func Problems(spec v1alpha1.ReleaseSpec) []string {
	if spec.TemplateError != "" { // the other rules would only find an empty template
		return []string{fmt.Sprintf("spec.template is not a valid Pod template (%s); fix it", spec.TemplateError)}
	}
	var problems []string
	if !lacksTemplate(spec) {
		problems = templateProblems(spec.Template)
	}
	if spec.ProgressDeadlineSeconds > 0 && spec.MinReadySeconds >= spec.ProgressDeadlineSeconds {
		problems = append(problems, fmt.Sprintf(
			"spec.minReadySeconds is %d, but spec.progressDeadlineSeconds is only %d; decrease spec.minReadySeconds, or increase spec.progressDeadlineSeconds",
			spec.MinReadySeconds, spec.ProgressDeadlineSeconds))
	}
	problems = append(problems, configProblems(spec)...)
	return append(problems, checksProblems(spec)...)
}

// lacksTemplate reports whether the template is in a Deployment that the caller has not read. The
// operator then finds its mistakes.
func lacksTemplate(spec v1alpha1.ReleaseSpec) bool {
	return spec.WorkloadRef != nil && len(spec.Template.Spec.Containers) == 0
}

// maxContainers limits the memory that the operator needs for the state of each container.
const maxContainers = 64

// CommonProblems lists faults that every Pod template can have. at is what messages call it.
//
//guard:i18
func CommonProblems(at string, t corev1.PodTemplateSpec) (problems []string) {
	if n := len(t.Spec.InitContainers) + len(t.Spec.Containers); n > maxContainers {
		problems = append(problems, fmt.Sprintf("%s.spec has %d containers, but only %d are allowed; move some to other Pods", at, n, maxContainers))
	}
	for _, key := range slices.Sorted(maps.Keys(t.Labels)) {
		if strings.HasPrefix(key, reserved) {
			problems = append(problems, fmt.Sprintf(
				"%s.metadata.labels has %s, which belongs to the operator; remove it", at, key))
		}
	}
	return problems
}

//guard:i1
func templateProblems(t corev1.PodTemplateSpec) []string {
	problems, pod := CommonProblems("spec.template", t), t.Spec
	for _, key := range slices.Sorted(maps.Keys(t.Annotations)) {
		if strings.HasPrefix(key, reserved) {
			problems = append(problems, fmt.Sprintf(
				"spec.template.metadata.annotations has %s, which belongs to the operator; remove it", key))
		}
	}
	if len(pod.Containers) == 0 {
		problems = append(problems, "spec.template.spec.containers is empty; add a container")
	}
	if pod.RestartPolicy != "" && pod.RestartPolicy != corev1.RestartPolicyAlways {
		problems = append(problems, fmt.Sprintf(
			"spec.template.spec.restartPolicy is %s; write Always, or remove it", pod.RestartPolicy))
	}
	if pod.ActiveDeadlineSeconds != nil {
		problems = append(problems, "spec.template.spec.activeDeadlineSeconds would stop active Pods; remove it")
	}
	for _, v := range TaggedVolumes(pod) {
		problems = append(problems, fmt.Sprintf("spec.template.spec.volumes[name=%s].image.reference is %q; add the digest, as in "+
			"NAME@sha256:<64 hex digits>, because somebody can change a tag after the approval", v.Name, v.Image.Reference))
	}
	if len(pod.EphemeralContainers) > 0 {
		problems = append(problems, "spec.template.spec.ephemeralContainers is not allowed in a template; remove it")
	}
	return problems
}
