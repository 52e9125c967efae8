// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// maxPartBytes limits the size of a worker or CronJob, because the operator stores each version of it.
const maxPartBytes = 64 << 10

// partsProblems returns the mistakes in workers and CronJobs.
//
//guard:i19
func partsProblems(spec resolved.Spec) (problems []string) {
	fieldOf := map[v1alpha1.ConfigRef]string{}
	for _, ref := range spec.Written.References() {
		if earlierField, isDuplicate := fieldOf[ref.ConfigRef]; isDuplicate {
			problems = append(problems, fmt.Sprintf(
				"%s and %s both name %s %s; remove one of them", earlierField, ref.Field(), ref.Kind, ref.Name))
		}
		fieldOf[ref.ConfigRef] = ref.Field()
	}

	for _, part := range spec.Parts() {
		if part.Unread {
			continue
		}
		if size := part.Template.Size() + part.CronJob.Size(); size > maxPartBytes {
			problems = append(problems, fmt.Sprintf(
				"%s has %d KiB, but only %d KiB are allowed; move large values into ConfigMaps",
				part.SpecPath(), size>>10, maxPartBytes>>10))
		}
		if part.Kind == v1alpha1.PartCronJob {
			problems = append(problems, cronJobProblems(part)...)
		} else {
			problems = append(problems, templateProblems(part.TemplatePath(), part.Template)...)
		}
	}
	return problems
}

//guard:i19
func cronJobProblems(part resolved.Workload) []string {
	job := part.CronJob.JobTemplate
	pod := part.Pod()
	problems := slices.Concat(
		podProblems(part.TemplatePath(), *pod),
		reservedKeyProblems(part.SpecPath()+".jobTemplate.metadata.labels", job.Labels),
		reservedKeyProblems(part.SpecPath()+".jobTemplate.metadata.annotations", job.Annotations),
	)
	if policy := pod.Spec.RestartPolicy; policy != corev1.RestartPolicyNever && policy != corev1.RestartPolicyOnFailure {
		problems = append(problems, fmt.Sprintf("%s.spec.restartPolicy is %q; write Never or OnFailure", part.TemplatePath(), policy))
	}
	return problems
}

// reservedKeyProblems returns a message for each label or annotation of the operator.
func reservedKeyProblems(at string, entries map[string]string) (problems []string) {
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if strings.HasPrefix(key, reservedPrefix) {
			problems = append(problems, fmt.Sprintf("%s has %s, which belongs to the operator; remove it", at, key))
		}
	}
	return problems
}
