// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/prepromotion"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// jobProblems returns the mistakes that a Job can have before and after the switch.
func jobProblems(field string, c v1alpha2.Check) (problems []string) {
	// The API server gives each check these defaults, so only another value is a mistake.
	probeSettings := []struct {
		name                string
		value, defaultValue int32
	}{
		{"periodSeconds", c.PeriodSeconds, 5},
		{"timeoutSeconds", c.TimeoutSeconds, 1},
		{"successThreshold", c.SuccessThreshold, 1},
		{"failureThreshold", c.FailureThreshold, 3},
	}
	for _, setting := range probeSettings {
		if setting.value != 0 && setting.value != setting.defaultValue {
			problems = append(problems, fmt.Sprintf(
				"%s.%s has no effect on a job, which runs once; remove it, or use job.timeoutSeconds or job.backoffLimit",
				field, setting.name))
		}
	}
	return append(problems, jobPodProblems(field, c.Job)...)
}

// prePromotionJobProblems returns the mistakes in the pre-promotion Jobs.
func prePromotionJobProblems(spec resolved.Spec) (problems []string) {
	for _, item := range spec.PrePromotionJobs() {
		field := fmt.Sprintf("spec.prePromotionJobs[name=%s]", item.Name)
		switch job, problem := prepromotion.Of(spec, &item); {
		case problem != "":
			problems = append(problems, field+problem)
		case item.JobRef != nil:
			template, _ := job.PodTemplate() // it comes from a Job
			problems = append(problems, jobTemplateProblems(resolved.JobTemplatePath(&item), template)...)
		case job != nil:
			problems = append(problems, jobPodProblems(field, job)...)
		}
	}
	return problems
}

// jobPodProblems returns the mistakes in the Pod template of a check or pre-promotion Job.
func jobPodProblems(field string, job *v1alpha2.JobCheck) []string {
	template, err := job.PodTemplate()
	if err != nil {
		return []string{fmt.Sprintf("%s.job.template is not a valid Pod template (%v); fix it", field, err)}
	}
	return jobTemplateProblems(field+".job.template", template)
}

func jobTemplateProblems(at string, t corev1.PodTemplateSpec) []string {
	problems := CommonProblems(at, t)
	pod := t.Spec
	if len(pod.Containers) == 0 {
		problems = append(problems, at+".spec.containers is empty; add a container")
	}
	if pod.RestartPolicy != "" && pod.RestartPolicy != corev1.RestartPolicyNever && pod.RestartPolicy != corev1.RestartPolicyOnFailure {
		problems = append(problems, fmt.Sprintf(
			"%s.spec.restartPolicy is %s; write Never or OnFailure, or remove it", at, pod.RestartPolicy))
	}
	if pod.ActiveDeadlineSeconds != nil {
		problems = append(problems, at+".spec.activeDeadlineSeconds is not allowed; use job.timeoutSeconds")
	}
	if len(pod.EphemeralContainers) > 0 {
		problems = append(problems, at+".spec.ephemeralContainers is not allowed in a template; remove it")
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if c.Image == "" {
			problems = append(problems, fmt.Sprintf("%s.spec: container %q has no image; add one", at, c.Name))
		}
		for _, e := range c.Env {
			if strings.HasPrefix(e.Name, v1alpha2.EnvPrefix) {
				problems = append(problems, fmt.Sprintf(
					"%s.spec: container %q sets %s, which belongs to the operator; remove it", at, c.Name, e.Name))
			}
		}
	}
	return problems
}
